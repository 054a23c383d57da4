/* --foreground: runs the node and the mounts as children of this process, and restarts them.
 *
 * Unlike the nodes of `raftctl cluster`, the children stay in this process group, write directly
 * to this standard output, and die with this process.
 *
 * For each mount, this process does what the unit raftfs@.service lets systemd do: it keeps the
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

/* The numbers of the children. SUCCESSOR is the raftfs that is taking a mount over. */
enum { NODE, SUCCESSOR, MAIN_MOUNT, CHILDREN = MAIN_MOUNT + 1 + HOST_FURTHER_MAX };
static_assert(CHILDREN <= SUPERVISOR_CHILDREN_MAX);

struct supervised_mount {
	char path[HOST_DIR_BYTES]; /* "": this entry is free */
	struct manager manager;
	/* The watchdog counts ticks, because a clock would also count while the container is paused. */
	bool is_watched;
	unsigned silent_ticks;
	bool is_guarded; /* see guard_bare_directory() */
};

static struct supervisor supervisor = {.rule = {.spacing_ms = 1000}};
/* The first entry is the main mount's. An entry keeps its place, because that is its child's number. */
static struct supervised_mount mounts[CHILDREN - MAIN_MOUNT];
static struct supervised_mount *const mounts_end = mounts + (CHILDREN - MAIN_MOUNT);
static bool has_notified_ready;

static size_t child_of(const struct supervised_mount *m)
{
	return MAIN_MOUNT + (size_t)(m - mounts);
}

static struct supervised_mount *find_mount(const char *path)
{
	for (struct supervised_mount *m = mounts; m < mounts_end; m++)
		if (strcmp(m->path, path) == 0)
			return m;
	return NULL;
}

/* ---- children ---- */

/* `m` is the mount that the child serves, or NULL for the node. */
static int fork_child(size_t child, const struct supervised_mount *m, char *const argv[],
                      struct rfs_err *err)
{
	const pid_t pid = subprocess_fork(SIGKILL);

	if (pid == 0) {
		if (m != NULL)
			manager_prepare_child(&m->manager, child != SUCCESSOR);
		if (!interrupts_pending()) {
			(void)subprocess_exec(argv[0], argv, environ);
			(void)dprintf(STDOUT_FILENO, "cannot start %s: %s\n", argv[0],
			              rfs_strerror(-errno));
		}
		_exit(127);
	}
	supervisor_note_start(&supervisor, child, pid > 0 ? pid : 0);
	return pid > 0 ? 0 : host_errno(err, "start", argv[0]);
}

static int fork_node(const struct host *h, struct rfs_err *err)
{
	char path[PROCESS_PATH_MAX], file[PATH_MAX], id[32];

	process_find_program("raftd", path);
	(void)host_config_path(h, HOST_CLUSTER_FILE, file);
	(void)snprintf(id, sizeof(id), "%" PRIu64, h->id);
	return fork_child(NODE, NULL, (char *[]){path, "--cluster", file, "--id", id, NULL}, err);
}

static int fork_raftfs(const struct host *h, struct supervised_mount *m, size_t child,
                       struct rfs_err *err)
{
	char path[PROCESS_PATH_MAX], file[PATH_MAX], options[HOST_OPTIONS_BYTES];
	char *take_over = child == SUCCESSOR ? "--take-over" : NULL;
	char *argv[] = {path, m->path, "-f", "--cluster", file, "-o", options, take_over, NULL};

	process_find_program("raftfs", path);
	(void)host_config_path(h, HOST_CLUSTER_FILE, file);
	host_mount_options(h, m->path, options);
	return fork_child(child, m, argv, err);
}

/* This process may itself be a service. A further mount that has failed does not delay its start. */
static void receive_messages(void)
{
	bool is_ready = true;

	for (struct supervised_mount *m = mounts; m < mounts_end; m++) {
		manager_receive(&m->manager);
		if (m == mounts || supervisor.children[child_of(m)].pid != 0)
			is_ready &= m->manager.is_ready;
	}
	if (is_ready && !has_notified_ready)
		service_manager_notify("READY=1");
	has_notified_ready |= is_ready;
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
	const int status = supervisor.children[child].status;
	char name[HOST_DIR_BYTES + 32];

	if (child > MAIN_MOUNT)
		(void)snprintf(name, sizeof(name), "the raftfs of %s", mounts[child - MAIN_MOUNT].path);
	else
		(void)snprintf(name, sizeof(name), "%s", child == NODE ? "raftd" : "raftfs");
	if (WIFSIGNALED(status))
		return rfs_err_set(err, -EIO, "%s was ended by signal %d", name, WTERMSIG(status));
	return rfs_err_set(err, -EIO, "%s exited with status %d", name, WEXITSTATUS(status));
}

/* Only the new raftfs has the stored connection from now on. If that process fails or hangs before it
 * has stored the connection again, waiting calls fail instead of waiting for ever. */
