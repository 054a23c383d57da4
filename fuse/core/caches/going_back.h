/* Resets the core of a mount when the cluster has gone back to an older state, for example because its
 * machines were restored. lost_inodes.h has the rules. */
#ifndef RFS_FUSE_GOING_BACK_H
#define RFS_FUSE_GOING_BACK_H

#include "../state/mount_state.h"

/* Drop all that the mount has cached, and mark the inodes that the kernel holds as lost, so that their requests fail
 * with ESTALE. The cluster has gone back to log index `index`. Call this from client_opts.on_went_back. */
void going_back_begin(struct mount *m, uint64_t index);
/* After the cluster has gone back to an older state, check whether the mounted directory (-o subdir=) and the
 * directories that the kernel holds still exist. The mount calls this regularly; it does nothing if all are checked. */
void going_back_look_up(struct mount *m);

#endif
