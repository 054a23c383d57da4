/* Creates and removes directories, and makes new file names survive a power failure. */
#include "fsdir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "clock.h"
#include "files.h"
#include "no_room.h"

static int sync_with(const char *path, int (*sync)(int fd))
{
	int fd, rc = 0;

	do
		fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	while (fd < 0 && files_wait(errno));
	if (fd < 0)
		return -errno;
	/* Ignore EINVAL: the file system cannot sync directories. */
	if (sync(fd) != 0 && errno != EINVAL)
		rc = -errno;
	(void)close(fd);
	return rc;
}

int fsdir_sync(const char *path)
{
	return sync_with(path, fsync);
}

int fsdir_parent(const char *path, char parent[PATH_MAX])
{
	const char *name;

	if (snprintf(parent, PATH_MAX, "%s", path) >= PATH_MAX)
		return -ENAMETOOLONG;
	name = dirname(parent);
	memmove(parent, name, strlen(name) + 1);
	return 0;
}

static int sync_parent(const char *path)
{
	char parent[PATH_MAX];
	int rc = fsdir_parent(path, parent);

	return rc == 0 ? fsdir_sync(parent) : rc;
}

static int report_unsynced_parent(const char *path, int rc, struct rfs_err *err)
{
	return rc == 0 ? 0
	               : rfs_err_set(err, rc, "%s: cannot sync its parent directory: %s", path,
	                             rfs_strerror(rc));
}

int fsdir_sync_parent(const char *path, struct rfs_err *err)
{
	return report_unsynced_parent(path, sync_parent(path), err);
}

FILE *fsdir_new_file(const char *path, char temporary[PATH_MAX], struct rfs_err *err)
{
	int fd = -1;

	errno = ENAMETOOLONG;
	if (snprintf(temporary, PATH_MAX, "%s.XXXXXX", path) < PATH_MAX)
		fd = mkostemp(temporary, O_CLOEXEC);
	if (fd < 0)
		(void)rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	return fd >= 0 ? fdopen(fd, "w") : NULL;
}

#define LINKS_MAX 40u /* the maximum number of symbolic links to follow, as in Linux */

bool fsdir_follow_links(const char *path, char target[PATH_MAX], char dir[PATH_MAX])
{
	int len = snprintf(target, PATH_MAX, "%s", path);

	for (unsigned i = 0; i < LINKS_MAX && len < PATH_MAX; i++) {
		char next[PATH_MAX] = "";
		struct statfs fs;

		if (fsdir_parent(target, dir) != 0 || statfs(dir, &fs) != 0 ||
		    fs.f_type == PROC_SUPER_MAGIC)
			return false;
		if (readlink(target, next, sizeof(next) - 1) < 0)
			return true;
		len = next[0] == '/' ? snprintf(target, PATH_MAX, "%s", next)
		                     : snprintf(target, PATH_MAX, "%s/%s", dir, next);
	}
	return false;
}

bool fsdir_names_open_file(const char *path)
{
	char target[PATH_MAX], dir[PATH_MAX];

	return access(path, F_OK) == 0 && !fsdir_follow_links(path, target, dir);
}

FILE *fsdir_new_unnamed(const char *path, char temporary[PATH_MAX], struct rfs_err *err)
{
	const unsigned number = (unsigned)clock_random_u64() & 0xffffff;
	char dir[PATH_MAX];
	int fd = -1;

	if (snprintf(temporary, PATH_MAX, "%s.%06x", path, number) < PATH_MAX &&
	    access(temporary, F_OK) != 0 && errno == ENOENT && access("/proc/self/fd", X_OK) == 0 &&
	    fsdir_parent(temporary, dir) == 0)
		fd = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	return fd >= 0 ? fdopen(fd, "w") : fsdir_new_file(path, temporary, err);
}

