/* Add or remove a name, with all consequences: update the directory and the inode, report the change, and add
 * it to the watch backlog. */
#ifndef RFS_STORE_KEYS_NAMING_H
#define RFS_STORE_KEYS_NAMING_H

#include "../names/dentry.h"

/* Add a name of the inode `n` to the directory `dir`, save both inodes, and report the change. */
void store_add_name(struct store *s, struct store_inode *dir, const struct store_slot *slot,
                    struct fs_str name, struct store_inode *n);

/* Call this after a name of `n` was removed from its directory. It reports the removal to opts.on_change, but adds no
 * event for etcd's watches. If `n` is a directory, it removes everything below it. If `n` is a file, it calls
 * store_drop_link(). Returns the inode number if `n` has lost its last name, otherwise 0. */
uint64_t store_drop_name(struct store *s, struct store_inode *n, const struct store_name *name,
                         uint64_t keep_ino);
/* Remove a name of `n` from the directory `dir`, add the removal to the watch backlog, and save `dir`.
 * Then call store_drop_name(), and return its result. */
uint64_t store_remove_name(struct store *s, struct store_inode *dir, struct store_inode *n,
                           const struct store_name *name, uint64_t keep_ino);

#endif
