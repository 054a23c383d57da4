/* Finds what the losing side of a split has left on a host: in a node's data directory `dir`, or where `rebuild`,
 * `rejoin` or `leave` has moved that directory. Each search sets `path`, to "" if it finds nothing. */
#ifndef RFS_DATADIR_FORMER_DATA_H
#define RFS_DATADIR_FORMER_DATA_H

#include "../roster/split.h"
#include "../wire/codec.h"
#include "paths.h"

/* Find the backup of the changes that end at `newest`. */
void former_data_find_backup(const char *dir, struct raft_pos newest, char path[DATADIR_PATH_MAX]);
/* Find the moved directory of an open node, which can no longer report. Returns a log index that both sides have. */
raft_index former_data_find_node(const char *dir, const struct wire_split_status *split,
                                 const struct wire_split_item *node, char path[DATADIR_PATH_MAX]);

/* Whether `dir` has an intact log that has never had an entry. */
bool former_data_is_empty(const char *dir);

#endif
