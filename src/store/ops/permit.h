/* Decides whether the present caller may execute an operation. */
#ifndef RFS_STORE_OPS_PERMIT_H
#define RFS_STORE_OPS_PERMIT_H

#include "op_fn.h"

/* Returns 0 or -EACCES. For -EACCES, s->out contains the refusal (model/access.h), and res->value is
 * the number of the refused step, if the operation has steps. Changes no record. */
store_op_fn store_permit;
/* Make `why` the result of the operation. Returns -EACCES. */
int store_refuse(struct store *s, struct access_refusal why, struct fs_result *res);

#endif
