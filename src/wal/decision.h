/* The log entries that say whether a tentative entry is valid (docs/internals/leases.md, "Tentative entries"). */
#ifndef RFS_WAL_DECISION_H
#define RFS_WAL_DECISION_H

#include "../base/buf.h"
#include "wal.h"

/* The payload: the index of the tentative entry, and one byte; 1: valid, 0: void. */
#define DECISION_BYTES 9u

enum decision {
	DECISION_OPEN, /* there is none yet */
	DECISION_VALID,
	DECISION_VOID, /* the entry changes nothing */
};

void decision_put(struct buf *b, raft_index index, enum decision decision);
/* Search the log for the decision about the tentative entry at `pos`. `*at` is its index, or with
 * DECISION_OPEN the index after the last entry of that term. Errors: as wal_read(). */
int decision_find(struct wal *w, struct raft_pos pos, enum decision *decision, raft_index *at,
                  struct rfs_err *err);

#endif