/* Returns 0, or -1 and sets errno. */
static int link_if_unnamed(int fd, const char *name)
{
	char self[32];

	if ((fcntl(fd, F_GETFL) & O_TMPFILE) != O_TMPFILE)
		return 0;
	(void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
	return linkat(AT_FDCWD, self, AT_FDCWD, name, AT_SYMLINK_FOLLOW);
}

int fsdir_finish_file(FILE *f, const char *temporary, const char *path, int rc, struct rfs_err *err)
{
	errno = EIO;
	if (rc == 0 && (fflush(f) != 0 || ferror(f) != 0 || fsync(fileno(f)) != 0 ||
	                link_if_unnamed(fileno(f), temporary) != 0 || rename(temporary, path) != 0))
		rc = rfs_err_set(err, file_write_error(-errno), "%s: %s", path,
		                 rfs_strerror(file_write_error(-errno)));
	if (rc != 0)
		(void)unlink(temporary);
	(void)fclose(f);
	return rc == 0 ? fsdir_sync_parent(path, err) : rc;
}

int fsdir_make_one(const char *path, struct rfs_err *err)
{
	bool made = mkdir(path, 0700) == 0;
	struct stat st;
	int rc;

	/* If the directory exists, mkdir(2) may return EROFS, not EEXIST. So check with stat(2). */
	if (!made) {
		rc = -errno;
		if (stat(path, &st) != 0)
			return rfs_err_set(err, rc, "cannot create the directory %s: %s", path,
			                   rfs_strerror(rc));
		if (!S_ISDIR(st.st_mode))
			return rfs_err_set(err, -ENOTDIR, "%s is not a directory", path);
	}
	rc = sync_parent(path);
	/* If the parent directory is writable but not readable, it cannot be opened. After creating
	 * a directory in it, sync the whole file system instead. */
	if (rc == -EACCES)
		rc = made ? sync_with(path, syncfs) : 0;
	return report_unsynced_parent(path, rc, err);
}

int fsdir_make(const char *path, struct rfs_err *err)
{
	char part[PATH_MAX];
	size_t len = strlen(path);
	int rc = 0;

	if (len == 0 || len >= sizeof(part))
		return rfs_err_set(
		        err, -ENAMETOOLONG,
		        "cannot create the directory \"%s\": its path is empty or too long", path);
	for (size_t i = 1; rc == 0 && i <= len; i++) {
		if ((path[i] != '/' && path[i] != '\0') || path[i - 1] == '/')
			continue;
		memcpy(part, path, i);
		part[i] = '\0';
		rc = fsdir_make_one(part, err);
	}
	if (rc != 0 && strcmp(part, path) != 0)
		return rfs_err_prefix(err, "cannot create %s", path);
	return rc;
}

int fsdir_rename_aside(const char *path, const char *word, char to[PATH_MAX], struct rfs_err *err)
{
	size_t n = (size_t)snprintf(to, PATH_MAX, "%s.%s-", path, word);
	time_t when = time(NULL);
	struct tm tm;

	do { /* if the name is in use, add one second to the time in the name */
		if (gmtime_r(&when, &tm) == NULL || n >= PATH_MAX ||
		    strftime(to + n, PATH_MAX - n, "%Y%m%dT%H%M%SZ", &tm) == 0)
			return rfs_err_set(err, -ENAMETOOLONG,
			                   "%s: the path is too long to rename it", path);
		when++;
	} while (access(to, F_OK) == 0);
	if (rename(path, to) != 0)
		return rfs_err_set(err, -errno, "cannot rename %s to %s: %s", path, to,
		                   rfs_strerror(-errno));
	return fsdir_sync_parent(path, err);
}

int fsdir_make_temporary(const char *prefix, char path[PATH_MAX], struct rfs_err *err)
{
	const char *above = getenv("TMPDIR");
	int rc;

	if (above == NULL || above[0] != '/' || strlen(above) > PATH_MAX / 2)
		above = "/tmp";
	(void)snprintf(path, PATH_MAX, "%s/%s-XXXXXX", above, prefix);
	if (mkdtemp(path) != NULL)
		return 0;
	rc = rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	path[0] = '\0';
	return rc;
}

static int is_real_entry(const struct dirent *e)
{
	return strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0;
}

static int remove_entries(int at, const char *name, void (*tick)(void))
{
	SCOPED(files_close)
	const int fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	struct dirent **entries = NULL;
	int n, first_error;

	if (fd < 0)
		return -errno;
	(void)fchmod(fd, 0700);
	n = scandirat(fd, ".", &entries, is_real_entry, NULL);
	first_error = n < 0 ? -errno : 0;
	for (int i = 0; i < n; i++) {
		const int rc = fsdir_remove_tree_at(fd, entries[i]->d_name, tick);

		if (first_error == 0)
			first_error = rc;
		free(entries[i]);
	}
	free(entries);
	return first_error;
}

int fsdir_remove_tree_at(int at, const char *name, void (*tick)(void))
{
	struct stat st;
	int rc;

	if (tick != NULL)
		tick();
	if (fstatat(at, name, &st, AT_SYMLINK_NOFOLLOW) != 0)
		return errno == ENOENT ? 0 : -errno;
	/* For a mount point, this fails with EBUSY before anything in it is removed. */
	if (unlinkat(at, name, S_ISDIR(st.st_mode) ? AT_REMOVEDIR : 0) == 0)
		return 0;
	if (errno != ENOTEMPTY && errno != EEXIST)
		return -errno;
	if ((rc = remove_entries(at, name, tick)) != 0)
		return rc;
	return unlinkat(at, name, AT_REMOVEDIR) == 0 ? 0 : -errno;
}

int fsdir_remove_tree(const char *path)
{
	return fsdir_remove_tree_at(AT_FDCWD, path, NULL);
}
