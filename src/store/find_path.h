/* The path of a file, for messages. Thread: the store's owner. */
#ifndef RFS_STORE_FIND_PATH_H
#define RFS_STORE_FIND_PATH_H

#include "store.h"

/* Append the path of the inode's oldest name to `out`; for the root, nothing. Returns false if the
 * inode does not exist, has no name, or has a path that is too long. Checks no rights. */
bool store_find_path(struct store *s, uint64_t ino, struct buf *out);

#endif
