/* Chooses when nodes are rolled back to an old disk image, or get a silently altered state, and which other faults
 * accompany that. */
#include "rollbacks.h"

#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "../../src/raft/conf.h"
#include "../../src/replica/replica_priv.h"
#include "../../src/store/past.h"
#include "../../src/store/records/state.h"
#include "certs.h"
#include "connections.h"
#include "lines.h"
#include "moves.h"
#include "sites.h"
#include "watch.h"
#include "witness.h"

#define TICK_US 2000u

void rollbacks_start(struct sim *s)
{
	if (s->plan.rollback + s->plan.fork + s->plan.forge + s->plan.recover + s->plan.takeover ==
	    0)
		return;
	s->rollbacks = mem_zalloc(sizeof(*s->rollbacks));
	s->rollbacks->rng.s = ~s->seed << 12;
	s->rollbacks->next_us = rng_between(&s->rollbacks->rng, s->plan.run_us / 8, s->plan.run_us);
	if (s->plan.takeover != 0) /* it also has to wait for a moment without a switchover */
		s->rollbacks->next_us /= 2;
	sim_post(s, TICK_US, SIM_ROLLBACKS, 0);
}

void rollbacks_free(struct sim *s)
{
	if (s->rollbacks != NULL)
		watch_forks_free(s->rollbacks);
	free(s->rollbacks);
}

/* ---- the network ---- */

bool rollbacks_pauses_faults(const struct sim *s)
{
	return s->rollbacks != NULL && (s->rollbacks->leader != NULL || s->rollbacks->is_saving) &&
	       EXCUSED(ROLLBACK_NEEDS_LEADER);
}

bool rollbacks_have_lost_entries(const struct sim *s)
{
	for (unsigned i = 0; s->rollbacks != NULL && i < s->plan.nodes; i++)
		if (s->rollbacks->nodes[i].forgotten != NULL && EXCUSED(ROLLBACK_NEEDS_LEADER))
			return true;
	return (s->is_forked && EXCUSED(FORK_NEEDS_FIXED_MEMBERS)) || rollbacks_pauses_faults(s);
}

void rollbacks_begin_fork(struct sim *s)
{
	sim_note_fault(s, s->plan.forge != 0      ? &s->plan.forge
	                  : s->plan.recover != 0  ? &s->plan.recover
	                  : s->plan.takeover != 0 ? &s->plan.takeover
	                                          : &s->plan.fork);
	if (EXCUSED(CHECKS_KNOW_ONE_HISTORY)) {
		loads_stop(s, &s->loads[LOAD_PROGRAMS]);
		s->lacks_reference = true;
	}
	s->is_forked = true;
	s->is_unwatched |= s->n_splits == 0 && (s->plan.forge != 0 ? EXCUSED(FORGERY_ENDS_CHECKS)
	                                                           : EXCUSED(FORK_ENDS_INVARIANTS));
}

/* Whether a rollback blocks the traffic between two nodes. Rolled-back followers are cut off from other followers until
 * their leader has reached them, because they could otherwise fork the log. In addition, absent nodes (away_until_us)
 * can reach only each other. */
bool rollbacks_cuts_off(const struct sim *s, unsigned from, unsigned to)
{
	const struct sim_rollbacks *all = s->rollbacks;

	if (all == NULL)
		return false;
	if (all->leader != NULL && all->leader->at != from && all->leader->at != to)
		return (all->nodes[from].is_unreached || all->nodes[to].is_unreached) &&
		       EXCUSED(ROLLBACK_NEEDS_LEADER);
	return (all->nodes[from].away_until_us != 0) != (all->nodes[to].away_until_us != 0);
}

bool rollbacks_has_dropped(const struct sim_node *v, const struct sim_message *m)
{
	const struct sim_rollbacks *all = v->sim->rollbacks;
	uint64_t senders;

	if (all == NULL)
		return false;
	/* A message that was sent before the sender's rollback can still arrive, until the receiver has accepted the
	 * sender's next connection. */
	senders = all->nodes[m->from - 1].first_connection;
	return m->connection < all->nodes[v->at].first_connection ||
	       (m->connection < senders && v->greeted[m->from - 1] >= senders);
}

/* ---- rolling nodes back to an earlier moment ---- */

/* Choose the moment to which nodes are rolled back. A recent moment is mostly in the same term, and an old one lies
 * before elections and Raft snapshots. */
