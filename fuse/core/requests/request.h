/* Requests to the cluster. Each request is started, may have to wait for other requests, is sent,
 * and ends. When it ends, the kernel gets exactly one reply. See also request_state.h. */
#ifndef RFS_FUSE_REQUEST_H
#define RFS_FUSE_REQUEST_H

#include "../state/mount_state.h"

/* Start a request. `req` is NULL if the mount itself sends it. Borrows `a` during the call. */
void request_start(struct mount *m, fuse_req_t req, const struct request_args *a);

/* Returns the kernel's request, to which the caller must reply; NULL: the mount itself sent `r`. */
fuse_req_t request_take(struct request *r);
/* Reply with `errnum`; 0: success. */
void request_reply_code(struct request *r, int errnum);

/* These two free `r`. request_fail() also ignores a later reply of the cluster. */
void request_end(struct request *r, const struct fs_result *res);
void request_fail(struct request *r, int code);

/* Take `r` out of its queue, and send it unless it must wait again. */
void request_resume(struct request *r);
/* The same for each request in `queue`. */
void requests_resume_queue(struct mount *m, struct request **queue);
/* Let each request that waits in the queue of an inode check again whether it must wait. */
void requests_resume_waiters(struct mount *m);
/* Call this when MOUNT_TIMER_TRUNCATIONS expires. */
void requests_send_due_truncations(struct mount *m);

/* Describe `r` for the next process of the mount. The caller adds its message or its operation. */
struct saved_request request_describe(const struct request *r);

/* End all requests (ENOTCONN). */
void requests_abandon(struct mount *m);

#endif
