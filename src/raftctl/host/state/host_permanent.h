/* RAFTFS_PERMANENT=1 says that something restarts `init --foreground` or `join --foreground` after each exit, as Docker
 * does with `--restart always`. It is not the default, because scripts delete the mount point after a stop, and repeat
 * the command after `raftctl leave`. */
#ifndef RFS_RAFTCTL_HOST_HOST_PERMANENT_H
#define RFS_RAFTCTL_HOST_HOST_PERMANENT_H

#include "host.h"

bool host_is_permanent(const struct host *h);

/* Record that a permanent host leaves. Otherwise its next start would create a new cluster, or join again. */
int host_note_leaving(const struct host *h, struct rfs_err *err);
/* If a permanent host has left, wait until the user deletes that record. Returns false if a signal ends the wait. */
bool host_wait_while_left(const struct host *h);

#endif
