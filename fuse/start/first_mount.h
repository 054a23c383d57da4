/* Makes a new mount, as opposed to continuing the mount of an earlier process. */
#ifndef RFS_FUSE_START_FIRST_MOUNT_H
#define RFS_FUSE_START_FIRST_MOUNT_H

#include "program.h"

/* Start mounting the directory. The client must be running. This is asynchronous, and finishes with a call of
 * program_become_ready() or program_stop(). */
void first_mount_start(struct program *p);
/* Find the point of -o at= for an inherited mount whose previous process has not found it. */
void first_mount_find_point(struct program *p);

#endif
