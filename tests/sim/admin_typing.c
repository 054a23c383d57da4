/* Carries out the steps that doctor advises. `v` is the node on whose host a step is carried out. */
#include <string.h>
#include "../../src/client/health/tolerance.h"
#include "../../src/raft/conf.h"
#include "../../src/client/health/view.h"
#include "../../src/replica/replica_priv.h"
#include "admin_visit.h"
#include "host.h"
#include "moves.h"
#include "splits.h"
#include "watch.h"

/* Schedule a run of doctor on the host of `v`. With `may_start`, switch that host on if it is off. */
static void refer_to(struct visit *w, struct sim_node *v, bool may_start)
{
	if (admin_host_of(v)->state == MACHINE_OFF && may_start) {
		admin_start_node(v);
		w->has_acted = true;
	}
	w->referrals |= v != w->on ? 1u << v->at : 0;
}

/* Schedule a run of doctor on the host of `v`, and switch that host on if it is off. If the host is outside the
 * cluster, for example because its `raftctl join` failed, first try to join it again. */
void visit_host(struct visit *w, struct sim_node *v)
{
	if (admin_host_of(v)->state == MACHINE_BLANK && !node_is_witness(v) &&
	    EXCUSED(ADMIN_HELPS_UNASKED))
		w->has_acted |= admin_join(v, false);
	if (admin_host_of(v)->state != MACHINE_OFF || EXCUSED(ADMIN_STARTS_HOSTS_UNASKED))
		refer_to(w, v, true);
}

/* Schedule a run of doctor on each host that the finding names. */
static void visit_named_hosts(struct visit *w, bool must_start)
{
	if (is_named(w, w->on) && !w->on->up && must_start) {
		admin_start_node(w->on);
		w->has_acted = true;
	}
	FOR_EACH_NODE (w->on->sim, v)
		if (is_named(w, v))
			visit_host(w, v);
}

bool visit_lacks_working_host(struct visit *w)
{
	struct sim *s = w->on->sim;
	const unsigned all = (1u << s->plan.nodes) - 1;

	return has_no_leader(w) ||
	       !tolerance_of_survey(admin_ask(admin_find_leader(s), all)).takes_writes;
}

/* Handle a step that needs a working cluster: creating a token, or reaching the leader of the other side. If there is
 * none, schedule a run of doctor on the other hosts. */
static void find_working_host(struct visit *w, enum step_role role)
{
	w->has_standby_token = role == AS_STANDBY;
	if (!visit_lacks_working_host(w) || !EXCUSED(ADMIN_STARTS_HOSTS_UNASKED))
		return;
	FOR_EACH_NODE (w->on->sim, v)
		visit_host(w, v);
}

static void restart_node(struct sim_node *v)
{
	admin_stop_node(v);
	admin_start_node(v);
}

static void update_cluster_file(struct visit *w, struct sim_node *v)
{
	FOR_EACH_NODE (v->sim, other) {
		if (strcmp(moves_listed_address(v, other->at), node_address(other)) == 0)
			continue;
		moves_update_file(v);
		restart_node(v);
		w->has_acted = true;
	}
}

static void run_client(struct sim_node *v, unsigned seconds)
{
	struct sim_host *h = v->sim->admin->raftctl;

	host_boot(h, &(struct client_opts){0});
	admin_wait(v->sim, seconds * 1000000ull);
	host_switch_off(h);
}

/* Run `raftctl rejoin` instead of the remaining steps of the advice. Returns false, so that the caller skips those
 * steps. */
static bool rejoin_instead(struct visit *w, struct sim_node *v, enum step_role role)
{
	find_working_host(w, role);
	if (!has_no_leader(w) && raft_conf_is_member(&admin_find_leader(v->sim)->conf_now, v->id))
		(void)admin_remove(admin_find_leader(v->sim), v);
	if (!has_no_leader(w) && !admin_rejoin(v, w->has_standby_token) &&
	    !visit_excuses_failure(w, &(struct step){.kind = STEP_REJOIN}))
		sim_fail(v->sim, "the advised rejoin fails");
	w->has_acted = true;
	return false;
}

