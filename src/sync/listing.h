/* Lists one directory of the cluster. A listing is a sequence of struct fs_dirent. Skip any entry with the inode number
 * 0: it is not a file, and only marks where a page of the listing ended. */
#ifndef RFS_SYNC_LISTING_H
#define RFS_SYNC_LISTING_H

#include "../cluster/cluster.h"

/* Append the entries of the directory `ino` to `entries`. With `needed` = ACCESS_READ, fail with -EACCES if the access
 * rules hide some of them; ACCESS_NONE accepts that. Errors: -E2BIG: too many entries; those of cluster_wait(). */
[[nodiscard]] int sync_list(struct cluster *c, uint64_t ino, enum access_level needed,
                            struct buf *entries);

/* These two functions do the work of sync_list() in two steps, so that the caller can request several directories
 * concurrently. Send the operation that sync_list_op() returns; `at` is its fs_op.at. Then pass that operation and its
 * finished `call` to sync_list_rest(), which reads the rest of the listing and ends the call. */
struct fs_op sync_list_op(uint64_t ino, uint64_t at);
[[nodiscard]] int sync_list_rest(struct cluster *c, struct fs_op op, struct cluster_call *call,
                                 enum access_level needed, struct buf *entries);

#endif
