/* Requests to the cluster. Each request is started, may have to wait for other requests, is sent,
 * and ends. When it ends, the kernel gets exactly one reply. See also mount_state.h. */
#ifndef RFS_FUSE_REQUEST_H
#define RFS_FUSE_REQUEST_H

#include "../state/mount_state.h"

/* A signal to the caller ends its request only if the signal asks the process to end, or if the
 * request waits for a lock. A file operation must not fail with EINTR because of a timer or a
 * child, and a program that repeats a write after EINTR would write twice. A SIGTERM or SIGHUP that
 * the program handles ends only a read that is not patient (outage.h).
 *
 * After such a signal, the reply has this time to arrive. If it does not arrive, a change that was
 * sent ends with ETIMEDOUT, because its outcome is unknown, and everything else with EINTR. */
#define REQUEST_INTERRUPT_GRACE_MS 100u

/* Start a request. `req` is NULL if the mount itself sends it. Borrows `a` during the call. */
void request_start(struct mount *m, fuse_req_t req, const struct request_args *a);

/* Returns the kernel's request, to which the caller must reply; NULL: the mount itself sent `r`. */
fuse_req_t request_take(struct request *r);
/* Reply with `errnum`; 0: success. */
void request_reply_code(struct request *r, int errnum);

/* After the mount has lost or regained its quorum, or has a new session: send unanswered reads to the
 * place that can answer them now, continue the requests that have waited, and end those that may not. */
void requests_reroute(struct mount *m);
/* Fail the waiting requests that locks_lose_all() has marked. Their callers rely on a lock that is lost. */
void requests_fail_under_lost_locks(struct mount *m);

/* Let each request that waits in the queue of an inode check again whether it must wait. */
void requests_resume_waiters(struct mount *m);

/* MOUNT_TIMER_REQUESTS is due: end the requests that a signal or a timeout concerns. */
void requests_check(struct mount *m);

/* End all requests (ENOTCONN). */
void requests_abandon(struct mount *m);

#endif
