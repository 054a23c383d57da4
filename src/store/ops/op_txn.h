/* Execute a transaction. */
#ifndef RFS_STORE_OPS_OP_TXN_H
#define RFS_STORE_OPS_OP_TXN_H

#include "op_fn.h"

store_op_fn store_op_txn;

#endif
