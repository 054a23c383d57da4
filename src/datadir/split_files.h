/* A node keeps these files about a split (src/roster/split.h) in its data directory:
 *
 *   recovered   The index and term of the last log entry before a recovery, and the applied index. The node sends
 *               these values in its answers to hellos.
 *   yield-to    The address of a node on the other side of the split. `raftctl rejoin` writes the file to make this
 *               node give up its own side (replica_opts.yield_to).
 *   left-out-*  Backups of this node's changes that the winning side does not have.
 *
 * For the file with the node's report about the split, see fence_facts.h. */
#ifndef RFS_DATADIR_SPLIT_FILES_H
#define RFS_DATADIR_SPLIT_FILES_H

#include "../wire/codec.h"
#include "fence_facts.h"
#include "paths.h"

[[nodiscard]] int split_files_write_recovery(const char *dir, const struct wire_recovery *r,
                                             struct rfs_err *err);
struct wire_recovery
split_files_read_recovery(const char *dir); /* returns zeros if the file is missing or damaged */

[[nodiscard]] int split_files_ask_to_yield(const char *dir, const char *address,
                                           struct rfs_err *err);
void split_files_cancel_yield(const char *dir);
void split_files_read_yield(const char *dir, char address[WIRE_TEXT_MAX]);

#endif
