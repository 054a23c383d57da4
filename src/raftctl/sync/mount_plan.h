/* Finds out from /etc/fstab and from systemd where volumes should be mounted. */
#ifndef RFS_RAFTCTL_SYNC_MOUNT_PLAN_H
#define RFS_RAFTCTL_SYNC_MOUNT_PLAN_H

#include "../core/ctl.h"

enum mount_plan {
	MOUNT_PLAN_NONE,
	MOUNT_PLAN_MANUAL, /* noauto, or a unit of the administrator that nothing starts */
	MOUNT_PLAN_AUTOMATIC,
};

/* `path` is canonical, and nothing is mounted there. */
enum mount_plan mount_plan_find(struct ctl *ctl, const char *path);

#endif
