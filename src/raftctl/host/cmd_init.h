/* The part of `raftctl init` that is the same with and without --restore. */
#ifndef RFS_RAFTCTL_HOST_CMD_INIT_H
#define RFS_RAFTCTL_HOST_CMD_INIT_H

#include "host.h"

/* `restore` creates the node's data before the node starts; it may be NULL. */
int init_host(struct host *h, int (*restore)(const struct host *h, struct rfs_err *err),
              struct rfs_err *err);

#endif
