/* Reads, creates and saves the records of inodes. */
#ifndef RFS_STORE_INODES_INODE_H
#define RFS_STORE_INODES_INODE_H

#include "../records/state.h"

/* Read the record of an inode as it is stored. Operations use store_inode_load() instead, which also accounts for large
 * removals that are still under way. If the inode does not exist, return the error code `absent`. Pass STORE_FAILED as
 * `absent` if a missing inode means that the store is damaged. */
[[nodiscard]] int store_inode_read(struct store *s, uint64_t ino, int absent,
                                   struct store_inode *n);
void store_inode_save(struct store *s, struct store_inode *n);
/* Save an inode after an internal change that users cannot see, such as a new zone number. The history does not keep
 * the inode's old value. */
void store_inode_save_quietly(struct store *s, struct store_inode *n);
/* Initialize a new inode, and count it for the quota of the directory `dir`. The caller saves the
 * inode and adds its name to `dir`. If `dir` has the set-group-id bit, the inode inherits the group
 * of `dir`. */
void store_inode_init(struct store *s, struct store_inode *n, const struct store_inode *dir,
                      uint32_t mode, uint32_t uid, uint32_t gid);
void store_inode_make_root(struct store *s);
/* Give an inode a new version and advance its ctime. If `content` is set, also advance its mtime. */
void store_inode_touch(struct store *s, struct store_inode *n, bool content);
/* Like store_inode_touch(), for a directory in which a name is added or removed. */
void store_inode_touch_names(struct store *s, struct store_inode *dir);
/* Notify the history that the inode `n` is losing its last name. This is needed only if the caller does not call
 * store_inode_touch(). `n` may be a directory that still contains files. */
void store_inode_note_removal(struct store *s, const struct store_inode *n);

/* Return 0 if `n` is a regular file, otherwise -EISDIR or -EINVAL. */
[[nodiscard]] int store_check_regular(const struct store_inode *n);
/* Copy the attributes of the inode `n` to the result of an operation. Returns 0. */
int store_result_attr(struct fs_result *res, const struct store_inode *n);
/* Check the condition of an operation that has the flag FS_F_IF_VERSION. If the file `n` does not have the expected
 * version, return RFS_EPRECONDITION, with the file's attributes in *res. `n` is NULL if the file does not exist. */
[[nodiscard]] int store_check_version(const struct fs_op *op, const struct store_inode *n,
                                      struct fs_result *res);

#endif
