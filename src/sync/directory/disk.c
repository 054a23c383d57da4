#include "disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>
#include <xxhash.h>
#include "../../base/clock.h"
#include "../../base/fsdir.h"
#include "../../base/mem.h"

#define READ_FLAGS (O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
#define TICK_MS    50u

static struct {
	void (*call)(void *ctx);
	void *ctx;
	uint64_t due_ms;
} ticker;

/* The I/O buffer that the functions in disk.c share. It is static to keep the stack frames of the recursive functions
 * small. */
static char block[DISK_BLOCK_BYTES];

void disk_set_tick(void (*tick)(void *ctx), void *ctx)
{
	ticker.call = tick;
	ticker.ctx = ctx;
}

void disk_tick(void)
{
	if (ticker.call != NULL && clock_mono_ms() >= ticker.due_ms) {
		ticker.due_ms = clock_mono_ms() + TICK_MS;
		ticker.call(ticker.ctx);
	}
}

/* ---- names ---- */

int disk_result(long result)
{
	return result < 0 ? -errno : (int)result;
}

int disk_open_dir(int at, const char *name)
{
	return disk_result(openat(at, name, READ_FLAGS | O_DIRECTORY));
}

int disk_open_parent(int at, const char *path)
{
	int fd = disk_open_dir(at, ".");

	for (const char *slash; fd >= 0 && (slash = strchr(path, '/')) != NULL; path = slash + 1) {
		SCOPED(mem_free_text) char *name = mem_strndup(path, (size_t)(slash - path));
		const int below = disk_open_dir(fd, name);

		disk_close(fd);
		fd = below;
	}
	return fd;
}

const char *disk_last_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash != NULL ? slash + 1 : path;
}

char *disk_join(const char *dir, const char *name)
{
	return dir[0] != '\0' ? mem_printf("%s/%s", dir, name) : mem_strdup(name);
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

uint32_t disk_mode(int at, const char *path)
{
	const int parent = disk_open_parent(at, path);
	struct stat st = {0};

	(void)fstatat(parent, disk_last_name(path), &st, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH);
	disk_close(parent);
	return st.st_mode;
}

uint64_t disk_identity(int at, const char *name)
{
	struct statx st = {0};
	const int rc = statx(at, name, AT_SYMLINK_NOFOLLOW, STATX_INO | STATX_BTIME, &st);
	const uint64_t parts[] = {st.stx_ino, (uint64_t)st.stx_btime.tv_sec, st.stx_btime.tv_nsec};

	return rc == 0 ? XXH3_64bits(parts, sizeof(parts)) | 1 : 0;
}

/* ---- reading ---- */

int disk_visit(int at, const char *name, disk_visit_fn *visit, void *ctx)
{
	struct stat st;

	disk_tick();
	if (fstatat(at, name, &st, AT_SYMLINK_NOFOLLOW) == 0)
		return visit(at, name, &st, ctx);
	return errno == ENOENT ? 0 : -errno;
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
			rc = disk_visit(fd, entries[i]->d_name, visit, ctx);
		free(entries[i]);
	}
	free(entries);
	disk_close(fd);
	return rc;
}

static int read_target(int at, const char *name)
{
	const int n = disk_result(readlinkat(at, name, block, sizeof(block) - 1));

	block[n < 0 ? 0 : n] = '\0';
	return n;
}

int disk_read(int at, const char *name, uint32_t mode, disk_take_fn *take, void *ctx)
{
	int fd, rc;

	if (S_ISLNK(mode))
		return (rc = read_target(at, name)) < 0 ? rc : take(block, (size_t)rc, ctx);
	if (!S_ISREG(mode))
		return 0;
	fd = disk_result(openat(at, name, READ_FLAGS));
	rc = fd < 0 ? fd : 0;
	while (rc == 0 && (rc = disk_result(read(fd, block, sizeof(block)))) > 0) {
		rc = take(block, (size_t)rc, ctx);
		disk_tick();
	}
	disk_close(fd);
	return rc;
}

/* ---- writing ---- */

int disk_write(const void *data, size_t n, void *ctx)
{
	for (size_t done = 0; done < n;) {
		const ssize_t written = write(*(int *)ctx, (const char *)data + done, n - done);

		if (written < 0 && errno != EINTR)
			return -errno;
		done += written > 0 ? (size_t)written : 0;
	}
	return 0;
}

struct disk_attr disk_attr_of(const struct stat *st)
{
	return (struct disk_attr){st->st_mode, st->st_uid, st->st_gid};
}

/* Change the group before the mode, so that the previous group never gets the new permissions. Change the owner last,
 * because this process may no longer be allowed to change the group or the mode once another user owns the file. */
