/* Test-runs the installed raftd and raftfs with --version and --check, which have no side effects. */
#include "host_trial.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include "../../base/process/subprocess.h"
#include "../../base/shell_line.h"
#include "../../process/process.h"
#include "host_runner.h"

/* The timeout for a test run, in seconds. A program that takes longer is treated as hung. */
#define TRIAL_S 20u

struct trial {
	const char *name;
	char path[PROCESS_PATH_MAX];
	char user[LOGIN_NAME_MAX]; /* the user to run the program as; "" for the current user */
	int code;                  /* the exit code of the last run */
	char output[1024];
};

/* ---- finding the program that would be started ---- */

static void read_property(char *unit, char *property, char *value, size_t size)
{
	char *argv[] = {"systemctl", "show", "--value", "--property", property, unit, NULL};
	int code = 0;

	if (process_run(argv, value, size, &code, NULL) != 0 || code != 0)
		value[0] = '\0';
}

/* Set t->user and t->path from the systemd unit of `program`. If the unit's ExecStart names another file, such as a
 * wrapper script, the path of the real program is unknown, and t->path is left unchanged. */
static void find_in_unit(const struct host *h, enum host_program program, struct trial *t)
{
	static const char prefix[] = "{ path=";
	char unit[HOST_UNIT_BYTES], start[PATH_MAX], *end;

	(void)host_name_unit(h, program, unit);
	read_property(unit, "User", t->user, sizeof(t->user));
	read_property(unit, "ExecStart", start, sizeof(start));
	end = strstr(start, " ; ");
	if (end == NULL || !text_has_prefix(start, prefix))
		return;
	*end = '\0';
	if (strcmp(basename(start), t->name) == 0)
		(void)snprintf(t->path, sizeof(t->path), "%s", start + strlen(prefix));
}

/* Set t->path to the raftd or raftfs that the running `raftctl --foreground` would start. That raftctl looks for the
 * program first in the directory of its own executable, and then in $PATH. */
static void find_beside_supervisor(const struct host *h, struct trial *t)
{
	char link[64], path[PROCESS_PATH_MAX] = "", *slash;

	(void)snprintf(link, sizeof(link), "/proc/%d/exe", (int)host_find_supervisor(h));
	if (readlink(link, path, PATH_MAX) < 0 || (slash = strrchr(path, '/')) == NULL)
		return;
	(void)snprintf(slash + 1, sizeof(path) - PATH_MAX, "%s", t->name);
	(void)snprintf(t->path, sizeof(t->path), "%s", access(path, X_OK) == 0 ? path : t->name);
}

/* ---- running the program ---- */

static bool become_user(const char *name)
{
	const struct passwd *user = name[0] != '\0'
	                                    ? getpwnam(name)
	                                    : NULL; // NOLINT(concurrency-mt-unsafe): one thread

	return user == NULL || geteuid() != 0 ||
	       (initgroups(name, user->pw_gid) == 0 && setgid(user->pw_gid) == 0 &&
	        setuid(user->pw_uid) == 0);
}

[[noreturn]] static void execute_trial(const struct trial *t, char *const argv[], int output)
{
	(void)signal(SIGALRM, SIG_DFL);
	(void)alarm(TRIAL_S);
	if (dup2(output, STDOUT_FILENO) >= 0 && dup2(output, STDERR_FILENO) >= 0 &&
	    become_user(t->user))
		(void)subprocess_exec(argv[0], argv, environ);
	(void)dprintf(output, "%s", rfs_strerror(-errno));
	_exit(127);
}

static bool run_succeeds(struct trial *t, char *const argv[])
{
	const int output = memfd_create("output", MFD_CLOEXEC);
	const pid_t pid = output >= 0 ? subprocess_fork(SIGKILL) : -errno;
	ssize_t n = 0;

	if (pid == 0)
		execute_trial(t, argv, output);
	t->code = subprocess_wait(pid);
	if (output >= 0) {
		n = pread(output, t->output, sizeof(t->output) - 1, 0);
		(void)close(output);
	}
	while (n > 0 && t->output[n - 1] == '\n')
		n--;
	t->output[n > 0 ? n : 0] = '\0';
	return t->code == 0;
}

static const char *describe_failure(const struct trial *t)
{
	const char *newline = strrchr(t->output, '\n');

	if (t->code < 0)
		return rfs_strerror(t->code);
	if (t->code == 0)
		return "it does not print its version";
	if (t->code == 128 + SIGALRM)
		return "it hangs";
	if (t->output[0] == '\0')
		return t->code > 128 ? "it crashes" : "it prints no error message";
	return newline != NULL ? newline + 1 : t->output;
}

/* Whether `raftd --check` accepts the cluster file. */
static bool accepts_settings(const struct host *h, struct trial *t)
{
	struct shell_digits id = shell_number(h->id);
	char file[PATH_MAX];

	(void)host_config_path(h, HOST_CLUSTER_FILE, file);
	return run_succeeds(
	        t, (char *[]){t->path, "--check", "--cluster", file, "--id", id.text, NULL});
}

static int try_program(const struct host *h, enum host_program program, bool checks_settings,
                       struct rfs_err *err)
{
	struct trial t = {.name = program == HOST_NODE ? "raftd" : "raftfs"};

	process_find_program(t.name, t.path);
	if (h->foreground)
		find_beside_supervisor(h, &t);
	else
		find_in_unit(h, program, &t);
	/* Check that --version prints the program's name. The exit status alone is not enough: if the installed file is
	 * empty, it runs as a shell script and exits with status 0. */
	if (run_succeeds(&t, (char *[]){t.path, "--version", NULL}) &&
	    strstr(t.output, t.name) != NULL && (!checks_settings || accepts_settings(h, &t)))
		return 0;
	if (host_check_interrupt(err) != 0)
		return err->code;
	return rfs_err_set(err, -EIO,
	                   "nothing was changed, because the installed %s cannot start (exit "
	                   "status %d): %s: %s",
	                   t.name, t.code, t.path, describe_failure(&t));
}

int host_try_programs(const struct host *h, bool checks_settings, struct rfs_err *err)
{
	if (!h->foreground) /* installing the package may have changed the unit files */
		(void)host_systemctl("daemon-reload", NULL, NULL, NULL);
	if (host_has_node(h) && try_program(h, HOST_NODE, checks_settings, err) != 0)
		return err->code;
	return h->is_witness ? 0 : try_program(h, HOST_MOUNT, false, err);
}
