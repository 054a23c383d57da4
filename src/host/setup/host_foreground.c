/* --foreground: runs the node and the mount as children of this process, and restarts them.
 *
 * Unlike the nodes of `raftctl cluster`, the children stay in this process group, write directly
 * to this standard output, and die with this process.
 *
 * For the mount, this process does what the unit raftfs@.service lets systemd do: it keeps the
 * connection to the kernel after a crash, and kills a raftfs that hangs. It also starts the daily
 * backup: see host_backup_timer.h. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/process/service_manager.h"
#include "../../base/process/subprocess.h"
#include "../../process/manager.h"
#include "../../process/process.h"
#include "../../process/supervisor.h"
#include "../backups/host_backup_timer.h"
#include "../programs/host_command.h"
#include "../programs/host_data.h"
#include "../programs/host_runner.h"
#include "../state/host.h"
#include "../state/host_cluster.h"
#include "../state/host_mount_point.h"
#include "../state/host_permanent.h"

#define TICK_MS     100
#define WATCHDOG_MS 15000u
#define HANDOVER_MS 30000u
#define REVOKED_MS  60000u /* between two starts of a raftfs whose certificate is revoked */

/* The children have the numbers of enum host_program, and this one: */
#define SUCCESSOR HOST_PROGRAMS /* the raftfs that is taking the mount over */

static const char *const programs[] = {
        [HOST_NODE] = "raftd", [HOST_MOUNT] = "raftfs", [SUCCESSOR] = "raftfs"};
static struct supervisor supervisor = {.rule = {.spacing_ms = 1000}};
static struct manager manager;

/* The watchdog counts ticks, because a clock would also count while the container is paused. */
static bool is_mount_watched;
static unsigned silent_ticks;
static bool is_guarded; /* see guard_bare_directory() */

/* ---- children ---- */

static _Noreturn void execute_child(char *const argv[], size_t child)
{
	if (child != HOST_NODE)
		manager_prepare_child(&manager, child == HOST_MOUNT);
	if (!interrupts_pending()) {
		(void)subprocess_exec(argv[0], argv, environ);
		(void)dprintf(STDOUT_FILENO, "cannot start %s: %s\n", argv[0],
		              rfs_strerror(-errno));
	}
	_exit(127);
}

static int fork_child(const struct host *h, size_t child, struct rfs_err *err)
{
	char path[PROCESS_PATH_MAX], file[PATH_MAX], id[32], options[HOST_OPTIONS_BYTES];
	char *take_over = child == SUCCESSOR ? "--take-over" : NULL;
	char *node_argv[] = {path, "--cluster", file, "--id", id, NULL};
	char *mount_argv[] = {path, (char *)h->mount, "-f",      "--cluster", file,
	                      "-o", options,          take_over, NULL};
	pid_t pid;

	process_find_program(programs[child], path);
	(void)host_config_path(h, HOST_CLUSTER_FILE, file);
	(void)snprintf(id, sizeof(id), "%" PRIu64, h->id);
	host_mount_options(h, options);
	pid = subprocess_fork(SIGKILL);
	if (pid == 0)
		execute_child(child == HOST_NODE ? node_argv : mount_argv, child);
	supervisor_note_start(&supervisor, child, pid > 0 ? pid : 0);
	return pid > 0 ? 0 : host_errno(err, "start", path);
}

static void receive_messages(void)
{
	bool was_ready = manager.is_ready;

	manager_receive(&manager);
	if (manager.is_ready && !was_ready)
		service_manager_notify("READY=1"); /* this process may itself be a service */
}

static void collect_children(void)
{
	size_t ended;

	while (supervisor_collect(&supervisor, &ended))
		if (ended != SUCCESSOR)
			supervisor_plan_restart(&supervisor, ended);
	receive_messages();
}

static int describe_end(size_t child, struct rfs_err *err)
{
	int status = supervisor.children[child].status;

	if (WIFSIGNALED(status))
		return rfs_err_set(err, -EIO, "%s was ended by signal %d", programs[child],
		                   WTERMSIG(status));
	return rfs_err_set(err, -EIO, "%s exited with status %d", programs[child],
	                   WEXITSTATUS(status));
}

