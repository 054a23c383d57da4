/* Compares the log of a node that `raftctl recover` has left out with what the recovered node had. */
#ifndef RFS_REPLICA_SPLIT_H
#define RFS_REPLICA_SPLIT_H

#include "../../wire/codec.h"

struct wal;

struct split {
	raft_id recovered; /* the recovered node; 0: no split is known */
	raft_index common; /* the newest log entry that both sides are known to have */
	uint64_t changes;  /* later entries of this node that change files, or try to */
	bool is_partial; /* not all later entries were counted, because the log is compacted or very long */
};

/* Count the changes in `wal`, which ends at `own`, that node `id` lacked at its recovery.
 * Returns all 0 if a recovery lies between the two logs, for example because `wal` continues the recovered one.
 * Reads the log, and may block for a second. */
struct split split_measure(struct wal *wal, struct raft_pos own, raft_id id,
                           const struct wire_recovery *recovery);

static inline bool split_has_changes(const struct split *s)
{
	return s->changes > 0 || s->is_partial;
}

#endif
