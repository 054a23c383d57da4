/* Operations on files and keys. Commands use the asynchronous client as if it were synchronous:
 * ctl_start() sends an operation, and ctl_wait() runs the event loop until the answer arrives.
 * Several operations can be in progress. */
#ifndef RFS_RAFTCTL_KEYS_CALL_H
#define RFS_RAFTCTL_KEYS_CALL_H

#include "../core/ctl.h"

/* One operation in the cluster. When it is `done`, `result` is the answer. */
struct ctl_call {
	bool done;
	struct client_req *req;  /* while the operation is in progress */
	struct fs_result result; /* result.data points into `data` */
	struct buf data;
};

void ctl_start(struct ctl *ctl, struct ctl_call *call, const struct fs_op *op);
/* Wait for the answer to an operation, and return its result.err. If all nodes refuse the
 * connection, returns RFS_EIDENTITY or RFS_EVERSION before the timeout. */
int ctl_wait(struct ctl *ctl, struct ctl_call *call);
/* Start an operation with ctl_start(), and wait for its answer with ctl_wait(). */
int ctl_do(struct ctl *ctl, struct ctl_call *call, const struct fs_op *op);
/* Like ctl_do(), for an operation whose answer has no data. `result` may be NULL. */
int ctl_ask(struct ctl *ctl, const struct fs_op *op, struct fs_result *result);
/* Cancel the operation if it is in progress, and free the result. `call` may be all zero. */
void ctl_call_end(struct ctl_call *call);

/* Returns 0 if `text` is a valid key. Otherwise prints an error and returns an exit code. */
int ctl_check_key(const struct ctl *ctl, const char *text);
/* Like ctl_check_key(), but also refuses the reserved keys below .raft. */
int ctl_check_new_key(const struct ctl *ctl, const char *text);

#endif
