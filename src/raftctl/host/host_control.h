/* Another raftctl, started with --foreground, runs the node and the mount. */
#ifndef RFS_RAFTCTL_HOST_HOST_CONTROL_H
#define RFS_RAFTCTL_HOST_HOST_CONTROL_H

#include "host.h"

extern const struct host_runner host_remote;
bool host_is_supervised(const struct host *h);
/* Listen for the requests that other raftctl processes send through host_remote. Returns the
 * listening socket, or an error. */
int host_control_listen(const struct host *h, struct rfs_err *err);
/* Accept one request of host_remote, and execute it with h->runner. Returns false if the request
 * was `remove`. Its sender then waits for the end of this process. */
bool host_control_serve(const struct host *h, int listener);

#endif
