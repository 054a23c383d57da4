/* Checks the directory at which raftfs will mount, finds dead mounts there, and unmounts. */
#include "mountpoint.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../src/base/dir_summary.h"
#include "../src/base/fsdir.h"
#include "../src/base/log.h"
#include "../src/base/mountinfo.h"
#include "../src/base/shell_line.h"
#include "../src/base/process/subprocess.h"

#define DEAD_STACK_MAX 16 /* unmount at most so many dead mounts at one path */

/* Returns NULL if the mount with this id is not a mount of raftfs. */
static const struct mountinfo_row *find_raftfs_row(const struct mountinfo *table, int id)
{
	const struct mountinfo_row *row = mountinfo_find(table, id);

	return row != NULL && strcmp(row->type, "fuse.raftfs") == 0 ? row : NULL;
}

/* Whether the topmost mount at `path` is a mount of raftfs. */
static bool is_raftfs_mount(const char *path)
{
	struct mountinfo table = mountinfo_read_own();
	struct statx x;
	const bool is = statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &x) == 0 &&
	                (x.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 &&
	                find_raftfs_row(&table, mountpoint_id(path)) != NULL;

	mountinfo_free(&table);
	return is;
}

int mountpoint_covered_id(const char *path)
{
	struct mountinfo table = mountinfo_read_own();
	const struct mountinfo_row *top = find_raftfs_row(&table, mountpoint_id(path));
	const int id = top != NULL ? (int)strtol(top->parent_id, NULL, 10) : -1;
	const struct mountinfo_row *below = find_raftfs_row(&table, id);
	const bool covers = top != NULL && below != NULL && strcmp(top->path, below->path) == 0;

	mountinfo_free(&table);
	return covers ? id : -1;
}

int mountpoint_id(const char *path)
{
	struct statx x;

	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_MNT_ID, &x) != 0 ||
	    (x.stx_mask & STATX_MNT_ID) == 0)
		return -1;
	return (int)x.stx_mnt_id;
}

/* An ordinary user may unmount only with fusermount3, which is set-uid root. */
static int detach_as_user(const char *path)
{
	char *argv[] = {"fusermount3", "-u", "-z", "-q", "--", (char *)path, NULL};
	int code = subprocess_wait(subprocess_start(&(struct subprocess){.argv = argv}));

	return code > 0 ? -EPERM : code;
}

int mountpoint_detach(const char *path, int mount_id)
{
	if (mount_id >= 0 && mountpoint_id(path) != mount_id)
		return -EINVAL;
	if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
		return 0;
	return errno == EPERM ? detach_as_user(path) : -errno;
}

/* Like realpath(3), but also works for the path of a dead mount. */
static int resolve_path(const char *path, char resolved[MOUNTPOINT_PATH_MAX], struct rfs_err *err)
{
	char copy[MOUNTPOINT_PATH_MAX], parent[PATH_MAX];

	if (fsdir_parent(path, copy) != 0)
		return rfs_err_set(err, -ENAMETOOLONG, "the mountpoint's path is too long");
	if (realpath(path, resolved) != NULL)
		return 0;
	if ((errno != ENOTCONN && errno != ECONNABORTED) || realpath(copy, parent) == NULL)
		return rfs_err_set(err, -errno, "cannot use the mountpoint %s: %s", path,
		                   strerror(errno));
	(void)snprintf(copy, sizeof(copy), "%s", path);
	if (snprintf(resolved, MOUNTPOINT_PATH_MAX, "%s/%s", strcmp(parent, "/") == 0 ? "" : parent,
	             basename(copy)) >= MOUNTPOINT_PATH_MAX)
		return rfs_err_set(err, -ENAMETOOLONG, "the mountpoint's path is too long");
	return 0;
}

/* Whether a mount is dead: its process has ended. A running raftfs always answers for .raft. */
static bool is_dead_mount(const char *path)
{
	char inside[MOUNTPOINT_PATH_MAX + 8];
	struct stat st;

	(void)snprintf(inside, sizeof(inside), "%s/.raft", path);
	return stat(inside, &st) != 0 && (errno == ENOTCONN || errno == ECONNABORTED);
}

static int refuse_second_mount(const char *path, struct rfs_err *err)
{
	return rfs_err_set(err, -EBUSY, "%s: another raftfs is mounted there; unmount it first: %s",
	                   path, SHELL_LINE("umount", shell_path(path).text).text);
}

int mountpoint_unmount_dead(const char *path, bool keeps_one, struct rfs_err *err)
{
	for (int i = 0; i < DEAD_STACK_MAX && is_raftfs_mount(path); i++) {
		int id = mountpoint_id(path), rc;

		if (!is_dead_mount(path))
			return refuse_second_mount(path, err);
		if (keeps_one && mountpoint_covered_id(path) < 0)
			break;
		rc = mountpoint_detach(path, id);
		if (rc != 0)
			return rfs_err_set(err, rc,
			                   "%s: cannot unmount the mount of a raftfs process that "
			                   "has ended: %s",
			                   path, rfs_strerror(rc));
	}
	return is_raftfs_mount(path);
}

/* Descriptor of the mountpoint. raftfs locks it from the first check until the mount exists,
 * because two raftfs could otherwise mount on top of each other. */
static int mountpoint_lock = -1;

static int lock_mountpoint(const char *path, struct rfs_err *err)
{
	if (is_raftfs_mount(path))
		return 0; /* no lock: open(2) of a mounted raftfs could hang */
	mountpoint_lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	/* Continue without a lock if the mountpoint's file system does not support flock(2). */
	if (mountpoint_lock >= 0 && flock(mountpoint_lock, LOCK_EX | LOCK_NB) != 0 &&
	    errno == EWOULDBLOCK)
		return rfs_err_set(err, -EBUSY, "%s: another raftfs is being mounted there", path);
	return 0;
}

void mountpoint_is_mounted(void)
{
	if (mountpoint_lock >= 0)
		(void)close(mountpoint_lock);
	mountpoint_lock = -1;
}

int mountpoint_prepare(const char *path, char resolved[MOUNTPOINT_PATH_MAX], struct rfs_err *err)
{
	char names[DIR_SUMMARY_BYTES];
	struct stat st;
	int rc = resolve_path(path, resolved, err);

	if (rc == -ENOENT && path[0] != '\0' && lstat(path, &st) != 0)
		return rfs_err_set(err, rc, "cannot use the mountpoint %s: %s. To create it: %s",
		                   path, strerror(ENOENT),
		                   SHELL_LINE("mkdir", "-p", shell_path(path).text).text);
	if (rc == 0)
		rc = lock_mountpoint(resolved, err);
	if (rc != 0)
		return rc;
	if (is_raftfs_mount(resolved))
		return is_dead_mount(resolved) ? 0 : refuse_second_mount(resolved, err);
	if (stat(resolved, &st) != 0)
		return rfs_err_set(err, -errno, "cannot use the mountpoint %s: %s", path,
		                   strerror(errno));
	if (!S_ISDIR(st.st_mode))
		return rfs_err_set(err, -ENOTDIR, "mountpoint %s is not a directory", path);
	if (dir_summary_read(AT_FDCWD, resolved, names))
		log_warn("the mount at %s hides local files, which are not in the cluster: %s",
		         resolved, names);
	return 0;
}
