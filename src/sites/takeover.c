/* The steps of `raftctl takeover`. */
#include <errno.h>
#include "../base/check.h"
#include "../base/log.h"
#include "../client/health/tolerance.h"
#include "votes.h"

#define ASK_MS   3000u
#define AGAIN_MS 200u
/* How long to retry a refused takeover. A takeover is refused while the standbys report contact with the main site, and
 * they keep reporting that for several seconds after the site has failed. */
#define PATIENCE_MS 9000u

/* ---- the plan ---- */

/* Whether the cluster has standbys, but none of them is known to be running. This happens, for example, if the link to
 * the old site fails right after a switchover has turned its voters into standbys. */
static bool is_other_site_silent(const struct survey *s)
{
	struct wire_admin standbys;

	standbys_plan_switchover(s, NULL, 0, &standbys);
	for (size_t i = 0; i < standbys.n_members; i++)
		if (view_node_runs(s, standbys.members[i]))
			return false;
	return standbys.n_members > 0;
}

/* Whether this host's site has already taken over. Two conditions must hold. First, this host's node is a voter, or is
 * about to become one. Second, the cluster has a leader that works without the other site.
 *
 * If both hold, also set t->ask.members to the running nodes that are still waiting to become voters. */
static bool has_begun(const struct cluster *c, struct takeover *t)
{
	const struct wire_status *st = view_members(t->survey);
	const struct wire_member *own = survey_member_of(st, c->own_id);

	if (own == NULL || standbys_may_take_over(st, own) || st->leader_id != st->node_id ||
	    !(raft_has_recovery_between(1, st->term) || is_other_site_silent(t->survey)))
		return false;
	t->ask = (struct wire_admin){0};
	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++)
		if (m->learner && m->promote && view_node_runs(t->survey, m->id))
			t->ask.members[t->ask.n_members++] = m->id;
	return true;
}

static int plan_once(struct cluster *c, struct takeover *t, struct rfs_err *why)
{
	cluster_surveys_end(c);
	*why = (struct rfs_err){0};
	*t = (struct takeover){t->is_forced, .survey = cluster_survey(c, ASK_MS, ASK_MS)};
	if (cluster_is_interrupted(c))
		return rfs_err_set(why, -EINTR, "the command was interrupted");
	t->has_begun = has_begun(c, t);
	if (t->has_begun || survey_refused(t->survey, why))
		return why->code;
	t->chosen = standbys_plan_takeover(t->survey, &t->ask, why);
	t->ask.is_forced = t->is_forced;
	if (t->chosen != NULL && !t->is_forced)
		(void)refusal_of_recovery(t->survey, t->chosen->at.id, why);
	return why->code;
}

static bool does_voter_answer(const struct survey *s)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable &&
		    !standbys_may_take_over(&n->status, survey_member_of(&n->status, n->at.id)))
			return true;
	return false;
}

int takeover_plan(struct cluster *c, struct takeover *t, struct failure *f)
{
	const uint64_t deadline_ms = cluster_now_ms(c) + PATIENCE_MS;
	struct rfs_err why;
	bool may_clear;

	do {
		(void)plan_once(c, t, &why);
		may_clear = why.code == -EAGAIN ||
		            (why.code == -EBUSY && !does_voter_answer(t->survey));
	} while (may_clear && cluster_pause(c, AGAIN_MS, deadline_ms));
	if (why.code == 0)
		return 0;
	if (t->chosen == NULL)
		return failure_set(f, why.code,
		                   "nothing was changed, because %s. Run 'raftctl doctor'",
		                   why.msg);
	return failure_set(f, -EBUSY,
	                   "nothing was changed, because %s. A takeover would lock out the other "
	                   "site. To switch sites without data loss, use 'raftctl switchover'. To "
	                   "abandon the other site, first stop its nodes, or add --" RECOVER_SPLIT,
	                   why.msg);
}

int takeover_plan_again(struct cluster *c, struct takeover *t, struct failure *f)
{
	const raft_id shown = t->chosen->at.id;
	const int rc = takeover_plan(c, t, f);

	if (rc != 0 || t->has_begun || t->chosen->at.id == shown)
		return rc;
	return failure_set(
	        f, -EAGAIN,
	        "nothing was changed, because node %llu is no longer the most up-to-date "
	        "standby that responds. Repeat the command",
	        ull(shown));
}

/* ---- carrying out the takeover ---- */

int takeover_start(struct cluster *c, struct takeover *t, struct failure *f)
{
	const uint64_t deadline_ms = cluster_now_ms(c) + PATIENCE_MS;
	struct wire_admin alone = {.n_members = 1};
	char text[WIRE_TEXT_MAX];
	int rc;

	rfs_check(!t->has_begun && t->ask.kind == WIRE_ADMIN_TAKE_OVER);
	alone.members[0] = t->chosen->at.id;
	while ((rc = cluster_admin(c, &t->chosen->at, &t->ask, text)) == -EAGAIN &&
	       cluster_pause(c, AGAIN_MS, deadline_ms))
		continue;
	/* The node restarts during a takeover, so its reply may be lost. RFS_EUNKNOWN is therefore not an error. */
	if (rc != 0 && rc != RFS_EUNKNOWN)
		return failure_set(f, rc == -EACCES ? rc : -EBUSY, "nothing was changed: %s",
		                   text[0] != '\0' ? text : rfs_strerror(rc));
	/* The standby has accepted this host until now. So if it rejects this host, it has taken over. */
	if (votes_wait_unless_locked_out(c, &alone, alone.members[0], &t->locks_out_host) == NULL &&
	    !t->locks_out_host)
		return failure_set(f, RFS_ENOQUORUM,
		                   "node %llu is not the leader yet. You can safely repeat the "
		                   "command, or check that node's log messages for the cause",
		                   ull(alone.members[0]));
	return 0;
}

const struct survey *takeover_finish(struct cluster *c, struct takeover *t, struct failure *f)
{
	const raft_id chosen = t->chosen != NULL ? t->chosen->at.id : 0;
	const struct survey *s = NULL;

	if (!t->locks_out_host)
		s = votes_wait_unless_locked_out(c, &t->ask, chosen, &t->locks_out_host);
	if (s != NULL || t->locks_out_host)
		return s;
	s = cluster_survey(c, ASK_MS, SITES_GRACE_MS);
	t->awaits_voters = tolerance_of_survey(s).takes_writes;
	if (t->awaits_voters)
		return s;
	(void)failure_set(
	        f, RFS_ENOQUORUM,
	        "a standby has taken over, but this host now finds no cluster that accepts "
	        "writes. Run 'raftctl doctor'");
	return NULL;
}
