/* Finds the shared mappings of a process. */
#ifndef RFS_FUSE_PROC_MAPPINGS_H
#define RFS_FUSE_PROC_MAPPINGS_H

#include <stdint.h>
#include <sys/types.h>

/* Whether thread `tid` has a shared mapping of the inode `ino` in the mount `mount_id` of this process. Returns false if
 * /proc does not say so within 100 ms. */
bool mappings_has_shared(pid_t tid, uint64_t mount_id, uint64_t ino);

#endif
