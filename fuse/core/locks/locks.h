/* The locks that processes hold through this mount. The nodes grant locks. The mount remembers them, because a
 * program that loses one must be stopped (fencing.h).
 *
 * A lock is lost if the next session does not inherit it after an outage, if an administrator breaks it, or if the nodes
 * refuse its claim. The mount keeps a lost lock until its program unlocks or closes the file.
 *
 * A read can get the next holder's unfinished changes before the mount knows of the loss. A version from a time at which
 * the lock certainly existed needs no check. A newer version is read again with the lock's token.
 *
 * After close(2) has returned, an UNLOCK may still be under way. Later lock requests for that inode
 * wait for its reply. So this mount never reports a lock whose last descriptor was closed here.
 *
 * flock(2) locks belong to the open file and end with it. fcntl(2) locks belong to a process, and
 * end when it closes any descriptor of the inode; the kernel reports that with FLUSH. F_OFD_SETLK
 * locks look like locks of a process, but end only with their open file.
 *
 * These functions only decide and remember. ops_lock.c sends LOCK and UNLOCK. For shared locks
 * that the nodes cannot grant, see optimistic_locks.h. */
#ifndef RFS_FUSE_LOCKS_H
#define RFS_FUSE_LOCKS_H

#include "held_lock.h"
#include "../../../src/model/lock_ranges.h"

static inline bool lock_op_is_of_bytes(const struct fs_op *op)
{
	return (op->flags & FS_F_LOCK_BYTES) != 0;
}

struct held_lock *held_lock_find(const struct inode *i, uint64_t owner, bool bytes); /* or NULL */
struct held_lock *held_lock_find_or_add(struct file *f, uint64_t owner, bool bytes);
void held_lock_remove(struct mount *m, struct held_lock *l);
/* The program has unlocked the bytes from `start` up to `end`. */
void held_lock_release(const struct mount *m, struct held_lock *l, uint64_t start, uint64_t end);
/* Whether the nodes must have `l` unless it was broken: its session lives, and no request is about to end it. */
bool held_lock_is_settled(const struct held_lock *l);

/* The nodes have granted the LOCK `op` with `token`. Remove its bytes from l->ranges; the caller adds them once the
 * program has them. If the owner holds other bytes too, the older token stays. It is invalid if `raftctl lock break` has
 * removed those bytes, whereas the new token would let the owner read them. */
void held_lock_take_token(struct held_lock *l, const struct fs_op *op, uint64_t token);

/* Record that UNLOCK `op` was applied at log index `index`, and that its owner has no lock left. */
void held_lock_note_unlocked(struct mount *m, struct inode *i, const struct fs_op *op, uint64_t index);

/* Whether a lock was last taken through `f`. */
bool locks_has_lock_of_file(const struct file *f);
/* These two ignore a lock that only waits for the reply to its UNLOCK. */
bool locks_has_exclusive_flock(const struct inode *i);
bool locks_owner_has_exclusive(const struct inode *i, const struct fs_op *op);

/* The client's session has expired. Mark all locks as lost, except those with `has_survived`. */
void locks_lose_all(struct mount *m);
/* The nodes no longer have `l`, although the session lives. */
void held_lock_lose(struct mount *m, struct held_lock *l);
/* After a handover: `l` was lost before. */
void held_lock_restore_loss(struct mount *m, struct held_lock *l);
/* The lost lock `l` is unlocked or closed. Only pending truncations still depend on it. Takes `l`. */
void held_lock_give_up(struct mount *m, struct held_lock *l);

/* The nodes have refused a change with RFS_ELOCKLOST and this result. Mark the broken locks as lost. */
void locks_note_breaks(struct mount *m, const struct fs_result *res);
/* Mark `l` as lost if it is older than the last known break of its file. The reply to its LOCK can arrive late. */
void held_lock_check_break(struct mount *m, struct held_lock *l);
/* The nodes have accepted the fence of a change of `i` at this log index, so all its locks still existed. */
void locks_confirm(const struct inode *i, uint64_t index);

/* The lock that the caller of the read `r` holds on the file that it reads, or NULL. */
const struct held_lock *locks_find_of_reader(const struct request *r);
/* The token of that lock; 0: there is none. */
uint64_t locks_token_of_reader(const struct request *r);

/* The lock of the caller of the read `r`, unless that lock is known to have existed at `version`; or NULL. */
const struct held_lock *locks_find_unconfirmed(const struct request *r, uint64_t version);
/* Let the READ `op` fail with RFS_EPRECONDITION if the nodes do not have `l` any more. */
void held_lock_fence_read(const struct mount *m, const struct held_lock *l, struct fs_op *op);
/* The nodes have answered such a read, and the file had this version. */
void locks_note_fenced_read(const struct request *r, uint64_t version);

/* Whether `r` (LOCK or LOCK_TEST) must wait until a closed file has been unlocked. */
bool locks_must_wait(const struct request *r);

/* Whether `r` is a LOCK that failed because the session ended, and can be sent again. */
bool locks_can_retry(const struct request *r);

/* Whether `r` is an UNLOCK of the mount itself: after close(2), or to repeat a failed UNLOCK. */
bool locks_is_own_unlock(const struct request *r);
/* Whether such a request for the UNLOCK `op` has not ended. */
bool locks_has_own_unlock(const struct inode *i, const struct fs_op *op);

#endif
