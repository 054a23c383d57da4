/* Replaces the running raftfs by the installed one. */
#ifndef RFS_RAFTCTL_HOST_HOST_HANDOVER_H
#define RFS_RAFTCTL_HOST_HOST_HANDOVER_H

#include "host.h"

enum host_mount_plan {
	HOST_MOUNT_HAND_OVER, /* programs only notice a pause */
	HOST_MOUNT_AGAIN,     /* programs lose their open files and locks */
	HOST_MOUNT_START,     /* no raftfs runs */
};

/* Find out how the mount can be replaced. Changes nothing. If programs would lose locks, waits for
 * their release, and then fails with -EBUSY, unless `force` is set. */
int host_plan_mount(const struct host *h, bool force, enum host_mount_plan *plan,
                    struct rfs_err *err);
/* Replace the mount, and wait until the new one answers. The empty directory is never visible. */
int host_replace_mount(const struct host *h, bool force, enum host_mount_plan plan,
                       struct rfs_err *err);

#endif
