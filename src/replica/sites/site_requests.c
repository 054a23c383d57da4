/* Computes the new Raft configuration for a switchover, a takeover or a change of the preferred leaders, and checks
 * that the change is safe. */
#include "site_requests.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/mem.h"
#include "../../raft/conf.h"
#include "../../wire/fitness.h"
#include "../agreement/peer_health.h"

struct site_requests {
	struct core *core;
	const struct peer_health *health;
	struct members *members;
	const struct standby_lag *lag;
	/* A switchover request that the leader holds back until each node that will become a voter has responded. */
	struct {
		struct replica_client *client; /* NULL if no switchover is pending */
		struct wire_admin ask;
		uint64_t since_ms; /* when the request arrived, on the clock of core_raft_ms() */
	} pending;
};

struct site_requests *site_requests_new(struct core *core, const struct peer_health *health,
                                        struct members *members, const struct standby_lag *lag)
{
	struct site_requests *sr = mem_alloc(sizeof(*sr));

	*sr = (struct site_requests){core, health, members, .lag = lag};
	return sr;
}

void site_requests_free(struct site_requests *sr)
{
	free(sr);
}

/* Check that this node is the leader and can start a membership change, and that each node in `ask` is a member and not
 * a witness. */
static int check_at_leader(const struct site_requests *sr, const struct wire_admin *ask,
                           struct rfs_err *err)
{
	const struct raft_conf *conf = core_conf(sr->core);
	const struct raft_status st = core_status(sr->core);

	if (!core_leads(sr->core))
		return rfs_err_set(err, RFS_ENOTLEADER, "node %llu is not the leader", ull(st.id));
	if (conf->n_old > 0 || st.conf_index > st.commit)
		return rfs_err_set(err, RFS_EBUSYLIMIT, "a membership change is in progress");
	for (const raft_id *id = ask->members; id < ask->members + ask->n_members; id++) {
		if (!raft_conf_is_member(conf, *id) || raft_conf_member(conf, *id) == NULL)
			return rfs_err_set(err, -ENOENT, "node %llu is not a member", ull(*id));
		if (*id == raft_conf_witness(conf))
			return rfs_err_set(
			        err, -EINVAL,
			        "node %llu is a witness, which has no data and cannot lead",
			        ull(*id));
	}
	return 0;
}

/* ---- the preferred leaders ---- */

static int set_preferred(struct site_requests *sr, struct replica_client *c,
                         const struct wire_admin *ask, struct rfs_err *err)
{
	struct raft_conf next = *core_conf(sr->core);

	if (check_at_leader(sr, ask, err) != 0)
		return err->code;
	for (struct raft_member *m = next.members; m < next.members + next.n_members; m++)
		m->is_preferred = wire_admin_names(ask, m->id);
	members_propose(sr->members, c, ask, &next, "the preferred leaders are set");
	return 0;
}

/* ---- a switchover ---- */

/* Check that node `id`, which the switchover makes a voter, is healthy and has caught up. During the switchover, each
 * commit needs a majority of the new voters as well as of the old ones. A node that is already a voter is not
 * checked. */
static int check_new_voter(const struct site_requests *sr, const struct fitness_group *group,
                           raft_id id, struct rfs_err *err)
{
	const uint64_t lag_ms = standby_lag_ms(sr->lag, id);
	struct rfs_err why = {0};

	if (raft_conf_is_voter(core_conf(sr->core), id))
		return 0;
	if (fitness_check(group, id, &why) != 0)
		return rfs_err_set(err, why.code, "node %llu %s", ull(id), why.msg);
	if (lag_ms == 0 || lag_ms > WIRE_SWITCH_LAG_MS)
		return rfs_err_set(err, -EAGAIN, "node %llu has not caught up", ull(id));
	return 0;
}

static int check_switchover(const struct site_requests *sr, const struct wire_admin *ask,
                            struct rfs_err *err)
{
	struct fitness_group group = {0};

	if (check_at_leader(sr, ask, err) != 0)
		return err->code;
	if (ask->n_members == 0)
		return rfs_err_set(err, -EINVAL, "a cluster needs at least one voter");
	for (size_t i = 0; i < ask->n_members; i++) {
		const struct wire_health *report = peer_health_of(sr->health, ask->members[i]);

		if (report != NULL)
			group.reports[group.n++] = report;
	}
	for (size_t i = 0; i < ask->n_members; i++)
		if (check_new_voter(sr, &group, ask->members[i], err) != 0)
			return err->code;
	return 0;
}

