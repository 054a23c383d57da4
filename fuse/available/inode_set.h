/* A set of inodes that the mount must fetch to update its local copy of the files, in the order in which they were
 * added. For a directory, the set also records which names have changed. NULL is an empty set. */
#ifndef RFS_FUSE_AVAILABLE_INODE_SET_H
#define RFS_FUSE_AVAILABLE_INODE_SET_H

#include "../../src/base/hash.h"
#include "../../src/model/op.h"

struct inode_item {
	uint64_t ino;
	bool all_names; /* any name in the directory may have changed */
	/* The hashes (fs_name_cookie()) of the names that have changed in this directory. Unused if all_names is
	 * set. */
	uint64_t *groups;
	size_t n_groups, cap_groups;
	UT_hash_handle hh;
};

/* Returns the item for `ino`. If the set has none, this adds one with no changed names. */
struct inode_item *inode_set_add(struct inode_item **set, uint64_t ino);
void inode_set_remove(struct inode_item **set, struct inode_item *item); /* frees `item` */
void inode_set_clear(struct inode_item **set);

void inode_item_add_name(struct inode_item *item, struct fs_str name);
/* Sort item->groups, the hashes of the changed names, and remove duplicates. */
void inode_item_sort(struct inode_item *item);

#endif
