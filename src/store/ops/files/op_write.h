/* Change the contents and attributes of a file. */
#ifndef RFS_STORE_OPS_OP_WRITE_H
#define RFS_STORE_OPS_OP_WRITE_H

#include "../common/op_fn.h"

store_op_fn store_op_setattr, store_op_write, store_op_fallocate, store_op_copy;

/* Call this after a change of a file's content. It removes the file's capabilities, and its set-id bits if `op` says
 * so. It updates ctime, and also mtime if `content` is set. Then it saves the inode and calls opts.on_change. */
void store_end_write(struct store *s, const struct fs_op *op, struct store_inode *n, bool content);

#endif
