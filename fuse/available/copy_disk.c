/* Implements struct copy_disk with POSIX system calls. A mount uses it to store its *saved copy*: a local copy of the
 * cluster's files, from which it serves reads during an outage. */
#include "copy_disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../src/base/fsdir.h"

#define LOCK_TRIES    500u
#define LOCK_EVERY_MS 10

/* ---- the directory ---- */

static bool has_other_files(DIR *dir)
{
	const struct dirent *d;

	while ((d = readdir(dir)) != NULL)
		if (strcmp(d->d_name, ".") != 0 && strcmp(d->d_name, "..") != 0 &&
		    strcmp(d->d_name, COPY_FILE_NAME) != 0 && strcmp(d->d_name, COPY_NEW_NAME) != 0)
			return true;
	return false;
}

static int make_private(DIR *dir, const char *path, struct rfs_err *err)
{
	struct stat st;

	if (fstat(dirfd(dir), &st) != 0)
		return rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	if (st.st_uid != geteuid())
		return rfs_err_set(err, -EPERM,
		                   "cannot keep the mount's saved copy in %s: the directory "
		                   "belongs to another user",
		                   path);
	if ((st.st_mode & 0077) == 0)
		return 0;
	/* Do not change the mode of a directory that other programs also use, such as /tmp. */
	if (has_other_files(dir))
		return rfs_err_set(
		        err, -EPERM,
		        "cannot keep the mount's saved copy in %s: other users can access the "
		        "directory, and it contains unrelated files. Choose an empty directory",
		        path);
	if (fchmod(dirfd(dir), 0700) != 0)
		return rfs_err_set(err, -errno,
		                   "cannot restrict the directory %s to its owner (mode 0700): %s",
		                   path, rfs_strerror(-errno));
	return 0;
}

static void close_dir(void *dir)
{
	(void)closedir(dir);
}

static int open_dir(void *, const char *path, void **dir, struct rfs_err *err)
{
	int rc = fsdir_make(path, err);

	if (rc != 0)
		return rc;
	*dir = opendir(path);
	if (*dir == NULL)
		return rfs_err_set(err, -errno, "cannot open %s: %s", path, rfs_strerror(-errno));
	rc = make_private(*dir, path, err);
	if (rc != 0)
		close_dir(*dir);
	return rc;
}

static int lock_dir(void *dir, bool waits)
{
	unsigned tries = waits ? LOCK_TRIES : 1;

	while (flock(dirfd(dir), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
		if (--tries == 0)
			return -EBUSY;
		(void)poll(NULL, 0, LOCK_EVERY_MS);
	}
	return 0;
}

static int sync_dir(void *dir)
{
	return fsync(dirfd(dir)) != 0 ? -errno : 0;
}

/* ---- the files in the directory ---- */

/* Returns NULL and sets errno after an error. */
static FILE *open_in_dir(DIR *dir, const char *name, int flags)
{
	int fd = openat(dirfd(dir), name, flags | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
	FILE *stream = fd >= 0 ? fdopen(fd, flags == O_RDONLY ? "r" : "w") : NULL;

	if (fd >= 0 && stream == NULL)
		(void)close(fd);
	return stream;
}

static int open_file(void *dir, const char *name, FILE **in, uint64_t *size)
{
	struct stat st;
	int rc = 0;

	*in = open_in_dir(dir, name, O_RDONLY);
	if (*in == NULL)
		return -errno;
	if (fstat(fileno(*in), &st) != 0)
		rc = -errno;
	else if (st.st_uid != geteuid())
		rc = -EPERM;
	else
		*size = (uint64_t)st.st_size;
	if (rc != 0)
		(void)fclose(*in);
	return rc;
}

static int create_file(void *dir, const char *name, FILE **out)
{
	*out = open_in_dir(dir, name, O_WRONLY | O_CREAT | O_EXCL);
	return *out == NULL ? -errno : 0;
}

static int sync_file(void *, FILE *out)
{
	return fdatasync(fileno(out)) != 0 ? -errno : 0;
}

static bool has_name(void *, FILE *out)
{
	struct stat st;

	return fstat(fileno(out), &st) == 0 && st.st_nlink > 0;
}

static int rename_file(void *dir, const char *from, const char *to)
{
	return renameat(dirfd(dir), from, dirfd(dir), to) != 0 ? -errno : 0;
}

static int unlink_file(void *dir, const char *name)
{
	return unlinkat(dirfd(dir), name, 0) != 0 ? -errno : 0;
}

const struct copy_disk copy_disk_posix = {
        .open_dir = open_dir,
        .close_dir = close_dir,
        .lock_dir = lock_dir,
        .sync_dir = sync_dir,
        .open = open_file,
        .create = create_file,
        .sync = sync_file,
        .has_name = has_name,
        .rename = rename_file,
        .unlink = unlink_file,
};
