/* Determines from /etc/fstab and systemd's mount units whether a volume is supposed to be mounted at a path. */
#ifndef RFS_SYNC_HOST_MOUNT_PLAN_H
#define RFS_SYNC_HOST_MOUNT_PLAN_H

#include "../../cluster/local/connection.h"

enum mount_plan {
	MOUNT_PLAN_NONE,
	MOUNT_PLAN_MANUAL, /* noauto in fstab, or a mount unit in /etc that no other unit starts */
	MOUNT_PLAN_AUTOMATIC,
};

/* Returns whether and how a volume is configured to be mounted at `path`. `path` must be canonical, and nothing may be
 * mounted there yet. */
enum mount_plan mount_plan_find(struct connection *c, const char *path);

#endif
