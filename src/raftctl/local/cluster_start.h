/* The command 'raftctl cluster start'. */
#ifndef RFS_RAFTCTL_LOCAL_CLUSTER_START_H
#define RFS_RAFTCTL_LOCAL_CLUSTER_START_H

#include "cluster.h"

int cluster_start(const struct cluster *c);

#endif
