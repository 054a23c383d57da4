/* Runs the real procedures of raftctl on the machines of simulated nodes. */
#include "../../src/datadir/survivor.h"
#include "../../src/datadir/survivor_priv.h"
#include "../../src/host/procedures/join.h"
#include "../../src/host/procedures/leave.h"
#include "../../src/host/procedures/membership.h"
#include "../../src/host/procedures/rebuild.h"
#include "../../src/raft/conf.h"
#include "../../src/sites/sites.h"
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

static int undo_enrollment(const struct host *h, void *token, struct rfs_err *)
{
	const struct raftctl_run *run = h->machine_ctx;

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

static int run_rebuild(struct raftctl_run *run)
{
	return host_rebuild(&run->host, &run->err);
}

bool admin_rebuild(struct sim_node *v)
{
	struct raftctl_run run;
	int rc;

	machines_begin(&run, v);
	rc = machines_run_with_kills(&run, run_rebuild);
	v->sim->totals.rebuilds += run.has_wiped;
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

static bool is_majority_lost(struct sim_node *v, const struct survivor *survivor)
{
	const struct fence_facts fence = splits_read_fence(v);
	struct raftctl_run run;
	struct cluster *c = machines_begin_connected(&run, v);
	const struct survey *answers;
	struct survivor_plan plan;

	survivor_get_plan(survivor, &plan);
	c->n_nodes = survivor_get_other_members(survivor, c->nodes);
	if (c->n_nodes > 0)
		(void)recovery_check_others(c, &plan, fence.has_stopped && !fence.will_follow,
		                            &answers, &run.failure);
	return machines_end(&run, run.failure.code);
}

bool admin_recover(struct sim_node *v, unsigned kept)
{
	const bool has_stopped = splits_read_fence(v).has_stopped;
	struct sim *s = v->sim;
	struct survivor survivor;

	/* Wait until the running nodes have noticed that some nodes were just stopped. */
	admin_wait(s, ADMIN_SETTLE_US);
	if (v->full && EXCUSED(RECOVERY_NEEDS_SOUND_DISK))
		return false;
	if (v->up || node_is_witness(v) || v->spoiled || v->broken)
		sim_fail(s, "the advice recovers node %u, which runs or has no data", v->at + 1);
	if (!recoveries_plan(v, kept, &survivor) || !is_majority_lost(v, &survivor))
		return false;
	if ((v->lost || admin_find_leader(s) != NULL) &&
	    !(s->disaster != NULL && EXCUSED(DISASTER_HAS_RASH_RECOVERIES)))
		sim_fail(s, "the advice recovers node %u without its data, or beside a leader",
		         v->at + 1);
	sim_trace(s, "host %u: recovers, and keeps the nodes %#x", v->at + 1, kept);
	if (!recoveries_rewrite(v, kept))
		return false;
	s->totals.recoveries++;
	s->totals.comebacks += has_stopped;
	return true;
}
