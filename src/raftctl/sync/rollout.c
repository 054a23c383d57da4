/* Prints the status of synced directories as text and as JSON. */
#include "rollout.h"

#include <string.h>
#include "../../base/text.h"
#include "../core/json_text.h"
#include "../core/layout.h"
#include "../core/offer.h"

int rollout_find(struct ctl *ctl, const char *key, bool needs_all, struct sync_summaries *all)
{
	const struct rollout_search search = {key, needs_all, ctl->args.command->name};
	struct failure f = {0};

	(void)rollout_read(ctl->cluster, &search, all, &ctl->dialog, &f);
	return ctl_report(ctl, &f);
}

int rollout_fail_without_hosts(const struct ctl *ctl, const char *key)
{
	return ctl_error(ctl, CTL_NO,
	                 "no running host reports that it syncs %s. A host reports its status only "
	                 "if it runs 'raftctl sync' and has write access to " SYNC_BOARDS "/%s",
	                 key[0] != '\0' ? key : "a directory", key[0] != '\0' ? key : "KEY");
}

/* ---- the rollout status as text ---- */

void rollout_print_line(FILE *to, const struct terminal *t, enum tone tone, struct buf *text)
{
	struct buf line = {0}, out = {0};

	terminal_put_raw(&line, t, tone, text->data, text->len);
	layout_put_lines(&out, t, &line);
	if (out.len > 0)
		(void)fwrite(out.data, 1, out.len, to);
	buf_free(&out);
	buf_free(text);
}

enum tone rollout_tone_of(enum sync_result result)
{
	switch (result) {
	case SYNC_HOST_OK: return TONE_GOOD;
	case SYNC_HOST_TESTING:
	case SYNC_HOST_WAITING:
	case SYNC_HOST_NOT_LOADED: return TONE_PLAIN;
	case SYNC_HOST_GOING_BACK:
	case SYNC_HOST_DOWN:
	case SYNC_HOST_STOPPED: return TONE_WARNING;
	case SYNC_HOST_FAILED:
	case SYNC_HOST_PROBLEM:
	case SYNC_HOST_FORGED:
	case SYNC_HOST_SICK:
	case SYNC_HOST_BROKEN: break;
	}
	return TONE_BAD;
}

static enum tone tone_of_state(enum sync_state state)
{
	switch (state) {
	case SYNC_STATE_DONE:
	case SYNC_STATE_RUNNING: return TONE_STRONG;
	case SYNC_STATE_NO_HOSTS:
	case SYNC_STATE_INCOMPLETE: return TONE_WARNING;
	case SYNC_STATE_MISSING:
	case SYNC_STATE_REJECTED: break;
	}
	return TONE_BAD;
}

void rollout_print_obstacle(struct ctl *ctl, const struct terminal *t, const struct sync_summary *s,
                            FILE *to)
{
	const struct sync_host *h = s->obstacle.host;
	struct buf text = {0};

	if (h == NULL)
		return;
	text_put_printable(&text, s->key, strlen(s->key));
	buf_printf(&text, ": ");
	rollout_put_obstacle(&text, s);
	rollout_print_line(to, t, TONE_PLAIN, &text);
	if (!s->is_blocked)
		offer_show(to, t, ctl_on_same_cluster(ctl, rollout_command("urgent", s->key)).text,
		           "The rollout will continue automatically. In an emergency, to load the "
		           "version on all hosts at once");
	else
		offer_show(to, t,
		           ctl_on_same_cluster(ctl, SHELL_LINE("raftctl", "rollout", "forget",
		                                               shell_key(s->key).text,
		                                               shell_before_name(h->name), h->name))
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

void rollout_print_state(struct ctl *ctl, const struct terminal *t, const struct sync_summary *s)
{
	struct buf line = {0};

	if (s->state == SYNC_STATE_MISSING) {
		text_put_escaped(&line, s->key, strlen(s->key));
		buf_printf(&line, ": %s, so the hosts keep the files that they already have",
		           rollout_explain_missing(ctl->cluster, s->key));
	} else {
		rollout_put_state(&line, s);
	}
	rollout_print_line(stdout, t, tone_of_state(s->state), &line);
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
