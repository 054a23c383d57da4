/* The locks that processes hold through this mount. The nodes grant locks. The mount remembers
 * them, because changes of locked files depend on them:
 *
 * A change through an open file with a lock carries the lock's token. So does every other change of
 * that file by a process that took or opened the lock, or by its descendants, as in `flock FILE
 * COMMAND`. The nodes apply the change only if the lock is still held. When the mount's session
 * expires, it loses the locks that the next session does not inherit. Changes that depend on a lost
 * lock fail with ESTALE, until the lock is released or closed.
 *
 * read(2) depends on the same lock, because the next holder's changes may be unfinished. A version from a time at which
 * the lock certainly existed needs no check. A newer version is read again with the token.
 *
 * A process may unlock while another thread or child still writes. Such a write must not fail, so
 * tokens and unlocking never overlap:
 *   - An UNLOCK is sent only after all changes with the token of that lock have ended. The same
 *     holds for a LOCK that converts a flock(2) lock.
 *   - While such an UNLOCK or LOCK has no reply, changes depend only on the session.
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
void held_lock_remove(struct inode *i, struct held_lock *l);
/* Whether the nodes must have `l` unless it was broken: its session lives, and no request is about to end it. */
bool held_lock_is_settled(const struct held_lock *l);

/* The nodes have granted the LOCK `op` with `token`. Remove its bytes from l->ranges; the caller adds them once the
 * program has them. If the owner holds other bytes too, the older token stays. It is invalid if `raftctl lock break` has
 * removed those bytes, whereas the new token would let the owner read and write them. */
void held_lock_take_token(struct held_lock *l, const struct fs_op *op, uint64_t token);

/* Record that UNLOCK `op` was applied at log index `index`, and that its owner has no lock left. */
void held_lock_note_unlocked(struct inode *i, const struct fs_op *op, uint64_t index);

/* These two ignore a lock that only waits for the reply to its UNLOCK. */
bool locks_has_exclusive_flock(const struct inode *i);
bool locks_owner_has_exclusive(const struct inode *i, const struct fs_op *op);

/* `r` has ended. If it was a change with the token of a lock, `res` may show that this lock is held, or that it is lost. */
void locks_note_token_result(const struct request *r, const struct fs_result *res);

/* The client's session has expired. Mark all locks as lost, except those with `has_survived`. Set LOSS_OF_LOCK in the
 * requests that wait for the end of the outage, and whose callers may rely on such a lock. */
void locks_lose_all(struct mount *m);

/* The same for one lock. `l` may be freed. */
void held_lock_lose(struct mount *m, struct held_lock *l);

/* The lost lock `l` is unlocked or closed. Only pending truncations still depend on it. Takes `l`. */
void held_lock_give_up(const struct mount *m, struct held_lock *l);

/* Whether `tid` or one of its ancestors has just lost a lock, while calls were waiting. The thread's call may have
 * waited at its path, or in the kernel behind another call, so it counts as one that has waited. */
bool locks_may_have_queued_under_lost_lock(const struct mount *m, pid_t tid);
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

/* `f` was opened with O_TRUNC. Remember the lock on which its truncation depends, if there is one. */
void locks_note_truncation(const struct mount *m, struct file *f);
/* Whether `op` is an UNLOCK of that lock. */
bool locks_ends_lock_of_truncation(const struct fs_op *op, const struct file *f);

/* Add the token of the lock on which `op` depends to `op`. 0, or -ESTALE: the lock is lost. */
int locks_add_token(struct request *r, struct fs_op *op);

/* Whether `r` (LOCK, UNLOCK or LOCK_TEST) must wait for other requests before it is sent. */
bool locks_must_wait(const struct request *r);

/* Whether `r` is a LOCK that failed because the session ended, and can be sent again. */
bool locks_can_retry(const struct request *r);

/* Whether `r` is an UNLOCK of the mount itself: after close(2), or to repeat a failed UNLOCK. */
bool locks_is_own_unlock(const struct request *r);
/* Whether such a request for the UNLOCK `op` has not ended. */
bool locks_has_own_unlock(const struct inode *i, const struct fs_op *op);

#endif
