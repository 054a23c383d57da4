/* A host is *permanent* if its environment has RAFTFS_PERMANENT=1. The user sets this variable if a service manager
 * restarts `raftctl init --foreground` or `raftctl join --foreground` whenever that command exits, as Docker does with
 * `--restart always`.
 *
 * The variable has two effects:
 *   - The mount point stays immutable (chattr +i) while raftfs is stopped.
 *   - After `raftctl leave`, the restarted command does not create or join a cluster again.
 *
 * Neither effect is the default, because some scripts delete the mount point after they stop raftfs, or run `raftctl
 * join` again after `raftctl leave`. */
#ifndef RFS_HOST_STATE_HOST_PERMANENT_H
#define RFS_HOST_STATE_HOST_PERMANENT_H

#include "host.h"

bool host_is_permanent(const struct host *h);

/* If the host is permanent (RAFTFS_PERMANENT=1), create a marker file that records that the host has left its cluster.
 * Without the marker, the next automatic restart of its service would create a new cluster, or join again. */
[[nodiscard]] int host_note_leaving(const struct host *h, struct rfs_err *err);
/* If the marker file of host_note_leaving() exists, wait until the user deletes it. Without RAFTFS_PERMANENT=1, delete
 * the marker instead of waiting. Returns false if a signal interrupts the wait. */
bool host_wait_while_left(const struct host *h);

#endif
