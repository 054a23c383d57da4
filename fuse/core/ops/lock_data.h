/* A lock carries the data with it, as on NFS. The kernel keeps pages and the size of a file without asking the mount, so
 * the mount updates these when a lock passes between hosts:
 *   - Before an unlock, it writes back the pages that the holder may have changed.
 *   - After a grant, it removes the outdated pages of the locked file, and corrects the size at which the kernel
 *     believes that the next append begins. It does the same for the holder's other open files, if they have changed.
 *
 * While this host has fcntl(2) locks of a mapped file, no other host can lock that file (FS_F_MAPPED). So LMDB and
 * SQLite's WAL keep their pages. */
#ifndef RFS_FUSE_LOCK_DATA_H
#define RFS_FUSE_LOCK_DATA_H

#include "../locks/held_lock.h"

/* Whether the mapped file has another fcntl(2) lock than `ending`, which may be NULL. */
bool lock_data_stays_on_this_host(const struct inode *i, const struct held_lock *ending);

/* Begin to write back the pages of the holder of `l`. `ends`: the lock is about to end; otherwise it loses some bytes or
 * becomes shared. If this returns true, the caller must first wait with request_args.awaits_pages. `l` may be NULL. */
bool lock_data_write_back(struct mount *m, const struct held_lock *l, bool ends);

/* Reply to the LOCK `r`, which has succeeded. */
void lock_data_reply_to_grant(struct request *r);
/* The same after a handover, if the previous process has got the lock through `f`. */
void lock_data_continue_after_grant(fuse_req_t req, struct file *f);

#endif
