/* Does to simulated nodes what raftctl's commands do to real ones. Each command first runs raftctl's real
 * checks, which may refuse it. */
#include <errno.h>
#include <stdio.h>
#include "../../src/client/health/refusals.h"
#include "../../src/raft/conf.h"
#include "admin.h"
#include "certs.h"
#include "moves.h"
#include "rollbacks.h"
#include "splits.h"

void admin_stop_node(struct sim_node *v)
{
	if (v->up)
		node_crash(v, END_KILL);
	v->absent = true;
}

void admin_start_node(struct sim_node *v)
{
	struct admin_host *h = admin_host_of(v);

	if (v->up || h->state == MACHINE_LOST || h->state == MACHINE_BLANK)
		return;
	h->state = MACHINE_ON;
	v->absent = false;
	admin_wait(v->sim, 0);
	if (!v->up)
		node_start(v);
}

static bool is_refused(struct sim_node *on, refusal_fn *refusal, raft_id id)
{
	struct rfs_err why = {0};

	if (refusal(admin_ask(on, ~0u), id, &why) != 0)
		sim_trace(on->sim, "host %u: refuses: %s", on->at + 1, why.msg);
	return why.code != 0;
}

/* ---- adding and removing members ---- */

static bool request_removal(struct sim_node *leader, const struct sim_node *v)
{
	const int rc = admin_request(
	        leader, &(struct wire_admin){.kind = WIRE_ADMIN_REMOVE, .member = v->id});

	admin_host_of(v)->was_removed |= leader != NULL;
	return rc == 0 || rc == -ENOENT;
}

static bool request_addition(struct sim_node *leader, struct sim_node *v, bool is_standby)
{
	struct wire_admin ask = {.kind = WIRE_ADMIN_ADD,
	                         .member = v->id,
	                         .learner = is_standby,
	                         .is_witness = node_is_witness(v)};

	(void)snprintf(ask.address, sizeof(ask.address), "%s", node_address(v));
	node_wipe(v);
	moves_update_file(v);
	admin_host_of(v)->left_out = (struct raft_conf){0};
	v->joins = true;
	v->lost = admin_request(leader, &ask) != 0;
	admin_host_of(v)->state = MACHINE_ON;
	admin_start_node(v);
	return !v->lost;
}

static bool request_rebuild(struct sim_node *v)
{
	struct sim_node *leader = admin_ask_for_leader(v);
	struct admin_host *h = admin_host_of(v);
	const struct wire_admin expect = {.kind = WIRE_ADMIN_EXPECT, .member = v->id};

	if (leader != NULL && raft_conf_is_member(&leader->conf_now, v->id))
		h->rebuilds_standby = raft_conf_is_standby(&leader->conf_now, v->id);
	return (v->sim->certs == NULL || admin_request(leader, &expect) == 0) &&
	       request_removal(leader, v) && request_addition(leader, v, h->rebuilds_standby);
}

bool admin_join_at(struct sim_node *leader, struct sim_node *v, bool is_standby)
{
	sim_trace(v->sim, "host %u: joins at node %u", v->at + 1, leader->at + 1);
	return (v->sim->certs == NULL || admin_enroll(leader, cert_host_of(v), is_standby)) &&
	       request_addition(leader, v, is_standby);
}

bool admin_is_expelled(const struct sim_node *v)
{
	const struct sim_node *leader = admin_find_leader(v->sim);

	return leader != NULL &&
	       (!raft_conf_is_member(&leader->conf_now, v->id) ||
	        (v->sim->certs != NULL && !links_trusts(cert_host_of(leader), cert_host_of(v))));
}

bool admin_remove(struct sim_node *on, struct sim_node *v)
{
	struct sim_node *leader;

	sim_trace(v->sim, "host %u: removes node %u", on->at + 1, v->at + 1);
	if (is_refused(on, refusal_of_removal, v->id))
		return false;
	leader = admin_ask_for_leader(on);
	if (!request_removal(leader, v))
		return false;
	if (on != v)
		admin_finish_removal(leader, v);
	return true;
}

bool admin_rebuild(struct sim_node *v)
{
	if (is_refused(v, refusal_of_rebuild, v->id))
		return false;
	admin_stop_node(v);
	v->sim->totals.rebuilds++;
	if (request_rebuild(v))
		return true;
	admin_start_node(v);
	return false;
}

