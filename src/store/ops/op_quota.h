/* Set and list quotas. */
#ifndef RFS_STORE_OPS_OP_QUOTA_H
#define RFS_STORE_OPS_OP_QUOTA_H

#include "op_fn.h"

store_op_fn store_op_quota_set, store_op_quota_list;

#endif
