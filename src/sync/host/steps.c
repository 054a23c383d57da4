#include "steps.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../../base/shell_line.h"
#include "../../process/runner/runner.h"
#include "capture.h"

#define GRACE_MS       2000u /* the time between SIGTERM and SIGKILL */
#define UNIT_PAUSE_MS  200u
#define SILENT_PAUSES  25u /* after this many, sync logs that it waits for another sync */
#define REPORTED_BYTES 300u
#define PARTS_MAX      64u /* the most parts of a wrapper that sync starts */

/* One run of a shell command, such as the command of --check, --exec or --health. */
struct attempt {
	struct steps *steps;
	/* `command` is the shell command. `name` is what messages call it, such as "the check". */
	const char *name, *command;
	uint64_t version;
	enum sync_purpose purpose;
	const struct preview *preview;
	bool is_quiet;
	/* The last bytes of the command's output, if it was captured. */
	char output[STEPS_OUTPUT_BYTES];
};

bool steps_must_abort(const struct steps *s)
{
	const bool is_key = runner_stop_signal() == SIGINT || runner_stop_signal() == SIGQUIT;

	if (interrupts_pending() && !is_key)
		dialog_warn(s->caller->dialog, "%s: stopping after the current test",
		            s->request->key);
	interrupts_forget();
	return is_key;
}

static bool must_end(const struct steps *s, enum sync_purpose purpose)
{
	if (purpose == SYNC_FOR_WATCH)
		return runner_stop_signal() != 0;
	return steps_must_abort(s) && purpose == SYNC_FOR_TRIAL;
}

/* ---- running one of the user's shell commands ---- */

static int prepare_process(void *attempt)
{
	const struct attempt *a = attempt;

	(void)unsetenv("NOTIFY_SOCKET"); // NOLINT(concurrency-mt-unsafe)
	return a->preview != NULL ? preview_enter(a->preview) : 0;
}

static int start_command(struct attempt *a, int output)
{
	const struct sync_request *r = a->steps->request;
	char *const argv[] = {"/bin/sh", "-c", (char *)a->command, NULL};
	char *const variables[] = {mem_printf("RAFTFS_SYNC_KEY=%s", r->key),
	                           mem_printf("RAFTFS_SYNC_DIR=%s", a->steps->state->dir),
	                           mem_printf("RAFTFS_SYNC_VERSION=%" PRIu64, a->version), NULL};
	const struct runner_command command = {
	        .argv = argv,
	        .variables = variables,
	        .mode = RUNNER_UNDISTURBED,
	        .output = output >= 0 ? output : a->steps->caller->output,
	        .stop_ms = clock_mono_ms() + r->test_timeout_ms,
	        .grace_ms = GRACE_MS,
	        .prepare = prepare_process,
	        .ctx = a,
	};
	const int rc = runner_start(a->steps->caller->connection, &command);

	for (char *const *v = variables; *v != NULL; v++)
		free(*v);
	return rc;
}

static void show_output(const struct steps *s, char *output)
{
	for (char *rest = output; rest != NULL && *rest != '\0';)
		s->caller->show_output(strsep(&rest, "\n"));
	output[0] = '\0';
}

/* A command's output can contain secrets, so it stays in sync's log. Only --report-output publishes the last
 * REPORTED_BYTES of a failed command's output. */
static int explain_result(const struct attempt *a, const struct runner_result *r,
                          struct rfs_err *err)
{
	const struct sync_request *request = a->steps->request;
	const char *name = a->name, *tail = request->reports_output ? a->output : "";

	if (r->outcome == RUNNER_FAILED)
		return rfs_err_set(err, -ECANCELED, "%s could not start: %s", name,
		                   rfs_strerror(-r->status));
	if (r->outcome == RUNNER_EXPIRED)
		return rfs_err_set(err, -ECANCELED, "%s timed out after %g s", name,
		                   (double)request->test_timeout_ms / 1000);
	if (r->status == 0)
		return 0;
	if (r->status == 127 && tail[0] == '\0')
		tail = "the shell could not find a command";
	if (strlen(tail) > REPORTED_BYTES)
		tail += strlen(tail) - REPORTED_BYTES;
	return rfs_err_set(err, -ECANCELED, "%s exited with status %d%s%s", name, r->status,
	                   tail[0] != '\0' ? ": " : "", tail);
}

