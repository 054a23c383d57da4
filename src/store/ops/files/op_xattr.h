/* Set, remove and read extended attributes. */
#ifndef RFS_STORE_OPS_OP_XATTR_H
#define RFS_STORE_OPS_OP_XATTR_H

#include "../common/op_fn.h"

store_op_fn store_op_setxattr, store_op_removexattr, store_op_read_xattrs;

/* Whether `name` is one of the two attributes that give a file an owning session or a time to live. */
bool store_is_owner_xattr(struct fs_str name);

/* Execute a GETXATTR or LISTXATTR on the `record` of an inode's attributes. Returns 0 or -ENODATA. */
[[nodiscard]] int store_get_stored_xattrs(struct store *s, const struct fs_op *op,
                                          struct engine_bytes record, bool is_readable);
/* If `name` is FS_XATTR_VERSION, FS_XATTR_DEPLOYED or FS_XATTR_AUTHOR, compute that attribute from the inode, put its
 * value into s->out, and return 0 or -ENODATA. Returns 1 for any other name. `is_readable` says whether the caller may
 * read the inode. */
[[nodiscard]] int store_get_computed_xattr(struct store *s, const struct store_inode *n,
                                           struct fs_str name, bool is_readable);
/* Put the value of FS_XATTR_SPELLING or FS_XATTR_KEY into s->out. These attributes describe a file as an etcd key, and
 * are computed from its oldest directory entry `d`. Returns 0, -ENODATA or -E2BIG. */
[[nodiscard]] int store_get_key_xattr(struct store *s, const struct record_dentry *d,
                                      struct fs_str name);

#endif
