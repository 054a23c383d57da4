/* The notifier process repeats changes of other mounts, so that inotify reports them. In each round
 * it finds out which files are watched, and then repeats the received changes of these files.
 * Between two rounds it has no file open on the mount, so that the mount can be unmounted. */
#include "notifier.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "../proc/watched.h"
#include "../../src/base/buf.h"
#include "../../src/base/clock.h"
#include "../../src/base/files.h"

#define READ_BYTES     65536u
#define SCAN_SHARE     20u /* after a search for watchers, pause 20 times as long (1 s at most) */
#define PATH_MAX_BYTES 65536u
#define OWNER_TRIES    10u

struct notifier {
	const char *mountpoint;
	struct buf in; /* received messages */
	struct watched watched;
	uint64_t next_scan_ms;
	int root; /* descriptor of the mount's root while the notifier repeats changes; else -1 */
	/* Names of the current change, and descriptors of their directories (-1: none). */
	char name[FS_NAME_BYTES_MAX + 1], old_name[FS_NAME_BYTES_MAX + 1];
	int dir, old_dir;
};

/* ---- the socket ---- */

/* Wait until `deadline_ms` (0: forever) for messages from raftfs. False: the socket is closed. */
static bool receive_messages(struct notifier *n, uint64_t deadline_ms)
{
	struct pollfd p = {.fd = STDIN_FILENO, .events = POLLIN};
	uint64_t now = clock_mono_ms();
	ssize_t got;
	int rc;

	if (deadline_ms != 0 && deadline_ms <= now)
		return true;
	rc = poll(&p, 1, deadline_ms == 0 ? -1 : (int)(deadline_ms - now));
	if (rc <= 0)
		return rc == 0 || errno == EINTR;
	got = read(STDIN_FILENO, buf_reserve(&n->in, READ_BYTES), READ_BYTES);
	if (got > 0)
		n->in.len += (size_t)got;
	return got > 0;
}

/* Decode the message at offset `at` of n->in. Returns its paths; NULL: it is incomplete. */
static const uint8_t *read_message(const struct notifier *n, size_t at,
                                   struct notify_message *message)
{
	if (n->in.len - at < sizeof(*message))
		return NULL;
	memcpy(message, n->in.data + at, sizeof(*message));
	return n->in.len - at < message->bytes ? NULL : n->in.data + at + sizeof(*message);
}

/* Report to the mount that all changes up to `serial` are handled. False: the socket is closed. */
static bool confirm_changes(uint64_t serial, uint32_t n_notified, bool must_retry)
{
	const struct notify_message reply = {.bytes = sizeof(reply),
	                                     .serial = serial,
	                                     .n_notified = n_notified,
	                                     .must_retry = must_retry};

	return write(STDIN_FILENO, &reply, sizeof(reply)) == sizeof(reply);
}

/* ---- one change ---- */

static uint64_t read_ino(int fd)
{
	struct statx x;

	/* The number of an inode never changes, so the kernel need not request it from raftfs. */
	return statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO, &x) == 0 ? x.stx_ino
	                                                                             : 0;
}

/* Open the directory that contains `path`, and copy the last name in `path` to `name`. Returns -1
 * if this directory is not inode `ino` any more. */
static int open_parent(const struct notifier *n, const uint8_t *path, size_t len, uint64_t ino,
                       char name[FS_NAME_BYTES_MAX + 1])
{
	struct open_how how = {
	        .flags = O_PATH | O_DIRECTORY | O_CLOEXEC,
	        .resolve = RESOLVE_BENEATH | RESOLVE_NO_XDEV | RESOLVE_NO_SYMLINKS |
	                   RESOLVE_NO_MAGICLINKS,
	};
	const uint8_t *slash = len > 0 ? memrchr(path, '/', len) : NULL;
	size_t above = slash != NULL ? (size_t)(slash - path) : 0;
	size_t skip = slash != NULL ? above + 1 : 0;
	char dir[PATH_MAX_BYTES];
	int fd;

	if (len - skip == 0 || len - skip > FS_NAME_BYTES_MAX || above >= sizeof(dir))
		return -1;
	memcpy(name, path + skip, len - skip);
	name[len - skip] = '\0';
	memcpy(dir, path, above);
	dir[above] = '\0';
	fd = (int)syscall(SYS_openat2, n->root, above > 0 ? dir : ".", &how, sizeof(how));
	if (fd >= 0 && read_ino(fd) == ino)
		return fd;
	if (fd >= 0) {
		(void)close(fd);
		errno = ENOENT;
	}
	return -1;
}

