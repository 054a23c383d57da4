/* Prints the progress and the outcome of rollout_follow(). */
#include <errno.h>
#include <string.h>
#include "../../base/mem.h"
#include "../core/failed.h"
#include "../core/offer.h"
#include "rollout.h"

#define NAMED_MAX 10u

int rollout_wait_begin(struct rollout_wait *w, struct ctl *ctl)
{
	*w = (struct rollout_wait){.ctl = ctl};
	return ctl_take_number(ctl, OPT_WAIT_TIMEOUT, &w->limit_ms);
}

void rollout_catch_signals(struct ctl *ctl)
{
	if (ctl->shell == NULL)
		interrupts_catch_stop_signals();
}

/* ---- while waiting ---- */

/* Print `text` as a line, unless the same line was already printed. Frees `text`. */
static void print_once(struct rollout_wait *w, const struct sync_summary *s, enum tone tone,
                       struct buf *text)
{
	struct buf line = {0}, shown = {0};

	if (w->is_after_undo)
		buf_printf(&line, "after the undo, with the restored files: ");
	buf_printf(&line, "%s%s%s", w->all.n > 1 ? s->key : "", w->all.n > 1 ? ": " : "",
	           (const char *)text->data);
	if (!w->ctl->args.json && json_object_get(w->printed, (const char *)line.data) == NULL) {
		(void)json_object_set_new_nocheck(w->printed, (const char *)line.data, json_true());
		text_put_printable(&shown, line.data, line.len);
		rollout_print_line(stdout, &w->terminal, tone, &shown);
		if (fflush(stdout) != 0)
			ctl_note_stdout_error(w->ctl);
	}
	buf_free(&line);
	buf_free(text);
}

static void print_each(struct rollout_wait *w, const struct sync_summary *s,
                       enum sync_result result)
{
	for (size_t i = 0; i < s->board.n; i++) {
		struct buf text = {0};

		if (sync_host_result(s, s->board.hosts[i]) != result)
			continue;
		if (result == SYNC_HOST_FAILED && w->failed[0] == '\0')
			memcpy(w->failed, s->board.hosts[i]->name, sizeof(w->failed));
		rollout_put_host(&text, s, s->board.hosts[i]);
		print_once(w, s, rollout_tone_of(result), &text);
	}
}

static void print_together(struct rollout_wait *w, const struct sync_summary *s,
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
	print_once(w, s, rollout_tone_of(result), &text);
}

static void print_results(void *wait, const struct sync_summary *s, bool is_last)
{
	struct rollout_wait *w = wait;

	if (w->is_after_undo && s->state == SYNC_STATE_MISSING)
		return;
	if (!w->is_after_undo)
		print_each(w, s, SYNC_HOST_OK);
	print_each(w, s, SYNC_HOST_FAILED);
	if (!is_last)
		return;
	print_each(w, s, SYNC_HOST_BROKEN);
	print_each(w, s, SYNC_HOST_SICK);
	print_each(w, s, SYNC_HOST_STOPPED);
	print_each(w, s, SYNC_HOST_PROBLEM);
	print_each(w, s, SYNC_HOST_FORGED);
	print_together(w, s, SYNC_HOST_TESTING, "is still testing", "are still testing");
	print_together(w, s, SYNC_HOST_WAITING, "has no result yet", "have no result yet");
	if (w->is_after_undo)
		return;
	print_together(w, s, SYNC_HOST_GOING_BACK, "rolling back", "rolling back");
	print_together(w, s, SYNC_HOST_NOT_LOADED, "did not load the rejected version",
	               "did not load the rejected version");
	print_together(w, s, SYNC_HOST_DOWN, "is down", "are down");
}

static void name_awaited(void *wait, const struct sync_summary *s,
                         const struct sync_host *const *hosts, size_t n)
{
	const struct rollout_wait *w = wait;
	SCOPED(buf_free) struct buf names = {0};

	if (s->obstacle.host != NULL && s->obstacle.kind != SYNC_WAITS_FOR_TEST) {
		struct terminal plain = w->terminal; /* standard error may go to a file */

		plain.has_color = false;
		rollout_print_obstacle(w->ctl, &plain, s, stderr);
		return;
	}
	for (size_t i = 0; i < n && i < NAMED_MAX; i++)
		buf_printf(&names, "%s%s", i > 0 ? ", " : "", hosts[i]->name);
	if (n > NAMED_MAX)
		buf_printf(&names, " and %zu more", n - NAMED_MAX);
	if (n > 0)
		ctl_warn(w->ctl,
		         "%s: still waiting for %s. For the reason, see the log of 'raftctl sync' "
		         "on each named host",
		         s->key, (const char *)names.data);
}

static void warn_of_outage(void *wait)
{
	ctl_warn(((struct rollout_wait *)wait)->ctl,
	         "the cluster is not responding; still waiting");
}

static int pass_version(void *wait)
{
	const struct rollout_wait *w = wait;

	return w->on_version != NULL ? w->on_version(w->ctx) : 0;
}

static void check_down_hosts(struct rollout_wait *w, struct sync_summary *s)
{
	SCOPED(text_list_free) struct text_list names = {0};

	rollout_find_running_hosts(w->ctl->cluster, s, &names);
	for (size_t i = 0; i < names.n; i++)
		(void)ctl_offer_on_cluster(
		        w->ctl, CTL_DONE,
		        SHELL_LINE("raftctl", "rollout", "forget", shell_key(s->key).text,
		                   names.at[i]),
		        "the host %s runs, but its sync does not, so it keeps the old files. Start "
		        "sync there. If the host no longer syncs %s",
		        names.at[i], s->key);
	if (names.n > 0)
		s->state = w->state = SYNC_STATE_INCOMPLETE;
}

int rollout_wait(struct rollout_wait *w)
{
	const struct rollout_follower printer = {w->limit_ms,  pass_version,   print_results,
	                                         name_awaited, warn_of_outage, w};
	int rc;

	w->printed = json_object();
	rc = rollout_follow(w->ctl->cluster, &w->all, &printer, &w->state);
	json_decref(w->printed);
	for (size_t i = 0;
	     rc == 0 && w->state < SYNC_STATE_MISSING && !w->is_after_undo && i < w->all.n; i++)
		check_down_hosts(w, &w->all.at[i]);
	return rc;
}

/* ---- afterwards ---- */

bool rollout_complete_results(struct ctl *ctl, struct sync_summaries *all, int rc)
{
	if (rc == -EINTR)
		return rollout_read_again(ctl->cluster, all) == 0;
	return rc == 0 || rc == -ETIMEDOUT;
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
		rollout_print_state(w->ctl, &w->terminal, &w->all.at[i]);
		rollout_print_obstacle(w->ctl, &w->terminal, &w->all.at[i], stdout);
	}
	if (w->state == SYNC_STATE_REJECTED)
		return CTL_NO;
	return w->state == SYNC_STATE_DONE ? CTL_DONE : ROLLOUT_UNFINISHED;
}

void rollout_point_to_log(const struct rollout_wait *w)
{
	if (w->failed[0] == '\0' || w->ctl->args.json)
		return;
	if (fflush(stdout) != 0)
		ctl_note_stdout_error(w->ctl);
	ctl_warn(w->ctl, "for details of the failure, see the sync log on %s", w->failed);
}
