/* Orders raftfs-sync-prepare@NAME.service after the mounts at run time. A line After= cannot do that: it forms a cycle if
 * NAME.service starts before the mounts. Outside of that unit, these functions do nothing, and return false. */
#ifndef RFS_RAFTCTL_SYNC_BOOT_H
#define RFS_RAFTCTL_SYNC_BOOT_H

#include "../core/ctl.h"

/* Whether `unit` cannot start until this process has ended. */
bool boot_is_blocking(struct ctl *ctl, const char *unit);
/* Wait while `unit` is starting, unless boot_is_blocking(). The wait ends at `end_ms`, except if the service waits for
 * `unit` anyway. */
void boot_wait_for_unit(struct ctl *ctl, const char *unit, uint64_t end_ms);
/* Wait in that way for a writable root, and for the local file systems. */
void boot_wait_for_file_systems(struct ctl *ctl);

#endif
