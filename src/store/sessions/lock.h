/* Grants and releases file locks, and queues the requests that must wait. lock.c states the rules. */
#ifndef RFS_STORE_SESSIONS_LOCK_H
#define RFS_STORE_SESSIONS_LOCK_H

#include "lock_table.h"

/* Whether two locks have the same owner, and are both on byte ranges or both on whole files. */
bool lock_same_owner(const struct record_lock *a, const struct record_lock *b);
/* Returns the held lock that conflicts with the request `ask`, or NULL if there is none. If several locks conflict,
 * returns the one with the lowest offset. */
const struct lock *lock_blocker(const struct lock_file *f, const struct record_lock *ask);

/* Whether the session has a cover of the file (FS_F_COVER), even a suspended one. */
bool lock_has_cover(const struct lock_file *f, uint64_t session);

/* Whether a session other than that of `ask` has mapped the file into memory and holds a byte-range lock on it. */
bool lock_is_mapped_by_other(struct store *s, const struct lock_file *f,
                             const struct record_lock *ask);
/* Execute FS_OP_LOCK_MAP: record that `session` has mapped a file on which it holds a byte-range lock. Returns -ENOLCK
 * if another session has done the same first. */
[[nodiscard]] int lock_map(struct store *s, const struct lock_file *f, uint64_t session);

/* Grant the lock request `ask`. If that is impossible and `wait` is set, queue the request. Returns 0, RFS_EWAITING,
 * -EAGAIN, -EDEADLK or -ENOLCK, as the operation LOCK does. If a flock(2) lock cannot be converted immediately, the old
 * lock is released, even if the result is -EAGAIN. */
[[nodiscard]] int lock_ask(struct store *s, struct lock_file *f, struct record_lock *ask, bool wait,
                           struct fs_result *res);
/* lock_give_up() unlocks a range of a file. lock_cancel() cancels the waiting request `l`. lock_break() removes all
 * locks on a file, and returns their number. Each then grants the waiting requests that have become possible. */
void lock_give_up(struct store *s, struct lock_file *f, struct record_lock range);
void lock_cancel(struct store *s, struct lock_file *f, struct lock *l);
uint64_t lock_break(struct store *s, struct lock_file *f);
/* Remove all locks and lock requests of a session. Then grant requests that waited for them. */
void store_locks_end_session(struct store *s, uint64_t session);
/* The same, but the session keeps its held locks as suspended ones, until another session gets a conflicting lock. */
void store_locks_suspend_session(struct store *s, uint64_t session);
/* Let the session `heir` hold the locks of `suspended`, which was suspended by the entry `since`. The locks of files that
 * have changed since then end instead. */
void store_locks_inherit(struct store *s, uint64_t suspended, raft_index since, uint64_t heir);

/* For store_verify(): check that no held locks conflict, and that no waiting request could be granted. */
[[nodiscard]] int store_locks_verify(struct store *s);

#endif
