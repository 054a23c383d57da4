/* What the files of this folder use of each other. request.c starts, sends and ends requests. detours.c handles those
 * that cannot go to the cluster now, and checks.c those that take long. */
#ifndef RFS_FUSE_REQUEST_PRIV_H
#define RFS_FUSE_REQUEST_PRIV_H

#include "request.h"

/* ---- request.c ---- */

static inline bool request_waits_for_lock(const struct request *r)
{
	return r->args.op.kind == FS_OP_LOCK && (r->args.op.flags & FS_F_LOCK_WAIT) != 0;
}

bool request_has_no_deadline(const struct request *r);

/* Let `r`, which is not sent, wait in `queue`. This keeps a copy of `op` in r->waiting_op. */
void request_enter_queue(struct request *r, const struct fs_op *op, struct request **queue);
void request_leave_queue(struct request *r);
void request_keep_op(struct request *r, const struct fs_op *op);
/* Take `r` out of its queue, and send it unless it must wait again. */
void request_resume(struct request *r);
/* The same for a request that has been ready to be sent before, and so has its place among the others. */
void request_send_again(struct request *r);
/* The client's callback for a request; `ctx` is the request. */
void request_on_result(void *ctx, const struct fs_result *res);

/* These two free `r`. request_fail() also ignores a later reply of the cluster. */
void request_end(struct request *r, const struct fs_result *res);
void request_fail(struct request *r, int code);

/* ---- checks.c ---- */

/* Check `r` for signals and timeouts in `ms`, and regularly from then on. */
void checks_schedule(struct request *r, uint64_t ms);
/* Call this for each new request. It watches for the signals of the caller. */
void checks_start(struct request *r);
/* Call this when `r` has been sent to the cluster. */
void checks_note_sent(struct request *r);

/* ---- detours.c ---- */

/* Whether `r` fails at once, because the mount has no quorum. */
bool detours_refuse(struct request *r);
/* Handle a request that cannot go to the cluster now. Returns false for all other requests. */
bool detours_divert(struct request *r, const struct fs_op *op);
/* Whether a patient request must wait, because the mount has no quorum or no session. */
bool detours_is_outage(const struct mount *m);
/* Let `r` wait until the outage is over, or until its time is. */
void detours_await_quorum(struct request *r, const struct fs_op *op);
/* Add the flags that a change needs if it should have to wait. */
void detours_add_flags(const struct request *r, struct fs_op *op);
/* Handle the result of the operation `sent`. Returns false if the caller must still end the request. */
bool detours_take_result(struct request *r, const struct fs_op *sent, const struct fs_result *res);

#endif
