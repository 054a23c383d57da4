/* Change a file's attributes or content. */
#ifndef RFS_STORE_OPS_OP_WRITE_H
#define RFS_STORE_OPS_OP_WRITE_H

#include "op_fn.h"

store_op_fn store_op_setattr, store_op_write;

#endif