static bool rejoin_if_winner_is_gone(struct visit *w, struct sim_node *v, enum step_role role)
{
	const struct sim_node *leader = admin_find_leader(v->sim);

	if (leader != NULL && split_last_epoch(ledger_record(leader->replica->ledger)).founder ==
	                              splits_read_fence(v).founder)
		return true;
	return rejoin_instead(w, v, role);
}

static void open_firewall(struct visit *w, struct sim_node *v, bool is_incoming)
{
	FOR_EACH_NODE (v->sim, other) {
		struct admin_host *from = admin_host_of(is_incoming ? other : v);
		const unsigned bit = 1u << (is_incoming ? v : other)->at;

		w->has_acted |= (from->cuts & bit) != 0;
		from->cuts &= ~bit;
	}
}

static void lower_mtu(struct sim_node *v, const struct sim_node *to)
{
	admin_host_of(v)->cuts &= ~(1u << to->at);
	admin_host_of(to)->cuts &= ~(1u << v->at);
}

/* Stop the `nodes` until the last step is done. */
static void stop_for_now(struct visit *w, unsigned nodes)
{
	w->stopped |= nodes;
	FOR_EACH_NODE (w->on->sim, v)
		if ((w->stopped >> v->at & 1) != 0)
			admin_stop_node(v);
}

/* Returns a machine outside the cluster that can join as a new server or, with `is_witness`, as a new witness. Returns
 * NULL if there is none. */
struct sim_node *visit_find_spare_machine(struct sim *s, bool is_witness)
{
	FOR_EACH_NODE (s, v)
		if (admin_host_of(v)->state >= MACHINE_LOST && admin_is_expelled(v) &&
		    node_is_witness(v) == is_witness)
			return v;
	return NULL;
}

bool visit_has_two_voters(struct sim *s)
{
	return admin_find_leader(s) != NULL &&
	       raft_get_conf(admin_find_leader(s)->raft)->n_voters >= 2;
}

static bool has_two_servers(struct sim *s)
{
	const struct sim_node *leader = admin_find_leader(s);

	return leader != NULL &&
	       leader->conf_now.n_voters >=
	               2u + raft_conf_is_voter(&leader->conf_now,
	                                       raft_conf_witness(&leader->conf_now));
}

/* If the cluster has fewer than two voting servers, promote a standby. This is needed after a takeover, when all other
 * servers may have rejoined as standbys. */
void visit_promote_second_server(struct sim *s)
{
	struct sim_node *leader = admin_find_leader(s);

	FOR_EACH_NODE (s, v)
		if (leader != NULL && !has_two_servers(s) && v->up &&
		    raft_conf_is_standby(&leader->conf_now, v->id) && EXCUSED(ADMIN_HELPS_UNASKED))
			(void)admin_request(leader, &(struct wire_admin){.kind = WIRE_ADMIN_PROMOTE,
			                                                 .member = v->id});
}

static void switch_on_removed_servers(struct sim *s)
{
	FOR_EACH_NODE (s, v)
		if (admin_host_of(v)->state == MACHINE_OFF && !node_is_witness(v) &&
		    admin_is_expelled(v))
			admin_start_node(v);
}

static bool add_second_server(struct visit *w, struct sim_node *v)
{
	struct sim_node *spare;

	find_working_host(w, AS_SERVER);
	spare = visit_find_spare_machine(v->sim, false);
	visit_promote_second_server(v->sim);
	/* No machine can join as a server. A machine that `raftctl recover` removed from the members could, but it must
	 * run `raftctl leave` first. Doctor advises that only on the machine itself, so run doctor on all hosts. */
	if (spare == NULL && EXCUSED(ADMIN_HELPS_UNASKED)) {
		switch_on_removed_servers(v->sim);
		w->referrals = (1u << v->sim->plan.nodes) - 1;
	}
	if (!has_two_servers(v->sim) && spare != NULL && admin_join(spare, false))
		admin_wait(v->sim, PAUSE_US);
	return has_two_servers(v->sim);
}

