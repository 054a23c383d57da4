/* The form of the functions that execute the operations of model/op.h. */
#ifndef RFS_STORE_OPS_OP_FN_H
#define RFS_STORE_OPS_OP_FN_H

#include "../records/state.h"

/* Returns the outcome (records/state.h). An operation that only reads appends the data of its result
 * to s->out. */
typedef int store_op_fn(struct store *s, const struct fs_op *op, struct fs_result *res);

#endif
