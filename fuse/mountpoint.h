/* The mountpoint: checks before mounting, and unmounting. These functions can block in the kernel,
 * but none of them sends a request that a live raftfs would have to forward to its cluster.
 *
 * A *dead mount* is one whose process has ended: all calls in it fail with ENOTCONN. Unmounting it
 * would uncover the empty local directory, so the next raftfs mounts on top of it. At most one dead
 * mount stays below a live one, and raftfs unmounts it after its own mount. Rejected:
 * MOVE_MOUNT_BENEATH, because it needs Linux 6.5. */
#ifndef RFS_FUSE_MOUNTPOINT_H
#define RFS_FUSE_MOUNTPOINT_H

#include "../src/base/err.h"

#define MOUNTPOINT_PATH_MAX 4096

/* Check that raftfs can mount at `path`, and write its absolute path to `resolved`.
 * Logs a warning if the mount would hide files.
 * Errors: -EBUSY (another raftfs is mounted there), and others. */
[[nodiscard]] int mountpoint_prepare(const char *path, char resolved[MOUNTPOINT_PATH_MAX],
                                     struct rfs_err *err);
/* Unlock the mountpoint after mounting. Until then no other raftfs can mount there. */
void mountpoint_is_mounted(void);

/* Unmount the dead mounts at `path`; if `keeps_one`, all but the lowest. Returns 1 if a dead mount
 * remains, 0 if none does, -EBUSY if a live raftfs is mounted there, or another -errno. */
[[nodiscard]] int mountpoint_unmount_dead(const char *path, bool keeps_one, struct rfs_err *err);
/* The id of the mount of raftfs that the topmost one at `path` covers; -1: there is none. */
[[nodiscard]] int mountpoint_covered_id(const char *path);

/* Unmount the topmost mount at `path`, if its id is `mount_id` (-1: any). Its open files can be
 * used until they are closed. 0 or -errno. Thread: any. */
[[nodiscard]] int mountpoint_detach(const char *path, int mount_id);

/* The id of the mount that contains `path` (/proc/self/mountinfo); -1: unknown. Thread: any. */
[[nodiscard]] int mountpoint_id(const char *path);

#endif
