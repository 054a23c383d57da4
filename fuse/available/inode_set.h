/* A set of inodes that the saved copy must fetch, in the order in which they were added. For a
 * directory it also has the names that have changed. NULL is an empty set. */
#ifndef RFS_FUSE_AVAILABLE_INODE_SET_H
#define RFS_FUSE_AVAILABLE_INODE_SET_H

#include "../../src/base/hash.h"
#include "../../src/model/op.h"

struct inode_item {
	uint64_t ino;
	bool all_names;   /* any name in the directory may have changed */
	uint64_t *groups; /* otherwise the groups (copy_listing.h) of the changed names */
	size_t n_groups, cap_groups;
	UT_hash_handle hh;
};

/* Find an inode, or add it without any names. */
struct inode_item *inode_set_add(struct inode_item **set, uint64_t ino);
void inode_set_remove(struct inode_item **set, struct inode_item *item); /* frees `item` */
void inode_set_clear(struct inode_item **set);

void inode_item_add_name(struct inode_item *item, struct fs_str name);
/* Sort the groups, and remove duplicates. */
void inode_item_sort(struct inode_item *item);

#endif
