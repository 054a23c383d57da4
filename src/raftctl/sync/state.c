#include "state.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../base/mem.h"
#include "../../base/mountinfo.h"
#include "../../base/text.h"
#include "disk.h"

#define LOCK       "lock"
#define REPORT     "report"
#define NEW_REPORT "report.new"
#define NEW_NOTE   "note.new"
#define NOTE_BYTES 40

int state_explain(const struct state_dir *s, int rc, const char *verb, struct rfs_err *err)
{
	if (rc != 0)
		(void)rfs_err_set(err, rc, "cannot %s %s: %s", verb, s->dir, rfs_strerror(rc));
	return rc;
}

/* ---- opening ---- */

static bool is_on(const struct mountinfo *mounts, const char *path, const char *type)
{
	const struct mountinfo_row *row = mountinfo_find_path(mounts, path);

	return row != NULL && strcmp(row->type, type) == 0;
}

/* Like mkdir -p. The umask does not apply, because the service must reach its files. -EREMOTE: `path` is in raftfs. */
// NOLINTNEXTLINE(misc-no-recursion)
static int make_dirs(const struct mountinfo *mounts, const char *path, char made[PATH_MAX])
{
	char parent[PATH_MAX];
	struct stat st;
	int rc = disk_result(stat(path, &st));

	if (rc == 0 && is_on(mounts, path, "fuse.raftfs"))
		return -EREMOTE;
	if (rc == 0)
		return S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
	if (rc != -ENOENT || fsdir_parent(path, parent) != 0 || strcmp(parent, path) == 0 ||
	    (rc = make_dirs(mounts, parent, made)) != 0)
		return rc;
	const mode_t mask = umask(0);

	rc = disk_result(mkdir(path, 0755));
	(void)umask(mask);
	if (rc == 0 && made[0] == '\0' && realpath(path, made) == NULL)
		made[0] = '\0';
	(void)fsdir_sync(parent);
	return rc == -EEXIST ? 0 : rc;
}

static char *path_beside(const char *dir)
{
	const char *name = strrchr(dir, '/') + 1;

	return mem_printf("%.*s.%s" STATE_NAME, (int)(name - dir), dir, name);
}

/* Replacing a directory would take everything below it along. */
static int refuse_nesting(const struct state_dir *s, const struct mountinfo *mounts,
                          struct rfs_err *err)
{
	char above[PATH_MAX];
	bool is_synced = false;

	for (const struct mountinfo_row *row = mounts->rows;
	     row != NULL && row < mounts->rows + mounts->n; row++)
		if (text_has_prefix(row->path, s->dir) && row->path[strlen(s->dir)] == '/')
			return rfs_err_set(
			        err, RFS_ECONFIG,
			        "something is mounted at %s. Choose a DIR with no mount in it",
			        row->path);
	memcpy(above, s->dir, sizeof(above));
	while (!is_synced && strrchr(above, '/') != above) {
		char *state;

		*strrchr(above, '/') = '\0';
		state = path_beside(above);
		is_synced = disk_has(AT_FDCWD, state);
		if (is_synced)
			(void)rfs_err_set(err, RFS_ECONFIG,
			                  "%s is in %s, which another sync replaces. If that has "
			                  "ended for good, remove %s",
			                  s->dir, above, state);
		free(state);
	}
	return is_synced ? RFS_ECONFIG : 0;
}

static void set_place(struct state_dir *s, bool is_in_place)
{
	char *path = is_in_place ? mem_printf("%s/" STATE_NAME, s->dir) : path_beside(s->dir);

	(void)snprintf(s->path, sizeof(s->path), "%s", path);
	s->is_in_place = is_in_place;
	free(path);
}

static bool is_mount_point(const struct mountinfo *mounts, const char *dir, const char *parent)
{
	const struct mountinfo_row *row = mountinfo_find_path(mounts, dir);
	struct stat inner, outer;

	return (row != NULL && strcmp(row->path, dir) == 0) || stat(dir, &inner) != 0 ||
	       stat(parent, &outer) != 0 || inner.st_dev != outer.st_dev;
}

