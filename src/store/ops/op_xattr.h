/* Set, remove and read extended attributes. */
#ifndef RFS_STORE_OPS_OP_XATTR_H
#define RFS_STORE_OPS_OP_XATTR_H

#include "op_fn.h"

store_op_fn store_op_setxattr, store_op_removexattr, store_op_getxattr, store_op_listxattr;

#endif