/* Only the new raftfs has the stored connection from now on. If that process fails or hangs before it
 * has stored the connection again, waiting calls fail instead of waiting for ever. */
static int fork_mount(const struct host *h, struct rfs_err *err)
{
	int rc;

	if (manager_open(&manager, h->data_dir, err) != 0)
		return err->code;
	receive_messages();
	rc = fork_child(h, HOST_MOUNT, err);
	is_mount_watched = manager.n_stored > 0;
	manager.is_alive = false;
	silent_ticks = 0;
	manager_close_stored(&manager);
	return rc;
}

/* ---- the runner ---- */

static int start_child(const struct host *h, enum host_program program, struct rfs_err *err)
{
	if (supervisor.children[program].pid != 0 ||
	    (program == HOST_MOUNT ? fork_mount(h, err) : fork_child(h, program, err)) == 0)
		return 0;
	supervisor_plan_restart(&supervisor, program);
	return err->code;
}

static void stop_child(enum host_program program)
{
	receive_messages(); /* make room for the last messages of raftfs */
	supervisor_stop(&supervisor, program);
	receive_messages();
	if (program == HOST_MOUNT)
		manager_close_stored(&manager);
}

static int check_child(enum host_program program, struct rfs_err *err)
{
	collect_children();
	return supervisor.children[program].waits ? describe_end(program, err) : 0;
}

static void stop_children(const struct host *h)
{
	stop_child(HOST_MOUNT); /* the mount needs the node to close its session */
	if (!h->is_witness)
		host_detach_dead_mount(h);
	if (host_keeps_mount_point_guarded(h))
		host_guard_mount_point(h); /* a dead mount may have covered it at the start */
	else if (is_guarded)
		host_unguard_mount_point(h);
	stop_child(HOST_NODE);
}

static int hand_child_over(const struct host *h, struct rfs_err *err)
{
	const uint64_t deadline_ms = clock_mono_ms() + HANDOVER_MS;
	struct child *successor = &supervisor.children[SUCCESSOR];
	pid_t old;

	receive_messages();
	manager.is_ready = false;
	if (fork_child(h, SUCCESSOR, err) != 0)
		return err->code;
	while (successor->pid != 0 && !manager.is_ready) {
		if (clock_mono_ms() >= deadline_ms || interrupts_pending())
			supervisor_signal(&supervisor, SUCCESSOR, SIGKILL);
		(void)poll(&(struct pollfd){.fd = manager.socket, .events = POLLIN}, 1, TICK_MS);
		collect_children();
	}
	if (successor->pid == 0)
		return describe_end(SUCCESSOR, err);
	old = supervisor.children[HOST_MOUNT].pid;
	supervisor_note_start(&supervisor, HOST_MOUNT, successor->pid);
	successor->pid = 0;
	if (old != 0)
		process_wait_end(old, PROCESS_STOP_MS);
	return 0;
}

int host_children(const struct host *h, enum runner_action action, enum host_program program,
                  struct rfs_err *err)
{
	switch (action) {
	case RUNNER_START: return start_child(h, program, err);
	case RUNNER_STOP: stop_child(program); return 0;
	case RUNNER_CHECK: return check_child(program, err);
	case RUNNER_REMOVE: stop_children(h); return 0;
	case RUNNER_CAN_HAND_OVER: return 0;
	case RUNNER_HAND_OVER: return hand_child_over(h, err);
	}
	return rfs_err_set(
	        err, -EINVAL,
	        "the raftctl that runs this host with --foreground does not support this request");
}

/* ---- supervising ---- */

/* A raftfs that cannot start leaves the local directory visible, so programs could write there. After
 * a crash, the dead mount hides the directory, and a probe would wait for the next raftfs. */