int disk_set_attr(int fd, struct disk_attr a)
{
	struct stat st;

	if (fstat(fd, &st) != 0 || (st.st_gid != a.gid && fchown(fd, (uid_t)-1, a.gid) != 0) ||
	    (st.st_mode != a.mode && fchmod(fd, a.mode & 07777) != 0) ||
	    (st.st_uid != a.uid && fchown(fd, a.uid, (gid_t)-1) != 0))
		return -errno;
	return 0;
}

int disk_copy_xattrs(int from, int to)
{
	static char wanted[XATTR_SIZE_MAX], present[XATTR_SIZE_MAX];
	int n = disk_result(flistxattr(to, block, sizeof(block)));

	for (const char *name = block; n > 0 && name < block + n; name += strlen(name) + 1)
		if (fgetxattr(from, name, NULL, 0) < 0 && fremovexattr(to, name) != 0)
			return -errno;
	n = disk_result(flistxattr(from, block, sizeof(block)));
	for (const char *name = block; n > 0 && name < block + n; name += strlen(name) + 1) {
		const ssize_t size = fgetxattr(from, name, wanted, sizeof(wanted));

		if (size < 0)
			return -errno;
		/* A process may inherit a label that it is not allowed to set. */
		if (fgetxattr(to, name, present, sizeof(present)) == size &&
		    memcmp(wanted, present, (size_t)size) == 0)
			continue;
		if (fsetxattr(to, name, wanted, (size_t)size, 0) != 0)
			return -errno;
	}
	return n >= 0 || n == -EOPNOTSUPP ? 0 : n;
}

int disk_clone(int at, const char *name, const struct stat *st, void *ctx)
{
	const int to = *(int *)ctx;
	int rc, fd;

	if (S_ISLNK(st->st_mode))
		return (rc = read_target(at, name)) < 0 ? rc
		                                        : disk_result(symlinkat(block, to, name));
	if (S_ISDIR(st->st_mode)) {
		fd = mkdirat(to, name, 0700) != 0 ? -errno : disk_open_dir(to, name);
		rc = fd < 0 ? fd : disk_each(at, name, disk_clone, &fd);
	} else if (S_ISREG(st->st_mode)) {
		fd = openat(to, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
		rc = fd < 0 ? -errno : disk_read(at, name, st->st_mode, disk_write, &fd);
	} else {
		return 0;
	}
	if (rc == 0) { /* errors are ignored: at worst, the copy keeps mode 0600 or 0700 */
		(void)futimens(fd, (const struct timespec[]){st->st_atim, st->st_mtim});
		(void)disk_set_attr(
		        fd, (struct disk_attr){st->st_mode & ~06000u, st->st_uid, st->st_gid});
	}
	disk_close(fd);
	return rc;
}

int disk_rename(int at, const char *name, int to, const char *new_name, unsigned flags)
{
	int rc = disk_result(renameat2(at, name, to, new_name, flags));
	const int fd = rc == -EACCES ? disk_open_dir(at, name) : -1;
	struct stat st;

	if (fd >= 0 && fstat(fd, &st) == 0 && fchmod(fd, st.st_mode | S_IWUSR) == 0) {
		rc = disk_result(renameat2(at, name, to, new_name, flags));
		(void)fchmod(fd, st.st_mode);
	}
	disk_close(fd);
	return rc;
}

int disk_flush_dir(int at, const char *name)
{
	const int fd = disk_open_dir(at, name);
	const int rc = fd < 0 ? fd : disk_result(fsync(fd));

	disk_close(fd);
	return rc;
}

static void *flush_all_work(void *fd_then_result)
{
	int *n = fd_then_result;

	*n = disk_result(syncfs(*n));
	return NULL;
}

/* syncfs(2) also waits for the data of other programs, which can take longer than the timeout of the cluster session.
 * So syncfs(2) runs in a separate thread, while this thread keeps the session alive with disk_tick(). */
int disk_flush_all(int fd)
{
	struct timespec end;
	pthread_t thread;
	int rc = fd;

	if (ticker.call == NULL || pthread_create(&thread, NULL, flush_all_work, &rc) != 0)
		return disk_result(syncfs(fd));
	do {
		const int64_t end_ns = (int64_t)clock_real_ns() + (int64_t)TICK_MS * 1000000;

		end = (struct timespec){end_ns / 1000000000, end_ns % 1000000000};
		disk_tick();
	} while (pthread_timedjoin_np(thread, NULL, &end) == ETIMEDOUT);
	return rc;
}

int disk_remove(int at, const char *name)
{
	return fsdir_remove_tree_at(at, name, disk_tick);
}
