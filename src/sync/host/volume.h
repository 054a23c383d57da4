/* Makes `raftctl sync` wait until the volume that holds its local directory is mounted. If sync did not wait, it would
 * write its files to the disk underneath the mount point, and the volume would hide them once it is mounted. */
#ifndef RFS_SYNC_HOST_VOLUME_H
#define RFS_SYNC_HOST_VOLUME_H

#include <limits.h>
#include "request.h"

struct volume {
	/* The mount point of the volume that held the local directory when volume_wait() last succeeded, or "". If that
	 * volume is unmounted later, volume_wait() waits for it even if neither fstab nor a mount unit lists it. */
	char mount_point[PATH_MAX];
};

/* Wait until all volumes on the path to the local directory r->dir are mounted. Writes nothing to the disk. Before this
 * function waits, it closes the connection to the cluster, so that other hosts see this host as down.
 *
 * With --once or --prepare, the wait ends after --timeout; see boot_wait_for_unit() for an exception during the boot.
 * Returns -ENODEV on failure, or if a signal interrupts the wait. */
[[nodiscard]] int volume_wait(struct volume *v, const struct sync_caller *caller,
                              const struct sync_request *r, struct rfs_err *err);

#endif