/* Announce to the mount that the system calls for change `serial` follow. If the mount accepts
 * this, n->root is its root directory. */
static bool announce_change(const struct notifier *n, uint64_t serial)
{
	char path[40], name[48], answer[8];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", n->root);
	(void)snprintf(name, sizeof(name), NOTIFY_EXPECT_XATTR "%llu", (unsigned long long)serial);
	return getxattr(path, name, answer, sizeof(answer)) == 1;
}

/* Open the file for writing and close it, or set its mtime, which the kernel reports as IN_MODIFY. */
static bool touch_by_path(const char *path, const struct notify_message *change)
{
	const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = 0}};
	int fd;

	if (change->kind != NOTIFY_CLOSE)
		return utimensat(AT_FDCWD, path, times, 0) == 0;
	fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd >= 0)
		(void)close(fd);
	return fd >= 0;
}

static void refresh_attributes(int fd)
{
	struct statx x;

	(void)statx(fd, "", AT_EMPTY_PATH | AT_STATX_FORCE_SYNC, STATX_BASIC_STATS, &x);
}

/* If the kernel refuses the call, the notifier announces the change again, and the mount then shows
 * the file as the notifier's own (calls.c). Any other process can undo this with a lookup. In the
 * end, the kernel must have the true attributes again. */
static bool touch_open_file(const struct notifier *n, int fd, const struct notify_message *change)
{
	char path[40];
	unsigned tries = 0;
	bool notified;
	int error;

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	while (!(notified = touch_by_path(path, change)) && (errno == EACCES || errno == EPERM) &&
	       tries++ < OWNER_TRIES && announce_change(n, change->serial))
		refresh_attributes(fd);
	error = errno;
	if (tries > 0) {
		(void)announce_change(n, 0);
		refresh_attributes(fd);
	}
	errno = error;
	return notified;
}

/* Repeat a write to a regular file, or its close(2), unless the name now belongs to another file. */
static bool touch_file(const struct notifier *n, const struct notify_message *change)
{
	SCOPED(files_close) int fd = openat(n->dir, n->name, O_PATH | O_NOFOLLOW | O_CLOEXEC);

	if (fd < 0)
		return false;
	errno = ENOENT;
	return read_ino(fd) == change->ino && touch_open_file(n, fd, change);
}

static bool repeat_create(const struct notifier *n, const struct notify_message *change)
{
	switch (change->mode & S_IFMT) {
	case S_IFDIR: return mkdirat(n->dir, n->name, 0700) == 0;
	case S_IFLNK: return symlinkat(".", n->dir, n->name) == 0;
	default: return mknodat(n->dir, n->name, (change->mode & S_IFMT) | 0600, 0) == 0;
	}
}

static bool repeat_modify(const struct notifier *n, const struct notify_message *change)
{
	const struct timespec times[2] = {{.tv_sec = 0}, {.tv_sec = 0}};

	if (S_ISREG(change->mode))
		return touch_file(n, change);
	return utimensat(n->dir, n->name, times, AT_SYMLINK_NOFOLLOW) == 0;
}

static bool repeat_system_call(const struct notifier *n, const struct notify_message *change)
{
	if (change->kind == NOTIFY_CLOSE)
		return touch_file(n, change);
	switch ((enum store_change_kind)change->kind) {
	case STORE_CHANGE_CREATE: return repeat_create(n, change);
	case STORE_CHANGE_MODIFY: return repeat_modify(n, change);
	case STORE_CHANGE_REMOVE:
		return unlinkat(n->dir, n->name, S_ISDIR(change->mode) ? AT_REMOVEDIR : 0) == 0;
	case STORE_CHANGE_RENAME: return renameat(n->old_dir, n->old_name, n->dir, n->name) == 0;
	case STORE_CHANGE_RIGHTS:
	case STORE_CHANGE_SCRUB: break;
	}
	return false;
}

static bool is_watched(const struct watched *w, const struct notify_message *change)
{
	return w->all || watched_has(w, change->ino) || watched_has(w, change->parent) ||
	       (change->old_parent != 0 && watched_has(w, change->old_parent)) ||
	       (change->replaced != 0 && watched_has(w, change->replaced));
}

/* Repeat a change of another mount with a system call. True: the kernel has notified watchers.
 * Otherwise errno is set. */
