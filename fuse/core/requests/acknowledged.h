/* Write-backs that the mount has *acknowledged* to the kernel before the cluster has them.
 *
 * The kernel cannot remove a changed page until its write-back has a reply, and no signal ends that wait. In an outage,
 * the file's other pages would stay too, and show old data. So the mount replies early, and keeps the change in its
 * own memory (caches/pages.h).
 *
 * The kernel now takes these pages for written. So each later request waits until the write-back has really ended.
 * That includes fsync(2), msync(2) and close(2), which also report a failure. */
#ifndef RFS_FUSE_ACKNOWLEDGED_H
#define RFS_FUSE_ACKNOWLEDGED_H

#include "../state/mount_state.h"

/* Reply to the write-back `r`, which continues. The kernel ignores its final reply. */
void acknowledged_add(struct request *r);
/* The same for the write-back that the kernel has just sent, before its request starts. After a handover, it does
 * no harm that the kernel has this reply already. */
void acknowledged_add_new(struct mount *m, struct request_args *a);
/* Whether `r` must wait in mount.pages.waiters. */
bool acknowledged_holds_back(const struct request *r);
/* Whether the inode has such a write-back. */
bool acknowledged_has_inode(const struct mount *m, const struct inode *i);

#endif
