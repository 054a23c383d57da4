/* Finds the synced directories, and reads the status of their rollouts. */
#include <errno.h>
#include <stdlib.h>
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../client/health/tolerance.h"
#include "../../roster/roster.h"
#include "../../sync/removed.h"
#include "../core/survey.h"
#include "../../cluster/cluster.h"
#include "../core/failed.h"
#include "../../cluster/own_rights.h"
#include "cluster_calls.h"
#include "rollout.h"

#define READ_TRIES  5u
#define TURN_MS     20u
#define ROSTER_MS   2000u
#define IDLE_MS_MIN 700u
/* rollout_glance()'s total timeout is this many times its idle timeout. */
#define GLANCE_TIMEOUTS 3u

static int read_with_retries(const struct sync_cluster *c, struct sync_summary *s, int64_t now_ns)
{
	int rc = -EAGAIN;

	for (unsigned i = 0; rc == -EAGAIN && i < READ_TRIES; i++)
		rc = sync_summary_read(c, s, now_ns);
	return rc;
}

/* ---- removed hosts ---- */

static void on_roster(void *is_done, int code, const char *text)
{
	(void)code;
	(void)text;
	*(bool *)is_done = true;
}

static const char *name_in_roster(const void *roster, size_t i)
{
	return ((const struct roster *)roster)->hosts[i].name;
}

/* Hide the hosts that were removed from the cluster, and so are no longer in the roster (the list of permitted hosts).
 * Request the roster from the leader, because this host's copy may be outdated or incomplete. If the leader does not
 * respond, no host is hidden. */
static void hide_removed_hosts(struct ctl *ctl, struct sync_summaries *all)
{
	bool has_down_host = false, is_done = false;
	struct buf bytes = {0};
	struct roster roster;

	for (size_t i = 0; i < all->n; i++)
		has_down_host |= all->at[i].n_up < all->at[i].board.n;
	if (!has_down_host || ctl->connection->tls == NULL || cluster_is_limited(ctl->cluster))
		return;
	client_admin_roster(ctl->cluster->client, &(struct wire_admin){.kind = WIRE_ADMIN_ROSTER},
	                    ROSTER_MS + 2 * client_slack_ms(ctl->cluster->client), &bytes,
	                    on_roster, &is_done);
	while (!is_done)
		cluster_turn(ctl->cluster, TURN_MS);
	if (bytes.len > 0 && roster_decode(&roster, bytes.data, bytes.len, NULL) == 0) {
		sync_summaries_set_certs(all, roster.n_hosts, name_in_roster, &roster);
		roster_free(&roster);
	}
	buf_free(&bytes);
}

/* ---- reading the rollout status for `raftctl rollout` and `raftctl deploy` ---- */

/* Print `text` as an error, and free it. Returns the exit code for `rc`. */
static int print_limit(const struct ctl *ctl, int rc, struct buf *text)
{
	const int status = ctl_error(ctl, rc != 0 ? ctl_exit_of(rc) : CTL_DONE, "%s",
	                             (const char *)text->data);

	buf_free(text);
	return status;
}

static int read_summary(struct ctl *ctl, struct sync_summary *s)
{
	const struct sync_cluster cluster = ctl_sync_cluster(ctl);
	const int rc = read_with_retries(&cluster, s, 0);
	struct buf text = {0};

	if (rc != -E2BIG && rc != -EAGAIN && s->board.n_unread == 0)
		return rc == 0 ? CTL_DONE : ctl_failed(ctl, s->key, rc, false);
	rollout_put_unread(&text, s);
	return print_limit(ctl, rc, &text);
}

static int fail_search(struct ctl *ctl, int rc)
{
	struct buf text = {0};

	if (rc != -E2BIG)
		return ctl_failed(ctl, SYNC_BOARDS, rc, false);
	rollout_put_search_error(&text, rc);
	buf_printf(
	        &text,
	        ". Pass one synced directory as an argument, or delete the entries in " SYNC_BOARDS
	        " that no host uses");
	return print_limit(ctl, rc, &text);
}

int rollout_find(struct ctl *ctl, const char *key, bool needs_all, struct sync_summaries *all)
{
	const struct sync_cluster cluster = ctl_sync_cluster(ctl);
	char *board = mem_printf(SYNC_BOARDS "%s%s", key[0] != '\0' ? "/" : "", key);
	struct own_rights rights = {0};
	int rc = cluster_is_limited(ctl->cluster) ? own_rights_get(ctl->cluster, &rights) : 0,
	    status = CTL_DONE;
	const char *closed;

	if (rc == 0)
		rc = sync_find_boards(&cluster, rights.view, key, all);
	closed = access_level_of_path(rights.view, fs_str_of(board)) < ACCESS_READ ? board
	                                                                           : all->closed;
	if (rc != 0)
		status = fail_search(ctl, rc);
	else if (closed != NULL && (needs_all || all->n == 0))
		status = ctl_refuse_right(ctl, ctl->args.command->name, ACCESS_READ, closed);
	for (size_t i = 0; status == CTL_DONE && i < all->n; i++)
		status = read_summary(ctl, &all->at[i]);
	if (status == CTL_DONE)
		hide_removed_hosts(ctl, all);
	own_rights_free(&rights);
	free(board);
	return status;
}

