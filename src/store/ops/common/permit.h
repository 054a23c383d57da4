/* Decides whether the access rules allow an operation for its *caller*, the certificate that sent it. */
#ifndef RFS_STORE_OPS_PERMIT_H
#define RFS_STORE_OPS_PERMIT_H

#include "op_fn.h"

/* Check whether the access rules allow an operation for the certificate that sent it. Changes nothing in the store.
 * Returns 0 or -EACCES. After -EACCES, s->out says which access is missing (model/access.h). If the operation consists
 * of steps, as a transaction does, res->value is the number of the refused step. */
store_op_fn store_permit;
/* Refuse the operation: encode the reason `why` as its result in `res`, and return -EACCES. */
[[nodiscard]] int store_refuse(struct store *s, struct access_refusal why, struct fs_result *res);

#endif
