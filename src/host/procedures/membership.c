/* The checks and waits around the changes of members. */
#include "membership.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "../../base/log.h"
#include "../../base/minmax.h"
#include "../../client/health/view.h"
#include "../../cluster/nodes.h"

#define GRACE_MS 500u
#define POLL_MS  200u
/* A removal goes ahead without the roster of certificates if the leader does not send it within this time. */
#define ROSTER_MS 3000u

/* ---- removing ---- */

int membership_await_others(struct cluster *c, raft_id id, struct failure *f)
{
	struct rfs_err why = {0};
	const int rc = cluster_check_refusal(c, refusal_of_removal, id, c->timeout_ms, &why);

	if (rc != RFS_ENOQUORUM && rc != -EINTR)
		return 0; /* the leader gives the other refusals itself */
	return failure_set(
	        f, RFS_ENOQUORUM,
	        "node %llu was not removed: %s. See 'raftctl status' and 'raftctl doctor'", ull(id),
	        why.msg);
}

int membership_confirm_removal(struct cluster *c, const struct dialog *d, raft_id id, int64_t now_s,
                               struct roster *r, struct failure *f)
{
	const struct roster_host *node;
	char tokens[64] = "";
	size_t n = 0;

	*r = (struct roster){0};
	if (cluster_own_roster(c) != NULL)
		cluster_try_roster(c, min_u64(c->timeout_ms, ROSTER_MS), r);
	node = roster_find_node(r, id);
	if (node == NULL)
		return 0;
	if (roster_may_know_key(node)) {
		r->generation++;
		for (const struct roster_token *t = r->tokens; t < r->tokens + r->n_tokens; t++)
			n += t->key[0] == '\0' && t->expires_s > now_s;
	}
	if (n > 0)
		(void)snprintf(tokens, sizeof(tokens), ", and invalidates %zu unused token%s", n,
		               n == 1 ? "" : "s");
	return dialog_confirm(d, f, "removing node %llu also locks out host %s%s%s", ull(id),
	                      node->name, node->is_witness ? "" : " and its mounts", tokens);
}

int membership_finish_removal(struct cluster *c, const struct roster *r, raft_id id,
                              struct failure *f)
{
	const struct roster_host *node = roster_find_node(r, id);
	struct wire_admin what = {.kind = WIRE_ADMIN_CERT_REVOKE};
	char text[WIRE_TEXT_MAX];
	int rc;

	if (node == NULL || node->expected_until_s == 0)
		return 0;
	memcpy(what.name, node->name, sizeof(node->name));
	rc = cluster_admin(c, NULL, &what, text);
	if (rc == 0 || rc == -ENOENT)
		return 0;
	return failure_offer(
	        f, -EIO,
	        SHELL_LINE("raftctl", "cert", "revoke", shell_before_name(node->name), node->name)
	                .text,
	        "host %s is not locked out yet: %s. To lock it out", node->name, text);
}

/* ---- adding and promoting ---- */

int membership_await_learner(struct cluster *c, raft_id id, struct failure *f)
{
	const uint64_t deadline_ms = cluster_now_ms(c) + c->timeout_ms;

	do {
		struct survey *s = cluster_survey(c, c->timeout_ms, POLL_MS);
		const struct wire_status *st = view_members(s);
		const struct wire_member *m = survey_member_of(st, id);
		const bool is_missing =
		        m != NULL && m->learner && !m->up && st->leader_id == st->node_id;

		survey_end(s);
		if (!is_missing)
			return 0;
	} while (cluster_pause(c, POLL_MS, deadline_ms));
	return failure_set(f, RFS_ENOQUORUM,
	                   "node %llu was not promoted, because the leader cannot reach it. Start "
	                   "it, or run 'raftctl doctor'",
	                   ull(id));
}

/* Whether the node that was added has all data, and the vote if it is to get one. */
static bool has_caught_up(const struct survey *s, const struct wire_admin *added,
                          const struct catch_up *c)
{
	const struct wire_status *st = view_members(s);
	const struct wire_member *m = survey_member_of(st, added->member);

	if (m == NULL || st->leader_id != st->node_id || c->is_snapshot)
		return false;
	if (m->learner && m->promote)
		return false;
	return !st->conf_joint && st->conf_index <= st->commit &&
	       (m->match >= st->conf_index || added->kind == WIRE_ADMIN_PROMOTE);
}

int membership_await_catch_up(struct cluster *c, const struct wire_admin *added, struct failure *f,
                              void (*show)(void *ctx, raft_id id, const struct catch_up *progress),
                              void *ctx)
{
	uint64_t progress_ms = cluster_now_ms(c);
	struct catch_up before = {0};
	bool is_done = false;

	while (!is_done && !cluster_is_interrupted(c) &&
	       cluster_now_ms(c) - progress_ms < c->timeout_ms) {
		struct survey *s = cluster_survey(c, c->timeout_ms, GRACE_MS);
		const struct catch_up now = catch_up_of(s, added->member);

		is_done = has_caught_up(s, added, &now);
		survey_end(s);
		if (now.is_snapshot || now.is_moving || now.done > before.done)
			progress_ms = cluster_now_ms(c);
		before = now;
		show(ctx, added->member, &now);
		if (!is_done)
			(void)cluster_pause(c, POLL_MS, CLUSTER_NO_DEADLINE);
	}
	show(ctx, added->member, NULL);
	if (is_done)
		return 0;
	return failure_set(f, RFS_ENOQUORUM,
	                   "node %llu is a member, but has not caught up. Check that it runs, and "
	                   "that the other nodes can reach %s",
	                   ull(added->member), added->address[0] != '\0' ? added->address : "it");
}
