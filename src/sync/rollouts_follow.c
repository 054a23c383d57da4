/* Waits for rollouts to finish. This code polls, so an outage or a change of leader needs no special handling. */
#include <errno.h>
#include <stdlib.h>
#include "../base/mem.h"
#include "../base/minmax.h"
#include "rollouts.h"

#define POLL_MS 100u
/* The polling interval grows by this much for each running host, because each poll lists the status reports of all
 * hosts. */
#define POLL_PER_HOST_MS 10u
/* rollout_follow() keeps waiting for a host that may still recover: a host that went down during the wait, or one that
 * reported a problem before the newest version was written. It stops waiting for such hosts once the rollout has made
 * no progress for this long. */
#define GRACE_MS 20000u
/* After any host updates its status report, wait this long before declaring the rollout incomplete. The update may
 * resolve a problem on other hosts, and those hosts need time to notice the update. */
#define REACTION_MS          2000u
#define REACTION_PER_HOST_MS 50u
/* If no host updates its status report for this long, the follower learns which hosts the rollout is waiting for. */
#define SILENCE_MS 10000u

struct following {
	struct cluster *cluster;
	struct sync_summaries *all;
	const struct rollout_follower *follower;
	/* The hosts that were seen running during this wait. Only their names are set. */
	struct sync_board seen_up;
	/* Two sums of version numbers, used only to detect changes between polls. `versions` changes when a synced
	 * directory gets a new version. `reports` changes then too, and also when a host updates its status report. */
	uint64_t versions, reports;
	/* `changed_ms` is when `reports` last changed. `progress_ms` is when the rollout last made progress, which
	 * means that `reports` changed or a host was testing a version. */
	uint64_t began_ms, changed_ms, progress_ms;
	bool has_reported_silence; /* since `changed_ms` */
};

static uint64_t since_ms(const struct following *f, uint64_t then_ms)
{
	return cluster_now_ms(f->cluster) - then_ms;
}

static void note_progress(struct following *f)
{
	uint64_t reports = f->versions;
	bool is_testing = false;

	for (size_t i = 0; i < f->all->n; i++) {
		const struct sync_board *b = &f->all->at[i].board;

		is_testing |= f->all->at[i].n_testing > 0;
		for (size_t k = 0; k < b->n; k++) {
			reports += b->hosts[k]->file.version + b->hosts[k]->alive.version;
			if (sync_host_is_up(b->hosts[k]))
				(void)sync_board_enter(&f->seen_up, b->hosts[k]->name);
		}
	}
	if (is_testing || reports != f->reports)
		f->progress_ms = cluster_now_ms(f->cluster);
	if (reports != f->reports) {
		f->changed_ms = f->progress_ms;
		f->has_reported_silence = false;
	}
	f->reports = reports;
}

static int read_rollouts(struct following *f)
{
	uint64_t versions = 1;
	int rc = cluster_is_interrupted(f->cluster) ? -EINTR : 0;

	for (size_t i = 0; rc == 0 && i < f->all->n; i++) {
		rc = sync_summary_read(f->cluster, &f->all->at[i], 0);
		versions += f->all->at[i].head.version.id;
	}
	if (rc == 0 && versions != f->versions && f->follower->on_version != NULL)
		rc = f->follower->on_version(f->follower->ctx);
	if (rc != 0)
		return rc;
	f->versions = versions;
	note_progress(f);
	return 0;
}

static bool may_recover(const struct following *f, const struct sync_summary *s,
                        const struct sync_host *h)
{
	const enum sync_result result = sync_host_result(s, h);
	const bool has_problem =
	        result == SYNC_HOST_PROBLEM || (sync_host_is_up(h) && h->report.problem[0] != '\0');

	if ((has_problem || s->is_blocked) && s->state == SYNC_STATE_INCOMPLETE &&
	    since_ms(f, f->changed_ms) < REACTION_MS + REACTION_PER_HOST_MS * s->board.n)
		return true;
	if (result == SYNC_HOST_DOWN)
		return sync_board_find(&f->seen_up, h->name) != NULL && sync_host_is_behind(s, h);
	return (has_problem || result == SYNC_HOST_FORGED) && sync_host_is_up(h) &&
	       h->file.version < max_u64(s->head.version.number, s->head.order.index);
}

