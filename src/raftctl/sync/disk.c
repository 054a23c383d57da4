#include "disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <xxhash.h>
#include "../../base/mem.h"

#define READ_FLAGS (O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)

static struct {
	void (*call)(void *ctx);
	void *ctx;
} ticker;

/* Shared by the recursive functions, to keep their frames small. */
static char block[64 * 1024];

void disk_set_tick(void (*tick)(void *ctx), void *ctx)
{
	ticker.call = tick;
	ticker.ctx = ctx;
}

static void call_tick(void)
{
	if (ticker.call != NULL)
		ticker.call(ticker.ctx);
}

int disk_result(long result)
{
	return result < 0 ? -errno : (int)result;
}

int disk_open_dir(int at, const char *name)
{
	return disk_result(openat(at, name, READ_FLAGS | O_DIRECTORY));
}

void disk_close(int fd)
{
	if (fd >= 0)
		(void)close(fd);
}

bool disk_has(int at, const char *name)
{
	struct stat st;

	return fstatat(at, name, &st, AT_SYMLINK_NOFOLLOW) == 0;
}

int disk_write(int fd, const void *data, size_t n)
{
	for (size_t done = 0; done < n;) {
		const ssize_t written = write(fd, (const char *)data + done, n - done);

		if (written < 0 && errno != EINTR)
			return -errno;
		done += written > 0 ? (size_t)written : 0;
	}
	/* Start the writeback, so that disk_flush() does not wait for each file in turn. */
	(void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
	return 0;
}

static int visit_entry(int at, const char *name, disk_visit_fn *visit, void *ctx)
{
	struct stat st;

	call_tick();
	return fstatat(at, name, &st, AT_SYMLINK_NOFOLLOW) == 0 ? visit(at, name, &st, ctx)
	                                                        : -errno;
}

static int is_real_entry(const struct dirent *e)
{
	return strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0;
}

int disk_each(int at, const char *name, disk_visit_fn *visit, void *ctx)
{
	struct dirent **entries = NULL;
	const int fd = disk_open_dir(at, name);
	const int n = fd < 0 ? fd : disk_result(scandirat(fd, ".", &entries, is_real_entry, NULL));
	int rc = n < 0 ? n : 0;

	for (int i = 0; i < n; i++) {
		if (rc == 0)
			rc = visit_entry(fd, entries[i]->d_name, visit, ctx);
		free(entries[i]);
	}
	free(entries);
	disk_close(fd);
	return rc;
}

/* Pass a file to `take` in parts of `n` bytes, which are in `block`. */
static int read_blocks(int at, const char *name, int (*take)(size_t n, void *ctx), void *ctx)
{
	const int fd = disk_result(openat(at, name, READ_FLAGS));
	int rc = fd < 0 ? fd : 0;

	while (rc == 0 && (rc = disk_result(read(fd, block, sizeof(block)))) > 0) {
		rc = take((size_t)rc, ctx);
		call_tick();
	}
	disk_close(fd);
	return rc;
}

static int read_target(int at, const char *name)
{
	const int n = disk_result(readlinkat(at, name, block, sizeof(block) - 1));

	block[n < 0 ? 0 : n] = '\0';
	return n < 0 ? n : 0;
}

/* ---- comparing ---- */

static int hash_block(size_t n, void *hash)
{
	*(uint64_t *)hash = XXH3_64bits_withSeed(block, n, *(uint64_t *)hash);
	return 0;
}

/* A sum does not depend on the order of the entries. */
static int add_digest(int at, const char *name, const struct stat *st, void *sum)
{
	const uint64_t both[] = {disk_digest(at, name), XXH3_64bits(name, strlen(name))};

	(void)st;
	*(uint64_t *)sum += XXH3_64bits(both, sizeof(both));
	return both[0] != 0 ? 0 : -EIO;
}

uint64_t disk_digest(int at, const char *name)
{
	struct stat st = {0};
	int rc = fstatat(at, name, &st, AT_SYMLINK_NOFOLLOW);
	uint64_t parts[] = {0, st.st_mode, st.st_uid, st.st_gid};

	if (S_ISDIR(st.st_mode))
		rc = disk_each(at, name, add_digest, parts);
	else if (S_ISREG(st.st_mode))
		rc = read_blocks(at, name, hash_block, parts);
	else if (S_ISLNK(st.st_mode) && (rc = read_target(at, name)) == 0)
		rc = hash_block(strlen(block), parts);
	return rc == 0 ? XXH3_64bits(parts, sizeof(parts)) | 1 : 0;
}

uint64_t disk_identity(int at, const char *name)
{
	struct statx st = {0};
	const int rc = statx(at, name, AT_SYMLINK_NOFOLLOW, STATX_INO | STATX_BTIME, &st);
	const uint64_t parts[] = {st.stx_ino, (uint64_t)st.stx_btime.tv_sec, st.stx_btime.tv_nsec};

	return rc == 0 ? XXH3_64bits(parts, sizeof(parts)) | 1 : 0;
}

/* ---- writing ---- */

/* The counterpart of a file in a second tree. */
struct twin {
	int at;
	const char *name; /* NULL: the same name */
};

static int visit_with_twins(int at, const char *name, int twin_dir, disk_visit_fn *visit)
{
	const int rc =
	        disk_each(at, name, visit, &(struct twin){.at = twin_dir < 0 ? -1 : twin_dir});

	disk_close(twin_dir);
	return rc;
}

static int write_block(size_t n, void *fd)
{
	return disk_write(*(int *)fd, block, n);
}

static int clone_entry(int at, const char *name, const struct stat *st, void *ctx)
{
	const struct twin *to = ctx;
	const char *to_name = to->name != NULL ? to->name : name;
	int rc, fd;

	if (S_ISDIR(st->st_mode)) {
		rc = disk_result(mkdirat(to->at, to_name, 0700));
		if (rc == 0)
			rc = visit_with_twins(at, name, disk_open_dir(to->at, to_name),
			                      clone_entry);
	} else if (S_ISLNK(st->st_mode)) {
		if ((rc = read_target(at, name)) == 0)
			rc = disk_result(symlinkat(block, to->at, to_name));
	} else if (S_ISREG(st->st_mode)) {
		fd = openat(to->at, to_name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
		rc = fd < 0 ? -errno : read_blocks(at, name, write_block, &fd);
		disk_close(fd);
	} else {
		return 0;
	}
	if (rc == 0)
		rc = disk_result(
		        fchownat(to->at, to_name, st->st_uid, st->st_gid, AT_SYMLINK_NOFOLLOW));
	if (rc == 0 && !S_ISLNK(st->st_mode))
		rc = disk_result(fchmodat(to->at, to_name, st->st_mode & 01777, 0));
	return rc;
}

int disk_clone(int at, const char *name, int to, const char *new_name)
{
	return visit_entry(at, name, clone_entry, &(struct twin){to, new_name});
}

static int set_date(int at, const char *name, const struct stat *st, void *ctx)
{
	const struct twin *old = ctx;
	const char *old_name = old->name != NULL ? old->name : name;
	struct timespec dates[2] = {{.tv_nsec = UTIME_OMIT}}, *date = &dates[1];
	struct stat before;

	(void)clock_gettime(CLOCK_REALTIME, date);
	if (S_ISDIR(st->st_mode)) {
		(void)visit_with_twins(at, name, disk_open_dir(old->at, old_name), set_date);
	} else if (fstatat(old->at, old_name, &before, AT_SYMLINK_NOFOLLOW) == 0) {
		const time_t ahead_s = before.st_mtime - date->tv_sec;

		if (disk_digest(at, name) == disk_digest(old->at, old_name))
			*date = before.st_mtim;
		else if (ahead_s >= 0 && ahead_s < 60) /* many programs compare whole seconds */
			*date = (struct timespec){.tv_sec = before.st_mtime + 1};
	}
	(void)utimensat(at, name, dates, AT_SYMLINK_NOFOLLOW);
	return 0;
}

void disk_set_dates(int at, const char *name, int old_at, const char *old_name)
{
	(void)visit_entry(at, name, set_date, &(struct twin){old_at, old_name});
}

static int flush_entry(int at, const char *name, const struct stat *st, void *ctx)
{
	int rc = S_ISDIR(st->st_mode) ? disk_each(at, name, flush_entry, ctx) : 0, fd;

	if (rc != 0 || !(S_ISDIR(st->st_mode) || S_ISREG(st->st_mode)))
		return rc;
	fd = openat(at, name, READ_FLAGS);
	rc = fd < 0 ? -errno : disk_result(fsync(fd));
	disk_close(fd);
	return rc;
}

int disk_flush(int at, const char *name)
{
	return visit_entry(at, name, flush_entry, NULL);
}

/* ---- removing ---- */

static int remove_entry(int at, const char *name, const struct stat *st, void *ctx)
{
	/* This fails with EBUSY for a mount point, before anything in it is removed. */
	int rc = disk_result(unlinkat(at, name, S_ISDIR(st->st_mode) ? AT_REMOVEDIR : 0)), fd;

	if (rc != -ENOTEMPTY && rc != -EEXIST)
		return rc;
	if ((fd = disk_open_dir(at, name)) < 0)
		return fd;
	(void)fchmod(fd, 0700);
	rc = disk_each(fd, ".", remove_entry, ctx);
	disk_close(fd);
	return rc != 0 ? rc : disk_result(unlinkat(at, name, AT_REMOVEDIR));
}

int disk_remove(int at, const char *name)
{
	return disk_has(at, name) ? visit_entry(at, name, remove_entry, NULL) : 0;
}

int disk_remove_file(int at, const char *name, const char *path)
{
	int fd = disk_open_dir(at, name), rc;
	struct stat st;

	for (const char *slash; fd >= 0 && (slash = strchr(path, '/')) != NULL; path = slash + 1) {
		char *part = mem_strndup(path, (size_t)(slash - path));
		const int below = disk_open_dir(fd, part);

		free(part);
		disk_close(fd);
		fd = below;
	}
	if (fd < 0)
		return fd;
	rc = disk_result(unlinkat(fd, path, 0));
	if (rc == -EACCES && fstat(fd, &st) == 0 && fchmod(fd, st.st_mode | S_IWUSR) == 0) {
		rc = disk_result(unlinkat(fd, path, 0));
		(void)fchmod(fd, st.st_mode);
	}
	if (rc == 0)
		rc = disk_result(fsync(fd));
	disk_close(fd);
	return rc;
}
