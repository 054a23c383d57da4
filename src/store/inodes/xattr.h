/* Reads and changes the extended attributes of an inode. The caller saves the inode afterwards. */
#ifndef RFS_STORE_INODES_XATTR_H
#define RFS_STORE_INODES_XATTR_H

#include "../records/state.h"

/* Find an extended attribute. Returns 1 if it exists, otherwise 0. *value is borrowed until the next record is read. */
[[nodiscard]] int store_xattr_find(struct store *s, const struct store_inode *n, struct fs_str name,
                                   struct engine_bytes *value);
/* Set an extended attribute. Returns -ENOSPC if the inode has too many, or if they are too large together. With
 * FS_F_EXCL in `flags`, an existing attribute gives -EEXIST. With FS_F_MUST_EXIST, a missing one gives -ENODATA. */
[[nodiscard]] int store_xattr_put(struct store *s, struct store_inode *n,
                                  const struct record_xattr *x, uint32_t flags);
/* Remove an extended attribute. Returns whether it existed. */
bool store_xattr_remove(struct store *s, struct store_inode *n, struct fs_str name);
/* Read and check, or replace, the one record that holds all extended attributes of `n`. The record is empty if
 * the inode has none. */
[[nodiscard]] int store_xattr_get_all(struct store *s, const struct store_inode *n,
                                      struct engine_bytes *v);
void store_xattr_set_all(struct store *s, struct store_inode *n, struct engine_bytes record);
/* Remove the attribute security.capability, as Linux does after a change of content or owner. */
void store_xattr_drop_privileges(struct store *s, struct store_inode *n);

#endif
