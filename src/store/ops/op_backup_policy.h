/* The cluster's settings for backups: bytes that the store keeps for raftctl. */
#ifndef RFS_STORE_OPS_OP_BACKUP_POLICY_H
#define RFS_STORE_OPS_OP_BACKUP_POLICY_H

#include "op_fn.h"

#define STORE_BACKUP_POLICY 3u /* the first number in the key of their B record */

store_op_fn store_op_backup_policy_set, store_op_backup_policy_get;
/* Returns NULL, or what is wrong with the record. */
const char *store_backup_policy_check(const struct store_walk *w);

#endif
