/* The local directory on which raftfs is mounted. */
#ifndef RFS_RAFTCTL_HOST_HOST_MOUNT_POINT_H
#define RFS_RAFTCTL_HOST_HOST_MOUNT_POINT_H

#include "host.h"

int host_check_mount_point(const struct host *h, struct rfs_err *err);
/* Create the mount point. With services, also make it immutable. */
int host_create_mount_point(const struct host *h, struct rfs_err *err);
void host_remove_mount_point(const struct host *h);
/* Not even root can create files in an immutable directory. Returns 0 or -errno. */
int host_set_immutable(int dir_fd, bool immutable);
/* Returns 0 if raftfs serves the mount point, -ENOTCONN if raftfs has died, or another -errno. */
int host_probe_mount(const struct host *h);
/* Unmount the mount of a raftfs that has died. Returns whether there was one. */
bool host_detach_dead_mount(const struct host *h);

#endif
