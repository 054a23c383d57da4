/* Where the log of a node that `raftctl recover` has left out parts from the log of the recovered node. */
#ifndef RFS_ENTRY_SPLIT_H
#define RFS_ENTRY_SPLIT_H

#include "entry.h"

struct split {
	raft_id recovered; /* the recovered node; 0: no split is known */
	raft_index common; /* the newest log entry that both sides are known to have */
	uint64_t changes;  /* later entries of this node that change files, or try to */
	bool is_partial; /* not all later entries were counted, because the log is compacted or very long */
	bool is_takeover; /* a standby has taken over; this can be known before `recovered` is */
};

/* Whether a recovery has left this node out. `own` is the term of its last log entry, or 0. `theirs` is that of a node
 * whose roster lacks this one. The rosters alone cannot show it, because both sides may have changed theirs. */
static inline bool split_leaves_out(raft_term own, raft_term theirs)
{
	return own != 0 && raft_has_recovery_between(own, theirs);
}

static inline bool split_has_changes(const struct split *s)
{
	return s->changes > 0 || s->is_partial;
}

#endif
