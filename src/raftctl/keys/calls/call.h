/* Lets raftctl's commands send operations to the cluster and wait for the answers, although the client is asynchronous.
 * ctl_start() sends an operation, and ctl_wait() runs the event loop until the answer arrives. Several operations can
 * be in progress. */
#ifndef RFS_RAFTCTL_KEYS_CALL_H
#define RFS_RAFTCTL_KEYS_CALL_H

#include "../../core/ctl.h"

/* One operation in the cluster. When it is `done`, `result` is the answer. */
struct ctl_call {
	bool done;
	struct client_req *req;  /* set while the operation is in progress */
	struct fs_result result; /* result.data points into `data` */
	struct buf data;
};

void ctl_start(struct ctl *ctl, struct ctl_call *call, const struct fs_op *op);
/* Wait for the answer to an operation, and return its result.err. If all nodes refuse the connection, this returns
 * RFS_EIDENTITY or RFS_EVERSION without waiting for the timeout. */
int ctl_wait(struct ctl *ctl, struct ctl_call *call);
/* Start an operation with ctl_start(), and wait for its answer with ctl_wait(). */
int ctl_do(struct ctl *ctl, struct ctl_call *call, const struct fs_op *op);
/* Like ctl_do(), but the caller frees nothing. result->data is valid until the next ctl_ask(); note that
 * most functions that use the cluster call ctl_ask(). `result` may be NULL. */
int ctl_ask(struct ctl *ctl, const struct fs_op *op, struct fs_result *result);
/* Call ctl_ask(), and set up the reader `data` for the data of the answer. After an error, the reader is empty. */
int ctl_ask_data(struct ctl *ctl, const struct fs_op *op, struct reader *data);
/* Cancel the operation if it is in progress, and free the result. `call` may be all zero. */
void ctl_call_end(struct ctl_call *call);

/* Reads the answer to a query of the history (FS_OP_PAST_*) page by page. Set `op`, and leave the rest zero. */
struct ctl_pages {
	struct fs_op op;
	struct reader page; /* the items of the current page; empty after an error */
	/* An error of ctl_wait(). The caller may also set it, to stop before the last page. */
	int rc;
	struct ctl_call call;
};

/* Get the next page. Call this until it returns false. Other operations may run in between. */
bool ctl_next_page(struct ctl *ctl, struct ctl_pages *p);

/* Returns 0 if `text` is a valid key. Otherwise prints an error and returns an exit code. */
int ctl_check_key(const struct ctl *ctl, const char *text);
/* Like ctl_check_key(), but also refuses the reserved keys below .raft. */
int ctl_check_new_key(const struct ctl *ctl, const char *text);

#endif