bool admin_leave(struct sim_node *v, bool is_forced)
{
	if (!admin_is_expelled(v) && !splits_is_revoked(v) && !admin_remove(v, v) && !is_forced)
		return false;
	admin_stop_node(v);
	admin_host_of(v)->state = MACHINE_BLANK;
	return true;
}

bool admin_open_way(struct sim_node *v, const struct sim_node *contact)
{
	struct admin_host *h = admin_host_of(v);

	if (h->cuts != 0 && EXCUSED(ADMIN_OPENS_FIREWALL_TO_JOIN))
		h->cuts = 0;
	return (h->cuts >> contact->at & 1) == 0;
}

bool admin_join(struct sim_node *v, bool is_standby)
{
	struct sim_node *leader = admin_find_leader(v->sim);

	if (leader == NULL || raft_conf_is_member(raft_get_conf(leader->raft), v->id))
		return false;
	if (node_is_witness(v) && raft_get_conf(leader->raft)->n_voters < 2)
		sim_fail(v->sim, "the advice lets the witness join a cluster of one node");
	return admin_open_way(v, leader) && admin_join_at(leader, v, is_standby);
}

/* ---- raftctl recover ---- */

/* Returns the Raft configuration that `raftctl recover` on `v` creates. `v` becomes a voter, and the voters and
 * standbys in the mask `kept` keep their roles, as with survivor_keep(). */
static struct raft_conf plan_recovery(const struct sim_node *v, unsigned kept)
{
	const struct raft_conf *old = &v->conf_now;
	struct raft_conf next = {0};

	for (const struct raft_member *m = old->members; m < old->members + old->n_members; m++) {
		const bool is_kept = (kept >> (m->id - 1) & 1) != 0;

		if (m->id == v->id || (is_kept && raft_conf_is_voter(old, m->id)))
			next.voters[next.n_voters++] = m->id;
		else if (is_kept && raft_conf_is_standby(old, m->id))
			next.learners[next.n_learners++] = m->id;
		else
			continue;
		(void)raft_conf_set_member(&next, m->id, m->address, false);
		(void)raft_conf_set_incarnation(&next, m->id,
		                                m->id == v->id ? v->incarnation : m->incarnation);
		if (m->is_witness)
			(void)raft_conf_set_witness(&next, m->id);
	}
	return next;
}

static bool is_recovery_refused(struct sim_node *v)
{
	struct rfs_err why = {0};

	if (admin_judge_recovery(v, admin_ask_for_recovery(v), &why) != 0)
		sim_trace(v->sim, "host %u: refuses: %s", v->at + 1, why.msg);
	return why.code != 0;
}

/* Record on the host of `v` which voters the recovery removes, as note_left_out() in src/datadir/recover.c does. */
static void note_left_out(const struct sim_node *v, const struct raft_conf *members)
{
	struct raft_conf dropped = {0};

	FOR_EACH_NODE (v->sim, other)
		if (raft_conf_is_voter(&v->conf_now, other->id) &&
		    !raft_conf_is_member(members, other->id))
			dropped.members[dropped.n_members++] =
			        *raft_conf_member(&v->conf_now, other->id);
	if (dropped.n_members > 0)
		admin_host_of(v)->left_out = dropped;
}

bool admin_recover(struct sim_node *v, unsigned kept)
{
	const struct raft_conf members = plan_recovery(v, kept);
	const bool has_stopped = splits_read_fence(v).has_stopped;
	struct sim *s = v->sim;

	/* Wait until the running nodes have noticed that some nodes were just stopped. */
	admin_wait(s, ADMIN_SETTLE_US);
	if ((v->full && EXCUSED(RECOVERY_NEEDS_SOUND_DISK)) ||
	    !raft_conf_is_member(&members, v->id) || is_recovery_refused(v))
		return false;
	if (node_is_witness(v) || v->spoiled || v->broken ||
	    ((v->lost || admin_find_leader(s) != NULL) &&
	     !(s->disaster != NULL && EXCUSED(DISASTER_HAS_RASH_RECOVERIES))))
		sim_fail(s, "the advice recovers node %u without its data, or beside a leader",
		         v->at + 1);
	sim_trace(s, "host %u: recovers, and keeps the nodes %#x", v->at + 1, kept);
	if (!recoveries_rewrite(v, &members, 0))
		return false;
	note_left_out(v, &members);
	s->totals.recoveries++;
	s->totals.comebacks += has_stopped;
	return true;
}
