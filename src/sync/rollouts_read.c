/* Finds the synced directories, and reads the status of their rollouts. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/minmax.h"
#include "../client/health/tolerance.h"
#include "../cluster/admin.h"
#include "../cluster/dirs.h"
#include "../cluster/explain.h"
#include "../cluster/mount_list.h"
#include "../cluster/nodes.h"
#include "../cluster/own_rights.h"
#include "removed.h"
#include "rollouts.h"

#define READ_TRIES  5u
#define ROSTER_MS   2000u
#define IDLE_MS_MIN 700u
/* rollout_glance()'s total timeout is this many times its idle timeout. */
#define GLANCE_TIMEOUTS 3u

static int read_with_retries(struct cluster *c, struct sync_summary *s, int64_t now_ns)
{
	int rc = -EAGAIN;

	for (unsigned i = 0; rc == -EAGAIN && i < READ_TRIES; i++)
		rc = sync_summary_read(c, s, now_ns);
	return rc;
}

/* Find the synced directories near `key` that the access rules let the caller read. The caller frees `rights`. */
static int find_readable(struct cluster *c, const char *key, struct own_rights *rights,
                         struct sync_summaries *all)
{
	const int rc = cluster_is_limited(c) ? own_rights_get(c, rights) : 0;

	rfs_check(all->n == 0);
	return rc != 0 ? rc : sync_find_boards(c, rights->view, key, all);
}

/* Hide the hosts that were removed from the cluster, and so are no longer in the roster (the list of permitted hosts).
 * Request the roster from the leader, because this host's copy may be outdated or incomplete. If the leader does not
 * respond, no host is hidden. */
static void hide_removed_hosts(struct cluster *c, struct sync_summaries *all)
{
	bool has_down_host = false;
	struct roster roster;

	for (size_t i = 0; i < all->n; i++)
		has_down_host |= all->at[i].n_up < all->at[i].board.n;
	if (!has_down_host || cluster_certificate(c) == NULL || cluster_is_limited(c))
		return;
	cluster_try_roster(c, ROSTER_MS + 2 * client_slack_ms(c->client), &roster);
	if (roster.n_hosts > 0)
		sync_summaries_set_certs(all, &roster);
	roster_free(&roster);
}

/* ---- for `raftctl rollout` and `raftctl deploy` ---- */

static int read_summary(struct cluster *c, struct sync_summary *s, const struct dialog *dialog,
                        struct failure *f)
{
	const int rc = read_with_retries(c, s, 0);
	SCOPED(buf_free) struct buf text = {0};

	if (rc == 0 && s->board.n_unread == 0)
		return 0;
	if (rc != 0 && rc != -E2BIG && rc != -EAGAIN)
		return cluster_explain(c, s->key, rc, false, f);
	rollout_put_unread(&text, s);
	if (rc == 0)
		dialog_warn(dialog, "%s", (const char *)text.data);
	else
		(void)failure_set(f, rc, "%s", (const char *)text.data);
	return rc;
}

static int explain_search(struct cluster *c, int rc, struct failure *f)
{
	SCOPED(buf_free) struct buf text = {0};

	if (rc != -E2BIG)
		return cluster_explain(c, SYNC_BOARDS, rc, false, f);
	rollout_put_search_error(&text, rc);
	buf_printf(
	        &text,
	        ". Pass one synced directory as an argument, or delete the entries in " SYNC_BOARDS
	        " that no host uses");
	(void)failure_set(f, rc, "%s", (const char *)text.data);
	return rc;
}

int rollout_read(struct cluster *c, const struct rollout_search *search, struct sync_summaries *all,
                 const struct dialog *dialog, struct failure *f)
{
	char *board = sync_board_path(search->key, "", "");
	struct own_rights rights = {0};
	int rc = find_readable(c, search->key, &rights, all);
	const char *closed = all->closed;

	if (access_level_of_path(rights.view, fs_str_of(board)) < ACCESS_READ)
		closed = board;
	if (rc != 0)
		rc = explain_search(c, rc, f);
	else if (closed != NULL && (search->needs_all || all->n == 0))
		rc = cluster_refuse_right(c, search->what, ACCESS_READ, closed, f);
	for (size_t i = 0; rc == 0 && i < all->n; i++)
		rc = read_summary(c, &all->at[i], dialog, f);
	if (rc == 0)
		hide_removed_hosts(c, all);
	own_rights_free(&rights);
	free(board);
	return rc;
}

