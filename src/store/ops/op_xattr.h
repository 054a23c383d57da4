/* Set, remove and read extended attributes. */
#ifndef RFS_STORE_OPS_OP_XATTR_H
#define RFS_STORE_OPS_OP_XATTR_H

#include "op_fn.h"

store_op_fn store_op_setxattr, store_op_removexattr, store_op_getxattr, store_op_listxattr;

/* Put the value of FS_XATTR_VERSION or FS_XATTR_AUTHOR into s->out. `is_readable`: the caller may read
 * the inode. Returns 0, -ENODATA, or 1 if `name` is another attribute. */
int store_get_computed_xattr(struct store *s, const struct store_inode *n, struct fs_str name,
                             bool is_readable);

#endif
