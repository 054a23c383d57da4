/* Adds keys to the table of keys: the hidden directory .raft/keys, for etcd keys that cannot be ordinary files
 * (model/key_table.h). The first such key creates the directory. */
#ifndef RFS_STORE_KEYS_TABLE_H
#define RFS_STORE_KEYS_TABLE_H

#include "../names/table_lookup.h"

/* Read the deepest existing directory on the path of a key. A key that is stored in the hidden table of keys gets the
 * access rules and the quota of this directory. */
[[nodiscard]] int store_table_load_home(struct store *s, struct fs_str path,
                                        struct store_inode *home);

/* Before calling store_table_add() or store_table_move(), check with store_table_lookup() that the key does not exist
 * and can be added. */

/* Give the new regular file `n` the key `path` in the hidden table of keys. Saves the inode and reports the change. */
void store_table_add(struct store *s, struct fs_str path, enum etcd_spelling spelling,
                     struct store_inode *n);
/* Move the file `n` from its only name `from`, whose path is `path`, into the hidden table of keys. For etcd's clients
 * nothing changes: the key keeps its revisions, and watches get no event. */
void store_table_move(struct store *s, struct fs_str path, const struct store_path *from,
                      struct store_inode *n);

#endif
