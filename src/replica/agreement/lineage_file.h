/* The file `lineage` in a node's directory: which terms the node has applied (lineage.h), and what it remembers of the
 * other nodes (comparison.h, rollback.h).
 *
 * The file is a struct lineage_records as a protobuf message, and then its CRC32C. A background job replaces it,
 * normally at most once a second. If the file is missing, old or damaged, this node may overlook that a node was rolled
 * back to an old disk image. But it never reports a rollback that has not happened. */
#ifndef RFS_REPLICA_LINEAGE_FILE_H
#define RFS_REPLICA_LINEAGE_FILE_H

#include "../../wal/lineage_format.h"
#include "../core/core.h"

static_assert(LINEAGE_PEERS_MAX == RAFT_MEMBERS_MAX + 1,
              "the peer table needs an extra slot for a leader that is not a known member");

struct lineage_file;

struct lineage_file *lineage_file_new(struct core *core);
void lineage_file_free(struct lineage_file *lf); /* no background write may be in progress */

/* The contents of the file in memory, borrowed until lineage_file_free(). lineage.c, comparison.c and rollback.c
 * change them in place. */
struct lineage_records *lineage_file_records(struct lineage_file *lf);

/* Read the file. The records stay empty if the file is not valid, or belongs to another data directory (its incarnation
 * differs). */
void lineage_file_load(struct lineage_file *lf);
/* Returns the last applied index that the file records, if the log has that entry and it is beyond `commit`. Otherwise
 * returns `commit`, the commit index from the log.
 *
 * The log saves a commit index only together with later entries, so a crash can lose the latest one. A diverged node
 * has no leader to learn it from. Without this function, such a node would never again reach the state at which it can
 * prove that a conflict is resolved. */
raft_index lineage_file_raise_commit(const struct lineage_file *lf, raft_index commit);
/* Call this regularly. If the records have changed, it starts writing the file in the background, but at most once a
 * second unless `is_urgent` is set. */
void lineage_file_work(struct lineage_file *lf, bool is_urgent);
/* Start writing the file immediately. lineage_file_is_pending() is true until the current records, or later ones, are
 * durable. */
void lineage_file_require(struct lineage_file *lf);
bool lineage_file_is_pending(const struct lineage_file *lf);
/* Write the file when the node stops. Blocks. */
void lineage_file_save_now(struct lineage_file *lf);

#endif
