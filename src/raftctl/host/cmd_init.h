/* The part of 'raftctl init' that 'init --restore' uses too. */
#ifndef RFS_RAFTCTL_HOST_CMD_INIT_H
#define RFS_RAFTCTL_HOST_CMD_INIT_H

#include "../../host/state/host.h"

/* Set up this host as the first one of a new cluster. For `init --restore`, the function `restore` creates the node's
 * data before the node starts. Otherwise `restore` is NULL. */
int init_host(struct host *h, int (*restore)(const struct host *h, struct rfs_err *err),
              struct rfs_err *err);

#endif
