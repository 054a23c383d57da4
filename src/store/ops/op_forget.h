/* The operations that destroy values. */
#ifndef RFS_STORE_OPS_OP_FORGET_H
#define RFS_STORE_OPS_OP_FORGET_H

#include "op_fn.h"

store_op_fn store_op_past_trace, store_op_past_drain, store_op_past_forget, store_op_scrub;

#endif
