/* Takes and examines the lock of a data directory. */
#include "lock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/clock.h"
#include "paths.h"

#define LOCK_WAIT_MS  500u
#define LOCK_EVERY_MS 10

/* Take the lock of the data directory. A killed process may hold it until it has ended, so wait a
 * moment for that. */
static int take_lock(int fd)
{
	uint64_t until = clock_mono_ms() + LOCK_WAIT_MS;

	while (flock(fd, LOCK_EX | LOCK_NB) != 0) {
		if (errno != EWOULDBLOCK || clock_mono_ms() >= until)
			return -1;
		(void)poll(NULL, 0, LOCK_EVERY_MS);
	}
	return 0;
}

int datadir_lock_for_node(const char *dir, int *fd, struct rfs_err *err)
{
	char path[DATADIR_PATH_MAX];
	char holder[32] = "";
	ssize_t got;

	*fd = open(datadir_path(path, dir, DATADIR_LOCK), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (*fd < 0)
		return rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	if (take_lock(*fd) != 0) {
		got = pread(*fd, holder, sizeof(holder) - 1, 0);
		return rfs_err_set(err, -EBUSY,
		                   "data directory %s is in use by another process%s%s", dir,
		                   got > 0 ? ", pid " : "", holder);
	}
	/* Write this process's pid for the error message of other processes. The text has a fixed
	 * length, so it replaces an older pid without using new disk space. */
	(void)snprintf(holder, sizeof(holder), "%-10ld", (long)getpid());
	if (pwrite(*fd, holder, strlen(holder), 0) < 0)
		return rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	return 0;
}

static int lock_for_tool(const char *dir, int fd, int operation, struct rfs_err *err)
{
	if (flock(fd, operation | LOCK_NB) != 0)
		return rfs_err_set(err, -EBUSY, "a node uses %s. Stop that node first", dir);
	return 0;
}

int datadir_lock_for_change(const char *dir, int *fd, struct rfs_err *err)
{
	char path[DATADIR_PATH_MAX];

	*fd = open(datadir_path(path, dir, DATADIR_LOCK), O_RDWR | O_CLOEXEC);
	if (*fd < 0)
		return rfs_err_set(err, -errno, "%s: %s. Is this the data directory of a node?",
		                   path, rfs_strerror(-errno));
	return lock_for_tool(dir, *fd, LOCK_EX, err);
}

int datadir_lock_for_reading(const char *dir, int *fd, struct rfs_err *err)
{
	char path[DATADIR_PATH_MAX];

	*fd = open(datadir_path(path, dir, DATADIR_LOCK), O_RDONLY | O_CLOEXEC);
	return *fd >= 0 ? lock_for_tool(dir, *fd, LOCK_SH, err) : 0;
}

int datadir_check_unused(const char *dir, struct rfs_err *err)
{
	int fd, rc = datadir_lock_for_change(dir, &fd, NULL);

	if (fd < 0)
		return 0; /* no node has run there */
	(void)close(fd);
	if (rc != 0)
		return rfs_err_set(err, -EBUSY,
		                   "the data directory %s is in use. Stop the node first", dir);
	return 0;
}

int datadir_probe_lock(const char *dir, uid_t *owner)
{
	char path[DATADIR_PATH_MAX];
	struct stat st;
	int fd = open(datadir_path(path, dir, DATADIR_LOCK), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	int rc;

	if (fd < 0)
		return -errno;
	rc = fstat(fd, &st) == 0 ? 0 : -errno;
	if (rc == 0) {
		*owner = st.st_uid;
		rc = flock(fd, LOCK_SH | LOCK_NB) == 0 ? 0 : -errno;
	}
	(void)close(fd);
	return rc;
}
