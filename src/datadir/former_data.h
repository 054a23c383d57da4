/* Finds the data that a node on this host left behind after its side lost a split (src/roster/split.h). The functions
 * search the node's data directory `dir`, and the places to which `raftctl rebuild`, `rejoin` or `leave` moved that
 * directory. They set `path` to the result, or to "" if they find nothing. */
#ifndef RFS_DATADIR_FORMER_DATA_H
#define RFS_DATADIR_FORMER_DATA_H

#include "../roster/split.h"
#include "../wire/codec.h"
#include "paths.h"

/* A node that loses a split saves its unmerged changes in a backup. Find the backup that ends at the log entry
 * `newest`. */
void former_data_find_backup(const char *dir, struct raft_pos newest, char path[DATADIR_PATH_MAX]);
/* Find an old data directory of `node` that was moved aside. Use this if the node has not reported its unmerged changes
 * after a split. Returns the index of a log entry that both sides of the split have, from which `raftctl merge` can
 * start, or 0 if no such entry is known. Ignore the return value if `path` is set to "". */
raft_index former_data_find_node(const char *dir, const struct wire_split_status *split,
                                 const struct wire_split_item *node, char path[DATADIR_PATH_MAX]);

/* Returns the position of the last entry of the log in `dir`, or zeros if that log cannot be read. */
struct raft_pos former_data_last_entry(const char *dir);
/* Whether `dir` has an intact log that has never contained an entry. */
bool former_data_is_empty(const char *dir);

#endif
