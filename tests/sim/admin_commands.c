/* Runs the real procedures of raftctl on the machines of simulated nodes. Only `raftctl recover` is imitated, because it
 * works on real files. */
#include "../../src/host/procedures/join.h"
#include "../../src/host/procedures/leave.h"
#include "../../src/host/procedures/membership.h"
#include "../../src/host/procedures/rebuild.h"
#include "../../src/raft/conf.h"
#include "machines.h"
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

/* ---- adding and removing members ---- */

static void take_down(struct sim_node *v)
{
	admin_stop_node(v);
	machines_forget(v);
	admin_host_of(v)->state = MACHINE_BLANK;
}

static int undo_enrollment(const struct host *h, void *token, struct rfs_err *err)
{
	const struct raftctl_run *run = h->machine_ctx;

	(void)err;
	return admin_ask_for_cert(run->contact, cert_host_of(run->on), token, true);
}

bool admin_join_at(struct sim_node *leader, struct sim_node *v, bool is_standby)
{
	const bool has_certs = v->sim->certs != NULL;
	struct join j = {.adds_node = true, .stays_learner = is_standby && !has_certs};
	char token[ROSTER_HASH_BYTES];
	struct raftctl_run run;
	int rc;

	sim_trace(v->sim, "host %u: joins at node %u", v->at + 1, leader->at + 1);
	if (has_certs && !admin_enroll_with(leader, cert_host_of(v), is_standby, token))
		return false;
	machines_begin(&run, v);
	run.contact = leader;
	admin_stop_node(v);
	machines_forget(v);
	machines_wipe(&run);
	if (v->sim->admin->is_impatient)
		run.blocking.interruption = &j.is_added;
	rc = join_start(&run.host, &j, &run.err);
	if (cluster_is_interrupted(&run.blocking.cluster))
		return machines_end(&run, 0); /* a killed command undoes nothing */
	if (rc != 0 && has_certs &&
	    join_withdraw(&run.host, &j, &(struct rfs_err){0}, undo_enrollment, token) == 0)
		take_down(v);
	return machines_end(&run, rc);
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
	const struct wire_admin what = {.kind = WIRE_ADMIN_REMOVE, .member = v->id};
	struct raftctl_run run;
	struct cluster *c = machines_begin_connected(&run, on);
	const struct roster_host *listed;
	struct roster r;
	int rc;

	sim_trace(v->sim, "host %u: removes node %u", on->at + 1, v->at + 1);
	if ((rc = membership_await_others(c, v->id, &run.failure)) != 0)
		return machines_end(&run, rc);
	(void)membership_confirm_removal(c, run.host.dialog, v->id, 0, &r, NULL);
	admin_host_of(v)->was_removed = true;
	rc = cluster_admin(c, NULL, &what, run.err.msg);
	sim_trace(v->sim, "raftctl: the answer is %d: %s", rc, run.err.msg);
	if (rc == 0 && (listed = roster_find_node(&r, v->id)) != NULL &&
	    listed->expected_until_s != 0)
		sim_trace(v->sim, "host %u: has an unfinished rebuild, and is revoked", v->at + 1);
	if (rc == 0)
		rc = membership_finish_removal(c, &r, v->id, &run.failure);
	roster_free(&r);
	return machines_end(&run, rc) || rc == -ENOENT;
}

bool admin_rebuild(struct sim_node *v)
{
	struct raftctl_run run;
	int rc;

	machines_begin(&run, v);
	rc = host_rebuild(&run.host, &run.err);
	v->sim->totals.rebuilds += run.has_wiped;
	if (rc == RFS_ENOQUORUM && run.has_stopped && !run.has_wiped &&
	    admin_host_of(v)->cuts != 0 && EXCUSED(REBUILD_FORGETS_MEMBERS))
		admin_host_of(v)->cuts = 0;
	return machines_end(&run, rc);
}

bool admin_leave(struct sim_node *v, bool is_forced)
{
	struct raftctl_run run;
	int rc;

	sim_trace(v->sim, "host %u: leaves", v->at + 1);
	machines_begin(&run, v);
	rc = leave_cluster(&run.host, &(struct leave_request){.is_forced = is_forced}, &run.err);
	if (rc == 0)
		take_down(v);
	return machines_end(&run, rc);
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
	if (!admin_open_way(v, leader))
		return false;
	if (admin_join_at(leader, v, is_standby))
		return true;
	/* A join that was undone advises opening the firewall, because doctor cannot see a node that is no member. */
	FOR_EACH_NODE (v->sim, other)
		if (admin_host_of(v)->state == MACHINE_BLANK)
			admin_host_of(other)->cuts &= ~(1u << v->at);
	return false;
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
