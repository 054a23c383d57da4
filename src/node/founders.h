/* The file `founders` of a data directory: the ids of the cluster's first members. */
#ifndef RFS_NODE_FOUNDERS_H
#define RFS_NODE_FOUNDERS_H

#include "../config/config.h"
#include "../raft/raft.h"

/* Add the nodes in the file `path` to `conf` as voters, with their addresses from `config`. The
 * address of a node that `config` lacks is empty. Errors: RFS_ECORRUPT, RFS_ECONFIG, -errno. */
int founders_read(const struct config *config, const char *path, struct raft_conf *conf,
                  struct rfs_err *err);

#endif
