/* Waits for rollouts to finish. This code polls, so an outage or a change of leader needs no special handling. */
#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include "../../base/clock.h"
#include "../core/failed.h"
#include "cluster_calls.h"
#include "rollout.h"

#define POLL_MS 100u
/* The polling interval grows by this much for each running host, because each poll lists the status reports of all
 * hosts. */
#define POLL_PER_HOST_MS 10u
/* rollout_wait() keeps waiting for a host that may still recover: a host that went down during the wait, or one that
 * reported a problem before the newest version was written. It stops waiting for such hosts once the rollout has made
 * no progress for this long. */
#define GRACE_MS 20000u
/* After any host updates its status report, wait this long before declaring the rollout incomplete. The update may
 * resolve a problem on other hosts, and those hosts need time to notice the update. */
#define REACTION_MS          2000u
#define REACTION_PER_HOST_MS 50u
/* If no host updates its status report for this long, print which hosts the rollout is still waiting for. */
#define SILENCE_MS 10000u
#define NAMED_MAX  10u

struct following {
	struct rollout_wait *w;
	json_t *printed; /* the set of lines already printed, as the keys of an object */
	json_t *seen_up; /* the set of hosts that were seen running during this wait */
	/* Two sums of version numbers, used only to detect changes between polls. `versions` changes when a synced
	 * directory gets a new version. `reports` changes then too, and also when a host updates its status report. */
	uint64_t versions, reports;
	/* `changed_ms` is when `reports` last changed. `progress_ms` is when the rollout last made progress, which
	 * means that `reports` changed or a host was testing a version. */
	uint64_t changed_ms, progress_ms;
	bool has_named_awaited; /* "still waiting for ..." was printed since `changed_ms` */
};

int rollout_wait_begin(struct rollout_wait *w, struct ctl *ctl)
{
	*w = (struct rollout_wait){.ctl = ctl};
	return ctl_take_number(ctl, OPT_WAIT_TIMEOUT, &w->limit_ms);
}

/* ---- printing ---- */

/* Print `text` as a line, unless the same line was already printed. Frees `text`. */
static void print_once(struct following *f, const struct sync_summary *s, struct buf *text)
{
	struct buf line = {0};

	if (f->w->is_after_undo)
		buf_printf(&line, "after the undo, with the restored files: ");
	buf_printf(&line, "%s%s%s", f->w->all.n > 1 ? s->key : "", f->w->all.n > 1 ? ": " : "",
	           (const char *)text->data);
	if (!f->w->ctl->args.json && json_object_get(f->printed, (const char *)line.data) == NULL) {
		(void)json_object_set_new_nocheck(f->printed, (const char *)line.data, json_true());
		text_print(stdout, "%s\n", (const char *)line.data);
		if (fflush(stdout) != 0)
			ctl_note_stdout_error(f->w->ctl);
	}
	buf_free(&line);
	buf_free(text);
}

static void print_each(struct following *f, const struct sync_summary *s, enum sync_result result)
{
	for (size_t i = 0; i < s->board.n; i++) {
		struct buf text = {0};

		if (sync_host_result(s, s->board.hosts[i]) != result)
			continue;
		if (result == SYNC_HOST_FAILED && f->w->failed[0] == '\0')
			memcpy(f->w->failed, s->board.hosts[i]->name, sizeof(f->w->failed));
		rollout_put_host(&text, s, s->board.hosts[i]);
		print_once(f, s, &text);
	}
}

static void print_together(struct following *f, const struct sync_summary *s,
                           enum sync_result result, const char *singular, const char *plural)
{
	struct buf text = {0};
	size_t n = 0;

	for (size_t i = 0; i < s->board.n; i++)
		if (sync_host_result(s, s->board.hosts[i]) == result)
			buf_printf(&text, "%s%s", n++ > 0 ? ", " : "", s->board.hosts[i]->name);
	if (n == 0)
		return;
	buf_printf(&text, ": %s", n == 1 ? singular : plural);
	print_once(f, s, &text);
}

