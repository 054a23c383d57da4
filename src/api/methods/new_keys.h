/* The mode and the owner of the files that a put through etcd's API creates. */
#ifndef RFS_API_NEW_KEYS_H
#define RFS_API_NEW_KEYS_H

#include "../../config/config.h"
#include "../../model/op.h"

/* Set in `op` the mode and the owner of the files that it creates (docs/guide/security.md). `op` is an
 * FS_OP_ETCD_CHANGE that already has its steps.
 *
 * The values travel in the operation, because applying a log entry must not depend on a node's settings. */
void new_keys_set_modes(struct fs_op *op, const struct config *config);

#endif
