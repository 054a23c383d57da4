/* The rollouts of `raftctl sync` (sync/summary.h), for the metrics and the status page. Neither needs a password, so they
 * get only states and numbers: no keys, no messages, and no names. The hosts of nodes appear with their node ids.
 *
 * A request starts a scan of this node's store. The scan runs in a fiber, in short time slices. If the scan needs more
 * than one slice, the request gets the result of the previous scan. If no recent scan has finished, the
 * metric raftfs_sync_unreadable is 1, and the page gets nothing. */
#include <stdlib.h>
#include "../base/clock.h"
#include "../base/fiber.h"
#include "../base/mem.h"
#include "../metrics/expo.h"
#include "../sync/removed.h"
#include "../tls/managed.h"
#include "rollout_list.h"
#include "web.h"

#define SLICE_MS    2u
#define PAUSE_MS    20u     /* pause between two time slices of a scan */
#define REST_MS     200u    /* each time slice of a scan delays the next scan by this much */
#define OUTDATED_MS 300000u /* a scan's counts expire this long after the next scan became due */

struct rollout_counts {
	uint64_t directories, running, rejected, blocked, unreadable;
	uint64_t behind, unhealthy; /* numbers of hosts */
};

struct rollouts {
	struct node *node;
	struct cluster store;       /* answers from this node's store */
	struct cluster_shell shell; /* of `store` */
	struct fiber *fiber;
	uv_timer_t timer;
	bool is_counting, is_stopping;
	uint64_t slice_end_ms, next_count_ms;
	struct rollout_counts counts;
	struct rollout_list list;
	bool has_recent_counts;
};

static void pause_if_due(struct rollouts *r)
{
	while (!r->is_stopping &&
	       (clock_mono_ms() >= r->slice_end_ms || replica_is_mid_entry(r->node->replica)))
		fiber_pause(r->fiber);
}

static bool may_read_store(const struct rollouts *r)
{
	return !r->is_stopping && node_is_ready(r->node);
}

static void read_store(void *rollouts, const struct fs_op *op, struct fs_result *res)
{
	struct rollouts *r = rollouts;

	pause_if_due(r);
	if (!may_read_store(r) || store_read(replica_store(r->node->replica), op, res, NULL) != 0)
		*res = (struct fs_result){.err = RFS_ESHUTDOWN};
}

static const struct cert_name *get_certificate(void *node)
{
	const struct node *n = node;

	return n->tls != NULL ? tls_context_name(n->tls) : NULL;
}

static void count_summary(struct rollouts *r, const struct sync_summary *s,
                          struct rollout_counts *counts, struct rollout_list *list)
{
	struct rollout_row row = rollout_row_begin(s);

	counts->running += s->state == SYNC_STATE_RUNNING;
	counts->rejected += s->state == SYNC_STATE_REJECTED;
	counts->blocked += s->is_blocked;
	counts->unreadable += sync_summary_is_unread(s);
	for (size_t i = 0; i < s->board.n && !r->is_stopping; i++) {
		rollout_row_add_host(&row, s, s->board.hosts[i], tls_managed_roster(r->node->tls));
		pause_if_due(r);
	}
	counts->behind += row.n_behind;
	counts->unhealthy += row.n_unhealthy;
	rollout_list_add(list, &row);
}

static void count_rollouts(void *rollouts)
{
	struct rollouts *r = rollouts;
	struct sync_summaries all = {0};
	int rc = sync_find_boards(&r->store, NULL, "", &all);
	struct rollout_counts counts = {.directories = all.n, .unreadable = rc != 0};
	struct rollout_list *list = mem_zalloc(sizeof(*list));
	const struct roster *roster =
	        tls_managed_roster(r->node->tls); /* a fiber_pause() invalidates `roster` */

	if (roster != NULL && all.n > 0)
		sync_summaries_set_certs(&all, roster);
	for (size_t i = 0; rc != RFS_ESHUTDOWN && i < all.n; i++) {
		rc = sync_summary_read(&r->store, &all.at[i], (int64_t)clock_real_ns());
		count_summary(r, &all.at[i], &counts, list);
		sync_summary_clear(&all.at[i]);
	}
	sync_summaries_free(&all);
	cluster_drop_replies(&r->store);
	r->has_recent_counts = rc != RFS_ESHUTDOWN;
	if (r->has_recent_counts) {
		r->counts = counts;
		r->list = *list;
	}
	free(list);
}

