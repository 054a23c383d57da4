/* Create files and hard links. */
#ifndef RFS_STORE_OPS_OP_CREATE_H
#define RFS_STORE_OPS_OP_CREATE_H

#include "op_fn.h"

store_op_fn store_op_mknod, store_op_link;

#endif
