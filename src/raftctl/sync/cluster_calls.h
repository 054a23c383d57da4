/* Lets the code in src/sync/ send its operations over raftctl's connection to the cluster. */
#ifndef RFS_RAFTCTL_SYNC_CLUSTER_CALLS_H
#define RFS_RAFTCTL_SYNC_CLUSTER_CALLS_H

#include "../../sync/calls.h"
#include "../core/ctl.h"

/* Returns a handle that sends requests through `ctl`. The handle keeps a pointer to `ctl`, which must be connected. Its
 * requests have the same timeout and errors as cluster_wait(). */
struct sync_cluster ctl_sync_cluster(struct ctl *ctl);

#endif
