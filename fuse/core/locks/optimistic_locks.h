/* An optimistic lock is a shared lock that the mount grants itself (optimistic_grant.h). The mount does that if the
 * cluster has no quorum, or if the mount may only read the file. No writer waits for such a lock. Instead, the lock is
 * tied to one version of the file, and its holder never reads another version (Kung and Robinson, 1981).
 *
 * For a flock(2) lock, the mount keeps a copy of that version if it has at most FS_READ_BYTES_MAX. Without a copy, the
 * holder's reads fail with ESTALE after a change. For an fcntl(2) lock, the mount keeps no copy. Databases use such a
 * lock for their journal too, and an old database combined with a new journal would give wrong results.
 *
 * A request is attributed to the lock's holder in these cases:
 *   - It uses the open file through which the lock was taken.
 *   - It comes from the process that took the lock or opened that file, or from a descendant.
 *
 * The holder cannot change the file. These functions send no requests. */
#ifndef RFS_FUSE_OPTIMISTIC_LOCKS_H
#define RFS_FUSE_OPTIMISTIC_LOCKS_H

#include "../state/mount_state.h"

#define OPTIMISTIC_LOCKS_MAX 8192u /* limit for the locks on one inode */

/* A shared lock that the mount has granted itself. The locks of one owner on a file do not overlap, and are all tied to
 * the same version of the file. */
struct optimistic_lock {
	uint64_t owner; /* The kernel's id for the process or open file that has the lock. */
	bool bytes;
	pid_t pid;
	struct file *file;
	uint64_t start, end; /* the locked range of bytes, excluding `end` */
	uint64_t version, size;
	int64_t mtime_ns;
	/* The contents of the locked version, or empty if they are not kept. */
	struct buf copy;
	struct optimistic_lock *prev, *next; /* in inode->optimistic_locks, the newest first */
};

/* Returns one of the optimistic locks that op->lock_owner holds on `i`, or NULL. `op` is a LOCK, UNLOCK or
 * LOCK_TEST. */
const struct optimistic_lock *optimistic_find(const struct inode *i, const struct fs_op *op);

/* Grant the LOCK `op` to thread `tid`, and tie it to the version of the file in `file`. `file` is the result of a
 * GETATTR, or of a READ at offset 0. Returns -ENOLCK if the inode has too many locks. */
[[nodiscard]] int optimistic_add(struct mount *m, struct file *f, pid_t tid, const struct fs_op *op,
                                 const struct fs_result *file);
/* After a handover: add a lock that the previous raftfs process has granted. It becomes the oldest lock
 * of its inode. */
void optimistic_restore(struct mount *m, const struct optimistic_lock *saved, struct fs_str copy);

/* Release what the owner of `op` has locked in the range of `op`. */
void optimistic_unlock(struct mount *m, struct inode *i, const struct fs_op *op);
/* Release the locks that were taken through `f`. */
void optimistic_end_file(struct mount *m, const struct file *f);

/* Whether the caller of `r` holds an optimistic lock on r->inode. */
bool optimistic_is_holder(const struct request *r);

/* Whether a lock of the inode is tied to another version than this one. */
bool optimistic_has_other_version(const struct inode *i, uint64_t version);

/* If the caller of `r` holds a lock and `res` has another version of the file, replace `res` by the
 * locked version. `res` then borrows from the lock. Returns false if the mount cannot show that version. */
bool optimistic_show_version(const struct request *r, struct fs_result *res);

#endif
