/* Finds the synced directories, and describes them as text and as JSON. */
#include "rollout.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../core/identity.h"
#include "../core/json_text.h"
#include "../core/offer.h"
#include "../keys/calls/failure.h"
#include "../keys/calls/list_dir.h"
#include "../keys/calls/own_rights.h"
#include "cluster_calls.h"

#define READ_TRIES 5u

static int read_summary(struct ctl *ctl, struct sync_summary *s)
{
	const struct sync_cluster cluster = ctl_sync_cluster(ctl);
	int rc = -EAGAIN;

	for (unsigned i = 0; rc == -EAGAIN && i < READ_TRIES; i++)
		rc = sync_summary_read(&cluster, s, 0);
	return rc == 0 ? CTL_DONE : ctl_failed(ctl, s->key, rc, false);
}

int rollout_find(struct ctl *ctl, const char *key, bool needs_all, struct sync_summaries *all)
{
	const struct sync_cluster cluster = ctl_sync_cluster(ctl);
	char *board = mem_printf(SYNC_BOARDS "%s%s", key[0] != '\0' ? "/" : "", key);
	struct own_rights rights = {0};
	int rc = ctl_is_limited(ctl) ? own_rights_get(ctl, &rights) : 0, status = CTL_DONE;
	const char *closed;

	if (rc == 0)
		rc = sync_find_boards(&cluster, rights.view, key, all);
	closed = access_level_of_path(rights.view, fs_str_of(board)) < ACCESS_READ ? board
	                                                                           : all->closed;
	if (rc != 0)
		status = ctl_failed(ctl, SYNC_BOARDS, rc, false);
	else if (closed != NULL && (needs_all || all->n == 0))
		status = ctl_refuse_right(ctl, ctl->args.command->name, ACCESS_READ, closed);
	for (size_t i = 0; status == CTL_DONE && i < all->n; i++)
		status = read_summary(ctl, &all->at[i]);
	own_rights_free(&rights);
	free(board);
	return status;
}

int rollout_fail_without_hosts(const struct ctl *ctl, const char *key)
{
	return ctl_error(ctl, CTL_NO,
	                 "no running host reports that it syncs %s. For that, a host runs 'raftctl "
	                 "sync', and needs the right to write " SYNC_BOARDS "/%s",
	                 key[0] != '\0' ? key : "a directory", key[0] != '\0' ? key : "KEY");
}

struct shell_line rollout_command(const char *verb, const char *key)
{
	return SHELL_LINE("raftctl", "rollout", verb, shell_key(key).text);
}

/* ---- as text ---- */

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
		buf_printf(out, " is the newest, but all hosts are down");
	else if (s->state == SYNC_STATE_INCOMPLETE &&
	         sync_count_hosts(s, SYNC_HOST_STOPPED) == s->n_up)
		buf_printf(out, " is copied, but the service runs on no host");
	else
		buf_printf(out, " runs on %zu of %zu host%s%s", n_ok, s->board.n,
		           s->board.n == 1 ? "" : "s",
		           s->state == SYNC_STATE_RUNNING ? " so far" : "");
}

void rollout_put_obstacle(struct buf *out, const struct sync_summary *s)
{
	static const char *const reasons[] = {
	        [SYNC_WAITS_FOR_TEST] = "which has its turn",
	        [SYNC_WAITS_FOR_CANARY] = "the canary",
	        [SYNC_WAITS_FOR_FIRST] = "which goes first",
	        [SYNC_WAITS_FOR_REPORT] = "whose report is missing",
	        [SYNC_WAITS_FOR_LOST] = "which was lost during its test",
	        [SYNC_WAITS_FOR_BROKEN] = "whose service is broken",
	};
	const struct sync_host *h = s->obstacle.host;

	buf_printf(out, "%s for ", s->is_blocked ? "all changes wait" : "the rollout waits");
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
		            "It goes on by itself. In an emergency, to load the version on all "
		            "hosts at once");
	else if (h->name[0] != '-')
		offer_print(
		        to,
		        ctl_on_same_cluster(ctl, SHELL_LINE("raftctl", "rollout", "forget",
		                                            shell_key(s->key).text, h->name))
		                .text,
		        "%s",
		        sync_host_is_up(h)
		                ? "Repair that service, or deploy corrected files: that host tries "
		                  "them first. Or stop sync there, and to give the host up"
		                : "Start that host and its sync. Or, to give the host up");
}

static const char *explain_missing(struct ctl *ctl, const char *key)
{
	struct fs_attr attr;
	const int rc = ctl_resolve(ctl, key, strlen(key), &attr);

	if (rc == 0)
		return S_ISDIR(attr.mode) ? "the directory is too large"
		                          : "this is not a directory";
	return rc == -ENOENT || rc == -ENOTDIR ? "the directory is missing"
	                                       : "the directory cannot be read";
}

void rollout_print_state(struct ctl *ctl, const struct sync_summary *s)
{
	struct buf line = {0};

	if (s->state == SYNC_STATE_MISSING) {
		text_put_escaped(&line, s->key, strlen(s->key));
		buf_printf(&line, ": %s, so the hosts keep their copies",
		           explain_missing(ctl, s->key));
	} else {
		rollout_put_state(&line, s);
	}
	buf_printf(&line, "\n");
	ctl_print_buf(&line);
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
