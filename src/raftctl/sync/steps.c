#include "steps.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../../base/subprocess.h"
#include "../run/runner.h"
#include "disk.h"

#define GRACE_MS 2000u /* from SIGTERM to SIGKILL */
#define HEALTH_PAUSE_MS                                                                            \
	250u /* before each run; after a reload, nginx keeps its old workers for 100 ms */
#define HEALTH_FOR_MS  1000u
#define UNIT_PAUSE_MS  200u
#define OUTPUT_BYTES   4096
#define REPORTED_BYTES 300u

static const char *const step_names[] = {[SYNC_CHECK] = "the check",
                                         [SYNC_RELOAD] = "the reload",
                                         [SYNC_HEALTH] = "the health test"};

/* One run of a command. */
struct attempt {
	struct steps *steps;
	enum sync_step step;
	uint64_t version;
	bool is_private, must_finish;
	char output[OUTPUT_BYTES]; /* its end, if it was captured */
};

/* Whether the user has pressed Ctrl-C. The cluster stays usable after a signal, so that it gets the result. */
static bool is_aborted(const struct steps *s)
{
	const bool is_key = runner_stop_signal() == SIGINT || runner_stop_signal() == SIGQUIT;

	if (ctl_interrupted() && !is_key)
		(void)ctl_error(s->ctl, CTL_DONE, "%s: stopping when this test has ended",
		                s->options->key);
	ctl_forget_interrupt();
	return is_key;
}

static void pause_for(const struct steps *s, uint64_t ms)
{
	const uint64_t end_ms = clock_mono_ms() + ms;

	for (uint64_t now_ms; (now_ms = clock_mono_ms()) < end_ms && !is_aborted(s);)
		ctl_turn(s->ctl, end_ms - now_ms);
}

/* ---- one command ---- */

static int mount_spare_privately(const struct state_dir *state)
{
	char spare[sizeof(state->path) + sizeof(STATE_SPARE)], cwd[PATH_MAX];

	(void)snprintf(spare, sizeof(spare), "%s/" STATE_SPARE, state->path);
	if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0 ||
	    mount(spare, state->dir, NULL, MS_BIND, NULL) != 0)
		return -errno;
	/* If the working directory is DIR, it is still the one below the mount. */
	return getcwd(cwd, sizeof(cwd)) != NULL && strcmp(cwd, state->dir) == 0
	               ? disk_result(chdir(cwd))
	               : 0;
}

bool steps_can_check_privately(struct steps *s)
{
	const pid_t pid = geteuid() == 0 ? subprocess_fork(SIGKILL) : -EPERM;

	if (pid == 0)
		_exit(mount_spare_privately(s->state) != 0);
	return subprocess_wait(pid) == 0;
}

static int prepare_process(void *attempt)
{
	const struct attempt *a = attempt;

	(void)unsetenv("NOTIFY_SOCKET"); // NOLINT(concurrency-mt-unsafe)
	return a->is_private ? mount_spare_privately(a->steps->state) : 0;
}

static int start_command(struct attempt *a, int output)
{
	const struct sync_options *o = a->steps->options;
	char *const argv[] = {"/bin/sh", "-c", (char *)o->commands[a->step], NULL};
	char *const variables[] = {mem_printf("RAFTFS_SYNC_KEY=%s", o->key),
	                           mem_printf("RAFTFS_SYNC_DIR=%s", a->steps->state->dir),
	                           mem_printf("RAFTFS_SYNC_VERSION=%" PRIu64, a->version), NULL};
	const struct runner_command command = {
	        .argv = argv,
	        .variables = variables,
	        .mode = RUNNER_UNDISTURBED,
	        .output = output >= 0                ? output
	                  : a->steps->ctl->args.json ? STDERR_FILENO
	                                             : 0,
	        .stop_ms = clock_mono_ms() + o->test_timeout_ms,
	        .grace_ms = GRACE_MS,
	        .prepare = prepare_process,
	        .ctx = a,
	};
	const int rc = runner_start(a->steps->ctl, &command);

	for (char *const *v = variables; *v != NULL; v++)
		free(*v);
	return rc;
}

static void take_output(struct attempt *a, int fd)
{
	const off_t size = lseek(fd, 0, SEEK_END);
	ssize_t n = pread(fd, a->output, OUTPUT_BYTES - 1,
	                  size < OUTPUT_BYTES ? 0 : size - (OUTPUT_BYTES - 1));

	while (n > 0 && a->output[n - 1] == '\n')
		n--;
	a->output[n > 0 ? n : 0] = '\0';
	/* A daemon that the command has started must not fill the memory. */
	(void)fcntl(fd, F_ADD_SEALS, F_SEAL_GROW);
	(void)close(fd);
}

static void print_output(struct attempt *a)
{
	for (char *rest = a->output; rest != NULL && *rest != '\0';)
		text_print(stderr, "%s\n", strsep(&rest, "\n"));
}

static int explain_result(const struct attempt *a, const struct runner_result *r,
                          struct rfs_err *err)
{
	const struct sync_options *o = a->steps->options;
	const char *name = step_names[a->step], *tail = o->reports_output ? a->output : "";

