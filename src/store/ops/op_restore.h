/* Bring files of the past back. */
#ifndef RFS_STORE_OPS_OP_RESTORE_H
#define RFS_STORE_OPS_OP_RESTORE_H

#include "op_fn.h"

store_op_fn store_op_restore, store_op_past_compare;

#endif
