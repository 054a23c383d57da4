/* Starts and stops the temporary cluster of `raftctl drill`. */
#include "private_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/network/listen.h"
#include "../base/process/probe.h"
#include "../base/process/subprocess.h"
#include "../host/programs/host_options.h"
#include "../host/state/host.h"
#include "../model/shown.h"
#include "../process/process.h"

/* `raftctl drill` needs free space of COPIES times the size of the standby's data: one part for a backup of the data,
 * one for the cluster that is restored from the backup, and one for that cluster to grow. */
#define COPIES   3u
#define POLL_MS  50u
#define WRITE_MS 45000u /* the mount itself would wait for ever if its node failed */

static char *name_file(const struct private_copy *c, const char *name, char path[PRIVATE_PATH_MAX])
{
	(void)snprintf(path, PRIVATE_PATH_MAX, "%s/%s", c->dir.path, name);
	return path;
}

/* Check that the temporary directory has `needed` bytes free. That directory may be on the same disk as the standby's
 * data, and `raftctl drill` must not fill that disk. */
static int check_room(const struct private_copy *c, uint64_t needed, struct rfs_err *err)
{
	struct statvfs fs;

	if (statvfs(c->dir.path, &fs) != 0)
		return host_errno(err, "examine", c->dir.path);
	if ((uint64_t)fs.f_bavail * fs.f_frsize >= needed)
		return 0;
	return rfs_err_set(err, -ENOSPC,
	                   "the drill needs %s of disk space for a temporary copy of the cluster, "
	                   "including the space that a node keeps in reserve, but %s has only %s "
	                   "free. Set TMPDIR to another directory",
	                   shown_size(needed).text, c->dir.path,
	                   shown_size((uint64_t)fs.f_bavail * fs.f_frsize).text);
}

int private_copy_prepare(struct private_copy *c, const char *mount, uint64_t bytes,
                         uint64_t reserve_bytes, struct rfs_err *err)
{
	*c = (struct private_copy){0};
	if (mount != NULL && host_resolve_dir("DIR", mount, c->mount, err) != 0)
		return err->code;
	if (mount != NULL && access(c->mount, F_OK) == 0 && !host_dir_is_empty(c->mount))
		return rfs_err_set(err, RFS_ECONFIG, "%s is not an empty directory", c->mount);
	if (scratch_create(&c->dir, false, err) != 0)
		return err->code;
	if (mount == NULL)
		(void)name_file(c, "mount", c->mount);
	c->has_own_mount_point = access(c->mount, F_OK) != 0;
	(void)name_file(c, "backup", c->backup);
	(void)name_file(c, "log", c->log);
	(void)name_file(c, "data/" HOST_CLUSTER_FILE, c->cluster_file);
	return check_room(c, COPIES * bytes + reserve_bytes, err);
}

/* ---- the temporary cluster ---- */

/* Choose a free port below 32768. Higher ports are ephemeral, so an outgoing connection could take such a port before
 * the node binds it. */
static uint16_t choose_port(void)
{
	uint16_t port;

	do
		port = (uint16_t)(20000 + clock_random_u64() % 12000);
	while (listen_try("127.0.0.1", port, NULL) == -EADDRINUSE);
	return port;
}

/* Execute `raftctl init` in the forked child.
 *
 * The temporary directory c->dir is removed as soon as no process has the socket c->dir.alive open (scratch.h). The
 * child inherits that socket, so the directory stays until the child has unmounted the temporary cluster.
 *
 * The child calls setsid(), so that it does not receive a Ctrl-C that is meant for the user's command. */
[[noreturn]] static void become_init(const struct private_copy *c, char *const argv[], int log)
{
	(void)setsid();
	(void)fcntl(c->dir.alive, F_SETFD, 0);
	(void)dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
	(void)dup2(log, STDOUT_FILENO);
	(void)dup2(log, STDERR_FILENO);
	(void)setenv("RAFTFS_PRINT_TOKEN", "0", 1); // NOLINT(concurrency-mt-unsafe)
	(void)unsetenv("NOTIFY_SOCKET");            // NOLINT(concurrency-mt-unsafe)
	if (strchr(argv[0], '/') != NULL)
		(void)subprocess_exec(argv[0], argv, environ);
	(void)dprintf(log,
	              "cannot run %s, which must be installed in the same directory as the program "
	              "raftfs\n",
	              argv[0]);
	_exit(127);
}