/* NFS and OpenZFS before 2.2 cannot exchange directories. */
static bool can_exchange_in(const char *parent)
{
	char *probe = mem_printf("%s/" STATE_NAME "-XXXXXX", parent);
	const int fd = mkdtemp(probe) != NULL ? disk_open_dir(AT_FDCWD, probe) : -1;
	const bool can = mkdirat(fd, "a", 0700) == 0 && mkdirat(fd, "b", 0700) == 0 &&
	                 renameat2(fd, "a", fd, "b", RENAME_EXCHANGE) == 0;

	if (fd >= 0)
		(void)disk_remove(AT_FDCWD, probe);
	disk_close(fd);
	free(probe);
	return can;
}

static bool can_replace(const struct state_dir *s, const struct mountinfo *mounts,
                        const char *parent)
{
	struct stat st;

	if (stat(s->dir, &st) != 0 || (geteuid() != 0 && st.st_uid != geteuid()) ||
	    strlen(strrchr(s->dir, '/')) > NAME_MAX - 64)
		return false;
	/* The user's shell would be left in a removed directory. */
	if (disk_identity(AT_FDCWD, ".") == disk_identity(AT_FDCWD, s->dir))
		return false;
	/* overlayfs cannot rename a directory of a lower layer. After a change, such a directory has one link. */
	if (is_on(mounts, s->dir, "overlay") && (utimensat(AT_FDCWD, s->dir, NULL, 0) != 0 ||
	                                         stat(s->dir, &st) != 0 || st.st_nlink == 1))
		return false;
	return can_exchange_in(parent);
}

static int choose_place(struct state_dir *s, const struct mountinfo *mounts, bool wants_in_place,
                        struct rfs_err *err)
{
	char parent[PATH_MAX];

	(void)fsdir_parent(s->dir, parent);
	set_place(s, true);
	if (disk_has(AT_FDCWD, s->path) || is_mount_point(mounts, s->dir, parent))
		return 0;
	set_place(s, false);
	if (!disk_has(AT_FDCWD, s->path))
		set_place(s, wants_in_place || !can_replace(s, mounts, parent));
	else if (wants_in_place)
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "%s was made without --in-place. To start again, remove it and %s", s->dir,
		        s->path);
	return 0;
}

