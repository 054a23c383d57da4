/* Finds the user whose system call caused a FUSE request.
 *
 * If raftfs allows idmapped mounts, the kernel includes the user id only in requests that create a file. For other
 * requests, raftfs looks up the calling process in /proc. That takes longer than a cached read, so raftfs does it only
 * when it needs the user id. */
#ifndef RFS_FUSE_REQUESTER_H
#define RFS_FUSE_REQUESTER_H

#include "../state/mount_state.h"

/* The user id for a request whose user cannot be determined. Such a request has no privileges, and `raftctl log` shows
 * no user for its changes. */
#define REQUESTER_UNKNOWN ((uid_t) - 1)

/* Returns the user and the group that caused `req`. The request must not have been answered yet. */
struct requester requester_of(fuse_req_t req);
/* Returns the id of the user who caused `r`. */
uid_t requester_uid(const struct request *r);
/* Call this when `req` locks or removes the inode `i`. If `i` is open for reading and the mount does not know who
 * opened it, this function records the user of `req` as the opener. A later UNLOCK or RELEASE of that open file is then
 * attributed to this user. */
void requester_adopt_files(fuse_req_t req, struct inode *i);

#endif
