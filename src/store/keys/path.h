/* Find a file by its path. */
#ifndef RFS_STORE_KEYS_PATH_H
#define RFS_STORE_KEYS_PATH_H

#include "../names/dir_paths.h"

/* Search for a path. -EINVAL, -ENAMETOOLONG, -ENOTDIR, -ELOOP (it leads through a symlink). */
int store_path_walk(struct store *s, struct fs_str path, struct store_path *out);
/* Read the inode at `path`. -ENOENT, and the errors of store_path_walk(). */
int store_path_load(struct store *s, struct fs_str path, struct store_inode *n);
/* Read the inode at `path`. Here "" and "/" are allowed too, and mean the root directory. */
int store_path_load_any(struct store *s, struct fs_str path, struct store_inode *n);

#endif
