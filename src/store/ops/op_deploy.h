/* Change many files in one step. */
#ifndef RFS_STORE_OPS_OP_DEPLOY_H
#define RFS_STORE_OPS_OP_DEPLOY_H

#include "op_fn.h"

store_op_fn store_op_deploy;

#endif