static int open_descriptors(struct state_dir *s, struct rfs_err *err)
{
	struct stat st;
	int rc;

	rc = s->fd = disk_open_dir(AT_FDCWD, s->path);
	if (rc == -EACCES || (rc >= 0 && (fstat(s->fd, &st) != 0 || st.st_uid != geteuid()))) {
		state_close(s);
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "%s belongs to another user. Run sync as that user, or remove it", s->path);
	}
	if (rc >= 0)
		rc = disk_result(fchmod(s->fd, 0700));
	if (rc >= 0)
		rc = s->lock_fd = disk_result(
		        openat(s->fd, LOCK, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
	if (rc >= 0)
		return 0;
	state_close(s);
	return rfs_err_set(err, rc, "cannot open %s: %s", s->path, rfs_strerror(rc));
}

int state_open(struct state_dir *s, const char *dir, bool wants_in_place, struct rfs_err *err)
{
	struct mountinfo mounts = mountinfo_read_own();
	int rc;

	s->made[0] = '\0';
	rc = make_dirs(&mounts, dir, s->made);
	s->fd = s->lock_fd = -1;
	if (rc == 0 && realpath(dir, s->dir) == NULL)
		rc = -errno;
	if (rc == -EREMOTE)
		rc = rfs_err_set(err, RFS_ECONFIG,
		                 "%s is in a mount of raftfs. DIR must be a local directory", dir);
	else if (rc != 0)
		(void)rfs_err_set(err, rc, "cannot use %s: %s", dir, rfs_strerror(rc));
	else if (strcmp(s->dir, "/") == 0)
		rc = rfs_err_set(err, RFS_ECONFIG, "DIR cannot be the root directory");
	else if ((rc = refuse_nesting(s, &mounts, err)) == 0)
		rc = choose_place(s, &mounts, wants_in_place, err);
	mountinfo_free(&mounts);
	if (rc != 0)
		return rc;
	s->is_new = mkdir(s->path, 0700) == 0;
	if (!s->is_new && errno != EEXIST)
		return state_explain(s, -errno, "write to", err);
	(void)fsdir_sync_parent(s->path, &(struct rfs_err){0});
	return open_descriptors(s, err);
}

void state_close(struct state_dir *s)
{
	disk_close(s->fd);
	disk_close(s->lock_fd);
	s->fd = s->lock_fd = -1;
}

static int find_other_than_lock(int at, const char *name, const struct stat *st, void *ctx)
{
	(void)at, (void)st, (void)ctx;
	return strcmp(name, LOCK) != 0;
}

void state_remove_unused(const struct state_dir *s)
{
	if (disk_each(s->fd, ".", find_other_than_lock, NULL) == 0 && unlinkat(s->fd, LOCK, 0) == 0)
		(void)rmdir(s->path);
}

void state_remove_new(const struct state_dir *s)
{
	char path[PATH_MAX];

	if (!s->is_new || disk_has(s->fd, STATE_ORIGINAL) || disk_remove(AT_FDCWD, s->path) != 0)
		return;
	memcpy(path, s->dir, sizeof(path));
	while (s->made[0] != '\0' && text_has_prefix(path, s->made) && rmdir(path) == 0)
		*strrchr(path, '/') = '\0';
}

bool state_is_removed(const struct state_dir *s)
{
	return !disk_has(s->fd, LOCK) ||
	       disk_identity(s->fd, ".") != disk_identity(AT_FDCWD, s->path);
}

bool state_is_reserved(const char *name)
{
	return text_has_prefix(name, STATE_NAME) || strcmp(name, "lost+found") == 0;
}

/* ---- locks ---- */

int state_lock(const struct state_dir *s, enum state_lock lock)
{
	struct flock byte = {
	        .l_type = lock == STATE_READY ? F_RDLCK : F_WRLCK, .l_start = lock, .l_len = 1};
	const int rc = disk_result(fcntl(s->lock_fd, F_SETLK, &byte));

	return rc == -EACCES ? -EAGAIN : rc;
}

bool state_is_locked(const struct state_dir *s, enum state_lock lock)
{
	struct flock byte = {.l_type = F_WRLCK, .l_start = lock, .l_len = 1};

	return fcntl(s->lock_fd, F_GETLK, &byte) == 0 && byte.l_type != F_UNLCK;
}

/* ---- notes and the report ---- */

struct state_note state_get_note(const struct state_dir *s, const char *name)
{
	char text[NOTE_BYTES] = "", *rest;
	struct state_note note = {0};

	if (readlinkat(s->fd, name, text, sizeof(text) - 1) > 0) {
		note.first = strtoull(text, &rest, 16);
		note.second = strtoull(rest, NULL, 16);
	}
	return note;
}

int state_set_note(const struct state_dir *s, const char *name, struct state_note note)
{
	const struct state_note old = state_get_note(s, name);
	char text[NOTE_BYTES];

	if (old.first == note.first && old.second == note.second)
		return 0;
	(void)snprintf(text, sizeof(text), "%" PRIx64 " %" PRIx64, note.first, note.second);
	(void)unlinkat(s->fd, NEW_NOTE, 0);
	if (symlinkat(text, s->fd, NEW_NOTE) != 0 || renameat(s->fd, NEW_NOTE, s->fd, name) != 0)
		return -errno;
	return disk_result(fsync(s->fd));
}

bool state_load_report(const struct state_dir *s, struct sync_report *r)
{
	char text[SYNC_REPORT_BYTES_MAX];
	const int fd = openat(s->fd, REPORT, O_RDONLY | O_CLOEXEC);
	const ssize_t n = fd < 0 ? 0 : read(fd, text, sizeof(text));

	disk_close(fd);
	return sync_report_parse((struct fs_str){text, n > 0 ? (uint32_t)n : 0}, r);
}

/* Two files take turns as the report, so a full disk still has a block for the result of a test. */
int state_save_report(const struct state_dir *s, struct fs_str text)
{
	const int fd = openat(s->fd, NEW_REPORT, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	int rc = fd < 0 ? -errno : disk_write(fd, text.p, text.len);

	if (rc == 0 && (ftruncate(fd, text.len) != 0 || fsync(fd) != 0))
		rc = -errno;
	disk_close(fd);
	if (rc == 0 && renameat2(s->fd, NEW_REPORT, s->fd, REPORT, RENAME_EXCHANGE) != 0)
		rc = disk_result(renameat(s->fd, NEW_REPORT, s->fd, REPORT));
	return rc != 0 ? rc : disk_result(fsync(s->fd));
}
