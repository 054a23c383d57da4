/* Change the names in a directory. */
#ifndef RFS_STORE_NAMES_DIR_H
#define RFS_STORE_NAMES_DIR_H

#include "dentry.h"

/* Add, replace or remove a name in the directory `dir`, and update the directory's times and its
 * numbers of names and links. The caller saves `dir`. */
void store_dir_add(struct store *s, struct store_inode *dir, const struct store_slot *slot,
                   struct fs_str name, const struct store_inode *n);
void store_dir_replace(struct store *s, struct store_inode *dir, const struct store_slot *slot,
                       struct fs_str name, const struct store_inode *n);
void store_dir_remove(struct store *s, struct store_inode *dir, const struct store_name *name,
                      const struct store_inode *n);
/* Write the record of a name. `cookie` identifies it in the directory. */
void store_dir_put(struct store *s, uint64_t dir, uint64_t cookie, const struct record_dentry *d);

#endif
