/* Execute a request of etcd's API. */
#ifndef RFS_STORE_OPS_OP_ETCD_H
#define RFS_STORE_OPS_OP_ETCD_H

#include "op_fn.h"

store_op_fn store_op_etcd_change, store_op_etcd_read;

#endif
