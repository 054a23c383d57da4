/* Find, start and stop the processes of a cluster on this machine. */
#include "processes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/files.h"
#include "../../base/fsdir.h"
#include "../../base/log.h"
#include "../../datadir/paths.h"
#include "../../datadir/placement.h"
#include "../../process/process.h"

#define POLL_MS       20u
#define CMDLINE_BYTES 16384u

/* ---- finding ---- */

/* Whether the process runs the program `name`, even if a newer build has replaced its file. */
static bool runs_program(pid_t pid, const char *name)
{
	char link[64], exe[CONFIG_PATH_MAX], *deleted, *slash;
	ssize_t n;

	(void)snprintf(link, sizeof(link), "/proc/%ld/exe", (long)pid);
	n = pid > 0 ? readlink(link, exe, sizeof(exe) - 1) : 0;
	exe[n > 0 ? n : 0] = '\0';
	deleted = strstr(exe, " (deleted)");
	if (deleted != NULL)
		*deleted = '\0';
	slash = strrchr(exe, '/');
	return slash != NULL && strcmp(slash + 1, name) == 0;
}

static bool has_word(pid_t pid, const char *word)
{
	char path[64], line[CMDLINE_BYTES];
	ssize_t n;

	(void)snprintf(path, sizeof(path), "/proc/%ld/cmdline", (long)pid);
	n = files_read_start(path, line, sizeof(line));
	for (ssize_t at = 0; at < n; at += (ssize_t)strlen(line + at) + 1)
		if (strcmp(line + at, word) == 0)
			return true;
	return false;
}

static bool is_node(const struct local_cluster *c, pid_t pid, raft_id id)
{
	char word[32];

	(void)snprintf(word, sizeof(word), "%" PRIu64, id);
	return runs_program(pid, "raftd") && has_word(pid, c->file) && has_word(pid, word);
}

static pid_t read_pid(const struct local_cluster *c, const char *name, raft_id id)
{
	char path[CLUSTER_PATH_MAX], text[32];

	local_path(c, name, id, "pid", path);
	(void)files_read_start(path, text, sizeof(text));
	return (pid_t)strtol(text, NULL, 10);
}

pid_t local_node_pid(const struct local_cluster *c, raft_id id)
{
	pid_t pid = read_pid(c, "raftd", id);

	return is_node(c, pid, id) ? pid : 0;
}

pid_t local_find_node(const struct local_cluster *c, raft_id id, bool *elsewhere)
{
	char data[CLUSTER_PATH_MAX];
	DIR *dir = opendir("/proc");
	const struct dirent *entry;
	pid_t found = 0;

	(void)datadir_of_node(data, sizeof(data), c->cfg.data_directory, id);
	while (dir != NULL && found == 0 && (entry = readdir(dir)) != NULL) {
		pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

		found = is_node(c, pid, id) ? pid : 0;
	}
	if (dir != NULL)
		(void)closedir(dir);
	*elsewhere = found != 0 && has_word(found, "--data-dir") && !has_word(found, data);
	return found;
}

pid_t local_supervisor_pid(const struct local_cluster *c)
{
	pid_t pid = read_pid(c, "supervisor", 0);

	return runs_program(pid, "raftctl") && has_word(pid, "start") ? pid : 0;
}

/* ---- starting ---- */

/* Two `raftctl cluster start` at the same time would start each node twice. So the second one waits
 * for a lock, and then finds that the nodes already run. */
int local_take_turn(const struct local_cluster *c, int *lock, struct rfs_err *err)
{
	char path[CLUSTER_PATH_MAX];
	int rc = fsdir_make(c->cfg.data_directory, err);

	if (rc != 0)
		return rc;
	local_path(c, "start", 0, "lock", path);
	*lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (*lock < 0 || flock(*lock, LOCK_EX) != 0)
		return rfs_err_set(err, -errno, "cannot lock %s: %s", path, rfs_strerror(-errno));
	return 0;
}

int local_write_pid(const char *path, pid_t pid, struct rfs_err *err)
{
	char temporary[PATH_MAX];
	FILE *f = fsdir_new_file(path, temporary, err);

	if (f == NULL)
		return err->code;
	(void)fprintf(f, "%ld\n", (long)pid);
	return fsdir_finish_file(f, temporary, path, 0, err);
}

int local_open_log(const struct local_cluster *c, const char *name, raft_id id, struct rfs_err *err)
{
	char path[CLUSTER_PATH_MAX];
	int fd;

	local_path(c, name, id, "log", path);
	fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	return fd >= 0 ? fd : rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
}

int local_spawn_node(const struct local_cluster *c, raft_id id, int output, pid_t *pid,
                       struct rfs_err *err)
{
	char raftd[PROCESS_PATH_MAX], number[32], data[CLUSTER_PATH_MAX], path[CLUSTER_PATH_MAX];
	/* raftd does not need --data-dir, but local_find_node() reads it from the process. */
	char *argv[] = {raftd, "--cluster", (char *)c->file, "--id", number, "--data-dir",
	                data,  NULL};
	struct rfs_err unwritten = {0};
	int log, rc;

