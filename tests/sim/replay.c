/* Rolls nodes back to the disk and memory that they had at an earlier moment. Nothing has to be copied in advance: the
 * simulator is deterministic, so a second simulation repeats the first up to that moment, and the two then exchange the
 * nodes. */
#include "../../src/raft/conf.h"
#include "../../src/replica/replica_priv.h"
#include "certs.h"
#include "connections.h"
#include "facts.h"
#include "host.h"
#include "rollbacks.h"
#include "watch.h"

/* Discard everything of the node `old` that a snapshot of its virtual machine would not contain: its connections, its
 * pending events and, without `with_memory`, its process. */
static void take_snapshot(struct sim_node *old, bool with_memory, struct rng *r)
{
	static const enum node_end ends[] = {END_KILL, END_POWER, END_POWER_ALL};

	if (old->up && (old->dying || old->disk_faulty) && EXCUSED(SNAPSHOT_OF_SAME_MACHINE))
		node_crash(old, END_POWER);
	if (old->up && !with_memory)
		node_crash(old, ends[rng_below(r, 3)]);
	if (old->up) {
		tcp_drop_clients(old);
		links_drop_visits(old);
	}
	if (old->full && EXCUSED(SNAPSHOT_OF_SAME_MACHINE))
		disk_empty(old);
	memfs_heal(old->disk);
	while (old->n_held > 0)
		sim_event_free(old->held[--old->n_held]);
	old->paused = old->absent = false;
}

/* Exchange the disk and memory of `v`, which must be down, with those of `old` from the second simulation.
 * Each node stays in its own simulation. `v` gets the clock of `old` only if `old` is running. */
static void exchange_nodes(struct sim_node *v, struct sim_node *old)
{
	const struct sim_node now = *v, then = *old;

	*old = now;
	old->sim = then.sim;
	*v = then;
	v->sim = now.sim;
	v->life = now.life + 1;
	v->read_life = then.read_life == then.life ? v->life : 0;
	v->clock = now.clock;
	if (v->up)
		v->clock = (struct sim_clock){node_now_us(&then), v->sim->now_us, then.clock.rate,
		                              then.clock.date_us, then.clock.has_wrong_date};
	if (!now.is_clone)
		watch_restored(v, &now.seen);
}

/* Resume a node that was rolled back together with its memory. The events for its disk and its background work stayed
 * in the second simulation, so schedule them again. Its connections are gone. */
static void thaw_node(struct sim_node *v)
{
	((struct replica_shell *)core_shell(v->replica->core))->ctx = v;
	v->disk_busy = false;
	v->hung_until = v->wake_at_us = 0;
	disk_start(v);
	node_post(v, 1, SIM_POLL);
	node_begin_turn(v);
	for (raft_id id = 1; id <= v->sim->plan.nodes; id++)
		if (id != v->id && raft_conf_is_member(raft_get_conf(v->raft), id))
			replica_lost_node(v->replica, id);
	for (struct sim_job *job = v->jobs; job < v->jobs + NODE_JOBS_MAX; job++)
		if (job->job != NULL)
			node_post(v, 1, job->worked ? SIM_JOB_DONE : SIM_JOB)->job = job;
}

/* The old voters of a joint configuration count too, because that configuration may not be on the disk yet. */
static bool is_only_voter(const struct sim_node *v)
{
	const struct raft_conf *c = &v->conf_now;

	return (c->n_voters == 1 && c->voters[0] == v->id) || (c->n_old == 1 && c->old[0] == v->id);
}

/* A snapshot belongs to one machine with one disk. With `rollback`, the leader must also reach the node before the log
 * can fork. */
static bool can_restore(const struct sim_node *v, const struct sim_node *old)
{
	if (v->sim->plan.rollback != 0 && is_only_voter(old) && EXCUSED(ROLLED_BACK_LEADER_FORKS))
		return false;
	return (old->incarnation == v->incarnation && old->port == v->port &&
	        node_has_sound_data(old)) ||
	       !EXCUSED(SNAPSHOT_OF_SAME_MACHINE);
}

void replay_restore_nodes(struct sim *s, uint64_t at_us, unsigned nodes, unsigned with_memory)
{
	struct sim *past = sim_replay(s, at_us);

	for (unsigned i = 0; i < s->plan.nodes; i++) {
		struct sim_node *v = &s->nodes[i];

		if ((nodes >> i & 1) != 0)
			facts_trace_snapshot(s, &past->nodes[i]);
		if ((nodes >> i & 1) == 0 || !can_restore(v, &past->nodes[i]))
			continue;
		if (v->up)
			node_crash(v, END_POWER);
		if (s->plan.rollback != 0 && past->nodes[i].role == RAFT_LEADER &&
		    EXCUSED(ROLLED_BACK_LEADER_FORKS))
			with_memory &= ~(1u << i);
		take_snapshot(&past->nodes[i], (with_memory >> i & 1) != 0, &s->rollbacks->rng);
		s->rollbacks->nodes[i].is_downgraded =
		        past->nodes[i].up && past->nodes[i].is_old && !calendar_has_old_release(s);
		s->rollbacks->nodes[i].date_lag_us += calendar_right_date_us(v);
		exchange_nodes(v, &past->nodes[i]);
		s->rollbacks->nodes[i].date_lag_us -= calendar_right_date_us(v);
		certs_restore_files(v, past);
		sim_trace(s, "node %u: goes back to its %s at %.3f", i + 1,
		          v->up ? "memory and disk" : "disk", (double)at_us / 1000);
		s->totals.rollbacks++;
		s->totals.thawed += v->up;
		s->rollbacks->nodes[i].first_connection = s->n_connections + 1;
		watch_forks_restored(v);
		if (v->up)
			thaw_node(v);
	}
	sim_free(past);
	for (unsigned a = 0; a < s->plan.nodes; a++)
		for (unsigned b = 0; b < s->plan.nodes; b++)
			if (a != b && ((nodes >> a | nodes >> b) & 1) != 0)
				connection_reset(&s->nodes[a], &s->nodes[b]);
}

void replay_clone_node(struct sim_node *clone, const struct sim_node *original, bool with_memory,
                       struct rng *r)
{
	struct sim *s = original->sim, *past = sim_replay(s, s->now_us);

	node_init(clone, s, (unsigned)s->plan.nodes);
	clone->is_clone = true;
	take_snapshot(&past->nodes[original->at], with_memory, r);
	exchange_nodes(clone, &past->nodes[original->at]);
	clone->is_clone = true;
	clone->at = (unsigned)s->plan.nodes;
	certs_restore_files(clone, past);
	sim_free(past);
	node_set_port(clone, (uint16_t)(clone->at + 1));
	if (clone->up)
		thaw_node(clone);
}