static void run_slice(uv_timer_t *timer)
{
	struct rollouts *r = timer->data;

	r->is_stopping |= r->node->failed || r->node->stopping;
	r->slice_end_ms = clock_mono_ms() + SLICE_MS;
	r->next_count_ms += REST_MS;
	r->is_counting = !(r->is_counting ? fiber_resume(r->fiber)
	                                  : fiber_start(r->fiber, count_rollouts, r));
	if (r->is_counting)
		(void)uv_timer_start(timer, run_slice, PAUSE_MS, 0);
}

struct rollouts *rollouts_new(struct node *n)
{
	struct rollouts *r = mem_zalloc(sizeof(*r));

	r->node = n;
	r->store = cluster_of_answers(read_store, r);
	r->shell = *r->store.shell;
	r->shell.certificate = get_certificate;
	r->store.shell = &r->shell;
	r->store.shell_ctx = n;
	r->fiber = fiber_new();
	(void)uv_timer_init(n->loop, &r->timer);
	r->timer.data = r;
	return r;
}

/* Start a scan if one is due. Returns false if this node's data may be old. */
static bool refresh_counts(struct rollouts *r)
{
	if (!may_read_store(r))
		return false;
	if (!r->is_counting && clock_mono_ms() >= r->next_count_ms) {
		r->has_recent_counts &= clock_mono_ms() - r->next_count_ms < OUTDATED_MS;
		r->next_count_ms = clock_mono_ms();
		run_slice(&r->timer);
	}
	return true;
}

json_t *rollouts_to_json(struct rollouts *r)
{
	const struct rollout_counts *c = &r->counts;

	if (!refresh_counts(r) || !r->has_recent_counts)
		return json_null();
	return json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:o}", "directories",
	                 (json_int_t)c->directories, "running", (json_int_t)c->running, "rejected",
	                 (json_int_t)c->rejected, "blocked", (json_int_t)c->blocked,
	                 "hosts_unhealthy", (json_int_t)c->unhealthy, "hosts_behind",
	                 (json_int_t)c->behind, "unreadable", (json_int_t)c->unreadable, "list",
	                 rollout_list_to_json(&r->list));
}

void rollouts_put_metrics(struct rollouts *r, struct buf *out)
{
	if (!refresh_counts(r))
		return;
	expo_gauge(out, "raftfs_sync_rejected",
	           "Synced directories whose newest version was rejected.", r->counts.rejected);
	expo_gauge(out, "raftfs_sync_hosts_behind",
	           "Hosts stuck on an outdated version, summed over all synced directories.",
	           r->counts.behind);
	expo_gauge(out, "raftfs_sync_hosts_unhealthy",
	           "Hosts whose service is failing, or that are down and may have a failing "
	           "service, summed over all synced directories.",
	           r->counts.unhealthy);
	expo_gauge(out, "raftfs_sync_directories", "Synced directories.", r->counts.directories);
	expo_gauge(out, "raftfs_sync_running", "Synced directories with a rollout in progress.",
	           r->counts.running);
	expo_gauge(out, "raftfs_sync_blocked",
	           "Synced directories whose rollout is blocked until a host recovers or an "
	           "administrator intervenes.",
	           r->counts.blocked);
	expo_gauge(out, "raftfs_sync_unreadable",
	           "Synced directories that the node could not read completely (a lower bound).",
	           r->has_recent_counts ? r->counts.unreadable : 1);
}

static void on_timer_closed(uv_handle_t *timer)
{
	free(timer->data);
}

void rollouts_stop(struct rollouts *r)
{
	r->is_stopping = true;
	if (r->is_counting)
		run_slice(&r->timer);
	fiber_free(r->fiber);
	uv_close((uv_handle_t *)&r->timer, on_timer_closed);
}
