/* Writes the tar file of an export to a temporary file, and then atomically replaces the destination. */
#include "archive_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/fsdir.h"
#include "../base/mem.h"
#include "../model/acl.h"

static bool is_replaceable(const char *path, const struct statx *st)
{
	return S_ISREG(st->stx_mode) && st->stx_nlink == 1 &&
	       (st->stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0 &&
	       faccessat(AT_FDCWD, path, W_OK, AT_EACCESS) == 0;
}

static bool copy_attributes(const char *path, const struct statx *st, int fd)
{
	char *names = mem_zalloc(XATTR_LIST_MAX), *value = mem_zalloc(XATTR_SIZE_MAX);
	const ssize_t end = listxattr(path, names, XATTR_LIST_MAX);
	bool is_copied =
	        (end >= 0 || errno == EOPNOTSUPP) && fchown(fd, st->stx_uid, st->stx_gid) == 0;

	(void)fremovexattr(fd, ACL_XATTR_ACCESS); /* remove any ACL inherited from the directory */
	for (ssize_t at = 0; is_copied && at < end; at += (ssize_t)strlen(names + at) + 1) {
		const ssize_t len = getxattr(path, names + at, value, XATTR_SIZE_MAX);

		is_copied = len >= 0 && fsetxattr(fd, names + at, value, (size_t)len, 0) == 0;
	}
	free(names);
	free(value);
	return is_copied && fchmod(fd, st->stx_mode & ACCESSPERMS) == 0;
}

/* Create the temporary file in `dir`, and return its descriptor or -errno. */
static int create_temporary(struct archive_file *f, const char *dir)
{
	int fd = -1;

	if (snprintf(f->temporary, PATH_MAX, "%s/.raftctl-export.%08x", dir,
	             (unsigned)clock_random_u64()) >= PATH_MAX)
		return -ENAMETOOLONG;
	if (access("/proc/self/fd", X_OK) == 0)
		fd = open(dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	if (fd < 0)
		fd = open(f->temporary, O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
	return fd >= 0 ? fd : -errno;
}

/* Create the temporary file that will replace `path`, with the owner and attributes of the existing file, if any.
 * Returns its descriptor or -errno. -EPERM means that `path` cannot be replaced by a rename, so the caller must
 * overwrite it in place. */
static int open_replacement(struct archive_file *f, const char *path)
{
	char dir[PATH_MAX];
	struct statx st;
	const bool exists = statx(AT_FDCWD, path, 0, STATX_BASIC_STATS, &st) == 0;
	int fd;

	if ((exists ? !is_replaceable(path, &st) : errno != ENOENT) ||
	    !fsdir_follow_links(path, f->target, dir))
		return -EPERM;
	fd = create_temporary(f, dir);
	if (fd < 0 || !exists || copy_attributes(path, &st, fd))
		return fd;
	(void)close(fd);
	(void)unlink(f->temporary);
	return -EPERM;
}

int archive_file_open(struct archive_file *f, const char *path)
{
	const bool is_stdout = strcmp(path, "-") == 0;
	const int fd = is_stdout ? -EPERM : open_replacement(f, path);
	struct stat st;

	if (fd == -ENOSPC || fd == -EDQUOT)
		return fd;
	if (fd >= 0) {
		f->stream = fdopen(fd, "w");
	} else {
		f->temporary[0] = '\0';
		f->stream = is_stdout ? fdopen(dup(STDOUT_FILENO), "w") : fopen(path, "we");
	}
	if (f->stream == NULL)
		return -errno;
	/* A tar file has the files of all users. The shell, or an earlier export, may have opened it to others. */
	if (fstat(fileno(f->stream), &st) == 0 && S_ISREG(st.st_mode) &&
	    (st.st_mode & S_IRWXO) != 0)
		(void)fchmod(fileno(f->stream), st.st_mode & S_IRWXU);
	return 0;
}

int archive_file_finish(struct archive_file *f)
{
	FILE *stream = f->stream;
	struct stat written = {0}, named;
	int rc;

	f->stream = NULL;
	if (f->temporary[0] == '\0')
		return fclose(stream) == 0 ? 0 : -errno;
	(void)fstat(fileno(stream), &written);
	rc = fsdir_finish_file(stream, f->temporary, f->target, 0, &(struct rfs_err){0});
	/* fsdir_finish_file() renames the file, and then opens its directory for fsync. That open fails with EACCES if
	 * the user may not read the directory. Report success anyway if the rename has happened. */
	return rc == -EACCES && stat(f->target, &named) == 0 && named.st_ino == written.st_ino ? 0
	                                                                                       : rc;
}

void archive_file_drop(struct archive_file *f)
{
	if (f->stream == NULL)
		return;
	(void)fclose(f->stream);
	f->stream = NULL;
	if (f->temporary[0] != '\0')
		(void)unlink(f->temporary);
}
