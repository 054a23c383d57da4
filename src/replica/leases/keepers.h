/* Protects the flock(2) locks that a mount may have given to a process without a log entry
 * (docs/internals/leases.md, rule 13). After an UNLOCK, a mount may keep the lock in order to grant it again by
 * itself. That mount is the lock's *keeper*.
 *
 * The end of a cache lease only stops a keeper from giving the lock out again. A process may still hold it. So the
 * keeper is *in doubt* until it has reported to the leader or its session has ended. If another session asks for
 * the lock meanwhile, the leader reserves the lock for the keeper with a log entry. The request then waits or
 * fails as it does for any held lock. */
#ifndef RFS_REPLICA_KEEPERS_H
#define RFS_REPLICA_KEEPERS_H

#include "../core/core.h"

struct keepers;

struct keepers *keepers_new(struct core *core);
void keepers_free(struct keepers *ks); /* after keepers_clear() */

/* Call this once the leader has called keepers_doubt() for all sessions that have not reported in its term. */
void keepers_begin(struct keepers *ks);
void keepers_clear(struct keepers *ks); /* this node no longer leads */

/* Mark the session as in doubt: its mount may hold locks that the log does not show. The doubt ends when the mount
 * reports a later epoch of its cache lease than `epoch`, or confirms the message `serial` of this epoch. */
void keepers_doubt(struct keepers *ks, uint64_t session, uint64_t epoch, uint64_t serial);
/* Call this for each report that is for this leader and its term. */
void keepers_take_report(struct keepers *ks, const struct wire_lease *report);
bool keepers_have_doubts(const struct keepers *ks);

/* Whether `session` may lock or unlock the file `ino`, or break its locks, after the leader has revoked the
 * keeper's right to grant the lock. If not, ask again when keepers_progress() has grown. */
bool keepers_allow(struct keepers *ks, uint64_t session, enum fs_op_kind kind, uint64_t ino);
uint64_t keepers_progress(const struct keepers *ks);

/* Get the next FS_OP_LOCK_RESERVE. The caller must add it to the next proposal at once. */
bool keepers_next_change(struct keepers *ks, struct fs_op *op);
bool keepers_have_work(const struct keepers *ks); /* for keepers_next_change() */
void keepers_note_applied(struct keepers *ks, const struct fs_op *op);
/* Call this regularly. It notices ended sessions, and repeats changes whose proposal has failed. */
void keepers_check(struct keepers *ks);

#endif
