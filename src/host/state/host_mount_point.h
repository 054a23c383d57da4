/* The local directories on which the mounts of a host are mounted. These functions have time limits. */
#ifndef RFS_HOST_STATE_HOST_MOUNT_POINT_H
#define RFS_HOST_STATE_HOST_MOUNT_POINT_H

#include "host.h"

#define HOST_STATUS_VALUE_BYTES 64

/* Check that raftfs can be mounted at `path`. `advice` ends the message if the directory is in use. */
[[nodiscard]] int host_check_mount_point(const char *path, const char *advice, struct rfs_err *err);
/* Whether the mount points stay immutable until the host leaves, so that programs cannot write there while nothing is
 * mounted. That holds under systemd, and for a permanent host (host_permanent.h). */
bool host_keeps_mount_point_guarded(const struct host *h, const char *path);
/* Create the mount point, and make it immutable if host_keeps_mount_point_guarded(). */
[[nodiscard]] int host_create_mount_point(const struct host *h, const char *path,
                                          struct rfs_err *err);
/* Create all mount points. A failure with a further mount is only a warning. */
[[nodiscard]] int host_create_mount_points(const struct host *h, struct rfs_err *err);
/* Undo host_create_mount_point(). */
void host_remove_mount_point(const struct host *h, const char *path);
/* Make the mount point immutable, unless something is mounted on it. Prints a warning if that fails. */
void host_guard_mount_point(const struct host *h, const char *path);
void host_unguard_mount_point(const char *path);

/* Returns 0 if raftfs serves the mount point, -ENOTCONN if raftfs has died, -ETIMEDOUT if it does not respond, -ENOENT
 * if nothing is mounted, or another -errno. */
[[nodiscard]] int host_probe_mount(const char *path);
/* Get the value of the line "KEY: VALUE" in the mount's .raft/status. Errors: as host_probe_mount(), and -ENODATA if
 * there is no such line. */
int host_read_mount_status(const char *path, const char *key, char value[HOST_STATUS_VALUE_BYTES]);
/* Whether the mount reaches a leader, and so neither waits nor serves stale reads. */
bool host_mount_is_fresh(const char *path);
/* Begin to list the top directory of the mount, which needs the cluster. Returns 0 or -errno. A service stays mounted
 * if the directory of its subdir= or the point of its at= is missing, and this call then fails. */
[[nodiscard]] int host_try_listing(const char *path, uint64_t timeout_ms);
/* Unmount the mounts at `path` whose raftfs process has died. */
void host_detach_dead_mount(const char *path);

#endif
