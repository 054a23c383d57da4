/* Read inodes as operations must see them. A large removal takes many log entries, so the record of
 * an inode can be out of date: see pending_unlinks.h and tree.h. */
#ifndef RFS_STORE_LIFETIME_LOAD_H
#define RFS_STORE_LIFETIME_LOAD_H

#include "../names/dentry.h"

/* Read an inode. If it does not exist, or is a directory in a removed tree, return the error code `absent`.
 *
 * Pass STORE_FAILED as `absent` if the inode must exist. A missing inode then means that the store is damaged, and
 * directories of removed trees are read like any other. */
[[nodiscard]] int store_inode_load(struct store *s, uint64_t ino, int absent,
                                   struct store_inode *n);
/* Read the inode of a directory. Errors: -ENOENT, -ENOTDIR. */
[[nodiscard]] int store_inode_load_dir(struct store *s, uint64_t ino, struct store_inode *n);
/* Read the inode of a regular file. Errors: -ESTALE, -EISDIR, -EINVAL. */
[[nodiscard]] int store_inode_load_regular(struct store *s, uint64_t ino, struct store_inode *n);
/* Read the inode of a name that store_dir_lookup() has found. */
[[nodiscard]] int store_inode_load_entry(struct store *s, const struct store_slot *slot,
                                         struct store_inode *n);

#endif
