/* Reports failed requests in .raft/last_error and in the log. */
#ifndef RFS_FUSE_FAILURES_H
#define RFS_FUSE_FAILURES_H

#include "../state/mount_state.h"
#include "../../../src/model/access.h"

/* Report `r` as failed if the cluster has not answered it or has refused it. If the mount itself sent the request,
 * report every error, because no process would learn of it otherwise. */
void failures_note_end(const struct request *r, const struct fs_result *res);

/* Report that the mount itself refuses the system call `call`, because its certificate does not have the access level
 * `needed`. The call concerns the inode whose attributes `r` has read. */
void failures_note_refusal(const struct request *r, const char *call, enum access_level needed);

/* Report that the mount refuses the system call `call` after the cluster has replied to `r`. `reason` is the
 * explanation for the user, such as why a name does not exist in .raft/history. */
void failures_note_reason(const struct request *r, const char *call, const char *reason);
void failures_note_lost_lock(const struct request *r);
/* Report that the mount refuses an open(2) with O_TRUNC, because the caller has lost a lock. */
void failures_note_refused_open(fuse_req_t req, uint64_t ino);

#endif
