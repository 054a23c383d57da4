/* Read and write the extended attributes of files in the cluster. Errors: those of cluster_wait(). */
#ifndef RFS_CLUSTER_XATTRS_H
#define RFS_CLUSTER_XATTRS_H

#include "cluster.h"

/* Get the value of one extended attribute. *value is valid until the next cluster_ask(). */
[[nodiscard]] int xattrs_get(struct cluster *c, uint64_t ino, const char *name,
                             struct fs_str *value);
/* xattrs_each() calls `each` for every stored extended attribute of the inode, including ACLs. If `each` returns a
 * value other than 0, xattrs_each() stops and returns that value. */
typedef int xattrs_each_fn(void *ctx, const char *name, const void *value, size_t len);
[[nodiscard]] int xattrs_each(struct cluster *c, uint64_t ino, xattrs_each_fn *each, void *ctx);

[[nodiscard]] int xattrs_set(struct cluster *c, uint64_t ino, const char *name, const void *value,
                             size_t len);
/* Removing an attribute that does not exist is not an error. */
[[nodiscard]] int xattrs_remove(struct cluster *c, uint64_t ino, const char *name);

/* Give the regular file `ino` the owner, mode, extended attributes and time to live of `old`. */
[[nodiscard]] int xattrs_copy_all(struct cluster *c, const struct fs_attr *old, uint64_t ino);

#endif
