/* Detects the locks that an administrator has broken, and reports all lost locks to the nodes.
 *
 * The nodes do not notify a mount of `raftctl lock break`. So for each lock that is held for a long time, the mount
 * regularly asks the leader whether the lock still exists. Such a query is called a *probe*, and is a read.
 *
 * Probes only report a loss early (lost_locks.h). The nodes check the fence of each change anyway (fencing.h). */
#ifndef RFS_FUSE_LOCK_PROBES_H
#define RFS_FUSE_LOCK_PROBES_H

#include "../state/mount_state.h"

/* Ask the leader whether this mount's locks still exist. Skip the locks that were checked recently. Also update the
 * list of lost locks (lost_locks.h), which the mount reports to the nodes. Call this when MOUNT_TIMER_LOCKS expires.
 * That timer runs while the mount holds locks.
 *
 * With the default session timeout, the mount notices a broken lock within 5 seconds, plus a second for each 32 of its
 * locks. It notices at once if any program changes a file. If the holder unlocks before either happens, the mount logs
 * nothing. */
void lock_probes_on_timer(struct mount *m);
void lock_probes_cancel(struct mount *m);

#endif
