/* Runs 'raftctl drill', which tests whether a takeover would work, on a temporary copy of a standby's data. */
#include <errno.h>
#include "../../backup/backup_source.h"
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../../process/runner/runner.h"
#include "../../sites/private_copy.h"
#include "../../sites/readiness.h"
#include "../core/offer.h"
#include "run.h"

#define TURN_MS 200u

static void print_finding(enum readiness_result result, const char *text)
{
	static const char *const labels[] = {[READINESS_OK] = "ok",
	                                     [READINESS_WARNING] = "warning",
	                                     [READINESS_PROBLEM] = "PROBLEM",
	                                     [READINESS_SKIPPED] = "skipped"};

	(void)printf("%-9s%s\n", labels[result], text);
}

static void print_log(const struct private_copy *copy)
{
	FILE *log = fopen(copy->log, "re");
	char line[1024];

	if (log == NULL)
		return;
	while (fgets(line, sizeof(line), log) != NULL)
		(void)fprintf(stderr, "  %s", line);
	(void)fclose(log);
}

static int make_copy(struct ctl *ctl, const struct wire_status *standby, struct private_copy *copy,
                     struct rfs_err *err)
{
	const uint64_t began_ms = clock_mono_ms();
	struct backup_source from = {.dialog = &ctl->dialog,
	                             .only_from = standby->node_id,
	                             .min_index = standby->applied,
	                             .with_history = true};
	struct backup_output to = {.path = copy->backup,
	                           .recipients = &(struct buf){0},
	                           .spares_disk = true,
	                           .node_reserve_bytes = standby->disk_reserve};

	if (private_copy_prepare(copy, ctl->args.n_operands > 0 ? ctl->args.operands[0] : NULL,
	                         standby->store_bytes, standby->disk_reserve, err) != 0 ||
	    backup_source_copy(&from, ctl->cluster, &to, err) != 0 ||
	    private_copy_start(copy, ctl->cluster, err) != 0) {
		if (copy->has_failed)
			print_log(copy);
		return err->code;
	}
	(void)printf("%-9sa copy of node %llu's data (%s) is intact, and a temporary cluster "
	             "restored from it accepted a write after %.1f s\n",
	             "ok", ull(standby->node_id),
	             text_count(to.info.inodes, "inode", "inodes").text,
	             (double)(clock_mono_ms() - began_ms) / 1000);
	return 0;
}

static int run_user_command(struct ctl *ctl, const struct private_copy *copy)
{
	char variable[PRIVATE_PATH_MAX + 16];
	const struct runner_command command = {.argv = ctl->args.program,
	                                       .variables = (char *const[]){variable, NULL}};
	struct runner_result result;
	int rc;

	(void)snprintf(variable, sizeof(variable), "RAFTFS_CLUSTER=%s", copy->cluster_file);
	rc = runner_start(ctl->connection, &command);
	if (rc != 0)
		return ctl_error(ctl, CTL_NO, "cannot run %s: %s", command.argv[0],
		                 rfs_strerror(rc));
	while (!runner_has_ended(&result))
		runner_turn(ctl->connection, TURN_MS);
	if (result.outcome == RUNNER_FINISHED && result.status == 0)
		return CTL_DONE;
	return ctl_error(ctl, CTL_NO, "%s failed with status %d", command.argv[0], result.status);
}

static int keep_mounted(struct ctl *ctl, struct private_copy *copy)
{
	text_print(stdout, "the test copy of the standby is mounted at %s until you press Ctrl-C\n",
	           copy->mount);
	offer_print(stdout, SHELL_LINE("raftctl", "status", "--cluster", copy->cluster_file).text,
	            "To use raftctl on the test copy, add --cluster, for example");
	(void)fflush(stdout);
	while (private_copy_runs(copy) &&
	       cluster_await_event(ctl->cluster, TURN_MS, CLUSTER_NO_DEADLINE))
		continue;
	return interrupts_pending()
	               ? CTL_DONE
	               : ctl_error(ctl, CTL_NO,
	                           "the process that serves the test copy of the standby "
	                           "stopped unexpectedly");
}

static int use_copy(struct ctl *ctl, struct private_copy *copy, unsigned problems)
{
	int status = CTL_DONE;

	(void)puts(problems == 0 ? "a takeover would work"
	                         : "a takeover would not fully work: see the problems above");
	(void)fflush(stdout);
	if (ctl->args.program != NULL)
		status = run_user_command(ctl, copy);
	else if (ctl->args.n_operands > 0)
		status = keep_mounted(ctl, copy);
	return problems == 0 ? status : CTL_NO;
}

/* In `drill -- ./check.sh`, the user means a program, but the parser finds a DIR. */
static bool lacks_dir_or_program(const struct ctl_args *a)
{
	if (a->program != NULL)
		return a->program[0] == NULL;
	return a->options_ended && a->n_operands > 0 && a->operands[0][0] != '-';
}

int run_drill(struct ctl *ctl)
{
	const struct survey_node *standby;
	struct private_copy copy;
	struct rfs_err err = {0};
	struct readiness ready = {.on_finding = print_finding};
	int status;

	if (ctl->args.json)
		return ctl_usage_error(ctl, "drill does not work with --json", NULL);
	if (lacks_dir_or_program(&ctl->args))
		return ctl_usage_error(
		        ctl, "specify DIR before --, and the command to run after --", NULL);
	standby = readiness_choose_standby(ctl->cluster, &err);
	if (standby == NULL)
		return ctl_error(ctl, ctl_exit_of(err.code),
		                 "a takeover would not work, because %s", err.msg);
	readiness_check(&ready, ctl->connection, standby);
	(void)fflush(stdout);
	runner_catch_signals();
	if (make_copy(ctl, &standby->status, &copy, &err) == 0)
		status = use_copy(ctl, &copy, ready.problems);
	else
		status = ctl_error(ctl,
		                   err.code == RFS_ECONFIG || err.code == -EACCES
		                           ? ctl_exit_of(err.code)
		                           : CTL_NO,
		                   "the drill failed: %s", err.msg);
	private_copy_end(&copy);
	if (err.code == 0)
		(void)puts("removed the test copy of the standby");
	(void)runner_release_signals();
	return status;
}
