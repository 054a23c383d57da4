/* Runs 'raftctl drill', which tests whether a takeover would work, on a temporary copy of a standby's data. */
#include <errno.h>
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../core/offer.h"
#include "../../backup/backup_source.h"
#include "../../process/runner/runner.h"
#include "../../sites/private_copy.h"
#include "../../sites/readiness.h"
#include "run.h"

#define START_MS 5000u /* time for a newly started standby to measure its replication lag */
#define GRACE_MS 3000u
#define TURN_MS  200u

/* Choose the standby to test. If this host runs a standby, choose that one, even if another is more up to date.
 * Otherwise choose the standby that a takeover would use. Returns NULL and sets `err` on failure. */
static const struct survey_node *choose_standby(const struct ctl *ctl, const struct survey *s,
                                                struct rfs_err *err)
{
	const struct survey_node *n = survey_answer_of(s, ctl->cluster->own_id);
	struct wire_admin unused;

	if (survey_refused(s, err))
		return NULL;
	if (!standbys_include(s, ctl->cluster->own_id))
		n = standbys_plan_takeover(s, &unused, err);
	else if (n == NULL)
		(void)rfs_err_set(err, RFS_ENOQUORUM, "the standby on this host does not respond");
	if (n == NULL || standbys_include(s, n->at.id))
		return n;
	(void)rfs_err_set(err, -EBUSY, "a membership change is in progress");
	return NULL;
}

static bool is_any_standby_starting(const struct survey *s)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && standbys_include(s, n->at.id) &&
		    n->status.uptime_ms < START_MS && !standbys_age_of(s, n->at.id).is_known)
			return true;
	return false;
}

static const struct survey *survey_standbys(struct ctl *ctl)
{
	const struct survey *s = cluster_survey(ctl->cluster, ctl->cluster->timeout_ms, GRACE_MS);

	for (unsigned ms = 0; ms < START_MS && is_any_standby_starting(s); ms += GRACE_MS) {
		cluster_surveys_end(ctl->cluster);
		uv_sleep(GRACE_MS);
		s = cluster_survey(ctl->cluster, ctl->cluster->timeout_ms, GRACE_MS);
	}
	return s;
}

static int make_copy(struct ctl *ctl, const struct wire_status *standby, struct private_copy *copy,
                     struct rfs_err *err)
{
	const uint64_t began_ms = clock_mono_ms();
	struct backup_source from = {
	        .dialog = &ctl->dialog, .only_from = standby->node_id, .min_index = standby->applied, .with_history = true};
	struct backup_output to = {.path = copy->backup,
	                           .recipients = &(struct buf){0},
	                           .spares_disk = true,
	                           .node_reserve_bytes = standby->disk_reserve};

	if (private_copy_prepare(copy, ctl->args.n_operands > 0 ? ctl->args.operands[0] : NULL,
	                         standby->store_bytes, standby->disk_reserve, err) != 0 ||
	    backup_source_copy(&from, ctl->cluster, &to, err) != 0 ||
	    private_copy_start(copy, ctl, err) != 0)
		return err->code;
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

int run_drill(struct ctl *ctl)
{
	const struct survey_node *standby;
	struct private_copy copy;
	struct rfs_err err = {0};
	const struct survey *s;
	unsigned problems;
	int status;

	if (ctl->args.json)
		return ctl_usage_error(ctl, "drill does not work with --json", NULL);
	if (ctl->args.n_unescaped < ctl->args.n_operands ||
	    (ctl->args.program != NULL && ctl->args.program[0] == NULL))
		return ctl_usage_error(
		        ctl, "specify DIR before --, and the command to run after --", NULL);
	s = survey_standbys(ctl);
	standby = choose_standby(ctl, s, &err);
	if (standby == NULL)
		return ctl_error(ctl, ctl_exit_of(err.code),
		                 "a takeover would not work, because %s", err.msg);
	problems = readiness_report(ctl, s, standby);
	(void)fflush(stdout);
	runner_catch_signals();
	if (make_copy(ctl, &standby->status, &copy, &err) == 0)
		status = use_copy(ctl, &copy, problems);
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
