/* Free what was removed earlier. */
#ifndef RFS_STORE_OPS_OP_TRIM_H
#define RFS_STORE_OPS_OP_TRIM_H

#include "op_fn.h"

store_op_fn store_op_trim, store_op_free;

#endif
