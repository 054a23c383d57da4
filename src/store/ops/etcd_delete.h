/* The step DELETE of etcd's API. */
#ifndef RFS_STORE_OPS_ETCD_DELETE_H
#define RFS_STORE_OPS_ETCD_DELETE_H

#include "etcd_range.h"

int store_etcd_delete(struct store *s, struct store_request *rq, const struct etcd_step *step);
/* Remove the directory `ino` at `path`, if it would have vanished with its last key. The search is
 * charged to q->budget. -EISDIR: the directory stays. */
int store_remove_keyless_tree(struct store *s, struct store_search *q, uint64_t ino,
                              struct fs_str path);

#endif
