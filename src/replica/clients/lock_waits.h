/* The clients that wait for a file lock. The state machine decides which session gets the lock
 * next. The leader remembers here which clients to notify.
 *
 * A LOCK request that must wait is answered twice: with RFS_EWAITING when its entry is applied, and
 * with the result when the lock is granted or the wait ends. A client that has lost its connection
 * connects again, perhaps to a new leader, and sends LOCK_AWAIT to continue waiting. */
#ifndef RFS_REPLICA_LOCK_WAITS_H
#define RFS_REPLICA_LOCK_WAITS_H

#include "client.h"

struct lock_waits;

struct lock_waits *lock_waits_new(struct core *core);
void lock_waits_free(struct lock_waits *lw); /* after lock_waits_fail_all() */

/* Call this when the LOCK request `cmd` was applied and must wait for the lock. Answers that the
 * client must wait, and notifies the client later. */
void lock_waits_add(struct lock_waits *lw, struct replica_client *c, uint64_t request,
                    const struct store_cmd *cmd, const struct fs_result *res);
/* Answer a LOCK_AWAIT request. The caller has called client_begin_request(). */
void lock_waits_await(struct lock_waits *lw, struct replica_client *c,
                      const struct wire_request *r);

/* The store reports that a lock was granted, or that a client's wait for one has ended. Tell the
 * clients that wait for it. */
void lock_waits_notify(struct lock_waits *lw, const struct store_lock_news *news);
void lock_waits_client_lost(struct lock_waits *lw, struct replica_client *c);
/* Send the error `code` to all clients that wait for a lock: this node stops leading, or stops. */
void lock_waits_fail_all(struct lock_waits *lw, int code);

#endif
