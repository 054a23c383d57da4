/* Names the programs whose calls wait for a quorum. */
#ifndef RFS_FUSE_WAITING_CALLS_H
#define RFS_FUSE_WAITING_CALLS_H

#include "../state/mount_state.h"

/* Append the lines about waiting calls to .raft/status. Only root and the user of raftfs get the names. */
void waiting_calls_put_status(const struct mount *m, uid_t reader, struct buf *b);
/* Append the distinct names of the first few waiting programs, escaped, and separated by ", ". Returns the number of
 * waiting calls. */
unsigned waiting_calls_put_programs(const struct mount *m, struct buf *names);

#endif
