/* Which operations, flags and fields the protocol versions below FS_VERSION_MIN lack. A log entry that uses one of them
 * too early fails with EINVAL. */
#ifndef RFS_STORE_OLDER_OPERATIONS_H
#define RFS_STORE_OLDER_OPERATIONS_H

#include "../../model/op.h"

/* Like fs_op_fits(), for any protocol version. */
bool older_op_fits(const struct fs_op *op, uint64_t version);

#endif