static int run_attempt(struct attempt *a, struct rfs_err *err)
{
	const bool captures = a->is_quiet || a->steps->request->reports_output;
	struct capture capture = {.fd = -1};
	const int output = captures ? capture_begin(&capture, a->output, sizeof(a->output)) : -1;
	bool is_stopped = must_end(a->steps, a->purpose);
	const int rc = is_stopped ? -EINTR : start_command(a, output);
	struct runner_result result = {.outcome = RUNNER_FAILED, .status = -rc};

	if (output >= 0)
		(void)close(output);
	while (rc == 0 && !runner_has_ended(&result)) {
		capture_turn(&capture, a->steps->caller->connection, 1000);
		if (must_end(a->steps, a->purpose) && !is_stopped) {
			runner_set_deadlines(clock_mono_ms(), clock_mono_ms() + GRACE_MS);
			is_stopped = true;
		}
	}
	if (output >= 0)
		capture_end(&capture, !a->is_quiet);
	if (is_stopped)
		return rfs_err_set(err, -EINTR, "%s was interrupted", a->name);
	return explain_result(a, &result, err);
}

static int run_once(struct attempt *a, struct rfs_err *err)
{
	const int rc = a->command != NULL ? run_attempt(a, err) : 0;

	show_output(a->steps, a->output);
	return rc;
}

/* ---- the systemd unit ---- */

static void pause_for_unit(const struct steps *s)
{
	for (const uint64_t end_ms = clock_mono_ms() + UNIT_PAUSE_MS; clock_mono_ms() < end_ms;)
		cluster_turn(&s->caller->connection->cluster, UNIT_PAUSE_MS / 4);
}

static void inspect_unit(struct steps *s)
{
	static const char *const reasons[] = {[UNIT_MISSING] = "does not exist",
	                                      [UNIT_MASKED] = "is masked",
	                                      [UNIT_JOB] = "is a job that does not keep running"};
	const struct sync_request *r = s->request;
	const enum unit_state old = s->unit.state;

	s->unit = service_inspect(s->caller->connection, r->service, r->must_service_exist);
	if (s->unit.state == UNIT_MASKED && (r->must_service_exist || s->was_watched))
		s->unit.state = UNIT_STOPPED;
	/* In a shutdown, sync's own SIGTERM may come only after the service has ended. */
	if (s->unit.state > UNIT_RUNNING && r->mode == SYNC_FOREVER &&
	    service_is_host_stopping(s->caller->connection)) {
		s->unit.state = UNIT_STOPPED;
		if (runner_stop_signal() == 0)
			(void)raise(SIGTERM);
	}
	if (s->unit.state >= UNIT_RUNNING) {
		s->was_watched = true;
		unit_lock_open(&s->lock, s->unit.id);
	}
	if (r->mode != SYNC_FOREVER || s->unit.state == old || s->unit.state == UNIT_UNKNOWN)
		return;
	if (s->unit.state < UNIT_RUNNING)
		dialog_warn(s->caller->dialog, "%s: watching no unit, because %s %s", r->key,
		            r->service, reasons[s->unit.state]);
	else if (old < UNIT_RUNNING && strcmp(s->unit.cause, s->unit.id) != 0 &&
	         s->unit.id[0] != '\0')
		dialog_warn(s->caller->dialog, "%s: watching the parts of %s, such as %s", r->key,
		            s->unit.id, s->unit.cause);
	else if (old < UNIT_RUNNING)
		dialog_warn(s->caller->dialog, "%s: watching the unit %s", r->key, s->unit.cause);
}

/* --prepare takes no turn: the other sync may be waiting for the service, whose start waits for --prepare. */
static void wait_for_other_syncs(struct steps *s, enum sync_purpose purpose)
{
	if (s->request->mode == SYNC_PREPARE)
		return;
	if (s->unit.state == UNIT_UNKNOWN)
		inspect_unit(s);
	for (unsigned i = 0; !unit_lock_try(&s->lock) && !must_end(s, purpose); i++) {
		if (i == SILENT_PAUSES)
			dialog_warn(s->caller->dialog,
			            "%s: waiting until another sync has finished its test of %s",
			            s->request->key, s->unit.id);
		pause_for_unit(s);
	}
}

static enum unit_state wait_for_unit(struct steps *s, enum sync_purpose purpose)
{
	uint64_t end_ms;

	wait_for_other_syncs(s, purpose);
	end_ms = clock_mono_ms() + s->request->test_timeout_ms;
	for (;;) {
		inspect_unit(s);
		if (s->unit.state < UNIT_DUE || must_end(s, purpose) ||
		    clock_mono_ms() + UNIT_PAUSE_MS > end_ms)
			return s->unit.state;
		pause_for_unit(s);
	}
}

enum sync_service steps_get_service(struct steps *s, enum sync_purpose purpose, struct rfs_err *err)
{
	const char *unit = s->unit.cause;

