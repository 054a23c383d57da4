/* --foreground: runs the node and the mount as children of this process, and restarts them.
 *
 * Unlike the nodes of supervise.c, the children stay in this process group, write directly to this
 * standard output, and die with this process. */
#include "host_foreground.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../process/process.h"
#include "host_control.h"
#include "host_data.h"
#include "host_mount_point.h"
#include "host_record.h"

#define TICK_MS          100
#define START_SPACING_MS 1000u /* the least time between two starts of one program */

static struct child {
	const char *program;
	bool is_wanted;
	pid_t pid;  /* 0: the program does not run */
	int status; /* from waitpid(2) */
	uint64_t started_ms;
} children[HOST_PROGRAMS] = {
        [HOST_NODE] = {.program = "raftd"}, [HOST_MOUNT] = {.program = "raftfs"}};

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
	struct child *c = &children[program];
	pid_t parent = getpid(), pid;

	c->is_wanted = true;
	if (c->pid != 0)
		return 0;
	process_find_program(c->program, path);
	(void)host_config_path(h, HOST_CLUSTER_FILE, file);
	(void)snprintf(id, sizeof(id), "%" PRIu64, h->id);
	host_mount_options(h, options);
	if (program == HOST_MOUNT)
		guard_mount_point(h);
	c->started_ms = clock_mono_ms();
	pid = fork();
	if (pid < 0)
		return host_errno(err, "start", path);
	if (pid == 0)
		execute_child(program == HOST_NODE ? node_argv : mount_argv, parent);
	c->pid = pid;
	return 0;
}

/* Also collects orphans, which this process inherits as the first process of a container. */
static void collect_children(void)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		for (struct child *c = children; c < children + HOST_PROGRAMS; c++) {
			if (c->pid == pid) {
				c->pid = 0;
				c->status = status;
			}
		}
	}
}

static int stop_child(const struct host *h, enum host_program program, struct rfs_err *err)
{
	struct child *c = &children[program];

	(void)err;
	c->is_wanted = false;
	if (program == HOST_MOUNT && c->pid != 0) /* `raftctl upgrade` will mount again */
		is_guarded = host_set_immutable(mount_point_fd, true) == 0;
	if (c->pid != 0) {
		(void)kill(c->pid, SIGTERM);
		(void)kill(c->pid, SIGCONT);
		process_wait_end(c->pid, PROCESS_STOP_MS);
		(void)waitpid(c->pid, NULL, 0); /* a container may forbid pidfd_open(2) */
		c->pid = 0;
	}
	if (program == HOST_MOUNT)
		(void)host_detach_dead_mount(h);
	return 0;
}

static int check_child(const struct host *h, enum host_program program, struct rfs_err *err)
{
	const struct child *c = &children[program];

	collect_children();
	if (is_guarded && host_probe_mount(h) == 0)
		release_mount_point();
	if (c->pid != 0 || !c->is_wanted)
		return 0;
	if (WIFSIGNALED(c->status))
		return rfs_err_set(err, -EIO, "%s was ended by signal %d", c->program,
		                   WTERMSIG(c->status));
	return rfs_err_set(err, -EIO, "%s has ended with exit code %d", c->program,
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
	    clock_mono_ms() < children[program].started_ms + START_SPACING_MS)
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
