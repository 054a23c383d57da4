/* Compares the log of a node that `raftctl recover` has left out with what the recovered node had. */
#ifndef RFS_REPLICA_SPLIT_H
#define RFS_REPLICA_SPLIT_H

#include "../../entry/split.h"
#include "../../wire/codec.h"

struct wal;

/* Count the changes in `wal`, which ends at `own`, that node `id` lacked at its recovery.
 * Returns all 0 if a recovery lies between the two logs, for example because `wal` continues the recovered one.
 * Reads the log, and may block for a second. */
struct split split_measure(struct wal *wal, struct raft_pos own, raft_id id,
                           const struct wire_recovery *recovery);

#endif