static uint64_t choose_moment(const struct sim *s, struct rng *r)
{
	const uint64_t most_us = rng_permille(r, 400) ? 300000 : s->now_us;

	return s->now_us -
	       rng_between(r, 1, min_u64(most_us, s->now_us - s->rollbacks->earliest_us));
}

/* Choose a random subset of the mask `nodes`. Neither `nodes` nor the result is empty. */
static unsigned choose_nodes(unsigned nodes, struct rng *r)
{
	unsigned chosen = 0;

	while (chosen == 0)
		chosen = nodes & (unsigned)rng_next(r);
	return chosen;
}

static void roll_back(struct sim *s, unsigned nodes, uint64_t down_us)
{
	struct sim_rollbacks *all = s->rollbacks;
	struct rng *r = &all->rng;
	const unsigned first = rng_permille(r, 300) ? choose_nodes(nodes, r) : nodes;
	const unsigned with_memory = rng_permille(r, 300) ? ~0u : (unsigned)rng_next(r);

	replay_restore_nodes(s, choose_moment(s, r), first, with_memory);
	if (first != nodes)
		replay_restore_nodes(s, choose_moment(s, r), nodes & ~first, with_memory);
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if ((nodes >> i & 1) != 0)
			sim_post(s, rng_between(r, 1, down_us), SIM_RESTART, i);
}

/* Whether `v` leads, has committed an entry in the newest term, and has no fault. */
static bool is_sound_leader(const struct sim_node *v)
{
	const struct sim *s = v->sim;
	struct raft_status st;

	if (!node_leads(v) || !certs_are_settled(s) || v->dying || v->disk_faulty || v->full ||
	    v->hung_until > s->now_us)
		return false;
	st = raft_get_status(v->raft);
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (s->nodes[i].seen.term > st.term || s->rollbacks->nodes[i].forgotten != NULL ||
		    s->blocked[v->at][i] || s->blocked[i][v->at] ||
		    (raft_conf_is_member(&v->conf_now, i + 1) &&
		     !node_has_sound_data(&s->nodes[i])))
			return false;
	return raft_term_at(v->raft, st.commit) == st.term && st.conf_index <= st.commit &&
	       raft_get_conf(v->raft)->n_old == 0;
}

/* No other node can pass on a new address of `v` while rollbacks_cuts_off() isolates it. */
static bool can_reach_alone(const struct sim_node *leader, const struct sim_node *v)
{
	return raft_conf_is_member(raft_get_conf(leader->raft), v->id) &&
	       ((!v->absent && (v->sim->moves == NULL || connection_is_up(leader, v))) ||
	        !EXCUSED(ROLLBACK_NEEDS_LEADER));
}

/* Roll back some followers. Returns false if no node passes is_sound_leader() now, or if that leader has no
 * followers. */
static bool roll_back_followers(struct sim *s)
{
	struct sim_rollbacks *all = s->rollbacks;
	struct sim_node *leader = s->nodes;
	struct raft_peer_status peer;
	unsigned nodes = 0;

	while (!node_leads(leader) || (!is_sound_leader(leader) && EXCUSED(ROLLBACK_NEEDS_LEADER)))
		if (++leader == s->nodes + s->plan.nodes)
			return false;
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (i != leader->at && can_reach_alone(leader, &s->nodes[i]))
			nodes |= 1u << i;
	if (nodes == 0)
		return false;
	if (rng_permille(&all->rng, 700))
		nodes = choose_nodes(nodes, &all->rng);
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		raft_index held;

		if ((nodes >> i & 1) == 0)
			continue;
		rfs_check(raft_get_peer(leader->raft, i + 1, &peer));
		held = min_u64(peer.match, raft_get_status(leader->raft).commit);
		all->nodes[i] = (struct rollback_node){
		        .date_lag_us = all->nodes[i].date_lag_us,
		        .has_gone_back = true,
		        .is_unreached = true,
		        .forgotten = held != 0 ? s->watch->committed[held] : NULL};
	}
	sim_note_fault(s, &s->plan.rollback);
	if (EXCUSED(ROLLBACK_NEEDS_LEADER))
		lines_mend_all(s);
	all->leader = leader;
	all->leaders_last = raft_get_status(leader->raft).last.index;
	all->is_saving = true;
	all->kills_leader = rng_permille(&all->rng, 600);
	all->kills_follower = s->seed % 5 == 4;
	roll_back(s, nodes, 30000);
	return true;
}