const char *rollout_explain_missing(struct cluster *c, const char *key)
{
	struct fs_attr attr;
	const int rc = cluster_resolve(c, key, strlen(key), &attr);

	if (rc == -ENOENT || rc == -ENOTDIR)
		return "the directory is missing";
	if (rc != 0)
		return "the directory cannot be read";
	return S_ISDIR(attr.mode) ? "the directory is too large to sync"
	                          : "this path is not a directory";
}

/* ---- for callers that must finish quickly in any state of the cluster ---- */

static struct cluster_limit choose_limit(const struct cluster *c, uint64_t timeout_ms)
{
	const uint64_t idle_ms = max_u64(timeout_ms, IDLE_MS_MIN) + 4 * client_slack_ms(c->client);
	const uint64_t now_ms = cluster_now_ms(c);

	rfs_check(c->limit == NULL);
	return (struct cluster_limit){idle_ms, now_ms,
	                              .end_ms = now_ms + GLANCE_TIMEOUTS * idle_ms};
}

static bool can_glance(const struct cluster *c, struct tolerance t)
{
	return t.has_quorum && t.reaches_leader && !cluster_is_witness(c);
}

void rollout_glance_ahead(struct cluster *c, const struct survey *s)
{
	if (!can_glance(c, tolerance_of_survey(s)))
		return;
	if (cluster_is_limited(c))
		cluster_send_ahead(c, &(struct fs_op){.kind = FS_OP_ACCESS_GET});
	/* Look up SYNC_BOARDS, the directory in which the hosts publish their sync status. Skip this early lookup if
	 * the access rules might deny it. */
	if (!cluster_is_limited(c) || !survey_is_restricted(s))
		cluster_send_ahead(c, &(struct fs_op){FS_OP_RESOLVE, .path = FS_STR(SYNC_BOARDS)});
}

int rollout_glance(struct cluster *c, const struct survey *s, uint64_t timeout_ms,
                   struct sync_summaries *all)
{
	const struct tolerance t = tolerance_of_survey(s);
	const struct survey_node *leader = survey_answer_of(s, t.leader);
	const bool is_busy = leader != NULL && leader->status.is_busy;
	const int64_t now_ns = leader != NULL ? (int64_t)(leader->status.date_ms * 1000000u) : 0;
	struct cluster_limit limit = choose_limit(c, is_busy ? IDLE_MS_MIN : timeout_ms);
	struct own_rights rights = {0};
	int rc;

	if (!can_glance(c, t))
		return 0;
	c->limit = &limit;
	rc = find_readable(c, "", &rights, all);
	for (size_t i = 0; i < all->n; i++)
		(void)read_with_retries(c, &all->at[i], now_ns);
	c->limit = NULL;
	own_rights_free(&rights);
	hide_removed_hosts(c, all);
	return rc == -EACCES ? 0 : rc;
}

int rollout_read_again(struct cluster *c, struct sync_summaries *all)
{
	struct cluster_limit limit = choose_limit(c, IDLE_MS_MIN);
	int rc = 0;

	limit.ignores_interruption = true;
	c->limit = &limit;
	for (size_t i = 0; rc == 0 && i < all->n; i++)
		rc = read_with_retries(c, &all->at[i], 0);
	c->limit = NULL;
	return rc;
}

/* ---- hosts that run without their sync ---- */

static bool is_host_running(const struct survey *s, const struct mount_list *mounts,
                            const char *name)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && (strcmp(survey_name_of(s, n->at.id), name) == 0 ||
		                     (survey_name_of(s, n->at.id)[0] == '\0' &&
		                      strcmp(n->status.hostname, name) == 0)))
			return true;
	for (const struct wire_mount *m = mounts->at; m < mounts->at + mounts->n; m++)
		if (mount_is_heard(m) && strcmp(m->host, name) == 0)
			return true;
	return false;
}

void rollout_find_running_hosts(struct cluster *c, const struct sync_summary *s,
                                struct text_list *names)
{
	const struct survey *survey = NULL;
	struct mount_list mounts = {0};

	for (size_t i = 0; i < s->board.n; i++) {
		const struct sync_host *h = s->board.hosts[i];
		char cert[SYNC_NAME_BYTES] = "";

		if (sync_host_result(s, h) != SYNC_HOST_DOWN ||
		    h->report.good.id == s->head.version.id)
			continue;
		if (survey == NULL) {
			survey = cluster_survey(c, ROSTER_MS + 2 * client_slack_ms(c->client),
			                        ROSTER_MS);
			mount_list_fetch(c, survey, &mounts);
		}
		memcpy(cert, h->name, strcspn(h->name, ":"));
		if (is_host_running(survey, &mounts, cert))
			text_list_add(names, "%s", h->name);
	}
	free(mounts.at);
	if (survey != NULL)
		cluster_surveys_end(c);
}
