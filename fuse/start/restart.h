/* Keeps a directory mounted while systemd restarts raftfs, or starts it again after a crash. Between the two processes,
 * the mount's descriptors are kept as service.h describes. */
#ifndef RFS_FUSE_START_RESTART_H
#define RFS_FUSE_START_RESTART_H

#include "program.h"

/* Returns true if the signal asks for a restart. The process then saves the mount for its successor, and exits soon. */
bool restart_handle_signal(struct program *p, int number);
/* Look for a mount that an earlier raftfs has left, and that this one can continue. If there is one, set p->mountpoint
 * and p->inherited, and return true. System calls in that mount wait until restart_resume(). */
bool restart_find_mount(struct program *p);
/* Serve the mount that restart_find_mount() has found. The client must have started. Returns 0, or prints
 * the reason and returns an exit code. */
[[nodiscard]] int restart_resume(struct program *p);

#endif
