/* Recognizes the bookkeeping changes that `raftctl sync` and `raftctl rollout` leave in the history. `raftctl log`,
 * `diff` and `undo` skip these changes. */
#ifndef RFS_HISTORY_READING_SYNC_TRACES_H
#define RFS_HISTORY_READING_SYNC_TRACES_H

#include "../../cluster/points.h"

/* Whether `path` is at or below .raftfs-sync, where `raftctl sync` stores the status reports of the hosts. */
bool history_is_report(struct fs_str path);
/* Whether the only change to the directory `ino` between the history points `from` and `to` came from `raftctl rollout
 * retry` or `raftctl rollout urgent`. These commands set the extended attribute SYNC_ORDER_XATTR. So this function
 * checks that this attribute changed, and that the directory's mode and owner did not. */
bool history_is_order(struct cluster *cluster, uint64_t ino, uint64_t from, uint64_t to);

#endif
