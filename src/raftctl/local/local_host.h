/* Finds out whether a node of the cluster file belongs to this machine. */
#ifndef RFS_RAFTCTL_LOCAL_LOCAL_HOST_H
#define RFS_RAFTCTL_LOCAL_LOCAL_HOST_H

#include "cluster.h"

#define CLUSTER_WHY_BYTES 512

/* Returns whether the host of a node is this machine. If not, `why` is the reason. */
bool cluster_is_here(const struct config_node *node, char why[CLUSTER_WHY_BYTES]);

#endif
