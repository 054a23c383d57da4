/* Grants a shared lock without the cluster: an optimistic lock (optimistic_locks.h). Its holder must not see a version
 * of the file that a writer has only half changed. Two reads rule that out:
 *   1. LOCK_TEST finds a log index at which no conflicting lock was held.
 *   2. A read of the file shows that it has not changed since that index.
 * If either check fails, the mount tries again, with pauses if the lock request is a blocking one. The nodes never
 * learn of the request, so it delays no writer. */
#ifndef RFS_FUSE_OPTIMISTIC_GRANT_H
#define RFS_FUSE_OPTIMISTIC_GRANT_H

#include "../state/mount_state.h"

/* Whether the mount must grant the shared LOCK `op` itself. It must if there is no quorum, if the mount has no write
 * access to the file, or if the lock's owner already holds an optimistic lock on the file. */
bool optimistic_is_needed(const struct mount *m, const struct file *f, const struct fs_op *op);

/* Start granting the shared LOCK `op` without the cluster, and reply to `req` when that is done. If the cluster becomes
 * able to grant the lock while the request waits, the request is passed to `restart` instead. */
void optimistic_grant(fuse_req_t req, struct file *f, const struct fs_op *op, lock_starter restart);

#endif
