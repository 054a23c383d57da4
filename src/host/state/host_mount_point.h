/* The local directory on which raftfs is mounted. */
#ifndef RFS_HOST_STATE_HOST_MOUNT_POINT_H
#define RFS_HOST_STATE_HOST_MOUNT_POINT_H

#include "host.h"

int host_check_mount_point(const struct host *h, struct rfs_err *err);
/* Whether the mount point stays immutable until the host leaves, so that programs cannot write there while nothing is
 * mounted. That holds under systemd, and for a permanent host (host_permanent.h). */
bool host_keeps_mount_point_guarded(const struct host *h);
/* Create the mount point, and make it immutable if host_keeps_mount_point_guarded(). */
int host_create_mount_point(const struct host *h, struct rfs_err *err);
void host_remove_mount_point(const struct host *h);
/* Make the mount point immutable, unless something is mounted on it. Prints a warning if that fails. */
void host_guard_mount_point(const struct host *h);
void host_unguard_mount_point(const struct host *h);

/* Returns 0 if raftfs serves the mount point, -ENOTCONN if raftfs has died, -ETIMEDOUT if it does not respond, -ENOENT
 * if nothing is mounted, or another -errno. */
int host_probe_mount(const struct host *h);
/* Whether raftfs serves the mount point with current data, and not with possibly outdated (stale) reads. */
bool host_mount_is_fresh(const struct host *h);
/* Unmount the mounts at this host's mount point whose raftfs process has died. */
void host_detach_dead_mount(const struct host *h);

#endif
