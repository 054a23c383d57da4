/* The command 'raftctl rollout', which shows and controls the rollouts on the hosts that run 'raftctl sync'. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include "../../base/text.h"
#include "../../model/shown.h"
#include "../../sync/forget.h"
#include "../core/layout.h"
#include "../core/offer.h"
#include "../keys/calls/take_key.h"
#include "rollout.h"

enum verb { STATUS, WAIT, RETRY, URGENT, FORGET };

__attribute__((format(printf, 2, 3))) static void print_text(const struct terminal *t,
                                                             const char *fmt, ...)
{
	struct buf text = {0};
	va_list ap;

	va_start(ap, fmt);
	text_put_vformat(&text, fmt, ap);
	va_end(ap);
	rollout_print_line(stdout, t, TONE_PLAIN, &text);
}

static void put_host_row(struct buf *cells, const struct terminal *t, const struct sync_summary *s,
                         const struct sync_host *h)
{
	const struct sync_reason reason = sync_host_reason(s, h);
	const enum sync_result result = sync_host_result(s, h);
	const uint64_t number = sync_host_number(s, h);

	text_put_escaped(cells, h->name, strlen(h->name));
	buf_printf(cells, "\t%s\t", number != 0 ? shell_number(number).text : "-");
	terminal_put(cells, t, rollout_tone_of(result), "%s", sync_result_name(result));
	buf_printf(cells, "\t%s", reason.text[0] != '\0' ? "" : "-");
	text_put_printable(cells, reason.text, strlen(reason.text));
	buf_printf(cells, "\n");
}

static void print_table(const struct terminal *t, const struct sync_summary *s)
{
	static const struct column columns[] = {{"HOST", COLUMN_NAME, false},
	                                        {"VERSION", COLUMN_NUMBER, false},
	                                        {"RESULT", COLUMN_WORD, false},
	                                        {"MESSAGE", COLUMN_TEXT, false},
	                                        {0}};
	struct buf cells = {0}, table = {0};

	buf_printf(&cells, "%s", t->is_for_person ? "" : "host\tversion\tresult\tmessage\n");
	for (size_t i = 0; i < s->board.n; i++)
		put_host_row(&cells, t, s, s->board.hosts[i]);
	if (t->is_for_person)
		layout_put_table(&table, t, columns, (const char *)cells.data);
	else
		ctl_put_table(&table, (const char *)cells.data);
	ctl_print_buf(&table);
	buf_free(&cells);
}

static void print_hosts(struct ctl *ctl, const struct terminal *t, const struct sync_summary *s)
{
	SCOPED(buf_free) struct buf warning = {0};

	rollout_print_state(ctl, t, s);
	print_table(t, s);
	if (rollout_put_mixed_turns(&warning, s))
		print_text(t, "warning: %s", (const char *)warning.data);
	if (s->state == SYNC_STATE_REJECTED)
		offer_show(stdout, t,
		           ctl_on_same_cluster(ctl, rollout_command("retry", s->key)).text,
		           "Fix the files to start a new rollout. Or, to test this version again");
	rollout_print_obstacle(ctl, t, s, stdout);
}

static int wait_for_rollouts(struct rollout_wait *w)
{
	int rc;

	rollout_catch_signals(w->ctl);
	rc = rollout_wait(w);
	if (w->ctl->args.json && rollout_complete_results(w->ctl, &w->all, rc))
		ctl_json_print(json_pack("{s:o}", "directories", rollout_json(&w->all)));
	else if (w->ctl->args.json && rc == -EINTR)
		ctl_json_print(json_pack("{s:[]}", "directories"));
	return rollout_print_end(w, rc);
}

static int show_rollouts(struct rollout_wait *w)
{
	if (w->ctl->args.json) {
		ctl_json_print(json_pack("{s:o}", "directories", rollout_json(&w->all)));
		return CTL_DONE;
	}
	if (w->all.n == 0)
		(void)puts("no host reports that it syncs a directory");
	for (size_t i = 0; i < w->all.n; i++) {
		(void)fputs(i > 0 ? "\n" : "", stdout);
		print_hosts(w->ctl, &w->terminal, &w->all.at[i]);
	}
	return CTL_DONE;
}

static int give_order(struct ctl *ctl, const struct terminal *t, const struct sync_summary *s,
                      enum sync_order_kind kind)
{
	struct failure f = {0};

	if (rollout_give_order(ctl->cluster, s, kind, &f) != 0)
		return ctl_report(ctl, &f);
	if (ctl->args.json)
		ctl_json_print(ctl_json_with_path("key", s->key, json_pack("{s:b}", "done", true)));
	else if (s->n_up == 0)
		print_text(t,
		           "The request was recorded. It takes effect when a host starts to sync "
		           "%s.",
		           shown_key(s->key));
	else if (s->state == SYNC_STATE_DONE && sync_count_hosts(s, SYNC_HOST_FAILED) == 0)
		print_text(t,
		           "All running hosts already have the newest version, so they will only "
		           "verify their files.\n"
		           "To repeat a deployment that was undone, deploy it again.");
	else
		offer_show(stdout, t,
		           ctl_on_same_cluster(ctl, rollout_command("wait", s->key)).text,
		           "The hosts that do not have the newest version will now test it%s. To "
		           "see the results",
		           kind == SYNC_URGENT ? " all at once" : "");
	if (s->n_up == 0)
		(void)rollout_fail_without_hosts(ctl, s->key);
	return CTL_DONE;
}

static int forget_hosts(struct ctl *ctl, const struct terminal *t, struct sync_summary *s)
{
	const bool was_rejected = s->state == SYNC_STATE_REJECTED;
	struct failure f = {0};
	bool lifts;

	static_assert(CTL_OPERANDS_MAX <= SYNC_FORGET_MAX,
	              "all named hosts must fit into one transaction");
	if (rollout_forget(ctl->cluster, s, ctl->args.operands + 2, ctl->args.n_operands - 2,
	                   &ctl->dialog, &f) != 0)
		return ctl_report(ctl, &f);
	lifts = was_rejected && s->state != SYNC_STATE_REJECTED;
	if (ctl->args.json)
		ctl_json_print(ctl_json_with_path("key", s->key,
		                                  json_pack("{s:b}", "lifts_rejection", lifts)));
	else if (lifts)
		print_text(t,
		           "%s: version %" PRIu64
		           " is no longer rejected, so the other hosts will test it",
		           s->key, s->head.version.number);
	return CTL_DONE;
}

static int steer_rollout(struct rollout_wait *w, enum verb verb, char *key)
{
	struct sync_summary s = {.key = key};
	struct failure f = {0};
	int status;

	if (rollout_read_exactly(w->ctl->cluster, &w->all, &s, &f) != 0)
		status = ctl_report(w->ctl, &f);
	else if (verb == FORGET)
		status = forget_hosts(w->ctl, &w->terminal, &s);
	else
		status = give_order(w->ctl, &w->terminal, &s,
		                    verb == RETRY ? SYNC_RETRY : SYNC_URGENT);
	sync_summary_clear(&s);
	return status;
}

static int rollout_run(struct ctl *ctl)
{
	const struct ctl_subcommand *sub = ctl_find_subcommand(&ctl->args);
	const enum verb verb = sub != NULL ? (enum verb)sub->variant : STATUS;
	char key[FS_PATH_BYTES_MAX + 1] = "";
	struct rollout_wait w;
	int status = ctl_take_folder(ctl, sub != NULL ? 1 : 0, key);

	if (status == CTL_DONE && verb > WAIT && key[0] == '\0')
		return ctl_usage_error(ctl, "KEY must be a synced directory", NULL);
	if (status != CTL_DONE || (status = rollout_wait_begin(&w, ctl)) != CTL_DONE)
		return status;
	if (terminal_detect(ctl, &w.terminal) != CTL_DONE)
		return CTL_USAGE;
	status = rollout_find(ctl, key, verb == WAIT, &w.all);
	if (status == CTL_DONE && verb > WAIT)
		status = steer_rollout(&w, verb, key);
	else if (status == CTL_DONE && w.all.n == 0 && (verb == WAIT || key[0] != '\0'))
		status = rollout_fail_without_hosts(ctl, key);
	else if (status == CTL_DONE)
		status = verb == WAIT ? wait_for_rollouts(&w) : show_rollouts(&w);
	rollout_point_to_log(&w);
	sync_summaries_free(&w.all);
	return status;
}

static const struct ctl_subcommand rows[] = {
        {"status", rollout_run, 0, 1, {OPERAND_KEY}, .variant = STATUS},
        {"wait", rollout_run, 1, 1, .variant = WAIT, .options = CTL_OPTION_LIST(OPT_WAIT_TIMEOUT)},
        {"retry", rollout_run, 1, 1, .variant = RETRY},
        {"urgent", rollout_run, 1, 1, {OPERAND_KEY}, .variant = URGENT},
        {"forget", rollout_run, 2, CTL_OPERANDS_MAX, {OPERAND_KEY}, .variant = FORGET},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .unknown = "the subcommand must be status, wait, retry, urgent or forget",
        .foreign_option = "--wait-timeout can only be used with 'rollout wait'",
        .checks_options_last = true,
        .takes_lone_operand = true,
};

static const struct ctl_option options[] = {
        ROLLOUT_OPTION_TIMEOUT,
        CTL_OPTION_YES,
        TERMINAL_OPTIONS,
        {0},
};

static const char details[] =
        "  raftctl rollout\n"
        "  raftctl rollout retry nginx && raftctl rollout wait nginx\n"
        "  raftctl rollout forget nginx web3\n"
        "\n"
        "Lists the hosts that run 'raftctl sync' for KEY or a directory above or below it. Shows\n"
        "each host's version, and its result for the newest version.\n"
        "\n"
        "  wait    print the results as they arrive, until the rollout finishes\n"
        "  retry   test the newest version again on the hosts where it failed\n"
        "  urgent  like retry, but on all hosts at once, without a rolling update\n"
        "  forget  remove retired hosts and their failures, so that they block no rollout\n"
        "\n"
        "Requires read access to KEY and .raftfs-sync/KEY. 'retry' and 'urgent' also need write\n"
        "access to KEY, and 'forget' needs write access to .raftfs-sync/KEY. 'forget' needs\n"
        "confirmation if another host would then load a rejected version.\n"
        "\n"
        "With --json, 'status' and 'wait' print an array named 'directories'. Each directory has\n"
        "the fields key, version, state, waits_for and hosts. Each host has the fields name,\n"
        "version, result, message, up and at_a_time.\n"
        "\n"
        "Exit codes: 0 done; 1 failed, or 'wait' found the version rejected; 2 wrong usage; 3 no\n"
        "majority responded in time; 4 permission denied; 6 'wait' ended, but a running host is\n"
        "missing the version or failed after loading it, or no host runs the service. Ctrl-C,\n"
        "SIGTERM and SIGHUP also make 'wait' exit with 6.\n";

const struct ctl_command cmd_rollout = {
        .name = "rollout",
        .operands = "[status] [KEY] | wait|retry|urgent KEY | forget KEY HOST...",
        .summary = "show which version each syncing host has",
        .details = details,
        .options = options,
        .operands_max = CTL_OPERANDS_MAX,
        .subcommands = &subcommands,
        .run = rollout_run,
};