static int spawn_init(struct private_copy *c, struct rfs_err *err)
{
	char raftctl[PROCESS_PATH_MAX], data[PRIVATE_PATH_MAX];
	char address[32], name[32];
	char *const argv[] = {raftctl,     "init",       "--foreground",
	                      "--restore", c->backup,    "--data-dir",
	                      data,        "--mount",    c->mount,
	                      "--listen",  address,      "--cluster-name",
	                      name,        "--api-port", "0",
	                      "--metrics", "off",        "--no-backups",
	                      "--yes",     NULL};
	const int log = open(c->log, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	pid_t pid;

	if (log < 0)
		return host_errno(err, "create", c->log);
	process_find_program("raftctl", raftctl);
	(void)name_file(c, "data", data);
	(void)snprintf(address, sizeof(address), "127.0.0.1:%u", choose_port());
	(void)snprintf(name, sizeof(name), "drill-%06x", (unsigned)(clock_random_u64() & 0xffffff));
	pid = subprocess_fork(SIGTERM);
	if (pid == 0)
		become_init(c, argv, log);
	(void)close(log);
	if (pid < 0)
		return rfs_err_set(err, pid,
		                   "cannot start a process for the drill's temporary cluster: %s",
		                   rfs_strerror(pid));
	c->init = pid;
	return 0;
}

bool private_copy_runs(struct private_copy *c)
{
	if (c->init != 0 && waitpid(c->init, NULL, WNOHANG) != 0)
		c->init = 0;
	return c->init != 0;
}

static bool is_ready(const struct private_copy *c)
{
	char data[PRIVATE_PATH_MAX];
	struct host h = {0};

	return host_load(&h, name_file(c, "data", data), &(struct rfs_err){0}) == 0 &&
	       h.state == HOST_READY;
}

static int touch_dir(const void *dir, void *)
{
	return utimensat(AT_FDCWD, dir, NULL, 0) == 0 ? 0 : -errno;
}

/* Test a write by updating the timestamps of the mount's root directory. Unlike creating a file, that cannot fail
 * because of a full quota or an existing name. */
static int check_write(const struct private_copy *c, struct rfs_err *err)
{
	const int rc = probe_run(c->mount, &(char){0}, 1, WRITE_MS, touch_dir);

	/* The restored files keep their owners, so a user other than root may not be permitted to set the timestamps.
	 * Count that as success, because the cluster has already accepted a write: `raftctl init` waited for a leader,
	 * and every new leader writes a log entry. */
	if (rc == 0 || (geteuid() != 0 && (rc == -EACCES || rc == -EPERM)))
		return 0;
	return rfs_err_set(err, rc, "cannot write to %s: %s", c->mount, rfs_strerror(rc));
}

int private_copy_start(struct private_copy *c, struct cluster *idle, struct rfs_err *err)
{
	if (spawn_init(c, err) != 0)
		return err->code;
	while (!is_ready(c)) {
		if (host_check_interrupt(err) != 0)
			return err->code;
		c->has_failed = !private_copy_runs(c);
		if (c->has_failed)
			return rfs_err_set(err, -ECHILD,
			                   "the temporary copy of the cluster did not start. Its "
			                   "messages are above");
		cluster_turn(idle, POLL_MS);
	}
	(void)unlink(c->backup);
	return check_write(c, err);
}

void private_copy_end(struct private_copy *c)
{
	if (private_copy_runs(c)) {
		(void)kill(c->init, SIGTERM);
		(void)subprocess_wait(c->init);
	}
	if (c->has_own_mount_point)
		(void)rmdir(c->mount);
	scratch_remove(&c->dir);
}
