/* Waits until this host's node or mount is ready. */
#ifndef RFS_HOST_PROCEDURES_WAIT_H
#define RFS_HOST_PROCEDURES_WAIT_H

#include "../state/host.h"

/* Start this host's node or all its mounts, and wait until the node or the main mount responds. This needs no quorum. */
[[nodiscard]] int host_start(const struct host *h, enum host_program program, struct rfs_err *err);
/* Wait until this host's node is a voter and has caught up, and show its progress meanwhile. The wait does not time out
 * as long as the node makes progress. */
[[nodiscard]] int host_wait_for_vote(const struct host *h, struct rfs_err *err);
/* Wait until the main mount reaches a leader. */
[[nodiscard]] int host_wait_for_fresh_mount(const struct host *h, struct rfs_err *err);
/* Wait until the further mounts respond. One that fails only causes a warning, because the host works without it. */
void host_wait_for_further_mounts(const struct host *h);

#endif
