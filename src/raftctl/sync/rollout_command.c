/* The command 'raftctl rollout', which shows and controls the rollouts on the hosts that run 'raftctl sync'. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/text.h"
#include "../../sync/forget.h"
#include "../core/confirm.h"
#include "../core/offer.h"
#include "../../cluster/cluster.h"
#include "../core/failed.h"
#include "../keys/calls/take_key.h"
#include "cluster_calls.h"
#include "rollout.h"

enum verb { STATUS, WAIT, RETRY, URGENT, FORGET, VERBS };

static const char *const verbs[VERBS] = {"status", "wait", "retry", "urgent", "forget"};

static void print_hosts(struct ctl *ctl, const struct sync_summary *s)
{
	struct buf cells = {0}, warning = {0};

	rollout_print_state(ctl, s);
	buf_printf(&cells, "host\tversion\tresult\tmessage\n");
	for (size_t i = 0; i < s->board.n; i++) {
		const struct sync_host *h = s->board.hosts[i];
		const struct sync_reason reason = sync_host_reason(s, h);
		const uint64_t number = sync_host_number(s, h);

		text_put_escaped(&cells, h->name, strlen(h->name));
		buf_printf(&cells, "\t%s\t%s\t%s", number != 0 ? shell_number(number).text : "-",
		           sync_result_name(sync_host_result(s, h)),
		           reason.text[0] != '\0' ? "" : "-");
		text_put_printable(&cells, reason.text, strlen(reason.text));
		buf_printf(&cells, "\n");
	}
	ctl_print_table(ctl, NULL, &cells);
	if (rollout_put_mixed_turns(&warning, s))
		(void)printf("warning: %s\n", (const char *)warning.data);
	buf_free(&warning);
	if (s->state == SYNC_STATE_REJECTED)
		offer_print(stdout, ctl_on_same_cluster(ctl, rollout_command("retry", s->key)).text,
		            "Fix the files to start a new rollout. Or, to test this version again");
	rollout_print_obstacle(ctl, s, stdout);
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
		print_hosts(w->ctl, &w->all.at[i]);
	}
	return CTL_DONE;
}

static int give_order(struct ctl *ctl, const struct sync_summary *s, enum sync_order_kind kind)
{
	const struct sync_cluster cluster = ctl_sync_cluster(ctl);
	const int rc = s->state != SYNC_STATE_MISSING
	                       ? sync_tree_give_order(&cluster, &s->head, kind)
	                       : -ENOENT;

	if (rc != 0)
		return ctl_failed(ctl, s->key, rc, true);
	if (ctl->args.json)
		ctl_json_print(ctl_json_with_path("key", s->key, json_pack("{s:b}", "done", true)));
	else if (s->n_up == 0)
		text_print(stdout,
		           "The request was recorded. It takes effect when a host starts to sync "
		           "%s.\n",
		           s->key[0] != '\0' ? s->key : "/");
	else if (s->state == SYNC_STATE_DONE && sync_count_hosts(s, SYNC_HOST_FAILED) == 0)
		(void)puts("All running hosts already have the newest version, so they will only "
		           "verify their files.\n"
		           "To repeat a deployment that was undone, deploy it again.");
	else
		offer_print(stdout, ctl_on_same_cluster(ctl, rollout_command("wait", s->key)).text,
		            "The hosts that do not have the newest version will now test it%s. To "
		            "see the results",
		            kind == SYNC_URGENT ? " all at once" : "");
	return CTL_DONE;
}

static bool is_named(const struct ctl *ctl, const char *host)
{
	for (size_t i = 2; i < ctl->args.n_operands; i++)
		if (strcmp(ctl->args.operands[i], host) == 0)
			return true;
	return false;
}

static int remove_reports(struct ctl *ctl, const struct sync_summary *s)
{
	const struct sync_cluster cluster = ctl_sync_cluster(ctl);
	struct sync_host *hosts[CTL_OPERANDS_MAX];
	size_t n = 0;
	int rc;

	_Static_assert(CTL_OPERANDS_MAX <= SYNC_FORGET_MAX,
	               "all named hosts must fit into one transaction");
	for (size_t i = 0; i < s->board.n; i++)
		if (is_named(ctl, s->board.hosts[i]->name))
			hosts[n++] = s->board.hosts[i];
	rc = sync_forget_hosts(&cluster, s->key, &s->board, hosts, n);
	if (rc == RFS_EPRECONDITION)
		return ctl_error(ctl, CTL_NO,
		                 "the hosts' status reports for %s changed while this command ran. "
		                 "Run the command again",
		                 s->key);
	return rc == 0 ? CTL_DONE : ctl_failed(ctl, SYNC_BOARDS, rc, true);
}

static int forget_hosts(struct ctl *ctl, struct sync_summary *s)
{
	const bool was_rejected = s->state == SYNC_STATE_REJECTED;
	bool lifts;
	int status;

	for (size_t i = 2; i < ctl->args.n_operands; i++) {
		const char *name = ctl->args.operands[i];
		struct sync_host *h = sync_board_find(&s->board, name);

		if (h == NULL)
			return ctl_error(ctl, CTL_NO,
			                 "the host %s has not reported that it syncs %s", name,
			                 s->key);
		if (sync_host_is_up(h))
			return ctl_error(
			        ctl, CTL_NO,
			        "%s is still syncing %s. Stop 'raftctl sync' on that host first",
			        name, s->key);
		h->report = (struct sync_report){0};
	}
	sync_summary_judge(s, 0);
	lifts = was_rejected && s->state != SYNC_STATE_REJECTED;
	status = lifts ? ctl_confirm(ctl, "the newest version was rejected because it failed on a "
	                                  "host that you are removing. After the removal, another "
	                                  "host will load that version")
	               : CTL_DONE;
	if (status == CTL_DONE)
		status = remove_reports(ctl, s);
	if (status == CTL_DONE && ctl->args.json)
		ctl_json_print(ctl_json_with_path("key", s->key,
		                                  json_pack("{s:b}", "lifts_rejection", lifts)));
	else if (status == CTL_DONE && lifts)
		text_print(stdout,
		           "%s: version %" PRIu64
		           " is no longer rejected, so the other hosts will test it\n",
		           s->key, s->head.version.number);
	return status;
}

/* Run the subcommand `retry`, `urgent` or `forget`. Do so even if no host has reported that it syncs `key`, because
 * such a host may still exist. A host without write access to .raftfs-sync cannot report its status, but it still
 * syncs, and obeys `retry` and `urgent`. */