static int fork_mount(const struct host *h, struct supervised_mount *m, struct rfs_err *err)
{
	int rc;

	if (manager_open(&m->manager, h->data_dir, err) != 0)
		return err->code;
	receive_messages();
	rc = fork_raftfs(h, m, child_of(m), err);
	m->is_watched = m->manager.n_stored > 0;
	m->manager.is_alive = false;
	m->silent_ticks = 0;
	manager_close_stored(&m->manager);
	return rc;
}

/* ---- the runner ---- */

static int start_child(const struct host *h, size_t child, struct rfs_err *err)
{
	if (supervisor.children[child].pid != 0)
		return 0;
	if ((child == NODE ? fork_node(h, err) : fork_mount(h, &mounts[child - MAIN_MOUNT], err)) == 0)
		return 0;
	supervisor_plan_restart(&supervisor, child);
	return err->code;
}

static int start_mount(const struct host *h, const char *path, struct rfs_err *err)
{
	struct supervised_mount *m = find_mount(path);

	if (m == NULL)
		m = find_mount("");
	if (m == NULL)
		return rfs_err_set(err, -EMFILE, "this host runs too many mounts");
	(void)snprintf(m->path, sizeof(m->path), "%s", path);
	return start_child(h, child_of(m), err);
}

static int start_mounts(const struct host *h, struct rfs_err *err)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && host_mount_at(h, i) != NULL; i++)
		rc = start_mount(h, host_mount_at(h, i), err);
	return rc;
}

/* The mounts stop at the same time, because each may wait for the cluster, and a container has only a few seconds. */
static void stop_mounts(struct supervised_mount *first, const struct supervised_mount *end)
{
	receive_messages(); /* make room for the last messages of raftfs */
	for (const struct supervised_mount *m = first; m < end; m++)
		supervisor_signal(&supervisor, child_of(m), SIGTERM);
	for (struct supervised_mount *m = first; m < end; m++) {
		supervisor_wait(&supervisor, child_of(m));
		manager_receive(&m->manager);
		manager_close_stored(&m->manager);
	}
}

static int check_child(size_t child, struct rfs_err *err)
{
	collect_children();
	return supervisor.children[child].waits ? describe_end(child, err) : 0;
}

/* Free the entry of a mount that has stopped. The next mount uses the same socket. */
static void release_mount(struct supervised_mount *m)
{
	m->path[0] = '\0';
	m->manager.is_ready = m->is_guarded = false;
}

static void stop_children(const struct host *h)
{
	const char *path;

	stop_mounts(mounts, mounts_end); /* they need the node to close their sessions */
	for (size_t i = 0; (path = host_mount_at(h, i)) != NULL; i++) {
		const struct supervised_mount *m = find_mount(path);

		host_detach_dead_mount(path);
		if (host_keeps_mount_point_guarded(h, path))
			host_guard_mount_point(h, path); /* a dead mount may have covered it at the start */
		else if (m != NULL && m->is_guarded)
			host_unguard_mount_point(path);
	}
	supervisor_stop(&supervisor, NODE);
}

static int hand_mount_over(const struct host *h, struct supervised_mount *m, struct rfs_err *err)
{
	const uint64_t deadline_ms = clock_mono_ms() + HANDOVER_MS;
	struct child *successor = &supervisor.children[SUCCESSOR];
	pid_t old;

	receive_messages();
	m->manager.is_ready = false;
	if (fork_raftfs(h, m, SUCCESSOR, err) != 0)
		return err->code;
	while (successor->pid != 0 && !m->manager.is_ready) {
		if (clock_mono_ms() >= deadline_ms || interrupts_pending())
			supervisor_signal(&supervisor, SUCCESSOR, SIGKILL);
		(void)poll(&(struct pollfd){.fd = m->manager.socket, .events = POLLIN}, 1, TICK_MS);
		collect_children();
	}
	if (successor->pid == 0)
		return describe_end(SUCCESSOR, err);
	old = supervisor.children[child_of(m)].pid;
	supervisor_note_start(&supervisor, child_of(m), successor->pid);
	successor->pid = 0;
	if (old != 0)
		process_wait_end(old, PROCESS_STOP_MS);
	return 0;
}

static int refuse_request(struct rfs_err *err)
{
	return rfs_err_set(
	        err, -EINVAL,
	        "the raftctl that runs this host with --foreground does not support this request");
}

static int control_mount(const struct host *h, enum runner_action action, const char *path,
                         struct rfs_err *err)
{
	struct supervised_mount *m = find_mount(path);

	if (!host_has_mount_at(h, path) || (action == RUNNER_HAND_OVER && m == NULL))
		return rfs_err_set(err, -ENOENT, "this host runs no mount at %s", path);
	switch (action) {
	case RUNNER_START: return start_mount(h, path, err);
	case RUNNER_STOP:
	case RUNNER_REMOVE:
		if (m != NULL)
			stop_mounts(m, m + 1);
		if (m != NULL && m != mounts && action == RUNNER_REMOVE)
			release_mount(m);
		return 0;
	case RUNNER_CHECK: return m != NULL ? check_child(child_of(m), err) : 0;
	case RUNNER_CAN_HAND_OVER: return 0;
	case RUNNER_HAND_OVER: return hand_mount_over(h, m, err);
	}
	return refuse_request(err);
}