static bool type_join(struct visit *w, struct sim_node *v, raft_id replaced)
{
	if (replaced == 0)
		return admin_join(w->removed != NULL ? w->removed : v, w->has_standby_token);
	return admin_remove(w->on, visit_node(w, replaced)) &&
	       admin_join(visit_node(w, replaced), w->has_standby_token);
}

/* Check that doctor advises recovering the node with the newest log. Otherwise a later merge would restore the newer
 * changes, but perhaps only as conflicts. */
static void check_newest_is_recovered(const struct sim_node *v)
{
	const struct survey *answers = &v->sim->admin->survey;
	const struct wire_status *own = &survey_answer_of(answers, v->id)->status;

	for (const struct survey_node *n = answers->nodes; n < answers->nodes + answers->n; n++) {
		const struct wire_member *m = survey_member_of(view_members(answers), n->at.id);
		const struct wire_status *st = &n->status;

		if (m != NULL && !m->learner && !st->is_witness && !st->is_damaged &&
		    !st->is_diverged &&
		    raft_pos_is_older((struct raft_pos){own->last, own->last_term},
		                      (struct raft_pos){st->last, st->last_term}))
			sim_fail(v->sim,
			         "the advice recovers node %u, although node %llu has a newer log",
			         v->at + 1, ull(n->at.id));
	}
}

/* Only for messages. */
static const char *words_of(const struct advice *a)
{
	return a->command != NULL ? a->command : a->remarks[0];
}

/* Returns `has_succeeded`, the result of the raftctl command of `a`. */
static bool check_command(struct visit *w, const struct advice *a, bool has_succeeded)
{
	w->has_acted = true;
	if (!has_succeeded && !visit_excuses_failure(w, &a->step))
		sim_fail(w->on->sim, "the advised command fails: %s", words_of(a));
	return has_succeeded;
}

/* A host that is lost or has left cannot run the command, so the next steps apply. */
static bool type_rejoin(struct visit *w, const struct advice *a, struct sim_node *v)
{
	const bool was_off = admin_host_of(v)->state == MACHINE_OFF;
	bool has_succeeded;

	if (admin_host_of(v)->state >= MACHINE_LOST)
		return true;
	if (was_off)
		admin_start_node(v);
	has_succeeded = admin_rejoin(v, w->has_standby_token);
	/* A host that was off can bring a later recovery, for which the cluster stops. */
	if (!has_succeeded && was_off && watch_epoch_of(v) > watch_epoch_of(w->on) &&
	    EXCUSED(ADVICE_CANNOT_FORESEE))
		w->has_acted = true;
	else if (check_command(w, a, has_succeeded))
		return a->step.on.node == 0;
	refer_to(w, v, false);
	return false;
}

