/* Takes and examines the lock of a data directory. */
#include "lock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/files.h"
#include "../base/log.h"
#include "../base/no_room.h"
#include "paths.h"

#define LOCK_WAIT_MS  500u
#define LOCK_EVERY_MS 10
#define PID_BYTES     10
/* Buffer size for what follows the pid in the lock file after a failure. */
#define FAILURE_BYTES (sizeof(struct rfs_err) + 16)

/* Take the lock of the data directory. A killed process holds the lock until it has exited, so retry for a moment. */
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
		got = pread(*fd, holder, PID_BYTES, 0);
		return rfs_err_set(err, -EBUSY,
		                   "data directory %s is in use by another process%s%s", dir,
		                   got > 0 ? ", pid " : "", holder);
	}
	/* Write this process's pid, so that another process can name it when it finds the directory locked. The lock
	 * also works without it. */
	(void)snprintf(holder, sizeof(holder), "%-*ld", PID_BYTES, (long)getpid());
	if (pwrite(*fd, holder, strlen(holder), 0) < 0 && !is_no_room(file_write_error(-errno)))
		return rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	return 0;
}

static int lock_for_tool(const char *dir, int fd, int operation, struct rfs_err *err)
{
	if (flock(fd, operation | LOCK_NB) != 0)
		return rfs_err_set(err, -EBUSY, "%s is in use by a node. Stop that node first",
		                   dir);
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
		return 0; /* no lock file, so no node has run there */
	(void)close(fd);
	if (rc != 0)
		return rfs_err_set(err, -EBUSY,
		                   "the data directory %s is in use. Stop the node first", dir);
	return 0;
}

void datadir_note_failure(int fd, const struct rfs_err *failure)
{
	char text[FAILURE_BYTES];
	int n = 0;

	if (fd < 0 || (failure != NULL && failure->code == -EBUSY))
		return; /* do not write into a lock file that another process holds */
	if (failure != NULL)
		n = snprintf(text, sizeof(text), "\n%d %s%c%u", failure->code, failure->msg, '\0',
		             failure->repair_failure);
	if (pwrite(fd, text, (size_t)n, PID_BYTES) < 0 || ftruncate(fd, PID_BYTES + n) != 0)
		log_debug("cannot write the lock file: %s", rfs_strerror(-errno));
}

/* Read the message of a release that records no enum repair_failure. */
static enum repair_failure parse_old_message(const char *message)
{
	if (strstr(message, REPAIR_FAILED) == NULL)
		return REPAIR_NOT_THE_CAUSE;
	return strstr(message, REPAIR_WHOLE_LOG) != NULL ? REPAIR_HAS_WHOLE_LOG : REPAIR_NEEDS_COPY;
}

/* At least two NULs follow the contents of the file in `text`. */
static void parse_lock_file(const char *text, struct datadir_lock_state *state)
{
	const int digit = text[strlen(text) + 1] - '0';
	char *rest;
	long code;

	state->pid = strtol(text, &rest, 10);
	code = strtol(rest, &rest, 10);
	if (code < 0 && code > INT_MIN && *rest == ' ')
		(void)rfs_err_set(&state->failure, (int)code, "%s", rest + 1);
	if (state->failure.code != RFS_ECORRUPT)
		return;
	if (digit >= REPAIR_NOT_THE_CAUSE && digit <= REPAIR_HAS_WHOLE_LOG)
		state->failure.repair_failure = (unsigned char)digit;
	else
		state->failure.repair_failure = (unsigned char)parse_old_message(rest);
}

int datadir_probe_lock(const char *dir, struct datadir_lock_state *state)
{
	char path[DATADIR_PATH_MAX], text[PID_BYTES + FAILURE_BYTES] = "";
	SCOPED(files_close)
	int fd = open(datadir_path(path, dir, DATADIR_LOCK), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	struct stat st;
	int rc = 0;

	*state = (struct datadir_lock_state){0};
	if (fd < 0)
		return -errno;
	if (fstat(fd, &st) != 0 || read(fd, text, sizeof(text) - 2) < 0) {
		rc = -errno;
	} else {
		state->owner = st.st_uid;
		state->is_held = flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
		parse_lock_file(text, state);
	}
	return rc;
}