static void print_results(struct following *f, const struct sync_summary *s, bool is_last)
{
	if (f->w->is_after_undo && s->state == SYNC_STATE_MISSING)
		return;
	if (!f->w->is_after_undo)
		print_each(f, s, SYNC_HOST_OK);
	print_each(f, s, SYNC_HOST_FAILED);
	if (!is_last)
		return;
	print_each(f, s, SYNC_HOST_BROKEN);
	print_each(f, s, SYNC_HOST_SICK);
	print_each(f, s, SYNC_HOST_STOPPED);
	print_each(f, s, SYNC_HOST_PROBLEM);
	print_each(f, s, SYNC_HOST_FORGED);
	print_together(f, s, SYNC_HOST_TESTING, "is still testing", "are still testing");
	print_together(f, s, SYNC_HOST_WAITING, "has no result yet", "have no result yet");
	if (f->w->is_after_undo)
		return;
	print_together(f, s, SYNC_HOST_GOING_BACK, "rolling back", "rolling back");
	print_together(f, s, SYNC_HOST_NOT_LOADED, "did not load the rejected version",
	               "did not load the rejected version");
	print_together(f, s, SYNC_HOST_DOWN, "is down", "are down");
}

int rollout_print_end(const struct rollout_wait *w, int rc)
{
	if (rc == -ETIMEDOUT || rc == -EINTR) {
		(void)ctl_error(w->ctl, CTL_NO, "%s, but the rollout continues",
		                rc == -EINTR ? "interrupted" : "timed out waiting for the hosts");
		return ROLLOUT_UNFINISHED;
	}
	if (rc != 0)
		return ctl_failed(w->ctl, SYNC_BOARDS, rc, false);
	for (size_t i = 0; !w->ctl->args.json && i < w->all.n; i++) {
		rollout_print_state(w->ctl, &w->all.at[i]);
		rollout_print_obstacle(w->ctl, &w->all.at[i], stdout);
	}
	return w->state == SYNC_STATE_DONE       ? CTL_DONE
	       : w->state == SYNC_STATE_REJECTED ? CTL_NO
	                                         : ROLLOUT_UNFINISHED;
}

void rollout_point_to_log(const struct rollout_wait *w)
{
	if (w->failed[0] == '\0' || w->ctl->args.json)
		return;
	if (fflush(stdout) != 0)
		ctl_note_stdout_error(w->ctl);
	ctl_warn(w->ctl, "for details of the failure, see the sync log on %s", w->failed);
}

/* ---- waiting ---- */

static void note_progress(struct following *f)
{
	uint64_t reports = f->versions;
	bool is_testing = false;

	for (size_t i = 0; i < f->w->all.n; i++) {
		const struct sync_board *b = &f->w->all.at[i].board;

		is_testing |= f->w->all.at[i].n_testing > 0;
		for (size_t k = 0; k < b->n; k++) {
			reports += b->hosts[k]->file.version + b->hosts[k]->alive.version;
			if (sync_host_is_up(b->hosts[k]))
				(void)json_object_set_new_nocheck(f->seen_up, b->hosts[k]->name,
				                                  json_true());
		}
	}
	if (is_testing || reports != f->reports)
		f->progress_ms = clock_mono_ms();
	if (reports != f->reports) {
		f->changed_ms = clock_mono_ms();
		f->has_named_awaited = false;
	}
	f->reports = reports;
}

static int read_rollouts(struct following *f)
{
	struct rollout_wait *w = f->w;
	const struct sync_cluster cluster = ctl_sync_cluster(w->ctl);
	uint64_t versions = 1;
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < w->all.n; i++) {
		rc = sync_summary_read(&cluster, &w->all.at[i], 0);
		versions += w->all.at[i].head.version.id;
	}
	if (rc == 0 && versions != f->versions && w->on_version != NULL)
		rc = w->on_version(w->ctx);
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
	    clock_mono_ms() - f->changed_ms < REACTION_MS + REACTION_PER_HOST_MS * s->board.n)
		return true;
	if (result == SYNC_HOST_DOWN)
		return json_object_get(f->seen_up, h->name) != NULL && sync_host_is_behind(s, h);
	return (has_problem || result == SYNC_HOST_FORGED) && sync_host_is_up(h) &&
	       h->file.version < MAX(s->head.version.number, s->head.order.index);
}

