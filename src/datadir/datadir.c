/* The data directory and its lock. */
#include "../node/node_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/fsdir.h"
#include "../legacy/legacy.h"

#define LOCK_WAIT_MS  500u
#define LOCK_EVERY_MS 10u

/* Take the lock of the data directory. A killed process may hold it until it has ended, so wait a
 * moment for that. */
static int take_lock(int fd)
{
	uint64_t until = clock_mono_ms() + LOCK_WAIT_MS;

	while (flock(fd, LOCK_EX | LOCK_NB) != 0) {
		if (errno != EWOULDBLOCK || clock_mono_ms() >= until)
			return -1;
		uv_sleep(LOCK_EVERY_MS);
	}
	return 0;
}

static int lock_dir(struct node *n, struct rfs_err *err)
{
	char path[CONFIG_PATH_MAX + 8];
	char holder[32] = "";
	ssize_t got;

	(void)snprintf(path, sizeof(path), "%s/LOCK", n->data_dir);
	n->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (n->lock_fd < 0)
		return rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	if (take_lock(n->lock_fd) != 0) {
		got = pread(n->lock_fd, holder, sizeof(holder) - 1, 0);
		return rfs_err_set(err, -EBUSY,
		                   "data directory %s is in use by another process%s%s",
		                   n->data_dir, got > 0 ? ", pid " : "", holder);
	}
	/* Write this process's pid for the error message of other processes. The text has a fixed
	 * length, so it replaces an older pid without using new disk space. */
	(void)snprintf(holder, sizeof(holder), "%-10ld", (long)getpid());
	if (pwrite(n->lock_fd, holder, strlen(holder), 0) < 0)
		return rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	return 0;
}

/* A node that was started with `join` has an empty log, and must not vote before it is added. So
 * remember `join` in the file `joins`, in case the next start lacks the option. */
static int mark_joining(struct node *n, struct rfs_err *err)
{
	char path[CONFIG_PATH_MAX + 16], temporary[PATH_MAX];
	FILE *f;

	(void)snprintf(path, sizeof(path), "%s/joins", n->data_dir);
	if (access(path, F_OK) == 0)
		n->joins = true;
	else if (n->joins)
		return (f = fsdir_new_file(path, temporary, err)) != NULL
		               ? fsdir_finish_file(f, temporary, path, 0, err)
		               : err->code;
	return 0;
}

int data_dir_open(struct node *n, struct rfs_err *err)
{
	int rc = fsdir_make(n->data_dir, err);

	if (rc == 0)
		rc = lock_dir(n, err);
	if (rc == 0)
		rc = legacy_migrate(n->data_dir, &n->identity.was_migrated, err);
	return rc == 0 ? mark_joining(n, err) : rc;
}

int data_dir_close(struct node *n)
{
	return n->lock_fd >= 0 && close(n->lock_fd) != 0 ? -errno : 0;
}
