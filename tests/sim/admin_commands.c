/* Does to simulated nodes what raftctl's commands do to real ones. Each command first runs raftctl's real
 * checks, which may refuse it. */
#include "../../src/client/health/refusals.h"
#include "../../src/raft/conf.h"
#include "../../src/replica/replica_priv.h"
#include "admin.h"
#include "rollbacks.h"

#define POLL_US    100000u
#define TIMEOUT_US 5000000u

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

static void request_change(struct sim_node *leader, const struct sim_node *v, bool adds)
{
	const struct raft_conf *now = raft_get_conf(leader->raft);
	struct raft_conf next = *now;

	next.n_voters = next.n_learners = 0;
	for (raft_id id = 1; id <= v->sim->plan.nodes; id++)
		if (id != v->id && raft_conf_is_voter(now, id))
			next.voters[next.n_voters++] = id;
		else if (id != v->id ? raft_conf_is_member(now, id) : adds)
			next.learners[next.n_learners++] = id;
	if (adds)
		(void)raft_conf_set_member(&next, v->id, node_address(v), true);
	if (adds && node_is_witness(v))
		(void)raft_conf_set_witness(&next, v->id);
	node_begin_turn(leader);
	if (leader == v)
		(void)replica_transfer(leader->replica, 0);
	else
		(void)members_change(leader->replica->members, &next);
	node_end_turn(leader);
}

static bool change_members(struct sim_node *v, bool adds)
{
	for (uint64_t us = 0; us < TIMEOUT_US; us += POLL_US, admin_wait(v->sim, POLL_US)) {
		struct sim_node *leader = admin_find_leader(v->sim);

		if (leader == NULL || raft_get_conf(leader->raft)->n_old > 0 ||
		    raft_get_status(leader->raft).conf_index > raft_get_status(leader->raft).commit)
			continue;
		if (raft_conf_is_member(raft_get_conf(leader->raft), v->id) == adds)
			return true;
		request_change(leader, v, adds);
	}
	return false;
}

bool admin_remove(struct sim_node *on, struct sim_node *v)
{
	sim_trace(v->sim, "host %u: removes node %u", on->at + 1, v->at + 1);
	if (is_refused(on, refusal_of_removal, v->id))
		return false;
	/* The removal below may time out and still be committed later. So if the node's machine is lost for good, mark
	 * it as removed from the cluster in advance. */
	admin_host_of(v)->is_expelled |= admin_host_of(v)->state == MACHINE_LOST;
	if (!change_members(v, false))
		return false;
	admin_host_of(v)->is_expelled = true;
	return true;
}

static bool add_with_empty_disk(struct sim_node *v)
{
	bool is_added;

	node_wipe(v);
	v->joins = true;
	is_added = change_members(v, true);
	v->lost = !is_added;
	admin_start_node(v);
	return is_added;
}

bool admin_rebuild(struct sim_node *v)
{
	if (is_refused(v, refusal_of_rebuild, v->id))
		return false;
	admin_stop_node(v);
	v->sim->totals.rebuilds++;
	if (change_members(v, false))
		return add_with_empty_disk(v);
	admin_start_node(v);
	return false;
}

bool admin_leave(struct sim_node *v, bool is_forced)
{
	if (!admin_host_of(v)->is_expelled && !admin_remove(v, v) && !is_forced)
		return false;
	admin_stop_node(v);
	admin_host_of(v)->state = MACHINE_BLANK;
	return true;
}

bool admin_join(struct sim_node *v)
{
	const struct sim_node *leader = admin_find_leader(v->sim);

	if (leader == NULL || raft_conf_is_member(raft_get_conf(leader->raft), v->id))
		return false;
	if (node_is_witness(v) && raft_get_conf(leader->raft)->n_voters < 2)
		sim_fail(v->sim, "the advice lets the witness join a cluster of one node");
	*admin_host_of(v) = (struct admin_host){0};
	FOR_EACH_NODE (v->sim, other)
		admin_host_of(other)->cuts &= ~(1u << v->at);
	return add_with_empty_disk(v);
}

/* ---- raftctl recover ---- */

static bool begin_epoch(struct sim_node *v, struct store *store, struct wal *wal,
                        const struct wal_recovered *log)
{
	return recoveries_write_epoch(v, store, wal, log, &v->sim->admin->recovered,
	                              RAFT_RECOVERY_TERM_STEP);
}

static void keep_voter(struct raft_conf *conf, const struct sim_node *v)
{
	conf->voters[conf->n_voters++] = v->id;
	(void)raft_conf_set_member(conf, v->id, node_address(v), false);
	(void)raft_conf_set_incarnation(conf, v->id, v->incarnation);
	if (node_is_witness(v))
		(void)raft_conf_set_witness(conf, v->id);
}

bool admin_recover(struct sim_node *v, unsigned kept)
{
	struct sim *s = v->sim;

	/* Wait until the others have noticed the nodes that were just stopped. */
	admin_wait(s, ADMIN_SETTLE_US);
	if (v->full || is_refused(v, refusal_of_recovery, v->id))
		return false;
	if (node_is_witness(v) || v->spoiled || v->broken || v->lost ||
	    admin_find_leader(s) != NULL)
		sim_fail(s, "the advice recovers node %u without its data, or beside a leader",
		         v->at + 1);
	kept |= 1u << v->at;
	s->admin->recovered = (struct raft_conf){0};
	FOR_EACH_NODE (s, other)
		if ((kept >> other->at & 1) != 0)
			keep_voter(&s->admin->recovered, other);
	if (!node_change_data(v, begin_epoch))
		return false;
	FOR_EACH_NODE (s, other)
		admin_host_of(other)->is_expelled = (kept >> other->at & 1) == 0;
	admin_host_of(v)->left_out = ~kept;
	s->totals.recoveries++;
	return true;
}