int host_children(const struct host *h, enum runner_action action, enum host_program program,
                  struct rfs_err *err)
{
	const bool is_node = program == HOST_NODE;

	switch (action) {
	case RUNNER_START: return is_node ? start_child(h, NODE, err) : start_mounts(h, err);
	case RUNNER_STOP:
		if (is_node)
			supervisor_stop(&supervisor, NODE);
		else
			stop_mounts(mounts, mounts_end);
		return 0;
	case RUNNER_CHECK: return check_child(is_node ? NODE : MAIN_MOUNT, err);
	case RUNNER_REMOVE: stop_children(h); return 0;
	case RUNNER_CAN_HAND_OVER: return 0;
	case RUNNER_HAND_OVER: return control_mount(h, action, h->mount, err);
	}
	return refuse_request(err);
}

/* ---- supervising ---- */

/* Whether the mount's raftfs has exited with an error, and has left no connection to the kernel. */
static bool has_failed_to_start(const struct supervised_mount *m)
{
	const struct child *c = &supervisor.children[child_of(m)];

	return c->waits && m->manager.n_stored == 0 && WIFEXITED(c->status) &&
	       WEXITSTATUS(c->status) != 0;
}

/* A raftfs that cannot start leaves the local directory visible, so programs could write there. After
 * a crash, the dead mount hides the directory, and a probe would wait for the next raftfs. */
static void guard_bare_directory(const struct host *h, struct supervised_mount *m)
{
	if (m->is_guarded || !has_failed_to_start(m) || host_probe_mount(m->path) != -ENOENT)
		return;
	host_guard_mount_point(h, m->path);
	m->is_guarded = true;
}

/* A raftfs with a revoked certificate fails until the host has a new one. But calls that wait on a stored connection
 * need the next raftfs at once. */
static bool must_delay_mount(const struct host *h, const struct supervised_mount *m)
{
	return has_failed_to_start(m) &&
	       clock_mono_ms() - supervisor.children[child_of(m)].started_ms < REVOKED_MS &&
	       host_is_revoked(h);
}

/* `m` is the mount that the child serves, or NULL for the node. */
static void restart_if_ended(const struct host *h, size_t child, struct supervised_mount *m)
{
	struct rfs_err why = {0}, err = {0};

	if (check_child(child, &why) == 0 || interrupts_pending())
		return;
	if (m != NULL)
		guard_bare_directory(h, m);
	if (!supervisor_is_due(&supervisor, child) || (m != NULL && must_delay_mount(h, m)))
		return;
	dialog_report(h->dialog, "%s; starting it again", why.msg);
	if (start_child(h, child, &err) != 0)
		dialog_report(h->dialog, "%s", err.msg);
}

static void kill_mount_if_silent(const struct host *h, struct supervised_mount *m)
{
	m->is_watched |= m->manager.is_alive;
	m->silent_ticks = m->manager.is_alive ? 0 : m->silent_ticks + 1;
	m->manager.is_alive = false;
	if (!m->is_watched || m->silent_ticks != WATCHDOG_MS / TICK_MS ||
	    supervisor.children[child_of(m)].pid == 0)
		return;
	dialog_report(h->dialog, "%s: raftfs has hung for %u s; killing it", m->path,
	              WATCHDOG_MS / 1000);
	supervisor_signal(&supervisor, child_of(m), SIGKILL);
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

/* Before they send a request, `raftctl rejoin` may have changed the host's identity, and `raftctl mount` its mounts. */
static void reload_record(struct host *h)
{
	struct host saved = *h;

	if (host_load(&saved, h->data_dir, &(struct rfs_err){0}) != 0)
		return;
	h->id = saved.id;
	memcpy(h->name, saved.name, sizeof(h->name));
	memcpy(h->cluster, saved.cluster, sizeof(h->cluster));
	memcpy(h->further, saved.further, sizeof(h->further));
	h->n_further = saved.n_further;
}

int host_supervise(struct host *h, int listener, struct rfs_err *err)
{
	struct pollfd request = {.fd = listener, .events = POLLIN};
	char path[PATH_MAX];

	while (!interrupts_pending()) {
		int n = poll(&request, 1, TICK_MS);

		if (n == 1)
			reload_record(h);
		if (n == 1 && !host_control_serve(h, request.fd, control_mount))
			return finish_leaving(h, err);
		if (request.fd < 0)
			request.fd = listen_late(h);
		restart_if_ended(h, NODE, NULL);
		for (struct supervised_mount *m = mounts; m < mounts_end; m++) {
			if (m->path[0] == '\0')
				continue;
			restart_if_ended(h, child_of(m), m);
			if (n == 0)
				kill_mount_if_silent(h, m);
		}
		host_backup_start_if_due(h);
	}
	reload_record(h); /* a mount that was removed must not be guarded */
	stop_children(h);
	(void)unlink(host_data_path(h, HOST_CONTROL_SOCKET, path));
	dialog_report(h->dialog, "stopped; the data stays in %s", h->data_dir);
	return 0;
}
