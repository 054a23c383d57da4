/* Converts results of the cluster to replies for the kernel: errors and attributes. Errors are
 * negative numbers in the rest of raftfs, and positive ones in replies. */
#ifndef RFS_FUSE_REPLY_H
#define RFS_FUSE_REPLY_H

#include <sys/stat.h>
#include "fuse_api.h"
#include "view.h"
#include "../../../src/model/op.h"

/* The preferred size of reads and writes, as stat(2) reports it. */
#define REPLY_BLOCK_BYTES 65536

/* The positive errno for `code`, which is 0, a negative errno, or a code of err.h. If there was no
 * answer: a change that was certainly not applied is EROFS, a change with an unknown outcome is
 * ETIMEDOUT, and a read is ETIMEDOUT. */
int reply_errno(int code, bool is_change);

/* Like reply_errno(), for an operation on an inode. If the inode does not exist, the result is
 * ESTALE, and the kernel looks the path up again. */
int reply_errno_ino(int code, bool is_change);

void reply_stat(struct stat *st, const struct view *v, const struct fs_attr *a);
/* All timeouts are 0, so the kernel requests the entry and its attributes again each time. */
void reply_entry(struct fuse_entry_param *e, const struct view *v, const struct fs_attr *a);

/* Fill `op` from `st` and `to_set` (flags FUSE_SET_ATTR_*). -EINVAL: the size is negative. */
[[nodiscard]] int reply_setattr_op(struct fs_op *op, const struct stat *st, int to_set);

#endif
