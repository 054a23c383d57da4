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

/* client_interrupt_lock() and client_abandon_lock() */
void lock_interrupt(struct session *s, struct client_req *r);
void lock_abandon(struct session *s, struct client_req *r);
/* Call this before any request ends without a result. A lock request may have reached the queue, where
 * it would later get a lock that is never released. */
void lock_withdraw(struct session *s, const struct client_req *r);

/* Handle the reply that a lock is not free. `asked`: log index of the lock request. */
void lock_queued(struct session *s, struct client_req *r, struct link *l, uint64_t asked);
/* The next two may call the callback of the lock request. */

/* Handle the reply that a node has neither this lock nor the request for it any more. */
void lock_gone(struct client_req *r);
/* A node has answered `r` with success while its LOCK_CANCEL has no reply yet. */
void lock_granted_while_cancelling(struct client_req *r, uint64_t token);
/* Handle the result `err` of the LOCK_CANCEL that was sent for this lock request. */
void lock_cancel_ended(struct client_req *r, int err);

#endif
