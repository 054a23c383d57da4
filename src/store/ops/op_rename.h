/* Move or exchange names. */
#ifndef RFS_STORE_OPS_OP_RENAME_H
#define RFS_STORE_OPS_OP_RENAME_H

#include "op_fn.h"

store_op_fn store_op_rename;

#endif
