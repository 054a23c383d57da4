/* The spellings (model/etcd.h) of the names that mounts and raftctl create. */
#ifndef RFS_STORE_KEYS_SPELLING_H
#define RFS_STORE_KEYS_SPELLING_H

#include "../names/dentry.h"

/* -EPERM if the directory is the table of keys, where a mount can only remove names. */
int store_spelling_check_dir(struct store *s, uint64_t dir);
/* Set slot->spelling for an inode with this mode that gets the name `name` in `dir`. If it replaces a
 * regular file, the spelling stays. -EEXIST: the table already has the key. */
int store_spelling_choose(struct store *s, const struct store_inode *dir, struct store_slot *slot,
                          struct fs_str name, uint32_t mode);
/* -EEXIST if a file below the directory `moved` would get a key of the table when `moved` gets the
 * name `to`. */
int store_spelling_check_tree(struct store *s, const struct store_inode *moved,
                              const struct store_name *to);
/* Call this when a mount removes or renames a name. The caller saves `dir`. */
void store_spelling_remember(struct store_inode *dir, const struct store_slot *slot);

#endif
