/* Chooses the spelling (model/etcd.h) of the names that mounts and raftctl create: whether etcd's API shows the
 * file `a` as the key `a`, as `/a`, as both, or not at all. */
#ifndef RFS_STORE_KEYS_SPELLING_H
#define RFS_STORE_KEYS_SPELLING_H

#include "../names/dentry.h"

/* Check whether a mount may add a name to `dir`. Returns -EPERM for the hidden table of keys (.raft/keys), where a
 * mount can only remove names. */
[[nodiscard]] int store_spelling_check_dir(struct store *s, uint64_t dir);
/* Decide whether the new name `name` in `dir` is an etcd key with a leading slash, without one, both or neither, and
 * store that in slot->spelling. A regular file that replaces another one keeps the old spelling. Returns -EEXIST if
 * that key already exists in the hidden table of keys. */
[[nodiscard]] int store_spelling_choose(struct store *s, const struct store_inode *dir,
                                        struct store_slot *slot, struct fs_str name, uint32_t mode);
/* Check the rename of the directory `moved` to `to`. Returns -EEXIST if a file below `moved` would become an etcd key
 * that already exists in the hidden table of keys (.raft/keys). */
[[nodiscard]] int store_spelling_check_tree(struct store *s, const struct store_inode *moved,
                                            const struct store_name *to);
/* Call this when a mount removes or renames a name. It notes in `dir` which form the name had as an etcd key (`a` or
 * `/a`), so that a new file with that name becomes the same key. The caller saves `dir`. */
void store_spelling_remember(struct store_inode *dir, const struct store_slot *slot);

#endif
