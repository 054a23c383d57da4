/* Decides whether the state of another node or of a client is in this node's past.
 *
 * Raft assumes that an index and a term identify an entry. After a majority was rolled back they do not,
 * because the cluster uses the same numbers again. Two things tell such entries apart:
 *   - for the latest entries, the digest of the state (digests.h);
 *   - for the latest terms, however long they were, their span in the log and an id. The id comes from
 *     the term's first command, which contains the leader's time. PostgreSQL's timelines work alike. */
#ifndef RFS_REPLICA_LINEAGE_H
#define RFS_REPLICA_LINEAGE_H

#include "lineage_file.h"

struct lineage;

enum lineage_result {
	LINEAGE_UNKNOWN, /* the state is too old, or ahead of this node's */
	LINEAGE_COVERED, /* this node had the same index and term; no digest was compared */
	LINEAGE_SAME,    /* this node has had the same digest after the same entry */
	LINEAGE_OTHER,   /* the state is certainly not in this node's past */
};

/* Borrows `records`. */
struct lineage *lineage_new(struct core *core, struct lineage_records *records);
void lineage_free(struct lineage *l);

/* Call this after the entry `e` was applied. `before` is the entry before it. */
void lineage_note_applied(struct lineage *l, struct raft_pos before, const struct raft_entry *e);
/* Call this when a store has been opened: at the start, or from a Raft snapshot. */
void lineage_note_store(struct lineage *l);

/* Get the fingerprint of the applied state; zeros if the store is damaged. */
void lineage_get_fingerprint(const struct lineage *l, struct wire_fingerprint *f);
enum lineage_result lineage_compare(const struct lineage *l, const struct wire_fingerprint *f);
/* See replica_find_digest(). */
bool lineage_find_digest(const struct lineage *l, raft_index index, uint64_t *digest);

#endif
