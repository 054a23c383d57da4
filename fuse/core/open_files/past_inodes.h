/* Presents old versions of files to the kernel. The ordinary operations serve them: request.c turns each request into a
 * read at a history point (fs_op.at), and converts the attributes in the result.
 *
 * Below .raft/history, the kernel's number for an inode is PAST_BIT plus the sum of the cluster's number and an offset,
 * the *base*. The base is a hash of the history point and of its name in .raft/history. So the number is the same at
 * each lookup, hard links share it, and a listing needs no table. Point and base are stored in struct kernel_inode
 * until the kernel forgets the inode.
 *
 * With -o at=, the whole mount shows one history point, and inodes keep their own numbers. */
#ifndef RFS_FUSE_PAST_INODES_H
#define RFS_FUSE_PAST_INODES_H

#include "../state/mount_state.h"

/* Whether the kernel's inode `ino` is an old version of a file, or is .raft/history or a symbolic link in it. */
static inline bool past_has(const struct mount *m, uint64_t ino)
{
	return (ino & PAST_BIT) != 0 || (m->at != 0 && ino != 0 && (ino & VIRTUAL_BIT) == 0);
}

/* Whether `op` concerns an old version of a file, or .raft/history. The inode numbers in `op` must still be those that
 * the kernel has sent. */
static inline bool past_has_op(const struct mount *m, const struct fs_op *op)
{
	return past_has(m, op->ino | op->entry.parent | op->entry.new_parent | op->create.parent);
}

/* Whether the user who has sent `req` may use .raft/history. */
bool past_admits(const struct mount *m, fuse_req_t req);

/* Reply with EROFS if `ino` belongs to the history. Returns whether it has replied. */
bool past_refuse_change(fuse_req_t req, uint64_t ino);

/* Returns the offset (base) that is added to the inode numbers below .raft/history/`name`, which shows the history
 * point `point`. It is never 0. */
uint64_t past_base_of(uint64_t point, const char *name);
/* Convert the cluster's inode number `ino` to the number that the kernel gets for an old version of that file. `base`
 * comes from past_base_of(). If `base` is 0, `ino` is returned unchanged. */
uint64_t past_ino(uint64_t base, uint64_t ino);
/* The inverse of past_ino(): the cluster's number for the kernel's inode `ino`. */
uint64_t past_own_ino(uint64_t base, uint64_t ino);
/* Whether `ino` is the top directory of a tree in .raft/history. */
bool past_is_top(const struct mount *m, uint64_t ino);

/* Convert `op`, which concerns an old version of a file, to a read at the history point of that version. Sets *base to
 * the offset of the inode numbers in that point's tree. `req` may be NULL.
 *
 * Returns -EROFS if `op` is a change or concerns locks, -EACCES if the user may not use .raft/history, and -ESTALE if
 * the inode is unknown. */
[[nodiscard]] int past_convert_op(struct mount *m, fuse_req_t req, struct fs_op *op,
                                  uint64_t *base);
/* Prepare the attributes of a file in the history for the kernel: convert the inode number, and remove
 * the set-id bits and the device number. */
void past_convert_attr(uint64_t base, struct fs_attr *attr);

/* Files in different trees of .raft/history can get the same inode number, because the numbers come from hashes. `ino`
 * is the number for the file that `r` has found. Returns whether the kernel already uses it in another tree. */
bool past_collides(const struct request *r, uint64_t ino);

#endif
