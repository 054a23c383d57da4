/* Makes a new mount. raftfs is ready when a stat(2) of the mountpoint has returned. */
#ifndef RFS_FUSE_START_FIRST_MOUNT_H
#define RFS_FUSE_START_FIRST_MOUNT_H

#include "program.h"

/* Call this when the client runs. program_become_ready() or program_stop() follows later. */
int first_mount_start(struct program *p);

#endif
