/* Recognizes a cluster that the user runs on this machine, as with `raftctl cluster start`. Both functions return false
 * for a host of `raftctl init` or `join`, whose cluster file does not name the other nodes. */
#ifndef RFS_FUSE_START_OWN_CLUSTER_H
#define RFS_FUSE_START_OWN_CLUSTER_H

#include <stdbool.h>

struct config;

/* Whether this user founded the cluster, and runs all its nodes. */
bool own_cluster_exists(const struct config *cfg);
/* Whether all nodes have loopback addresses, and none has a data directory of another user. */
bool own_cluster_can_start(const struct config *cfg);

#endif