/* Returns the configuration after the switchover: the nodes in `ask` become voters, and all others learners. The
 * witness is a voter only if that makes the number of voters odd. */
static struct raft_conf plan_switchover(const struct raft_conf *now, const struct wire_admin *ask)
{
	struct raft_conf next = *now;
	const raft_id witness = raft_conf_witness(now);
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	const size_t n = raft_conf_members(now, ids);

	next.n_voters = next.n_learners = 0;
	for (size_t i = 0; i < n; i++)
		if (wire_admin_names(ask, ids[i]))
			next.voters[next.n_voters++] = ids[i];
		else if (ids[i] != witness)
			next.learners[next.n_learners++] = ids[i];
	if (witness != 0 && next.n_voters % 2 == 0)
		next.voters[next.n_voters++] = witness;
	else if (witness != 0)
		next.learners[next.n_learners++] = witness;
	for (unsigned i = 0; i < next.n_members; i++)
		next.members[i].promote = false;
	return next;
}

/* Accept a switchover request, but do not propose it until each new voter has responded to the leader once more.
 * Otherwise a new voter that has just become unreachable could keep Raft's joint configuration from ever committing,
 * and the leader cannot withdraw that configuration. */
static int switch_over(struct site_requests *sr, struct replica_client *c,
                       const struct wire_admin *ask, struct rfs_err *err)
{
	if (check_switchover(sr, ask, err) != 0)
		return err->code;
	if (sr->pending.client != NULL)
		return rfs_err_set(err, RFS_EBUSYLIMIT, "another switchover is in progress");
	sr->pending.client = c;
	sr->pending.ask = *ask;
	sr->pending.since_ms = core_raft_ms(sr->core);
	return 0;
}

/* Check that each new voter has responded to the leader since the switchover request arrived.
 * Errors: -EINPROGRESS: still waiting for a response; -EAGAIN: the wait timed out. */
static int check_new_answers(const struct site_requests *sr, struct rfs_err *err)
{
	const struct wire_admin *ask = &sr->pending.ask;
	struct raft_peer_status ps;

	for (const raft_id *id = ask->members; id < ask->members + ask->n_members; id++) {
		if (raft_conf_is_voter(core_conf(sr->core), *id) ||
		    (raft_get_peer(core_raft(sr->core), *id, &ps) &&
		     ps.heard_ms > sr->pending.since_ms &&
		     ps.match >= core_status(sr->core).conf_index))
			continue;
		if (peer_health_is_recent(sr->health, *id, sr->pending.since_ms))
			return -EINPROGRESS;
		return rfs_err_set(err, -EAGAIN, "node %llu does not respond to the leader",
		                   ull(*id));
	}
	return 0;
}

static void continue_switchover(struct site_requests *sr, bool may_change_members)
{
	struct replica_client *c = sr->pending.client;
	const struct wire_admin *ask = &sr->pending.ask;
	struct rfs_err err = {0};
	struct raft_conf next;

	if (check_switchover(sr, ask, &err) == 0 && check_new_answers(sr, &err) == -EINPROGRESS)
		return;
	if (err.code == 0 && !may_change_members)
		return;
	sr->pending.client = NULL;
	if (err.code != 0) {
		members_reply(sr->members, c, ask->id, err.code, "%s", err.msg);
		return;
	}
	next = plan_switchover(core_conf(sr->core), ask);
	members_propose(sr->members, c, ask, &next, "the switchover is complete");
}

void site_requests_work(struct site_requests *sr, bool may_change_members)
{
	if (sr->pending.client != NULL)
		continue_switchover(sr, may_change_members);
}

void site_requests_fail_all(struct site_requests *sr, int code)
{
	struct replica_client *c = sr->pending.client;

	sr->pending.client = NULL;
	if (c != NULL)
		members_reply(sr->members, c, sr->pending.ask.id, code, "%s", rfs_strerror(code));
}

/* ---- a takeover ---- */

/* Returns the Raft configuration after this standby takes over. This node is the only voter, so that the cluster is
 * available immediately. The other standbys stay learners until they have copied this node's data, and then become
 * voters. */
