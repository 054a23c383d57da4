/* Allocate, zero or copy a range of a file. */
#ifndef RFS_STORE_OPS_OP_RANGE_H
#define RFS_STORE_OPS_OP_RANGE_H

#include "op_fn.h"

store_op_fn store_op_fallocate, store_op_copy;

#endif
