/* Another raftctl, started with --foreground, runs the node and the mount. */
#ifndef RFS_RAFTCTL_HOST_HOST_CONTROL_H
#define RFS_RAFTCTL_HOST_HOST_CONTROL_H

#include "host.h"

int host_remote(const struct host *h, enum runner_action action, enum host_program program,
                struct rfs_err *err);
bool host_is_supervised(const struct host *h);
/* Listen for the requests that other raftctl processes send through host_remote. Returns the
 * listening socket, or an error. */
int host_control_listen(const struct host *h, struct rfs_err *err);
/* Accept one request of host_remote, and execute it with host_control(). Returns false if the request
 * was RUNNER_REMOVE. Its sender then waits for the end of this process. */
bool host_control_serve(const struct host *h, int listener);

#endif