static struct raft_conf plan_takeover(const struct site_requests *sr)
{
	const struct raft_conf *now = core_conf(sr->core);
	struct raft_conf next = {.voters = {core_id(sr->core)}, .n_voters = 1};

	for (const struct raft_member *m = now->members; m < now->members + now->n_members; m++) {
		struct raft_member *kept = &next.members[next.n_members];

		if (!raft_conf_may_take_over(now, m->id))
			continue;
		*kept = *m;
		next.n_members++;
		if (m->id == core_id(sr->core)) {
			kept->incarnation = core_opts(sr->core)->raft.incarnation;
			continue;
		}
		kept->promote = true;
		next.learners[next.n_learners++] = m->id;
	}
	return next;
}

/* Returns how much a takeover raises the Raft term. Two standbys that cannot reach each other may both take over. They
 * must get different terms, so that the one with the lower term follows the other when they reconnect. The more
 * standbys the request `ask` names, the higher the term. If both requests name equally many, the standby with the lower
 * id gets the higher term. */
static raft_term choose_term_step(const struct raft_conf *next, const struct wire_admin *ask)
{
	raft_term steps = 1;

	for (const raft_id *id = next->learners; id < next->learners + next->n_learners; id++)
		steps += (*id > next->voters[0]) + wire_admin_names(ask, *id) * next->n_members;
	return steps * RAFT_RECOVERY_TERM_STEP;
}

static int check_takeover(const struct site_requests *sr, const struct wire_admin *ask,
                          struct rfs_err *err)
{
	const struct raft_status st = core_status(sr->core);

	if (!raft_conf_may_take_over(core_conf(sr->core), st.id) || members_is_removed(sr->members))
		return rfs_err_set(err, -EINVAL, "node %llu is not a standby", ull(st.id));
	if (core_shell(sr->core)->take_over == NULL)
		return rfs_err_set(
		        err, -EOPNOTSUPP,
		        "node %llu cannot take over, because it runs inside a raftfs mount "
		        "process. Run the node with raftd, or use 'raftctl recover'",
		        ull(st.id));
	if (core_damage(sr->core) != NULL)
		return rfs_err_set(err, RFS_ECORRUPT, "the store of node %llu is damaged",
		                   ull(st.id));
	if (raft_has_recovery_between(st.last.term, st.term) && !ask->is_forced)
		return rfs_err_set(err, -EBUSY,
		                   "another node has already taken over, and node %llu is waiting "
		                   "to follow it",
		                   ull(st.id));
	if (st.leader != 0 && !ask->is_forced)
		return rfs_err_set(err, -EAGAIN,
		                   "node %llu is in contact with the leader, node %llu", ull(st.id),
		                   ull(st.leader));
	return 0;
}

static int take_over(struct site_requests *sr, struct replica_client *c,
                     const struct wire_admin *ask, struct rfs_err *err)
{
	const struct replica_shell *sh = core_shell(sr->core);
	const struct raft_status st = core_status(sr->core);
	struct raft_conf next;

	if (raft_has_recovery_between(ask->term, st.last.term) &&
	    raft_conf_is_voter(core_conf(sr->core), st.id)) {
		members_reply(sr->members, c, ask->id, 0, "node %llu has taken over", ull(st.id));
		return 0;
	}
	if (check_takeover(sr, ask, err) != 0)
		return err->code;
	next = plan_takeover(sr);
	log_warn("this standby is taking over at an administrator's request");
	members_reply(sr->members, c, ask->id, 0, "node %llu is taking over", ull(st.id));
	sh->take_over(sh->ctx, &next, choose_term_step(&next, ask));
	return 0;
}

bool site_requests_handle(struct site_requests *sr, struct replica_client *c,
                          const struct wire_admin *ask)
{
	struct rfs_err err = {0};
	int rc;

	if (ask->kind == WIRE_ADMIN_PREFER)
		rc = set_preferred(sr, c, ask, &err);
	else if (ask->kind == WIRE_ADMIN_SWITCH)
		rc = switch_over(sr, c, ask, &err);
	else if (ask->kind == WIRE_ADMIN_TAKE_OVER)
		rc = take_over(sr, c, ask, &err);
	else
		return false;
	if (rc != 0)
		members_reply(sr->members, c, ask->id, rc, "%s", err.msg);
	return true;
}
