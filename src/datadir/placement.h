/* Keeps a node from starting empty beside its data, if data_directory is a path such as "~/data" (src/config/paths.h). */
#ifndef RFS_DATADIR_PLACEMENT_H
#define RFS_DATADIR_PLACEMENT_H

#include "../config/config.h"

/* Call this before the directory of node `id` in cfg->data_directory is opened or created. Checks that the node has no
 * data in another directory that the setting could mean. Then pins an expanded path, so that the setting means the same
 * directory for every user from now on. Does nothing for a plain path. Errors: RFS_ECONFIG, -errno. */
[[nodiscard]] int datadir_settle_placement(const struct config *cfg, raft_id id,
                                           struct rfs_err *err);

#endif