/* The leader must then reach the follower again. */
static void kill_saving_follower(struct sim_node *v)
{
	struct sim_rollbacks *all = v->sim->rollbacks;

	sim_trace(v->sim, "node %u: has not saved its rollback yet", v->at + 1);
	all->kills_follower = false;
	all->nodes[v->at].is_unreached = true;
	all->nodes[v->at].challenge = 0;
	node_crash(v, END_POWER);
	sim_post(v->sim, rng_between(&all->rng, 1, 30000), SIM_RESTART, v->at);
}

static void await_leader(struct sim *s)
{
	struct sim_rollbacks *all = s->rollbacks;
	struct sim_node *leader = all->leader;

	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (all->kills_follower && !s->calm && v != leader && watch_rollbacks_is_unsaved(v))
			kill_saving_follower(v);
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (all->nodes[i].is_unreached && EXCUSED(ROLLBACK_NEEDS_LEADER))
			return;
	if (leader->up &&
	    raft_get_status(leader->raft).durable <
	            min_u64(all->leaders_last, raft_get_status(leader->raft).last.index) &&
	    EXCUSED(ROLLBACK_NEEDS_LEADER))
		return;
	sim_trace(s, "node %u: has reached the rolled-back nodes", leader->at + 1);
	all->leader = NULL;
	if (!all->kills_leader || !leader->up || s->calm)
		return;
	node_crash(leader, END_POWER);
	sim_post(s, rng_between(&all->rng, 10000, 3000000), SIM_RESTART, leader->at);
}

static bool is_writing(const struct sim_node *v)
{
	for (const struct sim_job *job = v->jobs; job < v->jobs + NODE_JOBS_MAX; job++)
		if (job->job != NULL && job->job->kind == REPLICA_JOB_WRITE)
			return true;
	return lineage_file_is_pending(v->replica->lineage_file); /* the write has failed */
}

static void await_saving(struct sim *s)
{
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (watch_rollbacks_is_unsaved(&s->nodes[i]) && is_writing(&s->nodes[i]))
			return;
	s->rollbacks->is_saving = false;
}

/* Roll back any nodes. The other nodes are often stopped or cut off for a while, so that the rolled-back
 * ones continue without them. */
static void roll_back_any(struct sim *s)
{
	struct rng *r = &s->rollbacks->rng;
	const unsigned nodes = choose_nodes((1u << s->plan.nodes) - 1, r);
	const bool has_absence = rng_permille(r, 700);

	rollbacks_begin_fork(s);
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		struct sim_node *v = &s->nodes[i];
		uint64_t *until_us = &s->rollbacks->nodes[i].away_until_us;

		*until_us = 0;
		v->absent = false;
		if ((nodes >> i & 1) != 0)
			continue;
		if (!has_absence) {
			sim_post(s, 1, SIM_RESTART, i);
			continue;
		}
		*until_us = s->now_us + rng_between(r, 1, rng_permille(r, 500) ? 1000000 : 8000000);
		v->absent = rng_permille(r, 600);
		if (v->absent && v->up)
			node_crash(v, END_POWER);
		sim_trace(s, "node %u: is away until %.3f", i + 1, (double)*until_us / 1000);
	}
	roll_back(s, nodes, 500000);
}

/* Bring back the nodes whose time of being stopped or cut off is over. Returns whether any node was still absent. */
static bool end_absences(struct sim *s)
{
	bool is_any_away = false;

	for (unsigned i = 0; i < s->plan.nodes; i++) {
		uint64_t *until_us = &s->rollbacks->nodes[i].away_until_us;

		is_any_away |= *until_us != 0;
		if (*until_us == 0 || *until_us > s->now_us)
			continue;
		sim_trace(s, "node %u: returns", i + 1);
		*until_us = 0;
		s->nodes[i].absent = false;
		sim_post(s, 1, SIM_RESTART, i);
	}
	return is_any_away;
}

/* ---- altering a node's state without a log entry ---- */

static bool has_point_at(const struct store *store, raft_index index)
{
	struct store_point p;

	for (size_t i = 0; store_get_point(store, i, &p); i++)
		if (p.index == index)
			return true;
	return false;
}

/* Add a file to the store of a random node, as if the last applied entry had created it. Returns false if
 * that is not possible now, for example because the node has applied no entry. */