	if (r->outcome == RUNNER_FAILED)
		return rfs_err_set(err, -ECANCELED, "%s could not start: %s", name,
		                   rfs_strerror(-r->status));
	if (r->outcome == RUNNER_EXPIRED)
		return rfs_err_set(err, -ECANCELED, "%s has not ended within %g s", name,
		                   (double)o->test_timeout_ms / 1000);
	if (r->status == 0)
		return 0;
	if (r->status == 127 && tail[0] == '\0')
		tail = "a command was not found";
	if (strlen(tail) > REPORTED_BYTES)
		tail += strlen(tail) - REPORTED_BYTES;
	return rfs_err_set(err, -ECANCELED, "%s has ended with %d%s%s", name, r->status,
	                   tail[0] != '\0' ? ": " : "", tail);
}

static int run_attempt(struct attempt *a, struct rfs_err *err)
{
	const bool captures = a->step == SYNC_HEALTH || a->steps->options->reports_output;
	const int output = captures ? memfd_create("output", MFD_CLOEXEC | MFD_ALLOW_SEALING) : -1;
	bool is_stopped = is_aborted(a->steps) && !a->must_finish;
	const int rc = is_stopped ? -EINTR : start_command(a, output);
	struct runner_result result = {.outcome = RUNNER_FAILED, .status = -rc};

	while (rc == 0 && !runner_has_ended(&result)) {
		runner_turn(a->steps->ctl, 1000);
		if (is_aborted(a->steps) && !a->must_finish && !is_stopped) {
			runner_set_deadlines(clock_mono_ms(), clock_mono_ms() + GRACE_MS);
			is_stopped = true;
		}
	}
	if (output >= 0)
		take_output(a, output);
	if (is_stopped)
		return rfs_err_set(err, -EINTR, "%s was interrupted", step_names[a->step]);
	return explain_result(a, &result, err);
}

static int run_once(struct attempt *a, struct rfs_err *err)
{
	const int rc = a->steps->options->commands[a->step] != NULL ? run_attempt(a, err) : 0;

	print_output(a);
	return rc;
}

/* ---- the steps ---- */

static enum unit_state wait_for_unit(const struct steps *s)
{
	const uint64_t end_ms = clock_mono_ms() + s->options->test_timeout_ms;
	enum unit_state state;

	while (((state = service_get_state(s->ctl, s->options->service)) == UNIT_BUSY ||
	        state == UNIT_DUE) &&
	       runner_stop_signal() == 0 && clock_mono_ms() < end_ms)
		pause_for(s, UNIT_PAUSE_MS);
	return state;
}

int steps_check(struct steps *s, uint64_t version, bool is_private, struct rfs_err *err)
{
	uint64_t begin_ms;
	int rc;

	s->has_reloaded = false;
	if (s->options->mode != SYNC_PREPARE)
		s->unit = wait_for_unit(s);
	begin_ms = clock_mono_ms();
	rc = run_once(&(struct attempt){s, SYNC_CHECK, version, .is_private = is_private}, err);
	s->check_ms = clock_mono_ms() - begin_ms;
	return rc;
}

/* A service that had failed before must not reject a version for the other hosts. */
static int excuse_failure(const struct steps *s, struct rfs_err *err)
{
	if (s->unit != UNIT_FAILED || s->options->turns == 0)
		return err->code;
	err->code = -ESRCH;
	return rfs_err_prefix(err, "%s had failed before, and still fails", s->options->service);
}

int steps_reload(struct steps *s, uint64_t version, struct rfs_err *err)
{
	int rc;

	if (s->unit == UNIT_STOPPED && (s->unit = wait_for_unit(s)) == UNIT_STOPPED)
		return rfs_err_set(err, -ESRCH, "not tested, because %s does not run",
		                   s->options->service);
	s->has_reloaded = true;
	rc = run_once(&(struct attempt){s, SYNC_RELOAD, .version = version}, err);
	return rc == 0 ? 0 : excuse_failure(s, err);
}

int steps_reload_good(struct steps *s, uint64_t version, struct rfs_err *err)
{
	if (!s->has_reloaded && wait_for_unit(s) == UNIT_STOPPED)
		return 0;
	return run_once(&(struct attempt){s, SYNC_RELOAD, version, .must_finish = true}, err);
}

/* A restarted service fails the test at first, and a reloaded one passes it at first with its old configuration.
 * So the test must begin to pass, and then keep passing. A reload parses the files, as the check has done. */
int steps_test_health(struct steps *s, uint64_t version, struct rfs_err *err)
{
	const struct sync_options *o = s->options;
	const uint64_t for_ms =
	        o->health_for_ms != UINT64_MAX ? o->health_for_ms : HEALTH_FOR_MS + s->check_ms;
	const uint64_t begin_ms = clock_mono_ms();
	struct attempt a = {s, SYNC_HEALTH, .version = version};
	uint64_t failed_ms = begin_ms;
	bool has_passed = false;

	if (o->commands[SYNC_HEALTH] == NULL)
		return 0;
	for (bool pauses = for_ms > 0;; pauses = true) {
		pause_for(s, pauses ? HEALTH_PAUSE_MS : 0);
		if (run_attempt(&a, err) == 0) {
			if (clock_mono_ms() - failed_ms >= for_ms)
				return 0;
			has_passed = true;
			continue;
		}
		failed_ms = clock_mono_ms();
		if (has_passed || err->code == -EINTR || failed_ms - begin_ms >= o->health_wait_ms)
			break;
	}
	print_output(&a);
	return excuse_failure(s, err);
}
