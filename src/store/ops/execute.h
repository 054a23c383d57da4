/* Execute any operation of model/op.h. */
#ifndef RFS_STORE_OPS_EXECUTE_H
#define RFS_STORE_OPS_EXECUTE_H

#include "../records/state.h"

/* Execute a change or a read, and return 0 or its error. The error is -EINVAL if the operation is unknown, or newer
 * than the cluster's protocol version. */
[[nodiscard]] int store_execute(struct store *s, const struct fs_op *op, bool changes,
                                struct fs_result *res);

#endif
