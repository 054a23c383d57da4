/* Remove a name from a directory. */
#ifndef RFS_STORE_OPS_OP_REMOVE_H
#define RFS_STORE_OPS_OP_REMOVE_H

#include "op_fn.h"

store_op_fn store_op_unlink, store_op_rmdir;

#endif
