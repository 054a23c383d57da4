/* Open and end sessions, and leases of etcd's API. */
#ifndef RFS_STORE_OPS_OP_SESSION_H
#define RFS_STORE_OPS_OP_SESSION_H

#include "op_fn.h"

store_op_fn store_op_session_open, store_op_session_close, store_op_session_expire,
        store_op_release, store_op_etcd_grant, store_op_etcd_revoke, store_op_etcd_leases;

#endif