static bool repeat_change(struct notifier *n, const struct notify_message *change,
                          const uint8_t *paths)
{
	bool notified = false;

	if (!announce_change(n, change->serial))
		return false;
	n->dir = open_parent(n, paths, change->path_len, change->parent, n->name);
	n->old_dir = change->old_path_len > 0
	                     ? open_parent(n, paths + change->path_len, change->old_path_len,
	                                   change->old_parent, n->old_name)
	                     : -1;
	if (n->dir >= 0 && (change->old_path_len == 0 || n->old_dir >= 0))
		notified = repeat_system_call(n, change);
	if (n->dir >= 0)
		(void)close(n->dir);
	if (n->old_dir >= 0)
		(void)close(n->old_dir);
	return notified;
}

/* Repeat a change and confirm it. False: the socket is closed. A file cannot be opened for writing
 * while it runs as a program, while a process has a lease on it, or without a quorum. */
static bool handle_change(struct notifier *n, const struct notify_message *change,
                          const uint8_t *paths)
{
	bool may_work_later;

	errno = 0;
	if (repeat_change(n, change, paths))
		return confirm_changes(change->serial, change->kind != NOTIFY_CLOSE, false);
	may_work_later = errno == ETXTBSY || errno == EWOULDBLOCK || errno == ETIMEDOUT ||
	                 errno == EROFS || (errno == ENOENT && change->must_retry != 0);
	return confirm_changes(change->serial, 0, change->kind == NOTIFY_CLOSE && may_work_later);
}

/* The kernel answers getcwd(2) and ".." from its cache of names. A lookup of a directory's new name
 * moves the directory in this cache, and a lookup of a removed name drops it. */
static void look_up_directory(struct notifier *n, const struct notify_message *change,
                              const uint8_t *path)
{
	struct stat st;
	int dir;

	(void)announce_change(n, 0); /* the mount must answer with the true state */
	dir = open_parent(n, path, change->path_len, change->parent, n->name);
	if (dir < 0)
		return;
	(void)fstatat(dir, n->name, &st, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT);
	(void)close(dir);
}

/* ---- a round ---- */

static void scan_for_watchers(struct notifier *n)
{
	uint64_t begin = clock_mono_ms(), took;
	struct statx x;

	n->watched.n = 0;
	n->watched.all = false;
	n->root = open(n->mountpoint, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (n->root >= 0 &&
	    statx(n->root, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO, &x) == 0)
		watched_scan(&n->watched, (uint64_t)x.stx_dev_major << 20 | x.stx_dev_minor);
	took = (clock_mono_ms() - begin) * SCAN_SHARE;
	n->next_scan_ms = clock_mono_ms() + (took < NOTIFIER_SCAN_MS ? took : NOTIFIER_SCAN_MS);
}

/* Repeat the received changes of watched files by system calls. False: the socket is closed. */
static bool run_round(struct notifier *n)
{
	struct notify_message change;
	const uint8_t *paths;
	uint64_t last = 0;
	size_t at = 0;
	bool ok = true;

	scan_for_watchers(n);
	while (ok && (paths = read_message(n, at, &change)) != NULL) {
		if (n->root >= 0 && is_watched(&n->watched, &change))
			ok = handle_change(n, &change, paths);
		else if (n->root >= 0 && change.moves_held_dir != 0)
			look_up_directory(n, &change, paths);
		last = change.serial;
		at += change.bytes;
	}
	if (n->root >= 0)
		(void)close(n->root);
	n->root = -1;
	buf_consume(&n->in, at);
	return ok && confirm_changes(last, 0, false);
}

int notifier_main(int argc, char *const argv[])
{
	struct notifier n = {.root = -1, .dir = -1, .old_dir = -1};
	struct notify_message change;
	bool ok = argc == 2;

	if (!ok)
		(void)fprintf(stderr, "%s: only raftfs -o notify can start this program\n",
		              NOTIFIER_NAME);
	/* The next raftfs would take the calls of this process for changes. POLLHUP: raftfs has died. */
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	ok = ok && poll(&(struct pollfd){.fd = STDIN_FILENO}, 1, 0) <= 0;
	n.mountpoint = argv[1];
	(void)umask(0);
	while (ok) {
		if (read_message(&n, 0, &change) == NULL)
			ok = receive_messages(&n, 0);
		else if (clock_mono_ms() < n.next_scan_ms)
			ok = receive_messages(&n, n.next_scan_ms);
		else
			ok = run_round(&n);
	}
	buf_free(&n.in);
	watched_free(&n.watched);
	return argc == 2 ? 0 : 2;
}
