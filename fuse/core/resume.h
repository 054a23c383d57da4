/* Passes unanswered requests to the process that takes over the mount (docs/internals/handover.md).
 *
 * The new process starts each request again. It rebuilds a request of the kernel from the saved FUSE message
 * (messages.h), and a request of the mount itself from its operation.
 *
 * If the old process had already sent a change for the request, request_start() does not send it again. It waits for
 * the result of that change, which the client has inherited. Such requests are started first, so that the other
 * requests find them in the lists of their inodes, and keep their order. */
#ifndef RFS_FUSE_RESUME_H
#define RFS_FUSE_RESUME_H

#include "mount_state.h"

/* Append a list of the unanswered requests to `out`. */
void resume_save(const struct mount *m, struct buf *out);
/* Whether a list from resume_save() is valid for the files and inodes of `m`. */
bool resume_check(struct mount *m, struct reader list);
/* Start the saved requests again. resume_check() must have accepted the list. */
void resume_requests(struct mount *m, struct fuse_session *session, struct reader list);

#endif
