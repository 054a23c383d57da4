/* The table of the reads that cluster_send_ahead() has sent. Only cluster.c uses it. */
#ifndef RFS_CLUSTER_AHEAD_H
#define RFS_CLUSTER_AHEAD_H

#include "call.h"

/* A read that was sent before its result is needed. The reads form a hash table, which is represented by a pointer to
 * its first read (NULL: empty). */
struct early_read;

/* Send the read `op` early, and add it to the table *all. Does nothing if the table is full or already has an identical
 * read. */
void ahead_send(struct early_read **all, struct client *client, const struct fs_op *op);
/* If ahead_send() has already sent `op`, move the pending request or its reply to `call`, and return true. The timeout
 * `timeout_ms` counts from now, not from when the read was sent. */
bool ahead_take(struct early_read **all, const struct fs_op *op, uint64_t timeout_ms,
                struct cluster_call *call);
/* Returns the read that ahead_send() started for `op`, without removing it from the table. NULL: there is none. */
const struct cluster_call *ahead_peek(struct early_read *all, const struct fs_op *op);
void ahead_drop(struct early_read **all);

#endif
