#include "state.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../base/mem.h"
#include "../../base/mountinfo.h"
#include "../../base/text.h"
#include "disk.h"

#define SHARED_SUFFIX "-in-place"
#define FILE_FLAGS    (O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)

int state_explain(const struct state_dir *s, int rc, const char *verb, struct rfs_err *err)
{
	if (rc != 0)
		(void)rfs_err_set(err, rc, "cannot %s %s: %s", verb, s->dir, rfs_strerror(rc));
	return rc;
}

void state_log(const struct state_dir *s, const char *fmt, ...)
{
	char text[3 * PATH_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	dialog_warn(s->log, "%s: %s", s->key, text);
}

/* ---- choosing the location of the state directory ---- */

static bool is_on(const struct mountinfo *mounts, const char *path, const char *type)
{
	const struct mountinfo_row *row = mountinfo_find_path(mounts, path);

	return row != NULL && strcmp(row->type, type) == 0;
}

/* Like mkdir -p. The umask is ignored, because the service must be able to reach its files. Returns -EREMOTE if `path`
 * is in a raftfs mount. */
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

static char *path_beside(const char *dir, bool is_shared)
{
	const char *name = strrchr(dir, '/') + 1;

	return mem_printf("%.*s.%s" STATE_NAME "%s", (int)(name - dir), dir, name,
	                  is_shared ? SHARED_SUFFIX : "");
}

/* Replacing a directory as a whole removes everything below it. So refuse to sync into the local directory DIR in these
 * two cases:
 *   - this sync would replace DIR as a whole, and something is mounted below DIR
 *   - DIR is inside a directory that another sync replaces as a whole */
static int refuse_nesting(const struct state_dir *s, const struct mountinfo *mounts,
                          struct rfs_err *err)
{
	char above[PATH_MAX];
	bool is_synced = false;

	for (const struct mountinfo_row *row = mounts->rows;
	     !s->is_shared && row != NULL && row < mounts->rows + mounts->n; row++)
		if (text_has_prefix(row->path, s->dir) && row->path[strlen(s->dir)] == '/')
			return rfs_err_set(
			        err, RFS_ECONFIG,
			        "something is mounted at %s, inside the local directory DIR, so "
			        "sync cannot replace DIR as a whole. Choose a DIR that contains "
			        "no mounts, or add --in-place",
			        row->path);
	memcpy(above, s->dir, sizeof(above));
	while (!is_synced && strrchr(above, '/') != above) {
		char *state;

		*strrchr(above, '/') = '\0';
		state = path_beside(above, false);
		is_synced = disk_has(AT_FDCWD, state);
		if (is_synced)
			(void)rfs_err_set(err, RFS_ECONFIG,
			                  "%s is inside %s, which another sync manages. If that "
			                  "sync is no longer used, remove %s",
			                  s->dir, above, state);
		free(state);
	}
	return is_synced ? RFS_ECONFIG : 0;
}

enum place { BESIDE, BESIDE_SHARED, INSIDE };

/* Set s->path to the location `place`. Returns whether a state directory already exists there. */
static bool set_place(struct state_dir *s, enum place place)
{
	char *path = place == INSIDE ? disk_join(s->dir, STATE_NAME)
	                             : path_beside(s->dir, place == BESIDE_SHARED);

	(void)snprintf(s->path, sizeof(s->path), "%s", path);
	s->is_shared = place != BESIDE;
	s->is_inside = place == INSIDE;
	free(path);
	return disk_has(AT_FDCWD, s->path);
}

static struct statx find_volume(int at, const char *path)
{
	struct statx st = {0};

	(void)statx(at, path, AT_EMPTY_PATH, STATX_MNT_ID, &st);
	return st;
}

static bool is_same_volume(struct statx a, struct statx b)
{
	return a.stx_mnt_id == b.stx_mnt_id && a.stx_dev_major == b.stx_dev_major &&
	       a.stx_dev_minor == b.stx_dev_minor &&
	       ((a.stx_attributes ^ b.stx_attributes) & STATX_ATTR_ENCRYPTED) == 0;
}

/* Whether the state directory may be placed next to the local directory DIR, instead of inside it. The state file
 * contains copies of DIR's files, which can be secrets. If DIR is a tmpfs or an encrypted volume, these copies must not
 * be stored outside that volume. */
static bool may_be_beside(const struct state_dir *s)
{
	return is_same_volume(find_volume(s->dir_fd, ""), find_volume(s->dir_fd, "..")) &&
	       strlen(strrchr(s->dir, '/')) <= NAME_MAX - 64;
}

/* Test whether RENAME_EXCHANGE works in `parent`. It does not work on NFS, or on OpenZFS before 2.2. If the test fails
 * because the disk is full, return true: sync runs this test only when it first sets up the local directory, so false
 * would disable atomic swaps of that directory permanently. */
static bool can_exchange_in(const char *parent)
{
	SCOPED(mem_free_text) char *probe = mem_printf("%s/" STATE_NAME "-XXXXXX", parent);
	const int fd = mkdtemp(probe) != NULL ? disk_open_dir(AT_FDCWD, probe) : -1;
	const bool can = (fd >= 0 && mkdirat(fd, "a", 0700) == 0 && mkdirat(fd, "b", 0700) == 0 &&
	                  renameat2(fd, "a", fd, "b", RENAME_EXCHANGE) == 0) ||
	                 errno == ENOSPC || errno == EDQUOT;

	if (fd >= 0)
		(void)disk_remove(AT_FDCWD, probe);
	disk_close(fd);
	return can;
}

static bool can_replace(const struct state_dir *s, const struct mountinfo *mounts,
                        const char *parent)
{
	struct stat st;

	if (stat(s->dir, &st) != 0 || (geteuid() != 0 && st.st_uid != geteuid()))
		return false;
	/* If s->dir is the current working directory, replacing it would leave the user's shell in a deleted
	 * directory. */
	if (disk_identity(AT_FDCWD, ".") == disk_identity(AT_FDCWD, s->dir))
		return false;
	/* overlayfs cannot rename a directory that exists in a lower layer. To detect that case, update the timestamps
	 * of s->dir, which makes overlayfs copy it to the upper layer. A directory that exists in both layers has a
	 * link count of 1. */
	if (is_on(mounts, s->dir, "overlay") && (utimensat(AT_FDCWD, s->dir, NULL, 0) != 0 ||
	                                         stat(s->dir, &st) != 0 || st.st_nlink == 1))
		return false;
	return can_exchange_in(parent);
}

static void choose_place(struct state_dir *s, const struct mountinfo *mounts, bool wants_in_place)
{
	char parent[PATH_MAX];

	(void)fsdir_parent(s->dir, parent);
	if (set_place(s, INSIDE) || !may_be_beside(s) || set_place(s, BESIDE_SHARED) ||
	    set_place(s, BESIDE))
		return;
	if (access(parent, W_OK) != 0)
		(void)set_place(s, INSIDE);
	else if (wants_in_place || !can_replace(s, mounts, parent))
		(void)set_place(s, BESIDE_SHARED);
}

int state_share(struct state_dir *s)
{
	const enum place old = s->is_inside ? INSIDE : s->is_shared ? BESIDE_SHARED : BESIDE;
	SCOPED(mem_free_text) char *path = mem_strdup(s->path);
	int rc = -EXDEV;

	(void)set_place(s, BESIDE_SHARED);
	if (may_be_beside(s))
		rc = disk_result(rename(path, s->path));
	if (rc == 0)
		(void)disk_flush_dir(s->fd, "..");
	else
		(void)set_place(s, old);
	return s->is_shared ? 0 : rc;
}

/* ---- opening ---- */

bool state_has_other_owner(const struct state_dir *s)
{
	struct stat dir, file;

	return (fstat(s->fd, &dir) == 0 && dir.st_uid != geteuid()) ||
	       (fstat(s->file_fd, &file) == 0 && file.st_uid != geteuid());
}

int state_refuse_other_owner(const struct state_dir *s, struct rfs_err *err)
{
	return rfs_err_set(err, RFS_ECONFIG,
	                   "the state directory %s belongs to another user. Run sync as that user, "
	                   "or remove that directory",
	                   s->path);
}

/* Whether sync may use the state directory. Normally it must belong to the user who runs sync. If sync runs as root,
 * the state directory may also have the same owner as its parent, because systemd's StateDirectory= chowns a whole tree
 * to the user of the service. */
static bool may_use(const struct state_dir *s)
{
	struct stat st, parent;

	return !state_has_other_owner(s) ||
	       (geteuid() == 0 && fstat(s->fd, &st) == 0 && fstatat(s->fd, "..", &parent, 0) == 0 &&
	        st.st_uid == parent.st_uid);
}

/* Release 1.1.0 creates an empty STATE_OLD_FILE even if it then refuses the local directory. If it accepts the
 * directory, it also writes the note "key". A conversion (migrate.h) fills STATE_OLD_FILE before it removes that note. */
static void remove_unused_old_file(const struct state_dir *s)
{
	struct stat st;

	if (disk_has(s->fd, STATE_FILE) && !disk_has(s->fd, "key") &&
	    fstatat(s->fd, STATE_OLD_FILE, &st, 0) == 0 && st.st_size == 0 &&
	    unlinkat(s->fd, STATE_OLD_FILE, 0) == 0 && s->is_inside)
		(void)fchmod(s->fd, 0755); /* that release has set 0700 */
}

static int open_file(struct state_dir *s)
{
	struct stat st;

	remove_unused_old_file(s);
	s->file_fd = openat(s->fd, STATE_OLD_FILE, FILE_FLAGS);
	if (s->file_fd < 0 && errno == ENOENT)
		s->file_fd = openat(s->fd, STATE_FILE, FILE_FLAGS | O_CREAT, 0600);
	if (s->file_fd < 0 || fstat(s->file_fd, &st) != 0)
		return -errno;
	if (st.st_size == 0) {
		(void)disk_flush_dir(s->fd, "..");
		(void)fsync(s->fd);
	}
	return S_ISREG(st.st_mode) ? 0 : -EINVAL;
}

static int open_descriptors(struct state_dir *s, struct rfs_err *err)
{
	const mode_t mask = umask(0);
	int rc = disk_result(mkdir(
	        s->path, s->is_inside || (disk_mode(s->dir_fd, "") & S_IXOTH) != 0 ? 0755 : 0700));

	(void)umask(mask);
	s->is_new = rc == 0;
	if (rc != 0 && rc != -EEXIST)
		return state_explain(s, rc, "write to", err);
	s->fd = disk_open_dir(AT_FDCWD, s->path);
	if (s->fd == -EACCES || !may_use(s))
		return state_refuse_other_owner(s, err);
	rc = s->fd < 0 ? s->fd : open_file(s);
	return rc == 0 ? 0 : rfs_err_set(err, rc, "cannot open %s: %s", s->path, rfs_strerror(rc));
}

int state_open(struct state_dir *s, const char *dir, bool wants_in_place, struct rfs_err *err)
{
	struct mountinfo mounts = mountinfo_read_own();
	int rc;

	s->made[0] = '\0';
	rc = make_dirs(&mounts, dir, s->made);
	s->fd = s->file_fd = s->dir_fd = -1;
	if (rc == 0 && realpath(dir, s->dir) == NULL)
		rc = -errno;
	if (rc == 0 && (s->dir_fd = disk_open_dir(AT_FDCWD, s->dir)) < 0)
		rc = s->dir_fd;
	if (rc == -EREMOTE)
		rc = rfs_err_set(err, RFS_ECONFIG,
		                 "%s is inside a raftfs mount. DIR must be a local directory", dir);
	else if (rc != 0)
		(void)rfs_err_set(err, rc, "cannot use %s: %s", dir, rfs_strerror(rc));
	else if (strcmp(s->dir, "/") == 0)
		rc = rfs_err_set(err, RFS_ECONFIG,
		                 "cannot sync into /. Choose another local directory as DIR");
	else
		choose_place(s, &mounts, wants_in_place);
	if (rc == 0 && (rc = refuse_nesting(s, &mounts, err)) == 0)
		rc = open_descriptors(s, err);
	mountinfo_free(&mounts);
	if (rc != 0)
		state_close(s);
	return rc;
}

void state_close(struct state_dir *s)
{
	disk_close(s->fd);
	disk_close(s->file_fd);
	disk_close(s->dir_fd);
	s->fd = s->file_fd = s->dir_fd = -1;
}

/* ---- changes by other programs ---- */

int state_reopen_dir(struct state_dir *s)
{
	SCOPED(mem_free_text)
	char *path = mem_printf("..%s", s->is_inside ? "" : strrchr(s->dir, '/'));
	int fd = disk_open_dir(s->fd, path);
	struct stat old;

	if (fd == -ENOENT && mkdirat(s->fd, path, 0700) == 0 &&
	    (fd = disk_open_dir(s->fd, path)) >= 0 && fstat(s->dir_fd, &old) == 0)
		(void)disk_set_attr(fd, disk_attr_of(&old));
	if (fd < 0 || !is_same_volume(find_volume(fd, ""), find_volume(s->fd, ""))) {
		disk_close(fd);
		return fd < 0 ? fd : -EXDEV;
	}
	disk_close(s->dir_fd);
	s->dir_fd = fd;
	return 0;
}

static const char *name_file(const struct state_dir *s)
{
	return disk_has(s->fd, STATE_OLD_FILE) ? STATE_OLD_FILE : STATE_FILE;
}

bool state_is_at_path(const struct state_dir *s)
{
	const struct statx dir = find_volume(AT_FDCWD, s->dir);
	char *path = disk_join(s->path, name_file(s));
	struct stat named, opened;
	const bool is_there = lstat(path, &named) == 0 && fstat(s->file_fd, &opened) == 0 &&
	                      named.st_ino == opened.st_ino && named.st_dev == opened.st_dev;
	const bool lacks_dir = dir.stx_mask == 0; /* state_reopen_dir() creates it again */

	free(path);
	return is_there && (lacks_dir || dir.stx_mnt_id == find_volume(s->fd, "").stx_mnt_id);
}

int state_replace_file(const struct state_dir *s, int from)
{
	const char *name = name_file(s);
	const struct disk_attr own = {disk_mode(s->fd, "") & ~022u, geteuid(), getegid()};
	int rc = disk_set_attr(s->fd, own), fd;
	off_t offset = 0;

	if (rc != 0 || (rc = disk_remove(s->fd, STATE_NEW)) != 0)
		return rc;
	rc = fd = disk_result(openat(s->fd, STATE_NEW, FILE_FLAGS | O_CREAT | O_EXCL, 0600));
	while (rc > 0)
		rc = disk_result(sendfile(fd, from, &offset, 1 << 20));
	if (rc == 0 &&
	    (fsync(fd) != 0 || renameat(s->fd, STATE_NEW, s->fd, name) != 0 || fsync(s->fd) != 0))
		rc = -errno;
	(void)unlinkat(s->fd, STATE_NEW, 0);
	disk_close(fd);
	return rc;
}

/* ---- the contents of the state directory ---- */

int state_make_dir(const struct state_dir *s, const char *name)
{
	const int rc = disk_remove(s->fd, name);

	return rc != 0 ? rc : mkdirat(s->fd, name, 0700) != 0 ? -errno : disk_open_dir(s->fd, name);
}

void state_remove_new(const struct state_dir *s)
{
	char path[PATH_MAX];

	if (!s->is_new || unlinkat(s->fd, STATE_FILE, 0) != 0 || rmdir(s->path) != 0)
		return;
	memcpy(path, s->dir, sizeof(path));
	while (s->made[0] != '\0' && text_has_prefix(path, s->made) && rmdir(path) == 0)
		*strrchr(path, '/') = '\0';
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
	const int rc = disk_result(fcntl(s->file_fd, F_SETLK, &byte));

	return rc == -EACCES ? -EAGAIN : rc;
}

bool state_is_locked(const struct state_dir *s, enum state_lock lock)
{
	struct flock byte = {.l_type = F_WRLCK, .l_start = lock, .l_len = 1};

	return fcntl(s->file_fd, F_GETLK, &byte) == 0 && byte.l_type != F_UNLCK;
}
