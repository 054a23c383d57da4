/* Resets the core of a mount when the cluster has gone back. lost_inodes.h has the rules. */
#ifndef RFS_FUSE_GOING_BACK_H
#define RFS_FUSE_GOING_BACK_H

#include "mount_state.h"

/* For client_opts.on_went_back. */
void going_back_begin(struct mount *m, uint64_t index);
/* Start the next lookups, if any are needed. The mount calls this regularly. */
void going_back_look_up(struct mount *m);

#endif
