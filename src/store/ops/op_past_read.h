/* Reads with fs_op.at. */
#ifndef RFS_STORE_OPS_OP_PAST_READ_H
#define RFS_STORE_OPS_OP_PAST_READ_H

#include "op_fn.h"

/* Execute an operation with the trait FS_READS_PAST. This function checks the rights itself. */
store_op_fn store_op_read_past;

#endif
