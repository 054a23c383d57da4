/* The new process in a handover: takes the mount over from the raftfs that serves it (--take-over).
 * Functions that return an int return 0, or print the reason and return an exit code. */
#ifndef RFS_FUSE_START_SUCCESSOR_H
#define RFS_FUSE_START_SUCCESSOR_H

#include "program.h"

/* Get the description of the mount (struct handover_offer) from the process that serves it, and set
 * p->inherited. If the command line names no cluster, node or option, replace p->options by those of
 * that process. */
[[nodiscard]] int successor_find_mount(struct program *p);
/* Check that the new options differ from the mount's only where that is allowed. The cluster file must have been
 * loaded. */
[[nodiscard]] int successor_check_options(struct program *p);
/* Start the handover. The client must be running. If the handover fails, the process exits from within the event
 * loop. */
void successor_start(struct program *p);
/* Start serving the adopted mount, and report that raftfs is ready. Call this right after program_adopt_mount(),
 * without returning to the event loop. */
void successor_serve(struct program *p);

/* Only ask the process that serves p->mountpoint for its options, store them in p->options, and enter its working
 * directory. Errors: -ESRCH if this user has no such process, -ECONNREFUSED if that process refuses for now, and
 * others. */
[[nodiscard]] int successor_copy_options(struct program *p, struct rfs_err *err);

#endif
