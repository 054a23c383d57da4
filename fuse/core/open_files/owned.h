/* Files that vanish with their last descriptor on this mount (docs/guide/locks.md).
 *
 * After the last close, the mount sends FS_OP_REMOVE_OWNED. This request has no deadline, so it
 * outlasts an outage. It waits for earlier changes of the file, because they may set the owner.
 *
 * close(2) does not wait for the removal. So a service that restarts at once may open its old file,
 * and lose it a moment later. To prevent this, a lookup or open of the file waits for the removal.
 * The open then fails with ESTALE, and the kernel looks the name up again. */
#ifndef RFS_FUSE_OWNED_H
#define RFS_FUSE_OWNED_H

#include "../state/mount_state.h"

/* Record that the mount is about to become the owner of `ino`, for the user `uid`. False: the file is not open. */
bool owned_mark(struct mount *m, uint64_t ino, uid_t uid);

bool owned_is_removal(const struct request *r);
/* Whether the removal of `ino` has begun and not ended. */
bool owned_is_removing(struct mount *m, uint64_t ino);
/* Returns the inode that is known by this name, if it is being removed; otherwise 0. */
uint64_t owned_find_removing(struct mount *m, uint64_t parent, struct fs_str name);

/* Whether `r` must wait until another request of its inode has ended. */
bool owned_must_wait(const struct request *r);

#endif
