/* Encodes the log entries that declare an earlier, tentative entry valid or void, and finds them in the log. */
#include "decision.h"

#include <inttypes.h>

void decision_put(struct buf *b, raft_index index, enum decision decision)
{
	buf_put_u64(b, index);
	buf_put_u8(b, decision == DECISION_VALID);
}

/* Read the decision entry at the log index `at`. If it decides on the tentative entry at `index`, store its verdict in
 * *decision. */
static int read_decision(struct wal *w, raft_index at, raft_index index, enum decision *decision,
                         struct rfs_err *err)
{
	struct raft_entry e;
	ssize_t got = wal_read(w, at, 1, UINT64_MAX, &e, err);
	struct reader r;

	if (got < 0)
		return (int)got;
	if (e.len != DECISION_BYTES)
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "log entry %" PRIu64 " is not a valid decision", at);
	r = reader_of(e.data, e.len);
	if (reader_u64(&r) == index)
		*decision = reader_u8(&r) != 0 ? DECISION_VALID : DECISION_VOID;
	return 0;
}

int decision_find(struct wal *w, struct raft_pos pos, enum decision *decision, raft_index *at,
                  struct rfs_err *err)
{
	struct raft_entry e;

	*decision = DECISION_OPEN;
	for (*at = pos.index + 1; wal_entry_at(w, *at, &e) && e.pos.term == pos.term; ++*at) {
		int rc = e.kind == RAFT_ENTRY_DECISION
		                 ? read_decision(w, *at, pos.index, decision, err)
		                 : 0;

		if (rc != 0 || *decision != DECISION_OPEN)
			return rc;
	}
	return 0;
}
