/* Keeps backups off the root disk while the disk that should hold them is not mounted. These functions access the
 * backup directory, so they can block. */
#ifndef RFS_BACKUP_BACKUP_VOLUME_H
#define RFS_BACKUP_BACKUP_VOLUME_H

#include "backup_plan.h"

/* Set plan->volume to the mount point on which plan->dir is now. */
void backup_volume_note(struct backup_plan *plan);
/* Fail with -ENOMEDIUM unless plan->volume, and each mount point that /etc/fstab has above plan->dir, is mounted. */
[[nodiscard]] int backup_volume_check(const struct backup_plan *plan, struct rfs_err *err);

#endif
