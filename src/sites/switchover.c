/* The steps of `raftctl switchover`. */
#include <errno.h>
#include <string.h>
#include "../base/check.h"
#include "../base/log.h"
#include "votes.h"

#define AGAIN_MS   200u
#define MEASURE_MS 3000u

int switchover_check(const struct survey *s, raft_id id, struct failure *f)
{
	const struct wire_member *m = survey_member_of(view_members(s), id);

	rfs_check(m != NULL);
	if (strcmp(view_members(s)->role, "removed") == 0)
		return failure_set(f, -EBUSY,
		                   "the nodes that respond were removed from the cluster, for "
		                   "example by a takeover. Run 'raftctl doctor'");
	if (m->is_witness || (m->learner && m->promote))
		return failure_set(f, -EINVAL, "node %llu is not a standby, but %s", ull(id),
		                   m->is_witness ? "a witness"
		                                 : "a node that is joining as a voter");
	if (m->only_old)
		return failure_set(f, -EBUSY,
		                   "a membership change is in progress, after which node %llu will "
		                   "no longer be a voter. Repeat the command once 'raftctl status' "
		                   "shows that the change has finished. If it does not finish, run "
		                   "'raftctl doctor'",
		                   ull(id));
	return 0;
}

/* -EAGAIN is often temporary: a standby lags for a moment, or another membership change has to finish first. */
int switchover_start(struct cluster *c, const struct wire_admin *ask, struct failure *f)
{
	const uint64_t deadline_ms = cluster_now_ms(c) + c->timeout_ms;
	const char *advice = "";
	char text[WIRE_TEXT_MAX];
	int rc;

	rfs_check(ask->kind == WIRE_ADMIN_SWITCH);
	while ((rc = cluster_admin(c, NULL, ask, text)) == -EAGAIN &&
	       cluster_pause(c, AGAIN_MS, deadline_ms))
		continue;
	if (rc == 0 || rc == RFS_EUNKNOWN)
		return 0;
	if (rc == -EAGAIN)
		advice = ". See 'raftctl doctor'. If a standby is the cause, leave it out with "
		         "--without NODE";
	else if (rc == RFS_ENOQUORUM)
		advice = ". A switchover needs a majority of the current voters. If they are lost, "
		         "use 'raftctl takeover'";
	return failure_set(f, rc, "nothing was changed: %s%s",
	                   text[0] != '\0' ? text : rfs_strerror(rc), advice);
}

/* Returns -EAGAIN if the replication lag of a standby is unknown or high. A node that has just become a standby needs a
 * moment to measure its lag, and reports far too high a value until then. */
static int find_unmeasured_standby(const struct survey *s, raft_id id, struct rfs_err *err)
{
	(void)id;
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct standby_age age = standbys_age_of(s, n->at.id);

		if (n->reachable && standbys_include(s, n->at.id) &&
		    (!age.is_known || age.ms > WIRE_SWITCH_LAG_MS))
			return rfs_err_set(err, -EAGAIN, "a standby is behind");
	}
	return 0;
}

const struct survey *switchover_finish(struct cluster *c, const struct wire_admin *ask,
                                       struct failure *f)
{
	const struct survey *s = votes_wait(c, ask);

	if (s != NULL) {
		(void)cluster_check_refusal(c, find_unmeasured_standby, 0, MEASURE_MS,
		                            &(struct rfs_err){0});
		s = votes_wait(c, ask);
	}
	if (s == NULL)
		(void)failure_set(
		        f, RFS_ENOQUORUM,
		        "cannot confirm that the switchover has finished. It may still finish "
		        "later, but only if a majority of the nodes at each site is reachable. You "
		        "can safely repeat the command. If that fails too, run 'raftctl doctor'");
	return s;
}
