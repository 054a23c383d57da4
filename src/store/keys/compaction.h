/* The revisions that clients of etcd's API have compacted. ../history.h reads them. */
#ifndef RFS_STORE_KEYS_COMPACTION_H
#define RFS_STORE_KEYS_COMPACTION_H

#include "../records/state.h"

/* Execute FS_OP_ETCD_COMPACT for the caller of the log entry. */
int store_compact(struct store *s, raft_index revision);
/* Check a B record whose first number is not 0. Returns NULL, or what is wrong. */
const char *store_compaction_check(const struct store_walk *w);

#endif
