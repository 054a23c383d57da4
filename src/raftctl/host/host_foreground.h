/* This process runs the node and the mount. */
#ifndef RFS_RAFTCTL_HOST_HOST_FOREGROUND_H
#define RFS_RAFTCTL_HOST_HOST_FOREGROUND_H

#include "host.h"

int host_children(const struct host *h, enum runner_action action, enum host_program program,
                  struct rfs_err *err);
/* Keep the programs running, until a signal arrives or the host leaves. `listener` comes from
 * host_control_listen(). */
int host_supervise(struct host *h, int listener, struct rfs_err *err);

#endif
