/* The file `lineage` in a node's directory: what the node remembers of its own past (lineage.h) and of
 * the other nodes (comparison.h, rollback.h).
 *
 * The file is a struct lineage_records as a protobuf message, and then its CRC32C. A job replaces it at
 * most once a second. It is only evidence: if it is missing, old or damaged, the node may overlook a
 * rollback, but never reports a false one. */
#ifndef RFS_REPLICA_LINEAGE_FILE_H
#define RFS_REPLICA_LINEAGE_FILE_H

#include "../../wal/lineage_format.h"
#include "../core/core.h"

_Static_assert(LINEAGE_PEERS_MAX == RAFT_MEMBERS_MAX + 1, "a leader need not be a known member");

struct lineage_file;

struct lineage_file *lineage_file_new(struct core *core);
void lineage_file_free(struct lineage_file *lf); /* after the end of its job */

/* The contents of the file in memory, borrowed until lineage_file_free(). lineage.c, comparison.c and rollback.c
 * change them in place. */
struct lineage_records *lineage_file_records(struct lineage_file *lf);

/* Read the file. The records stay empty if it is not valid, or is from another incarnation. */
void lineage_file_load(struct lineage_file *lf);
/* Call this regularly: it begins to write the file if the records have changed. */
void lineage_file_work(struct lineage_file *lf, bool is_urgent);
void lineage_file_save_now(struct lineage_file *lf); /* when the node stops; blocks */

#endif
