/* Passes unanswered requests to the new process in a handover (docs/internals/mount-design.md).
 *
 * The new process starts each request again. It rebuilds a request from the kernel out of the saved FUSE message
 * (messages.h). A request that the mount started itself is rebuilt from its saved operation.
 *
 * The old process may already have sent a request's change to the cluster. The new process's client inherits that
 * change, and request_start() waits for its result instead of sending it again. Such requests are started first. The
 * other requests for the same inode then queue behind them, so the order is kept. */
#ifndef RFS_FUSE_RESUME_H
#define RFS_FUSE_RESUME_H

#include "../state/mount_state.h"

/* Append a list of the unanswered requests to `out`. */
void resume_save(const struct mount *m, struct buf *out);
/* Whether a list from resume_save() is valid for the files and inodes of `m`. */
bool resume_check(struct mount *m, struct reader list);
/* Start the saved requests again. resume_check() must have accepted the list. */
void resume_requests(struct mount *m, struct fuse_session *session, struct reader list);

#endif
