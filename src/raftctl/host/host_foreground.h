/* This process runs the node and the mount. */
#ifndef RFS_RAFTCTL_HOST_HOST_FOREGROUND_H
#define RFS_RAFTCTL_HOST_HOST_FOREGROUND_H

#include "host.h"

extern const struct host_runner host_children;
/* Keep the programs running, until a signal arrives or the host leaves. `listener` comes from
 * host_control_listen(). */
int host_supervise(struct host *h, int listener, struct rfs_err *err);

#endif