bool visit_carry_out(struct visit *w, const struct advice *a)
{
	const struct step *step = &a->step;
	struct sim_node *v = step->on.node != 0 ? visit_node(w, step->on.node) : w->on;
	struct sim *s = v->sim;

	sim_trace(s, "  host %u$ %s", v->at + 1, words_of(a));
	for (size_t i = 0; a->command != NULL && i < a->n_remarks; i++)
		sim_trace(s, "    # %s", a->remarks[i]);
	switch (step->kind) {
	case STEP_EXAMINE:
	case STEP_DOCTOR_AGAIN:
	case STEP_CHOOSE_SIDE: return true;
	case STEP_FIX:
	case STEP_REPEAT_SETUP:
	case STEP_RESTORE: sim_fail(s, "the administrator cannot type: %s", words_of(a));

	case STEP_DOCTOR_THERE: refer_to(w, v, step->must_start); return true;
	case STEP_DOCTOR_ON_EXCLUDED: visit_named_hosts(w, step->must_start); return true;
	case STEP_OPEN_PORT: open_firewall(w, v, true); return true;
	case STEP_CHECK_OUTGOING:
	case STEP_ALLOW_OUTGOING: open_firewall(w, v, false); return true;
	case STEP_PAUSE_NODES: stop_for_now(w, mask_of_ids(&step->nodes)); return true;
	case STEP_STOP_EXCLUDED: stop_for_now(w, 1u << v->at); return true;
	case STEP_GET_TOKEN:
	case STEP_GET_TOKEN_HERE:
	case STEP_GET_TOKEN_ON_KEPT_SIDE: find_working_host(w, step->role); return true;
	case STEP_REACH_WINNERS:
		admin_host_of(v)->cuts = 0;
		find_working_host(w, AS_SERVER);
		return true;
	case STEP_UPDATE_ADDRESSES: update_cluster_file(w, v); return true;
	case STEP_ADD_SECOND_SERVER: return add_second_server(w, v);
	case STEP_REJOIN_IF_WINNER_REPLACED:
		return rejoin_if_winner_is_gone(w, v, step->role);

		/* The commands of raftctl that change the cluster. */
	case STEP_LEAVE: return check_command(w, a, admin_leave(v, step->is_forced));
	case STEP_JOIN_AGAIN:
	case STEP_JOIN_NEW_HOST: return check_command(w, a, type_join(w, v, step->node));
	case STEP_REMOVE_MEMBER:
		w->removed = visit_node(w, step->node);
		return check_command(w, a, admin_remove(v, w->removed));
	case STEP_FREE_ID:
		return check_command(w, a,
		                     has_no_leader(w) || admin_remove(admin_find_leader(s), v));
	case STEP_ADD_OR_STOP_NODE:
	case STEP_REBUILD:
	case STEP_REBUILD_THERE: return check_command(w, a, admin_rebuild(v));
	case STEP_RECOVER:
		if (a->only_if.kind == IF_MAJORITY_IS_LOST)
			check_newest_is_recovered(v);
		return check_command(w, a, admin_recover(v, mask_of_ids(&step->nodes)));
	case STEP_TAKE_OVER: return check_command(w, a, admin_take_over(v));
	case STEP_REJOIN:
	case STEP_GIVE_UP_SIDE:
	case STEP_REJOIN_EXCLUDED: return type_rejoin(w, a, w->unaware != NULL ? w->unaware : v);
	case STEP_MERGE:
		if (step->backup == NULL)
			return true;
		return check_command(
		        w, a,
		        admin_merge(v, splits_find_backup(v, step->backup)->store, step->after));
	case STEP_CLOSE_SPLIT:
		return check_command(
		        w, a, admin_close_split(v, mask_of_ids(&step->nodes), step->discards));

		/* Actions that cannot fail. */
	case STEP_CARRY_NEWS: run_client(v, step->seconds); break;
	case STEP_LOWER_MTU: lower_mtu(v, visit_node(w, step->node)); break;
	case STEP_FREE_SPACE:
	case STEP_FREE_SPACE_FOR_BACKUP: disk_empty(v); break;
	case STEP_CHECK_DISK:
		if ((v->hung_until > s->now_us || v->disk_dead) && EXCUSED(RESTART_MENDS_DISK))
			restart_node(v);
		break;
	case STEP_RESTART_NODE: restart_node(v); break;
	case STEP_START_THERE: admin_start_node(v); break;
	case STEP_STOP_THERE: admin_stop_node(v); break;
	case STEP_STOP_NODE:
		admin_stop_node(v);
		/* Start the node again after the last step, in case a failed command has left it stopped. */
		w->stopped |= 1u << v->at;
		break;
	}
	w->has_acted = true;
	return true;
}