	/* raftd leaves this to its caller if it gets --data-dir. */
	if (datadir_settle_placement(&c->cfg, id, err) != 0)
		return err->code;
	log = output >= 0 ? output : local_open_log(c, "raftd", id, err);
	if (log < 0)
		return log;
	process_find_program("raftd", raftd);
	(void)snprintf(number, sizeof(number), "%" PRIu64, id);
	(void)datadir_of_node(data, sizeof(data), c->cfg.data_directory, id);
	rc = process_spawn(argv, log, pid, err);
	if (output < 0)
		(void)close(log);
	if (rc != 0)
		return rfs_err_prefix(err, "node %" PRIu64, id);
	local_path(c, "raftd", id, "pid", path);
	if (local_write_pid(path, *pid, &unwritten) != 0)
		log_warn("node %llu runs, but its process ID was not saved: %s. So 'raftctl "
		         "cluster stop' will not find it",
		         (unsigned long long)id, unwritten.msg);
	settings_record(c, id);
	return 0;
}

/* ---- stopping ---- */

/* Send SIGTERM to a process. If that fails, print an error about `what`; returns CTL_REFUSED. */
static int terminate_process(const struct local_cluster *c, pid_t pid, const char *what)
{
	if (kill(pid, SIGTERM) != 0 && errno != ESRCH)
		return ctl_error(c->ctl, CTL_REFUSED,
		                 "cannot stop %s, pid %ld: %s. Try as the user that started it",
		                 what, (long)pid, rfs_strerror(-errno));
	(void)kill(pid, SIGCONT); /* resume a suspended process, so that it handles SIGTERM */
	return CTL_DONE;
}

int local_stop_all(const struct local_cluster *c, size_t *n)
{
	const struct config_node *nodes = c->cfg.nodes;
	pid_t pids[CONFIG_NODES_MAX], supervisor;
	struct rfs_err err = {0};
	int status = CTL_DONE, lock = -1;

	/* A `raftctl cluster start` may just be starting nodes. Wait until it has done that. */
	if (access(c->cfg.data_directory, F_OK) == 0)
		(void)local_take_turn(c, &lock, &err);
	*n = 0;
	for (size_t i = 0; i < c->cfg.n_nodes; i++) {
		pids[i] = local_node_pid(c, nodes[i].id);
		*n += pids[i] != 0;
	}
	supervisor = local_supervisor_pid(c);
	if (supervisor != 0)
		status = terminate_process(c, supervisor, "'raftctl cluster start'");
	if (supervisor != 0 && status == CTL_DONE) /* the supervisor stops its nodes */
		process_wait_end(supervisor, PROCESS_STOP_MS + 2000);
	for (size_t i = 0; i < c->cfg.n_nodes && status == CTL_DONE; i++)
		if (pids[i] != 0 && local_node_pid(c, nodes[i].id) == pids[i])
			status = terminate_process(c, pids[i], "a node");
	for (size_t i = 0; i < c->cfg.n_nodes && status == CTL_DONE; i++) {
		char path[CLUSTER_PATH_MAX];

		if (pids[i] == 0)
			continue;
		process_wait_end(pids[i], PROCESS_STOP_MS);
		local_path(c, "raftd", nodes[i].id, "pid", path);
		(void)unlink(path);
	}
	if (lock >= 0)
		(void)close(lock);
	return status;
}

int local_restart_node(const struct local_cluster *c, const struct config_node *node, pid_t *pid)
{
	uint64_t give_up_ms = clock_mono_ms() + PROCESS_STOP_MS;
	pid_t old = local_node_pid(c, node->id), supervisor = local_supervisor_pid(c);
	struct rfs_err err = {0};

	if (old != 0 && terminate_process(c, old, "the node") != CTL_DONE)
		return CTL_REFUSED;
	if (old != 0)
		process_wait_end(old, PROCESS_STOP_MS);
	if (supervisor == 0) {
		if (fsdir_make(c->cfg.data_directory, &err) != 0 ||
		    local_spawn_node(c, node->id, -1, pid, &err) != 0)
			return ctl_error(c->ctl, CTL_NO, "%s", err.msg);
		return CTL_DONE;
	}
	if (sigqueue(supervisor, SUPERVISE_START, (union sigval){.sival_int = (int)node->id}) != 0)
		return ctl_error(c->ctl, CTL_REFUSED,
		                 "cannot ask 'raftctl cluster start' (pid %ld) to start node %llu: "
		                 "%s. Try as the user that started that process",
		                 (long)supervisor, (unsigned long long)node->id,
		                 rfs_strerror(-errno));
	while ((*pid = local_node_pid(c, node->id)) == 0 || *pid == old) {
		if (clock_mono_ms() >= give_up_ms)
			return ctl_error(c->ctl, CTL_NO,
			                 "node %" PRIu64
			                 " did not start again. See the log %s/raftd-%" PRIu64
			                 ".log",
			                 node->id, c->cfg.data_directory, node->id);
		uv_sleep(POLL_MS);
	}
	return CTL_DONE;
}