static int steer_rollout(struct rollout_wait *w, enum verb verb, char *key)
{
	const struct sync_cluster cluster = ctl_sync_cluster(w->ctl);
	struct sync_summary s = {.key = key};
	bool is_synced = w->all.n == 0;
	int rc, status;

	for (size_t i = 0; i < w->all.n; i++)
		is_synced |= strcmp(w->all.at[i].key, key) == 0;
	if (!is_synced)
		return ctl_error(w->ctl, CTL_NO,
		                 "this command needs the exact directory that the hosts sync. They "
		                 "sync %s, not %s",
		                 w->all.at[0].key, key);
	if ((rc = sync_summary_read(&cluster, &s, 0)) != 0)
		return ctl_failed(w->ctl, key, rc, false);
	status = verb == FORGET ? forget_hosts(w->ctl, &s)
	                        : give_order(w->ctl, &s, verb == RETRY ? SYNC_RETRY : SYNC_URGENT);
	if (status == CTL_DONE && verb != FORGET && s.n_up == 0)
		(void)rollout_fail_without_hosts(w->ctl, key);
	sync_summary_clear(&s);
	return status;
}

static int take_operands(struct ctl *ctl, enum verb *verb, char key[FS_PATH_BYTES_MAX + 1])
{
	const size_t n = ctl->args.n_operands;
	size_t key_at = 0;
	int status;

	for (enum verb v = 0; n > 0 && v < VERBS; v++) {
		if (strcmp(ctl->args.operands[0], verbs[v]) == 0) {
			*verb = v;
			key_at = 1;
		}
	}
	if (key_at == 0 && n > 1)
		return ctl_usage_error(
		        ctl, "the subcommand must be status, wait, retry, urgent or forget",
		        ctl->args.operands[0]);
	if (*verb != STATUS && n < (*verb == FORGET ? 3 : 2))
		return ctl_usage_error(ctl, "too few arguments", NULL);
	if (*verb != FORGET && n > 2)
		return ctl_usage_error(ctl, "too many arguments", NULL);
	if (*verb != WAIT && ctl_has_option(ctl, OPT_WAIT_TIMEOUT))
		return ctl_usage_error(ctl, "--wait-timeout can only be used with 'rollout wait'",
		                       NULL);
	status = ctl_take_folder(ctl, key_at, key);
	if (status == CTL_DONE && *verb > WAIT && key[0] == '\0')
		return ctl_usage_error(ctl, "KEY must be a synced directory", NULL);
	return status;
}

static int rollout_run(struct ctl *ctl)
{
	char key[FS_PATH_BYTES_MAX + 1] = "";
	enum verb verb = STATUS;
	struct rollout_wait w;
	int status = take_operands(ctl, &verb, key);

	if (status != CTL_DONE || (status = rollout_wait_begin(&w, ctl)) != CTL_DONE)
		return status;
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

static const struct ctl_option options[] = {
        ROLLOUT_OPTION_TIMEOUT,
        CTL_OPTION_YES,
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
        "access to KEY, and 'forget' needs write access to .raftfs-sync/KEY.\n"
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
        .run = rollout_run,
        .has_no_dash_operands = true,
};
