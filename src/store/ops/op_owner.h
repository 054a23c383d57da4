/* The operations on files that vanish (inodes/owner.h). */
#ifndef RFS_STORE_OPS_OP_OWNER_H
#define RFS_STORE_OPS_OP_OWNER_H

#include "op_fn.h"

store_op_fn store_op_remove_owned, store_op_remove_expired;

/* Whether an attribute is FS_XATTR_OWNER or FS_XATTR_TTL, and the operations on these two. */
bool store_is_owner_xattr(struct fs_str name);
store_op_fn store_change_owner_xattr, store_get_owner_xattr;

#endif
