/* Finds the locks that an administrator has broken, and reports all lost locks to the nodes.
 *
 * The nodes do not notify a mount of `raftctl lock break`. So the mount regularly asks the leader about each lock that
 * is held for long. Such a *probe* is a read. Its result only feeds the reports of lost_locks.h: the nodes reject the
 * writes under a broken lock by their fencing token. */
#ifndef RFS_FUSE_LOCK_PROBES_H
#define RFS_FUSE_LOCK_PROBES_H

#include "../state/mount_state.h"

/* Handles MOUNT_TIMER_LOCKS, which runs while the mount has locks. */
void lock_probes_on_timer(struct mount *m);
void lock_probes_cancel(struct mount *m);

#endif
