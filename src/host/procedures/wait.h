/* Waits until this host's node or mount is ready. */
#ifndef RFS_HOST_PROCEDURES_WAIT_H
#define RFS_HOST_PROCEDURES_WAIT_H

#include "../state/host.h"

/* Start this host's node or mount, and wait until it responds. This needs no quorum. */
int host_start(const struct host *h, enum host_program program, struct rfs_err *err);
/* Wait until this host's node is a voter and has caught up, and show its progress meanwhile. The wait does not time out
 * as long as the node makes progress. */
int host_wait_for_vote(const struct host *h, struct rfs_err *err);
/* Wait until the mount serves current data, that is, until a majority of the nodes confirms its reads. */
int host_wait_for_fresh_mount(const struct host *h, struct rfs_err *err);

#endif
