/* Find a file by its path. */
#ifndef RFS_STORE_KEYS_PATH_H
#define RFS_STORE_KEYS_PATH_H

#include "../names/dir_paths.h"

/* Resolve `path` from the root, up to its first missing component. The errors are -EINVAL, -ENAMETOOLONG, -ENOTDIR, and
 * -ELOOP if the path leads through a symbolic link. */
[[nodiscard]] int store_path_walk(struct store *s, struct fs_str path, struct store_path *out);
/* Like store_path_walk(), for the path of a key of etcd's API. This search never enters the hidden directory
 * .raft/keys. After -ENOTDIR, `out` describes the file that is in the way. */
[[nodiscard]] int store_tree_walk(struct store *s, struct fs_str path, struct store_path *out);
/* Find the file of an etcd key, among the ordinary files or in the hidden table of keys (.raft/keys). Returns 1 if it
 * exists. `name` is scratch space, to which out->name may point. */
[[nodiscard]] int store_key_find(struct store *s, struct fs_str key, char name[FS_NAME_BYTES_MAX],
                                 struct store_path *out);
/* Read the inode at `path`. Returns -ENOENT if there is none, or an error of store_path_walk(). */
[[nodiscard]] int store_path_load(struct store *s, struct fs_str path, struct store_inode *n);
/* Like store_path_load(), but also accept "" and "/", which mean the root directory. */
[[nodiscard]] int store_path_load_any(struct store *s, struct fs_str path, struct store_inode *n);

#endif
