/* Formats the status of synced directories as text and as JSON. */
#include "rollout.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include "../../base/text.h"
#include "../core/json_text.h"
#include "../core/offer.h"
#include "../../cluster/dirs.h"

int rollout_fail_without_hosts(const struct ctl *ctl, const char *key)
{
	return ctl_error(ctl, CTL_NO,
	                 "no running host reports that it syncs %s. A host reports its status only "
	                 "if it runs 'raftctl sync' and has write access to " SYNC_BOARDS "/%s",
	                 key[0] != '\0' ? key : "a directory", key[0] != '\0' ? key : "KEY");
}

struct shell_line rollout_command(const char *verb, const char *key)
{
	return SHELL_LINE("raftctl", "rollout", verb, shell_key(key).text);
}

/* ---- the rollout status as text ---- */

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

void rollout_print_obstacle(struct ctl *ctl, const struct sync_summary *s, FILE *to)
{
	const struct sync_host *h = s->obstacle.host;
	struct buf text = {0};

	if (h == NULL)
		return;
	rollout_put_obstacle(&text, s);
	text_print(to, "%s: %s\n", s->key, (const char *)text.data);
	buf_free(&text);
	if (!s->is_blocked)
		offer_print(to, ctl_on_same_cluster(ctl, rollout_command("urgent", s->key)).text,
		            "The rollout will continue automatically. In an emergency, to load the "
		            "version on all hosts at once");
	else if (h->name[0] != '-')
		offer_print(to,
		            ctl_on_same_cluster(ctl, SHELL_LINE("raftctl", "rollout", "forget",
		                                                shell_key(s->key).text, h->name))
		                    .text,
		            "%s",
		            sync_host_is_up(h)
		                    ? "Repair the service on that host and run 'raftctl rollout "
		                      "retry'. Or deploy corrected files, which that host will "
		                      "test first. To remove the host from the rollout instead, "
		                      "stop sync on it and run"
		                    : "Bring that host back up and start sync on it. Or, to remove "
		                      "the host from the rollout");
}

static const char *explain_missing(struct ctl *ctl, const char *key)
{
	struct fs_attr attr;
	const int rc = cluster_resolve(ctl->cluster, key, strlen(key), &attr);

	if (rc == 0)
		return S_ISDIR(attr.mode) ? "the directory is too large to sync"
		                          : "this path is not a directory";
	return rc == -ENOENT || rc == -ENOTDIR ? "the directory is missing"
	                                       : "the directory cannot be read";
}

void rollout_print_state(struct ctl *ctl, const struct sync_summary *s)
{
	struct buf line = {0};

	if (s->state == SYNC_STATE_MISSING) {
		text_put_escaped(&line, s->key, strlen(s->key));
		buf_printf(&line, ": %s, so the hosts keep the files that they already have",
		           explain_missing(ctl, s->key));
	} else {
		rollout_put_state(&line, s);
	}
	buf_printf(&line, "\n");
	ctl_print_buf(&line);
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

/* ---- as JSON ---- */

static json_t *number_json(uint64_t number)
{
	return number != 0 ? json_integer((json_int_t)number) : json_null();
}

static json_t *host_json(const struct sync_summary *s, const struct sync_host *h)
{
	const struct sync_reason reason = sync_host_reason(s, h);

	return ctl_json_with_path("name", h->name,
	                          json_pack("{s:o, s:s, s:o, s:b, s:I}", "version",
	                                    number_json(sync_host_number(s, h)), "result",
	                                    sync_result_name(sync_host_result(s, h)), "message",
	                                    ctl_json_message(reason.text, strlen(reason.text)),
	                                    "up", sync_host_is_up(h), "at_a_time",
	                                    (json_int_t)h->report.turns));
}

json_t *rollout_json(const struct sync_summaries *all)
{
	json_t *list = json_array();

	for (size_t i = 0; i < all->n; i++) {
		const struct sync_summary *s = &all->at[i];
		const struct sync_host *awaited = s->obstacle.host;
		json_t *hosts = json_array(), *o;

		for (size_t k = 0; k < s->board.n; k++)
			(void)json_array_append_new(hosts, host_json(s, s->board.hosts[k]));
		o = json_pack(
		        "{s:o, s:s, s:o, s:o}", "version", number_json(s->head.version.number),
		        "state", sync_state_name(s->state), "hosts", hosts, "waits_for",
		        awaited != NULL ? ctl_json_message(awaited->name, strlen(awaited->name))
		                        : json_null());
		(void)json_array_append_new(list, ctl_json_with_path("key", s->key, o));
	}
	return list;
}