static bool has_ended(struct following *f)
{
	const bool is_patient = clock_mono_ms() - f->progress_ms < GRACE_MS;
	struct rollout_wait *w = f->w;
	bool goes_on = false;

	w->state = SYNC_STATE_DONE;
	for (size_t i = 0; i < w->all.n; i++) {
		const struct sync_summary *s = &w->all.at[i];

		w->state = MAX(w->state, s->state);
		goes_on |= s->state == SYNC_STATE_RUNNING || s->n_testing > 0;
		for (size_t k = 0; is_patient && !goes_on && k < s->board.n; k++)
			goes_on = may_recover(f, s, s->board.hosts[k]);
	}
	return w->state == SYNC_STATE_REJECTED || !goes_on;
}

static void name_awaited(const struct following *f, const struct sync_summary *s)
{
	struct buf names = {0};
	size_t n = 0;

	if (s->obstacle.host != NULL && s->obstacle.kind != SYNC_WAITS_FOR_TEST) {
		rollout_print_obstacle(f->w->ctl, s, stderr);
		return;
	}
	for (size_t i = 0; i < s->board.n; i++) {
		const struct sync_host *h = s->board.hosts[i];
		const bool is_awaited = s->n_testing > 0
		                                ? sync_host_is_testing(h)
		                                : sync_host_result(s, h) == SYNC_HOST_WAITING ||
		                                          may_recover(f, s, h);

		if (is_awaited && ++n <= NAMED_MAX)
			buf_printf(&names, "%s%s", n > 1 ? ", " : "", h->name);
	}
	if (n > NAMED_MAX)
		buf_printf(&names, " and %zu more", n - NAMED_MAX);
	if (n > 0)
		ctl_warn(f->w->ctl,
		         "%s: still waiting for %s. For the reason, see the log of 'raftctl sync' "
		         "on each named host",
		         s->key, (const char *)names.data);
	buf_free(&names);
}

/* Read the rollouts once, and print new results. Returns -EAGAIN if the caller must keep waiting. */
static int poll_rollouts(struct following *f, uint64_t began_ms)
{
	const struct rollout_wait *w = f->w;
	const int read = interrupts_pending() ? -EINTR : read_rollouts(f);
	const bool is_outage = cluster_is_unanswered(read);
	const bool is_late = w->limit_ms != 0
	                             ? clock_mono_ms() - began_ms >= w->limit_ms
	                             : clock_mono_ms() - f->progress_ms >= SYNC_STALL_S * 1000ull;
	int rc = is_outage || (read == 0 && !has_ended(f)) ? -EAGAIN : read;

	if (rc == -EAGAIN && is_late)
		rc = is_outage ? read : -ETIMEDOUT;
	else if (is_outage)
		ctl_warn(w->ctl, "the cluster is not responding; still waiting");
	for (size_t i = 0; read == 0 && i < w->all.n; i++)
		print_results(f, &w->all.at[i], rc != -EAGAIN);
	if (read == 0 && rc == -EAGAIN && !f->has_named_awaited &&
	    clock_mono_ms() - f->changed_ms >= SILENCE_MS) {
		f->has_named_awaited = true;
		for (size_t i = 0; i < w->all.n; i++)
			name_awaited(f, &w->all.at[i]);
	}
	return rc;
}

int rollout_wait(struct rollout_wait *w)
{
	const uint64_t began_ms = clock_mono_ms();
	struct following f = {w, json_object(), json_object(), .changed_ms = began_ms,
	                      .progress_ms = began_ms};
	uint64_t poll_ms = began_ms;
	int rc;

	note_progress(&f);
	while ((rc = poll_rollouts(&f, began_ms)) == -EAGAIN) {
		/* The longer the last poll took, the longer the pause before the next one. So large directories are
		 * polled less often. */
		poll_ms = clock_mono_ms() + POLL_MS + MIN(2 * (clock_mono_ms() - poll_ms), 2000u);
		for (size_t i = 0; i < w->all.n; i++)
			poll_ms += POLL_PER_HOST_MS * w->all.at[i].n_up;
		if (w->limit_ms != 0)
			poll_ms = MIN(poll_ms, began_ms + w->limit_ms);
		while (cluster_await_event(w->ctl->cluster, POLL_MS / 4, poll_ms))
			continue;
	}
	json_decref(f.printed);
	json_decref(f.seen_up);
	return rc;
}
