/* The file operations of the log on a real file system. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include "../base/files.h"
#include "../base/fsdir.h"
#include "../base/no_room.h"
#include "file.h"

static int posix_open(void *, const char *path, bool create, int *fd)
{
	do
		*fd = open(path, O_RDWR | O_CLOEXEC | (create ? O_CREAT | O_EXCL : 0), 0600);
	while (*fd < 0 && (errno == EINTR || files_wait(errno)));
	return *fd < 0 ? -errno : 0;
}

static int posix_close(void *, int fd)
{
	return close(fd) != 0 ? -errno : 0;
}

static ssize_t posix_pread(void *, int fd, void *p, size_t n, uint64_t offset)
{
	ssize_t got = pread(fd, p, n, (off_t)offset);

	return got < 0 ? -errno : got;
}

static ssize_t posix_pwrite(void *, int fd, const void *p, size_t n, uint64_t offset)
{
	ssize_t put = pwrite(fd, p, n, (off_t)offset);

	return put < 0 ? -errno : put;
}

static int posix_allocate(void *, int fd, uint64_t size)
{
	return fallocate(fd, 0, 0, (off_t)size) != 0 ? -errno : 0;
}

static int posix_fdatasync(void *, int fd)
{
	return fdatasync(fd) != 0 ? -errno : 0;
}

static void posix_start_writeback(void *, int fd, uint64_t offset, uint64_t n)
{
	(void)sync_file_range(fd, (off_t)offset, (off_t)n, SYNC_FILE_RANGE_WRITE);
}

static int posix_size(void *, int fd, uint64_t *size)
{
	struct stat st;

	if (fstat(fd, &st) != 0)
		return -errno;
	*size = (uint64_t)st.st_size;
	return 0;
}

/* Read from the device, not from the page cache. Without direct I/O, there is nothing to check. */
static int read_from_device(int fd)
{
	alignas(4096) uint8_t block[4096];
	int rc;

	if (fcntl(fd, F_SETFL, O_DIRECT | O_NOATIME) != 0)
		return 0;
	rc = pread(fd, block, sizeof(block), 0) < 0 && errno != EINVAL ? -errno : 0;
	(void)fcntl(fd, F_SETFL, 0);
	return rc;
}

static int posix_check(void *, int fd)
{
	struct statvfs fs;

	/* A write of no bytes changes nothing. But it waits while the file system is frozen, and fails if ext4 has
	 * given up after an error. */
	if (pwrite(fd, "", 0, 0) != 0 || fstatvfs(fd, &fs) != 0)
		return -errno;
	return (fs.f_flag & ST_RDONLY) != 0 ? -EROFS : read_from_device(fd);
}

static int posix_rename(void *, const char *from, const char *to)
{
	return rename(from, to) != 0 ? -errno : 0;
}

static int posix_unlink(void *, const char *path)
{
	return unlink(path) != 0 ? -errno : 0;
}

/* ZFS reuses a block only after three transactions, which take 15 seconds in an idle pool. A sync ends no
 * transaction, but a search for holes in a changed file does. */
static void posix_free_space(void *ctx, const char *path)
{
	uint64_t size = 0;
	int fd;

	if (posix_open(ctx, path, false, &fd) != 0)
		return;
	(void)posix_size(ctx, fd, &size);
	for (int transaction = 0; transaction < 3; transaction++) {
		(void)fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, (off_t)size);
		(void)lseek(fd, 0, SEEK_HOLE);
	}
	(void)close(fd);
}

static int posix_mkdir(void *, const char *path)
{
	return mkdir(path, 0700) != 0 ? -errno : 0;
}

static int posix_sync_dir(void *, const char *path)
{
	return fsdir_sync(path);
}

static int posix_list(void *, const char *path, void (*each)(void *arg, const char *name),
                      void *arg)
{
	struct dirent *e;
	DIR *d;
	int rc;

	do
		d = opendir(path);
	while (d == NULL && files_wait(errno));
	if (d == NULL)
		return -errno;
	while (errno = 0, (e = readdir(d)) != NULL)
		if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
			each(arg, e->d_name);
	rc = -errno;
	(void)closedir(d);
	return rc;
}

const struct file_ops file_ops_posix = {
        .open = posix_open,
        .close = posix_close,
        .pread = posix_pread,
        .pwrite = posix_pwrite,
        .fdatasync = posix_fdatasync,
        .start_writeback = posix_start_writeback,
        .allocate = posix_allocate,
        .size = posix_size,
        .check = posix_check,
        .rename = posix_rename,
        .unlink = posix_unlink,
        .free_space = posix_free_space,
        .mkdir = posix_mkdir,
        .sync_dir = posix_sync_dir,
        .list = posix_list,
};

/* ---- without changes ---- */

static int readonly_open(void *, const char *path, bool create, int *fd)
{
	*fd = open(create ? "/dev/null" : path, (create ? O_RDWR : O_RDONLY) | O_CLOEXEC);
	return *fd < 0 ? -errno : 0;
}

static ssize_t readonly_pwrite(void *, int, const void *, size_t n, uint64_t)
{
	return (ssize_t)n;
}

static int readonly_fdatasync(void *, int)
{
	return 0;
}

static int readonly_rename(void *, const char *, const char *)
{
	return 0;
}

static int readonly_path(void *, const char *)
{
	return 0;
}

const struct file_ops file_ops_readonly = {
        .open = readonly_open,
        .close = posix_close,
        .pread = posix_pread,
        .pwrite = readonly_pwrite,
        .fdatasync = readonly_fdatasync,
        .size = posix_size,
        .rename = readonly_rename,
        .unlink = readonly_path,
        .mkdir = readonly_path,
        .sync_dir = readonly_path,
        .list = posix_list,
};

/* ---- replacing a file ---- */

static int write_all(const struct file_ops *f, int fd, const uint8_t *p, size_t n)
{
	for (size_t done = 0; done < n;) {
		ssize_t put = f->pwrite(f->ctx, fd, p + done, n - done, done);

		if (put <= 0 && put != -EINTR)
			return put < 0 ? file_write_error((int)put) : -EIO;
		done += put > 0 ? (size_t)put : 0;
	}
	return f->fdatasync(f->ctx, fd);
}

int file_replace(const struct file_ops *f, const char *dir, const char *name, const void *p,
                 size_t n, struct rfs_err *err)
{
	char path[PATH_MAX], tmp[PATH_MAX + 4];
	int fd, closed, rc;

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	(void)snprintf(tmp, sizeof(tmp), "%s.tmp", path);
	rc = f->unlink(f->ctx, tmp); /* may exist after a crash */
	if (rc == 0 || rc == -ENOENT)
		rc = f->open(f->ctx, tmp, true, &fd);
	if (rc == 0) {
		rc = write_all(f, fd, p, n);
		closed = f->close(f->ctx, fd);
		rc = rc != 0 ? rc : closed;
	}
	if (rc == 0)
		rc = f->rename(f->ctx, tmp, path);
	if (rc == 0)
		rc = f->sync_dir(f->ctx, dir);
	else
		(void)f->unlink(f->ctx, tmp);
	return rc == 0 ? 0 : rfs_err_set(err, rc, "%s: %s", path, rfs_strerror(rc));
}