	switch (wait_for_unit(s, purpose)) {
	case UNIT_UNKNOWN:
	case UNIT_MISSING:
	case UNIT_MASKED:
	case UNIT_JOB: return SYNC_SERVICE_IS_UNKNOWN;
	case UNIT_EXITED:
		(void)rfs_err_set(err, -ESRCH, "%s has exited", unit);
		return SYNC_SERVICE_HAS_EXITED;
	case UNIT_RUNNING: return SYNC_SERVICE_RUNS;
	case UNIT_DUE:
	case UNIT_STOPPED:
		(void)rfs_err_set(err, -ESRCH, "%s is not running", unit);
		return SYNC_SERVICE_IS_STOPPED;
	case UNIT_BUSY:
		(void)rfs_err_set(err, -ESRCH, "%s is still starting or stopping", unit);
		break;
	case UNIT_FAILED: (void)rfs_err_set(err, -ESRCH, "%s has failed", unit); break;
	}
	return SYNC_SERVICE_HAS_FAILED;
}

bool steps_was_stopped_by_user(const struct steps *s)
{
	return s->unit.stop_us / 1000 > s->reloaded_ms;
}

/* Start `unit`. Run `systemctl reset-failed` first, because systemd refuses to start a unit that has
 * reached its start rate limit. The option --job-mode=fail keeps the unit from starting while the host shuts down. */
static int start_unit(struct steps *s, const char *unit, struct rfs_err *err)
{
	SCOPED(mem_free_text)
	char *command = mem_printf(
	        "%s 2>/dev/null; %s", SHELL_LINE("systemctl", "reset-failed", "--", unit).text,
	        SHELL_LINE("systemctl", "start", "--job-mode=fail", "--no-ask-password", "--", unit)
	                .text);
	const int rc = run_once(
	        &(struct attempt){s, "systemctl start", command, .purpose = SYNC_FOR_ROLLBACK},
	        err);

	s->has_checked = false;
	return rc;
}

int steps_start_service(struct steps *s, struct rfs_err *err)
{
	for (unsigned i = 0; i < PARTS_MAX; i++) {
		const struct unit_status down = s->unit;
		const int rc = start_unit(s, down.cause, err);

		inspect_unit(s);
		if (rc != 0 || (s->unit.state != UNIT_FAILED && s->unit.state != UNIT_EXITED) ||
		    strcmp(s->unit.cause, down.cause) == 0)
			return rc;
	}
	return 0;
}

/* ---- running the commands of --check, --exec and --health ---- */

int steps_check(struct steps *s, uint64_t version, const struct preview *preview,
                struct rfs_err *err)
{
	wait_for_other_syncs(s, SYNC_FOR_TRIAL);
	return run_once(&(struct attempt){s, "the check", s->request->commands[SYNC_CHECK], version,
	                                  SYNC_FOR_TRIAL, .preview = preview},
	                err);
}

int steps_reload(struct steps *s, uint64_t version, enum sync_purpose purpose, struct rfs_err *err)
{
	int rc;

	s->has_checked = false;
	unit_lock_note_reload(&s->lock, s->state->dir);
	rc = run_once(&(struct attempt){s, "the reload", s->request->commands[SYNC_RELOAD], version,
	                                .purpose = purpose},
	              err);
	s->reloaded_ms = clock_mono_ms();
	return rc;
}

int steps_reload_good(struct steps *s, uint64_t version, bool was_running, struct rfs_err *err)
{
	enum unit_state state = wait_for_unit(s, SYNC_FOR_ROLLBACK);
	int rc;

	if (state == UNIT_STOPPED || (state == UNIT_EXITED && !was_running))
		return 0;
	rc = steps_reload(s, version, SYNC_FOR_ROLLBACK, err);
	state = wait_for_unit(s, SYNC_FOR_ROLLBACK);
	if (was_running && (state == UNIT_FAILED || state == UNIT_EXITED))
		return steps_start_service(s, err);
	return rc;
}

/* Run the health check. A service in a crash loop could pass every check, if it happens to be up each time. So after
 * systemd has restarted the unit, this function reports a failure even if the check passes. It does so for
 * SYNC_HEALTH_EVERY_MS, or until the next reload. */
int steps_check_health(struct steps *s, uint64_t version, enum sync_purpose purpose,
                       struct rfs_err *err)
{
	struct attempt a = {s,       "the health check", s->request->commands[SYNC_HEALTH], version,
	                    purpose, .is_quiet = true};
	int rc = a.command != NULL ? run_attempt(&a, err) : 0;

	if (!s->has_checked)
		s->crash_end_ms = 0;
	else if (s->unit.restarts > s->checked_restarts)
		s->crash_end_ms = clock_mono_ms() + SYNC_HEALTH_EVERY_MS;
	s->has_checked |= rc == 0;
	s->checked_restarts = s->unit.restarts;
	if (rc == 0 && clock_mono_ms() < s->crash_end_ms)
		return rfs_err_set(err, -ECANCELED, "%s crashed, and systemd restarted it",
		                   s->request->service);
	(void)snprintf(s->health_output, sizeof(s->health_output), "%s", rc != 0 ? a.output : "");
	return rc;
}

void steps_show_health_output(struct steps *s)
{
	show_output(s, s->health_output);
}
