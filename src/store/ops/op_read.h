/* Read files, directories and attributes. */
#ifndef RFS_STORE_OPS_OP_READ_H
#define RFS_STORE_OPS_OP_READ_H

#include "op_fn.h"

store_op_fn store_op_getattr, store_op_lookup, store_op_readlink, store_op_readdir, store_op_statfs,
        store_op_read, store_op_checksum, store_op_get, store_op_seek, store_op_resolve;

#endif
