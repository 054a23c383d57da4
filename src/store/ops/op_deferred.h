/* SETATTR with FS_F_DEFERRED, and WRITE with FS_F_MAPPED. */
#ifndef RFS_STORE_OPS_OP_DEFERRED_H
#define RFS_STORE_OPS_OP_DEFERRED_H

#include "op_fn.h"

store_op_fn store_op_truncate_deferred, store_op_write_mapped;

#endif
