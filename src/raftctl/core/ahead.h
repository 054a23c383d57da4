/* Lets a command send independent reads together, although its code asks for them one after the other.
 *
 * ctl_send_ahead() sends a read now. The next ctl_start() of an equal operation takes over that request instead of
 * sending another one, so each answer is used at most once. A read that must show a later state than the answer to
 * another read must not be sent ahead of that answer. */
#ifndef RFS_RAFTCTL_CORE_AHEAD_H
#define RFS_RAFTCTL_CORE_AHEAD_H

#include "../../client/client.h"

struct early_read; /* a pointer to it is a table of reads; NULL: an empty one */

/* One operation in the cluster. When it is `done`, `result` is the answer. */
struct ctl_call {
	bool done;
	struct client_req *req;  /* set while the operation is in progress */
	struct fs_result result; /* result.data points into `data` */
	struct buf data;
};

/* Copy `r` and its data into the struct ctl_call at `call`. */
void ctl_call_finish(void *call, const struct fs_result *r);
/* Cancel the operation if it is in progress, and free the result. `call` may be all zero. */
void ctl_call_end(struct ctl_call *call);

/* Does nothing if an equal read, or too many others, have not been taken yet. */
void ahead_send(struct early_read **all, struct client *client, const struct fs_op *op);
/* If `op` was sent ahead, move its request or answer to `call`, and return true. Its timeout begins now. */
bool ahead_take(struct early_read **all, const struct fs_op *op, uint64_t timeout_ms,
                struct ctl_call *call);
const struct ctl_call *ahead_peek(struct early_read *all, const struct fs_op *op); /* or NULL */
void ahead_drop(struct early_read **all);

#endif
