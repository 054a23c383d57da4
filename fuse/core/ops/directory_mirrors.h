/* Takes and releases the cluster's locks for the directories that local programs have locked
 * (locks/directory_locks.h). Such a lock is an ordinary struct held_lock of an open file of the directory. So a
 * handover, an outage and the report of a lost lock treat it like the lock of a file. */
#ifndef RFS_FUSE_DIRECTORY_MIRRORS_H
#define RFS_FUSE_DIRECTORY_MIRRORS_H

#include "../state/mount_state.h"

/* Continue the mirrors whose locks a handover has loaded. */
void directory_mirrors_start(struct mount *m);
/* Call this when MOUNT_TIMER_DIRECTORIES expires. */
void directory_mirrors_on_timer(struct mount *m);

void op_releasedir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);

#endif
