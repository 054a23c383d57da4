/* Turns optimistic locks (optimistic_locks.h) into real ones after an outage. The mount asks the cluster for the same
 * shared lock, and then for the version of the file. If the file has not changed, it is as if the holder had always had
 * the real lock, so it may go on to write. Otherwise the lock stays optimistic for good.
 *
 * Meanwhile the holder's changes and further locks wait (optimistic_awaits_upgrade()). */
#ifndef RFS_FUSE_LOCK_UPGRADES_H
#define RFS_FUSE_LOCK_UPGRADES_H

#include "../state/mount_state.h"

/* Begin the upgrades that are possible now. Call this when MOUNT_TIMER_LOCKS expires. */
void lock_upgrades_start(struct mount *m);

#endif
