/* Types for entries of the Raft log. The consensus core, the log and the state machine use them. */
#ifndef RFS_ENTRY_ENTRY_H
#define RFS_ENTRY_ENTRY_H

#include <stddef.h>
#include <stdint.h>

typedef uint64_t raft_index; /* index of a log entry, from 1 on; 0: none */
typedef uint64_t raft_term;  /* 0: before the first election */
typedef uint64_t raft_id;    /* id of a server; 0: none */

/* A position in the log. If two logs contain the same position, all entries up to it are equal (Log
 * Matching Property; Raft paper, section 5.3). */
struct raft_pos {
	raft_index index;
	raft_term term;
};

/* Whether a log that ends at `a` is older than one that ends at `b` (Raft paper, section 5.4.1). */
static inline bool raft_pos_is_older(struct raft_pos a, struct raft_pos b)
{
	return a.term < b.term || (a.term == b.term && a.index < b.index);
}

/* A recovery raises the term by this number, because the other nodes may have reached terms that the
 * recovered one does not know. Elections never come close to it. */
#define RAFT_RECOVERY_TERM_STEP 1000000u

static inline bool raft_has_recovery_between(raft_term before, raft_term after)
{
	return after >= before + RAFT_RECOVERY_TERM_STEP / 2;
}

enum raft_entry_kind {
	RAFT_ENTRY_NOOP = 0,     /* first entry of a leader's term; no payload */
	RAFT_ENTRY_COMMAND = 1,  /* payload: a command for the state machine */
	RAFT_ENTRY_CONFIG = 2,   /* payload: a membership configuration */
	RAFT_ENTRY_VERSION = 3,  /* payload: the cluster's new protocol version (op.h) */
	RAFT_ENTRY_MIGRATED = 4, /* payload: a command of the first release (src/legacy/) */
	/* See src/replica/leases/tentative.h: */
	RAFT_ENTRY_TENTATIVE = 5, /* payload: a command that a later entry may declare void */
	RAFT_ENTRY_DECISION = 6,  /* payload: whether a tentative entry is valid */
	RAFT_ENTRY_WITHHELD =
	        7, /* only on a witness, in place of any of these commands; no payload */
};

#define RAFT_ENTRY_KIND_MAX RAFT_ENTRY_WITHHELD

#define RAFT_ENTRY_BYTES_MAX (2u << 20) /* largest payload of an entry */

struct raft_entry {
	struct raft_pos pos;
	enum raft_entry_kind kind;
	uint32_t len;     /* length of `data` */
	const void *data; /* payload; not freed with the entry */
};

#endif
