/* The operation Compact of etcd's API, which hides the revisions before a given one. */
#ifndef RFS_STORE_WATCH_BACKLOG_COMPACTION_H
#define RFS_STORE_WATCH_BACKLOG_COMPACTION_H

#include "../records/state.h"

/* Execute FS_OP_ETCD_COMPACT for the caller of the current log entry. */
[[nodiscard]] int store_compact(struct store *s, raft_index revision);

#endif
