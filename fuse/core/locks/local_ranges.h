/* The mount's part in the fcntl(2) locks that its client grants without the leader (src/client/caches/kept_ranges.h). To
 * the rest of the mount, they look like any other locks.
 *
 * If an outage keeps such a shared lock from entering the log, a writer may get the file. The lock is then lost. */
#ifndef RFS_FUSE_LOCAL_RANGES_H
#define RFS_FUSE_LOCAL_RANGES_H

#include "../state/mount_state.h"

/* Whether the nodes certainly have no lock of the owner of the request `r`, and no request for one. */
bool local_ranges_owner_is_new(const struct request *r);
/* Let an UNLOCK of bytes ask for the right to grant the owner's next locks.
 *
 * A mount without a cache lease does not get that right. Nor does a mount keep the right in these cases:
 * - Another host has asked for a conflicting lock within the last second.
 * - The file is mapped for writing.
 * - A program tests for a write lock with F_GETLK, as SQLite does in each query with journal_mode=PERSIST. */
void local_ranges_ask_for_right(const struct request *r, struct fs_op *op);

/* Whether the caller of the read `r` must not get the stale result `res`, because a writer may have overtaken its shared lock. */
bool local_ranges_hide(const struct request *r, const struct fs_result *res);

#endif