static void guard_bare_directory(const struct host *h)
{
	const struct child *mount = &supervisor.children[HOST_MOUNT];

	if (is_guarded || !mount->waits || manager.n_stored > 0 || !WIFEXITED(mount->status) ||
	    WEXITSTATUS(mount->status) == 0 || host_probe_mount(h) != -ENOENT)
		return;
	host_guard_mount_point(h);
	is_guarded = true;
}

/* A raftfs with a revoked certificate fails until the host has a new one. But calls that wait on a stored connection
 * need the next raftfs at once. */
static bool must_delay_mount(const struct host *h)
{
	const struct child *mount = &supervisor.children[HOST_MOUNT];

	return manager.n_stored == 0 && WIFEXITED(mount->status) &&
	       WEXITSTATUS(mount->status) != 0 &&
	       clock_mono_ms() - mount->started_ms < REVOKED_MS && host_is_revoked(h);
}

static void restart_if_ended(const struct host *h, enum host_program program)
{
	struct rfs_err why = {0}, err = {0};

	if (check_child(program, &why) == 0 || interrupts_pending())
		return;
	guard_bare_directory(h);
	if (!supervisor_is_due(&supervisor, program) ||
	    (program == HOST_MOUNT && must_delay_mount(h)))
		return;
	dialog_report(h->dialog, "%s; starting it again", why.msg);
	if (start_child(h, program, &err) != 0)
		dialog_report(h->dialog, "%s", err.msg);
}

static void kill_mount_if_silent(const struct host *h)
{
	is_mount_watched |= manager.is_alive;
	silent_ticks = manager.is_alive ? 0 : silent_ticks + 1;
	manager.is_alive = false;
	if (!is_mount_watched || silent_ticks != WATCHDOG_MS / TICK_MS ||
	    supervisor.children[HOST_MOUNT].pid == 0)
		return;
	dialog_report(h->dialog, "raftfs has hung for %u s; killing it", WATCHDOG_MS / 1000);
	supervisor_signal(&supervisor, HOST_MOUNT, SIGKILL);
}

/* Delete the host's files on behalf of `raftctl leave`. If this process is the first one of a
 * container, its exit kills `raftctl leave` before that command can delete them. */
static int finish_leaving(struct host *h, struct rfs_err *err)
{
	struct host saved = *h;

	if (host_load(&saved, h->data_dir, err) != 0 ||
	    (saved.state != HOST_READY &&
	     (host_note_leaving(h, err) != 0 || host_delete_files(&saved, err) != 0)))
		return err->code;
	dialog_report(h->dialog, "this host has left cluster %s", h->cluster);
	return 0;
}

/* The disk had no room for the control socket. Without it, only the host's lock keeps `leave` from taking the programs
 * for stopped. */
static int listen_late(const struct host *h)
{
	const int listener = host_control_listen(h, NULL);

	if (listener >= 0)
		host_unlock();
	return listener;
}

/* `raftctl rejoin` may have changed the host's identity before it asks to start the programs. */
static void reload_identity(struct host *h)
{
	struct host saved = *h;

	if (host_load(&saved, h->data_dir, &(struct rfs_err){0}) != 0)
		return;
	h->id = saved.id;
	memcpy(h->name, saved.name, sizeof(h->name));
	memcpy(h->cluster, saved.cluster, sizeof(h->cluster));
}

int host_supervise(struct host *h, int listener, struct rfs_err *err)
{
	struct pollfd request = {.fd = listener, .events = POLLIN};
	char path[PATH_MAX];

	while (!interrupts_pending()) {
		int n = poll(&request, 1, TICK_MS);

		if (n == 1)
			reload_identity(h);
		if (n == 1 && !host_control_serve(h, request.fd))
			return finish_leaving(h, err);
		if (request.fd < 0)
			request.fd = listen_late(h);
		restart_if_ended(h, HOST_NODE);
		restart_if_ended(h, HOST_MOUNT);
		if (n == 0)
			kill_mount_if_silent(h);
		host_backup_start_if_due(h);
	}
	stop_children(h);
	(void)unlink(host_data_path(h, HOST_CONTROL_SOCKET, path));
	dialog_report(h->dialog, "stopped; the data stays in %s", h->data_dir);
	return 0;
}
