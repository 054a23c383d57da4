/* Finds the changes of a node that the continuing side of a split lacks. */
#ifndef RFS_REPLICA_MEASURE_H
#define RFS_REPLICA_MEASURE_H

#include "../../roster/split_report.h"

struct wal;

/* `wal` is the log of a node of the side `own`, and ends at `last`. The result has no node and no name. It has no `newest`
 * if the winner lacks nothing. Reads the log, and may block for a second. */
struct split_changes split_measure(struct wal *wal, struct raft_pos last, bool is_diverged,
                                   const struct split_side *own, const struct split_side *winner);

#endif
