/* Waits until DIR's volume is mounted. Files that sync wrote earlier would stay on the disk below the mount point. */
#ifndef RFS_RAFTCTL_SYNC_VOLUME_H
#define RFS_RAFTCTL_SYNC_VOLUME_H

#include <limits.h>
#include "options.h"

struct volume {
	/* The last mount point on the way to DIR, or "". The next call expects it, even if nothing configures it. */
	char mount_point[PATH_MAX];
};

/* Writes nothing. Before a wait, it closes the connection, so that the cluster sees the host as down. --once and
 * --prepare wait for --timeout, or as boot.h says. Error: -ENODEV, also after a signal. */
int volume_wait(struct volume *v, struct ctl *ctl, const struct sync_options *o,
                struct rfs_err *err);

#endif