static bool has_ended(const struct following *f, enum sync_state *worst)
{
	const bool is_patient = since_ms(f, f->progress_ms) < GRACE_MS;
	bool goes_on = false;

	*worst = SYNC_STATE_DONE;
	for (size_t i = 0; i < f->all->n; i++) {
		const struct sync_summary *s = &f->all->at[i];

		if (s->state > *worst)
			*worst = s->state;
		goes_on |= s->state == SYNC_STATE_RUNNING || s->n_testing > 0;
		for (size_t k = 0; is_patient && !goes_on && k < s->board.n; k++)
			goes_on = may_recover(f, s, s->board.hosts[k]);
	}
	return *worst == SYNC_STATE_REJECTED || !goes_on;
}

static bool is_late(const struct following *f)
{
	if (f->follower->limit_ms != 0)
		return since_ms(f, f->began_ms) >= f->follower->limit_ms;
	return since_ms(f, f->progress_ms) >= SYNC_STALL_S * 1000ull;
}

static bool is_awaited(const struct following *f, const struct sync_summary *s,
                       const struct sync_host *h)
{
	if (s->n_testing > 0)
		return sync_host_is_testing(h);
	return sync_host_result(s, h) == SYNC_HOST_WAITING || may_recover(f, s, h);
}

static void report_silence(const struct following *f, const struct sync_summary *s)
{
	const struct sync_host **hosts = mem_calloc(s->board.n + 1, sizeof(struct sync_host *));
	size_t n = 0;

	for (size_t i = 0; i < s->board.n; i++)
		if (is_awaited(f, s, s->board.hosts[i]))
			hosts[n++] = s->board.hosts[i];
	f->follower->on_silence(f->follower->ctx, s, hosts, n);
	free(hosts);
}

/* Read the rollouts once, and call the follower. Returns -EAGAIN if the caller must keep waiting. */
static int poll_rollouts(struct following *f, enum sync_state *state)
{
	int rc = read_rollouts(f);

	if (rc == -EAGAIN && is_late(f))
		return -ETIMEDOUT;
	if (cluster_is_unanswered(rc) && !is_late(f)) {
		f->follower->on_outage(f->follower->ctx);
		return -EAGAIN;
	}
	if (rc != 0)
		return rc;
	if (!has_ended(f, state))
		rc = is_late(f) ? -ETIMEDOUT : -EAGAIN;
	for (size_t i = 0; i < f->all->n; i++)
		f->follower->on_status(f->follower->ctx, &f->all->at[i], rc != -EAGAIN);
	if (rc == -EAGAIN && !f->has_reported_silence && since_ms(f, f->changed_ms) >= SILENCE_MS) {
		f->has_reported_silence = true;
		for (size_t i = 0; i < f->all->n; i++)
			report_silence(f, &f->all->at[i]);
	}
	return rc;
}

int rollout_follow(struct cluster *c, struct sync_summaries *all,
                   const struct rollout_follower *follower, enum sync_state *state)
{
	uint64_t poll_ms = cluster_now_ms(c);
	struct following f = {c, all, follower, .began_ms = poll_ms, poll_ms, poll_ms};
	int rc;

	note_progress(&f);
	while ((rc = poll_rollouts(&f, state)) == -EAGAIN) {
		/* The longer the last poll took, the longer the pause before the next one. So large directories are
		 * polled less often. */
		poll_ms = cluster_now_ms(c) + POLL_MS + min_u64(2 * since_ms(&f, poll_ms), 2000u);
		for (size_t i = 0; i < all->n; i++)
			poll_ms += POLL_PER_HOST_MS * all->at[i].n_up;
		if (follower->limit_ms != 0)
			poll_ms = min_u64(poll_ms, f.began_ms + follower->limit_ms);
		while (cluster_await_event(c, POLL_MS / 4, poll_ms))
			continue;
	}
	sync_board_free(&f.seen_up);
	return rc;
}
