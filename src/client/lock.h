/* Requests that wait for a lock.
 *
 * If a lock is not free, the leader replies RFS_EWAITING at once, and sends the result on the same
 * connection when the wait ends. Until then, the request has no deadline, its missing result does
 * not mean that the leader has failed, and the nodes need not store its reply. After a change of
 * leader or a lost connection, the client sends LOCK_AWAIT to ask for the result (route.c).
 *
 * To stop waiting, the client sends LOCK_CANCEL, which is a log entry. The reply to it shows
 * whether the lock was granted first. */
#ifndef RFS_CLIENT_LOCK_H
#define RFS_CLIENT_LOCK_H

#include "session.h"

/* These two implement client_interrupt_lock() and client_abandon_lock(), which stop waiting for a lock. */
void lock_interrupt(struct session *s, struct client_req *r);
void lock_abandon(struct session *s, struct client_req *r);
/* Call this before any request ends without a result. If it is a lock request, this cancels it on the nodes. It may
 * have reached the lock's queue, and would otherwise get a lock that is never released. */
void lock_withdraw(struct session *s, const struct client_req *r);

/* Handle the reply that a lock is not free, and that the request now waits in its queue. `asked` is the log index of
 * the request. */
void lock_queued(struct session *s, struct client_req *r, struct link *l, uint64_t asked);
/* lock_gone() and lock_cancel_ended() may call the callback of the lock request. */

/* Handle the reply that the lock request `r` no longer holds the lock, and no longer waits in its queue. */
void lock_gone(struct client_req *r);
/* Handle a reply that grants the lock to `r` while the LOCK_CANCEL for `r` is unanswered. This only saves `token`: the
 * reply to LOCK_CANCEL decides how `r` ends. */
void lock_granted_while_cancelling(struct client_req *r, uint64_t token);
/* Handle the result `err` of the LOCK_CANCEL that was sent for this lock request. */
void lock_cancel_ended(struct client_req *r, int err);

#endif
