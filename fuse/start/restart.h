/* Leaves the mount to the next process in a restart, and continues a mount that an earlier process
 * has left (service.h). */
#ifndef RFS_FUSE_START_RESTART_H
#define RFS_FUSE_START_RESTART_H

#include "program.h"

/* If this signal asks for a restart, return true: the process then stores the mount and exits. */
bool restart_handle_signal(struct program *p, int number);

/* If an earlier process has left a mount that this one can continue, set p->mountpoint and
 * p->inherited, and return true. Until restart_resume(), calls in that mount wait. */
bool restart_find_mount(struct program *p);
/* Serve that mount. The client must have started. Returns 0 or an exit code. */
int restart_resume(struct program *p);

#endif
