/* Describes the mount to its client, which reports it to the nodes for `raftctl status`. */
#ifndef RFS_FUSE_MOUNT_REPORT_H
#define RFS_FUSE_MOUNT_REPORT_H

#include "available/available.h"

/* Call this when the mount is ready, and when available_state() has changed. `a` may be NULL. */
void mount_report(struct client *c, const char *mountpoint, const struct available *a);

#endif
