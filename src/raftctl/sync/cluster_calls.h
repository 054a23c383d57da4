/* Lets src/sync/ send its operations through raftctl's connection. */
#ifndef RFS_RAFTCTL_SYNC_CLUSTER_CALLS_H
#define RFS_RAFTCTL_SYNC_CLUSTER_CALLS_H

#include "../../sync/calls.h"
#include "../core/ctl.h"

/* Borrows `ctl`, which must be open. The operations have the timeout and the errors of ctl_wait(). */
struct sync_cluster ctl_sync_cluster(struct ctl *ctl);

#endif
