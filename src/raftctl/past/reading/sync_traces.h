/* Recognizes what `raftctl sync` and `rollout` leave in the history. log, diff and undo skip these changes. */
#ifndef RFS_RAFTCTL_PAST_SYNC_TRACES_H
#define RFS_RAFTCTL_PAST_SYNC_TRACES_H

#include "../../core/ctl.h"

bool past_is_report(struct fs_str path); /* whether it is .raftfs-sync, or in there */
/* Whether the directory `ino` has got an order (sync/version.h) between two points, and has kept its mode and owner. */
bool past_is_order(struct ctl *ctl, uint64_t ino, uint64_t from, uint64_t to);

#endif