static bool forge_state(struct sim *s)
{
	struct sim_node *v = &s->nodes[rng_below(&s->rollbacks->rng, s->plan.nodes)];
	const uint64_t contents = rng_next(&s->rollbacks->rng);
	const struct fs_op put = {
	        FS_OP_PUT, .put = {.path = FS_STR("forged"), .data = &contents, .data_len = 8}};
	struct fs_result res;
	struct raft_pos pos;

	if (!v->up || node_is_witness(v) || store_applied(v->store).index == 0 ||
	    replica_is_mid_entry(v->replica))
		return false;
	pos = store_applied(v->store);
	if ((v->store->past.pending.index == pos.index || has_point_at(v->store, pos.index)) &&
	    EXCUSED(FORGERY_NEEDS_FREE_INDEX))
		return false;
	sim_trace(s, "node %u: its state after entry %llu is forged", v->at + 1, ull(pos.index));
	rollbacks_begin_fork(s);
	s->totals.forged++;
	rfs_check(store_commit(v->store, NULL) == 0);
	v->store->committed.index = --v->store->m.applied.index;
	rfs_check(store_apply(v->store, pos, &(struct store_cmd){.op = &put}, &res, NULL) == 0);
	rfs_check(store_commit(v->store, NULL) == 0);
	lineage_note_applied(v->replica->lineage, pos, &(struct raft_entry){.pos = pos});
	watch_forks_forged(v);
	return true;
}

/* ---- timing of the faults ---- */

/* Whether the checks could judge a rollback to this moment. Those for a fork count the majority among all nodes, so they
 * need a time in which the members do not change. */
static bool can_judge(const struct sim *s)
{
	if (s->plan.rollback != 0)
		return true;
	if (s->plan.takeover != 0)
		return (certs_are_settled(s) && moves_are_settled(s)) ||
		       !EXCUSED(TAKEOVER_NEEDS_KNOWN_SITES);
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (!node_has_sound_data(v) || v->absent || v->conf_now.n_voters != s->plan.nodes ||
		    !operator_is_settled(s, v))
			return !EXCUSED(FORK_NEEDS_FIXED_MEMBERS);
	return (certs_are_settled(s) && moves_are_settled(s)) || !EXCUSED(FORK_NEEDS_FIXED_MEMBERS);
}

/* Just after a switchover, the new leader knows least about the former voters. Half of the runs have their first
 * rollback then. */
static bool aims_at_switchover(const struct sim *s)
{
	if (s->plan.rollback == 0 || s->sites == NULL || s->totals.rollbacks > 0 || s->seed % 4 < 2)
		return false;
	for (const struct sim_node *v = s->nodes + s->plan.founders; v < s->nodes + s->plan.nodes;
	     v++)
		if (node_leads(v))
			return true;
	return false;
}

static bool cause_fault(struct sim *s)
{
	if (s->plan.rollback != 0)
		return roll_back_followers(s);
	if (s->plan.forge != 0)
		return forge_state(s);
	if (s->plan.recover != 0)
		return recoveries_cause(s);
	if (s->plan.takeover != 0)
		return takeovers_cause(s);
	roll_back_any(s);
	return true;
}

void rollbacks_work(struct sim *s)
{
	struct sim_rollbacks *all = s->rollbacks;

	sim_post(s, TICK_US, SIM_ROLLBACKS, 0);
	for (unsigned i = 0; s->calm && i < s->plan.nodes; i++) {
		s->nodes[i].clock.date_us += all->nodes[i].date_lag_us;
		all->nodes[i].date_lag_us = 0;
	}
	if (end_absences(s) || !s->calm)
		all->quiet_since_us = s->now_us;
	if (s->now_us < s->began_us || all->earliest_us < s->began_us ||
	    (!s->is_forked && !can_judge(s)))
		all->earliest_us = s->now_us;
	if (all->leader != NULL) {
		await_leader(s);
	} else if (all->is_saving) {
		await_saving(s);
	} else if (s->is_forked && s->plan.takeover != 0) {
		takeovers_work(s);
	} else if (s->calm && all->epoch_term != 0) {
		recoveries_judge(s);
	} else if (s->calm && s->is_forked) {
		watch_forks_judge(s);
	} else if (!s->calm && s->now_us > all->earliest_us &&
	           (s->now_us - s->began_us >= all->next_us || aims_at_switchover(s)) &&
	           cause_fault(s)) {
		all->next_us = s->now_us - s->began_us + rng_below(&all->rng, s->plan.run_us);
	}
}
