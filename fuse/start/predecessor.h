/* The old process in a handover: passes its mount to a new raftfs, the successor. */
#ifndef RFS_FUSE_START_PREDECESSOR_H
#define RFS_FUSE_START_PREDECESSOR_H

#include "program.h"

/* Listen for a new raftfs process that wants to take the mount over. p->mount must exist. If one takes it, this process
 * exits with status 0 from within the event loop. The listener does not keep the loop running. If listening fails, that
 * is only logged. */
void predecessor_listen(struct program *p);

#endif
