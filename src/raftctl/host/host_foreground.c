/* --foreground: runs the node and the mount as children of this process, and restarts them.
 *
 * Unlike the nodes of `raftctl cluster`, the children stay in this process group, write directly
 * to this standard output, and die with this process. */
#include "host_foreground.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../process/process.h"
#include "../process/supervisor.h"
#include "host_control.h"
#include "host_data.h"
#include "host_mount_point.h"
#include "host_record.h"

#define TICK_MS 100

static const char *const programs[HOST_PROGRAMS] = {[HOST_NODE] = "raftd", [HOST_MOUNT] = "raftfs"};
static struct supervisor supervisor = {.rule = {.spacing_ms = 1000}};

/* ---- the local directory under the mount ---- */

/* The directory is only immutable while the mount is being replaced. Otherwise nobody could
 * delete the directory after this process was killed. */
static int mount_point_fd = -1;
static bool is_guarded;

static void guard_mount_point(const struct host *h)
{
	is_guarded |= host_probe_mount(h) == -ENOTCONN;
	if (mount_point_fd < 0) {
		(void)host_detach_dead_mount(h);
		mount_point_fd = open(h->mount, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	if (is_guarded)
		(void)host_set_immutable(mount_point_fd, true);
}

static void release_mount_point(void)
{
	if (is_guarded)
		(void)host_set_immutable(mount_point_fd, false);
	is_guarded = false;
}

/* ---- the runner ---- */

static _Noreturn void execute_child(char *const argv[], pid_t parent)
{
	(void)signal(SIGTERM, SIG_DFL);
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent && !ctl_interrupted()) {
		(void)execvp(argv[0], argv);
		(void)dprintf(STDOUT_FILENO, "cannot start %s: %s\n", argv[0],
		              rfs_strerror(-errno));
	}
	_exit(127);
}

static int start_child(const struct host *h, enum host_program program, struct rfs_err *err)
{
	char path[PROCESS_PATH_MAX], file[PATH_MAX], id[32], options[HOST_OPTIONS_BYTES];
	char *node_argv[] = {path, "--cluster", file, "--id", id, NULL};
	char *mount_argv[] = {path, (char *)h->mount, "-f", "--cluster", file, "-o", options, NULL};
	pid_t parent = getpid(), pid;

	if (supervisor.children[program].pid != 0)
		return 0;
	process_find_program(programs[program], path);
	(void)host_config_path(h, HOST_CLUSTER_FILE, file);
	(void)snprintf(id, sizeof(id), "%" PRIu64, h->id);
	host_mount_options(h, options);
	if (program == HOST_MOUNT)
		guard_mount_point(h);
	pid = fork();
	if (pid == 0)
		execute_child(program == HOST_NODE ? node_argv : mount_argv, parent);
	if (pid < 0)
		(void)host_errno(err, "start", path);
	supervisor_note_start(&supervisor, program, pid > 0 ? pid : 0);
	if (pid > 0)
		return 0;
	supervisor_plan_restart(&supervisor, program);
	return err->code;
}

static int stop_child(const struct host *h, enum host_program program, struct rfs_err *err)
{
	const struct child *c = &supervisor.children[program];

	(void)err;
	if (program == HOST_MOUNT && c->pid != 0) /* `raftctl upgrade` will mount again */
		is_guarded = host_set_immutable(mount_point_fd, true) == 0;
	supervisor_stop(&supervisor, program);
	if (program == HOST_MOUNT)
		(void)host_detach_dead_mount(h);
	return 0;
}

static int check_child(const struct host *h, enum host_program program, struct rfs_err *err)
{
	const struct child *c = &supervisor.children[program];
	size_t ended;

	while (supervisor_collect(&supervisor, &ended))
		supervisor_plan_restart(&supervisor, ended);
	if (is_guarded && host_probe_mount(h) == 0)
		release_mount_point();
	if (!c->waits)
		return 0;
	if (WIFSIGNALED(c->status))
		return rfs_err_set(err, -EIO, "%s was ended by signal %d", programs[program],
		                   WTERMSIG(c->status));
	return rfs_err_set(err, -EIO, "%s has ended with exit code %d", programs[program],
	                   WEXITSTATUS(c->status));
}

static int stop_children(const struct host *h, struct rfs_err *err)
{
	(void)stop_child(h, HOST_MOUNT, err); /* the mount needs the node to close its session */
	release_mount_point();
	return stop_child(h, HOST_NODE, err);
}

const struct host_runner host_children = {start_child, stop_child, check_child, stop_children};

/* ---- supervising ---- */

static void restart_if_ended(const struct host *h, enum host_program program)
{
	struct rfs_err err = {0};

	if (check_child(h, program, &err) == 0 || ctl_interrupted() ||
	    !supervisor_is_due(&supervisor, program))
		return;
	host_print_step("%s; starting it again", err.msg);
	if (start_child(h, program, &err) != 0)
		host_print_step("%s", err.msg);
}

/* Delete the host's files on behalf of `raftctl leave`. If this process is the first one of a
 * container, its exit kills `raftctl leave` before that command can delete them. */
static int finish_leaving(struct host *h, struct rfs_err *err)
{
	struct host saved = *h;

	if (host_load(&saved, h->data_dir, err) != 0 ||
	    (saved.state != HOST_READY && host_delete_files(&saved, err) != 0))
		return err->code;
	host_print_step("this host has left cluster %s", h->cluster);
	return 0;
}

int host_supervise(struct host *h, int listener, struct rfs_err *err)
{
	struct pollfd request = {.fd = listener, .events = POLLIN};
	char path[PATH_MAX];

	while (!ctl_interrupted()) {
		if (poll(&request, 1, TICK_MS) == 1 && !host_control_serve(h, listener))
			return finish_leaving(h, err);
		restart_if_ended(h, HOST_NODE);
		restart_if_ended(h, HOST_MOUNT);
	}
	(void)stop_children(h, err);
	(void)unlink(host_data_path(h, HOST_CONTROL_SOCKET, path));
	host_print_step("stopped; the data stays in %s", h->data_dir);
	return 0;
}
