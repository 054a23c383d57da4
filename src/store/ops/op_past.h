/* The operations on points and on the settings of the history. */
#ifndef RFS_STORE_OPS_OP_PAST_H
#define RFS_STORE_OPS_OP_PAST_H

#include "op_fn.h"

store_op_fn store_op_past_set, store_op_past_name, store_op_past_unname, store_op_past_drop;
store_op_fn store_op_past_list, store_op_past_find, store_op_past_changes;

#endif
