/* What raftfs does so that the directory outlasts the process. */
#ifndef RFS_FUSE_START_SERVICE_H
#define RFS_FUSE_START_SERVICE_H

#include "program.h"

/* The mount works: inform the service manager, and feed its watchdog from now on. */
void service_become_ready(struct program *p);
/* After the mount has ended: unmount the dead mount that it has covered, if that is visible now. */
void service_end(const struct program *p);

#endif
