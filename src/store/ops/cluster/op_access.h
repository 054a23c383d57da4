/* The operations that change and return the table of access rules. */
#ifndef RFS_STORE_OPS_OP_ACCESS_H
#define RFS_STORE_OPS_OP_ACCESS_H

#include "../common/op_fn.h"

store_op_fn store_op_access_set, store_op_access_get;

/* Whether the ACCESS_SET `op` could give a directory its first access rule, so that all inodes below it must be
 * marked. */
bool store_may_begin_zone(const struct store *s, const struct fs_op *op);
/* Apply an encoded list of group membership changes (struct access_change). The results are those of
 * FS_OP_GROUPS_SET. */
[[nodiscard]] int store_change_groups(struct store *s, const void *changes, size_t len,
                                      struct fs_result *res);

#endif
