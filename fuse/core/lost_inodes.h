/* What a mount does when the cluster has gone back (src/client/seen.h). The cluster may then use the
 * number of any inode for another file. So all inodes that the kernel holds become *lost*: their requests
 * fail with ESTALE, and the kernel looks their paths up again.
 *
 * From then on, the kernel gets inodes under an *alias*: their number with other ALIAS_BITS. So a lost and a
 * present inode never share pages, locks or open files. Programs see the numbers without these bits.
 *
 * A directory that still has its name and its number is the same directory, so working directories, bind
 * mounts and inotify watches continue. The mount looks these names up by itself, and also subdir=. */
#ifndef RFS_FUSE_LOST_INODES_H
#define RFS_FUSE_LOST_INODES_H

#include "mount_state.h"

/* Whether the kernel's inode `ino` is lost, or any inode of `op`, which has the kernel's numbers. */
bool lost_inodes_has(const struct mount *m, uint64_t ino);
bool lost_inodes_has_op(const struct mount *m, const struct fs_op *op);

/* The kernel's number for the cluster's inode `ino`; 0: the cluster's root, if it is not mounted. */
uint64_t lost_inodes_kernel_ino(const struct mount *m, uint64_t ino);
/* Give the attributes in the result of `r` the kernel's number. Call view_attr() first. */
void lost_inodes_convert_attr(const struct request *r, struct fs_attr *attr);

#endif
