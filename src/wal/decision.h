/* A *tentative* log entry holds a change that still waits for mounts to drop their cached copies. A later log entry,
 * the *decision*, declares it valid or void (docs/internals/leases.md, "Tentative entries"). */
#ifndef RFS_WAL_DECISION_H
#define RFS_WAL_DECISION_H

#include "../base/buf.h"
#include "wal.h"

/* A decision entry contains the log index of the tentative entry (8 bytes), and one byte that is 1 for valid and 0 for
 * void. */
#define DECISION_BYTES 9u

enum decision {
	DECISION_OPEN, /* the log contains no decision yet */
	DECISION_VALID,
	DECISION_VOID, /* the tentative entry is cancelled, and changes nothing */
};

void decision_put(struct buf *b, raft_index index, enum decision decision);
/* Search the log for the entry that declares the tentative entry at `pos` valid or void. *at gets the index of that
 * decision entry. If there is none (DECISION_OPEN), *at is the index after the last entry of the term pos.term. The
 * errors are those of wal_read(). */
[[nodiscard]] int decision_find(struct wal *w, struct raft_pos pos, enum decision *decision,
                                raft_index *at, struct rfs_err *err);

#endif
