/* Describes the status of rollouts in words. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include "../base/text.h"
#include "rollouts.h"

struct shell_line rollout_command(const char *verb, const char *key)
{
	return SHELL_LINE("raftctl", "rollout", verb, shell_key(key).text);
}

void rollout_put_host(struct buf *out, const struct sync_summary *s, const struct sync_host *h)
{
	const struct sync_reason reason = sync_host_reason(s, h);

	text_put_escaped(out, h->name, strlen(h->name));
	buf_printf(out, ": %s%s", sync_result_name(sync_host_result(s, h)),
	           reason.text[0] != '\0' ? ": " : "");
	text_put_printable(out, reason.text, strlen(reason.text));
	buf_put_u8(out, 0);
	out->len--;
}

void rollout_put_state(struct buf *out, const struct sync_summary *s)
{
	const size_t n_ok = sync_count_hosts(s, SYNC_HOST_OK);

	text_put_escaped(out, s->key, strlen(s->key));
	buf_printf(out, ": version %" PRIu64, s->head.version.number);
	if (s->state == SYNC_STATE_REJECTED)
		buf_printf(out, " is rejected");
	else if (s->state == SYNC_STATE_NO_HOSTS)
		buf_printf(out, " is the newest version, but all hosts are down");
	else if (s->state == SYNC_STATE_INCOMPLETE &&
	         sync_count_hosts(s, SYNC_HOST_STOPPED) == s->n_up)
		buf_printf(out,
		           " was copied to the hosts, but the service is not running on any host");
	else
		buf_printf(out, " runs on %zu of %zu host%s%s", n_ok, s->board.n,
		           s->board.n == 1 ? "" : "s",
		           s->state == SYNC_STATE_RUNNING ? " so far" : "");
}

void rollout_put_obstacle(struct buf *out, const struct sync_summary *s)
{
	static const char *const reasons[] = {
	        [SYNC_WAITS_FOR_TEST] = "which holds an update slot",
	        [SYNC_WAITS_FOR_CANARY] = "the canary",
	        [SYNC_WAITS_FOR_FIRST] = "which must test the version first",
	        [SYNC_WAITS_FOR_REPORT] = "whose status report is missing",
	        [SYNC_WAITS_FOR_LOST] = "which went down during its test",
	        [SYNC_WAITS_FOR_BROKEN] = "whose service is broken",
	};
	const struct sync_host *h = s->obstacle.host;

	buf_printf(out, "%s for ",
	           s->is_blocked ? "all new versions are waiting" : "the rollout is waiting");
	text_put_escaped(out, h->name, strlen(h->name));
	buf_printf(out, ", %s", reasons[s->obstacle.kind]);
	if (s->obstacle.kind == SYNC_WAITS_FOR_CANARY && h->report.canary_ms > 0)
		buf_printf(out, " (canary-time is %g s)", (double)h->report.canary_ms / 1000);
}

static const char *explain_read_error(int rc)
{
	if (rc == -EAGAIN)
		return "the synced files or the hosts' status reports kept changing during the "
		       "read";
	if (rc == -E2BIG)
		return SYNC_BOARDS " has too many entries";
	return cluster_is_unanswered(rc) ? "the leader did not respond in time" : rfs_strerror(rc);
}

void rollout_put_search_error(struct buf *out, int rc)
{
	buf_printf(out, "cannot list all synced directories: %s", explain_read_error(rc));
}

void rollout_put_unread(struct buf *out, const struct sync_summary *s)
{
	text_put_escaped(out, s->key, strlen(s->key));
	if (s->error != 0)
		buf_printf(out, ": cannot read the rollout status: %s",
		           explain_read_error(s->error));
	else
		buf_printf(out,
		           ": skipped the status reports of %s, because raftctl reads the reports "
		           "of at most %u hosts",
		           text_count(s->board.n_unread, "host that is down", "hosts that are down")
		                   .text,
		           SYNC_HOSTS_MAX);
}

/* ---- the warnings of `status` and `doctor` ---- */

bool rollout_put_gaps(struct buf *out, const struct sync_summaries *all, int rc)
{
	size_t n = 0;

	if (rc != 0) {
		rollout_put_search_error(out, rc);
		return true;
	}
	for (size_t i = 0; i < all->n; i++)
		if (sync_summary_is_unread(&all->at[i]) && n++ == 0)
			rollout_put_unread(out, &all->at[i]);
	if (n > 1)
		buf_printf(out,
		           "; in total, the rollout status of %zu directories cannot be read "
		           "completely",
		           n);
	return n > 0;
}

static bool is_concerned(const struct sync_summary *s, const struct sync_host *h,
                         enum rollout_warning what)
{
	if (what == ROLLOUT_WARN_UNHEALTHY)
		return sync_host_is_unhealthy(h);
	if (what == ROLLOUT_WARN_BEHIND)
		return sync_host_is_behind(s, h);
	return s->state == SYNC_STATE_REJECTED && sync_host_result(s, h) == SYNC_HOST_FAILED;
}

const struct sync_host *rollout_put_warning(struct buf *out, const struct sync_summary *s,
                                            enum rollout_warning what)
{
	const struct sync_host *first = NULL;
	size_t n = 0;

	for (size_t i = 0; i < s->board.n; i++)
		if (is_concerned(s, s->board.hosts[i], what) && n++ == 0)
			first = s->board.hosts[i];
	if (first == NULL)
		return NULL;
	if (what == ROLLOUT_WARN_REJECTED) {
		rollout_put_state(out, s);
		buf_printf(out, ": ");
	} else if (what == ROLLOUT_WARN_UNHEALTHY) {
		text_put_escaped(out, s->key, strlen(s->key));
		buf_printf(out, ": %zu %s ", n,
		           n == 1 ? "host is unhealthy:" : "hosts are unhealthy, such as");
	} else {
		text_put_escaped(out, s->key, strlen(s->key));
		buf_printf(out, ": %zu %s ", n,
		           n == 1 ? "host stays behind:" : "hosts stay behind, such as");
	}
	rollout_put_host(out, s, first);
	if (what == ROLLOUT_WARN_UNHEALTHY && s->is_blocked) {
		buf_printf(out, "; ");
		rollout_put_obstacle(out, s);
	}
	return first;
}

bool rollout_put_mixed_turns(struct buf *out, const struct sync_summary *s)
{
	bool has_turns = false;
	size_t n = 0;

	for (size_t i = 0; i < s->board.n; i++)
		has_turns |=
		        sync_host_is_up(s->board.hosts[i]) && s->board.hosts[i]->report.turns > 0;
	for (size_t i = 0; has_turns && i < s->board.n; i++) {
		const struct sync_host *h = s->board.hosts[i];

		if (!h->is_valid || !sync_host_is_up(h) || h->report.turns > 0)
			continue;
		if (n++ == 0)
			text_put_escaped(out, s->key, strlen(s->key));
		buf_printf(
		        out, "%s",
		        n == 1 ? ": some hosts use a rolling update, but at-a-time is not set on "
		               : ", ");
		text_put_escaped(out, h->name, strlen(h->name));
	}
	if (n > 0)
		buf_printf(out, ". A host without that setting loads each new version immediately, "
		                "even a bad one");
	return n > 0;
}
