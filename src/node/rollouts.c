/* The metrics about the rollouts of `raftctl sync` (sync/summary.h). They are only counts, because the metrics must not
 * reveal keys or host names.
 *
 * A request for the metrics starts a scan of this node's store. The scan runs in a fiber, in short time slices. If the
 * scan needs more than one slice, the request gets the counts of the previous scan. If no recent scan has finished, the
 * metric raftfs_sync_unreadable is 1. */
#include <stdlib.h>
#include "../base/clock.h"
#include "../base/fiber.h"
#include "../base/mem.h"
#include "../metrics/expo.h"
#include "../sync/removed.h"
#include "../tls/managed.h"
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
                          struct rollout_counts *counts)
{
	counts->running += s->state == SYNC_STATE_RUNNING;
	counts->rejected += s->state == SYNC_STATE_REJECTED;
	counts->blocked += s->is_blocked;
	counts->unreadable += sync_summary_is_unread(s);
	for (size_t i = 0; i < s->board.n && !r->is_stopping; i++) {
		counts->behind += sync_host_is_behind(s, s->board.hosts[i]);
		counts->unhealthy += sync_host_is_unhealthy(s->board.hosts[i]);
		pause_if_due(r);
	}
}

static void count_rollouts(void *rollouts)
{
	struct rollouts *r = rollouts;
	struct sync_summaries all = {0};
	int rc = sync_find_boards(&r->store, NULL, "", &all);
	struct rollout_counts counts = {.directories = all.n, .unreadable = rc != 0};
	const struct roster *roster =
	        tls_managed_roster(r->node->tls); /* a fiber_pause() invalidates `roster` */

	if (roster != NULL && all.n > 0)
		sync_summaries_set_certs(&all, roster);
	for (size_t i = 0; rc != RFS_ESHUTDOWN && i < all.n; i++) {
		rc = sync_summary_read(&r->store, &all.at[i], (int64_t)clock_real_ns());
		count_summary(r, &all.at[i], &counts);
		sync_summary_clear(&all.at[i]);
	}
	sync_summaries_free(&all);
	cluster_drop_replies(&r->store);
	r->has_recent_counts = rc != RFS_ESHUTDOWN;
	if (r->has_recent_counts)
		r->counts = counts;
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

void rollouts_put_metrics(struct rollouts *r, struct buf *out)
{
	if (!may_read_store(r))
		return;
	if (!r->is_counting && clock_mono_ms() >= r->next_count_ms) {
		r->has_recent_counts &= clock_mono_ms() - r->next_count_ms < OUTDATED_MS;
		r->next_count_ms = clock_mono_ms();
		run_slice(&r->timer);
	}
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