/* ---- for `status` and `doctor`, which must finish quickly in any state of the cluster ---- */

struct glance {
	struct ctl *ctl;
	uint64_t idle_ms, answered_ms, end_ms;
	bool ignores_signals;
};

static struct glance begin_glance(struct ctl *ctl, uint64_t timeout_ms)
{
	const uint64_t idle_ms =
	        max_u64(timeout_ms, IDLE_MS_MIN) + 4 * client_slack_ms(ctl->cluster->client);
	const uint64_t now_ms = clock_mono_ms();

	return (struct glance){ctl, idle_ms, now_ms, .end_ms = now_ms + GLANCE_TIMEOUTS * idle_ms};
}

static bool may_wait(const struct glance *g)
{
	return clock_mono_ms() < min_u64(g->answered_ms + g->idle_ms, g->end_ms) &&
	       (g->ignores_signals || !interrupts_pending());
}

static void ask_until_deadline(void *glance, struct sync_call *calls, size_t n)
{
	static const struct fs_result late = {.err = RFS_ENOQUORUM};
	struct cluster_call sent[SYNC_CALLS_MAX] = {0};
	struct glance *g = glance;

	for (size_t i = 0; i < n && may_wait(g); i++)
		cluster_send(g->ctl->cluster, &sent[i], &calls[i].op);
	for (size_t i = 0; i < n; i++) {
		while (!sent[i].done && may_wait(g))
			cluster_turn(g->ctl->cluster, TURN_MS);
		if (sent[i].done)
			g->answered_ms = clock_mono_ms();
		sync_call_finish(&calls[i], sent[i].done ? &sent[i].result : &late);
		cluster_call_end(&sent[i]);
	}
}

static int find_readable(struct glance *g, const struct sync_cluster *c, struct sync_summaries *all)
{
	struct sync_call get = {.op.kind = FS_OP_ACCESS_GET};
	struct own_rights rights = {0};
	int rc = 0;

	if (cluster_is_limited(g->ctl->cluster)) {
		ask_until_deadline(g, &get, 1);
		rc = own_rights_decode(g->ctl->cluster, &get.res, &rights);
		sync_calls_free(&get, 1);
	}
	if (rc == 0)
		rc = sync_find_boards(c, rights.view, "", all);
	own_rights_free(&rights);
	return rc;
}

static bool can_glance(const struct ctl *ctl, struct tolerance t)
{
	return t.has_quorum && t.reaches_leader && !cluster_is_witness(ctl->cluster);
}

void rollout_glance_ahead(struct ctl *ctl, const struct survey *s)
{
	if (!can_glance(ctl, tolerance_of_survey(s)))
		return;
	if (cluster_is_limited(ctl->cluster))
		cluster_send_ahead(ctl->cluster, &(struct fs_op){.kind = FS_OP_ACCESS_GET});
	/* Look up SYNC_BOARDS, the directory in which the hosts publish their sync status. Skip this early lookup if
	 * the access rules might deny it. */
	if (!cluster_is_limited(ctl->cluster) || !survey_is_restricted(s))
		cluster_send_ahead(ctl->cluster,
		                   &(struct fs_op){FS_OP_RESOLVE, .path = FS_STR(SYNC_BOARDS)});
}

int rollout_glance(struct ctl *ctl, const struct survey *s, uint64_t timeout_ms,
                   struct sync_summaries *all)
{
	const struct tolerance t = tolerance_of_survey(s);
	const struct survey_node *leader = survey_answer_of(s, t.leader);
	struct glance g = begin_glance(ctl, leader != NULL && leader->status.is_busy ? IDLE_MS_MIN
	                                                                             : timeout_ms);
	const struct sync_cluster cluster = {ask_until_deadline, &g, ctl->connection->tls != NULL};
	const int64_t now_ns = leader != NULL ? (int64_t)(leader->status.date_ms * 1000000u) : 0;
	int rc;

	if (!can_glance(ctl, t))
		return 0;
	rc = find_readable(&g, &cluster, all);
	for (size_t i = 0; i < all->n; i++)
		(void)read_with_retries(&cluster, &all->at[i], now_ns);
	hide_removed_hosts(ctl, all);
	return rc == -EACCES ? 0 : rc;
}

/* ---- signals that interrupt the wait for a rollout ---- */

void rollout_catch_signals(struct ctl *ctl)
{
	if (ctl->shell == NULL)
		interrupts_catch_stop_signals();
}

bool rollout_complete_results(struct ctl *ctl, struct sync_summaries *all, int rc)
{
	struct glance g = begin_glance(ctl, IDLE_MS_MIN);
	const struct sync_cluster cluster = {ask_until_deadline, &g, ctl->connection->tls != NULL};

	if (rc != -EINTR)
		return rc == 0 || rc == -ETIMEDOUT;
	g.ignores_signals = true;
	for (size_t i = 0; i < all->n; i++)
		if (read_with_retries(&cluster, &all->at[i], 0) != 0)
			return false;
	return true;
}
