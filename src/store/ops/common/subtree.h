/* Collects all inodes of a directory tree. When a directory gets a quota or its first access rule, each of them must be
 * marked with the number of that quota or zone. */
#ifndef RFS_STORE_OPS_SUBTREE_H
#define RFS_STORE_OPS_SUBTREE_H

#include "../../records/state.h"

struct store_member {
	uint64_t ino;
	uint32_t names; /* number of names that the inode has in the directory tree */
	bool is_dir;
};

/* The collected inodes of a directory tree. The caller zeroes this struct, and may set `within_zone`. */
struct store_subtree {
	/* Leave out the subdirectories that have access rules or a history mode of their own. */
	bool within_zone;
	struct store_member *at; /* the inodes, in the order in which they were found */
	size_t n, cap;
	/* A hash table with linear probing that finds an inode in `at`. A slot holds the position plus 1, or 0 if it is
	 * free. The table is small enough for the processor's cache, which makes it several times faster than
	 * uthash. */
	uint16_t *by_ino;
};

/* Find the directory `top` and the inodes below it. This includes the etcd keys below its path that are stored in the
 * hidden table of keys. Returns -E2BIG if there are more than STORE_QUOTA_TAGGED_MAX inodes. Call store_subtree_free()
 * also after an error. */
[[nodiscard]] int store_subtree_find(struct store *s, uint64_t top, struct store_subtree *all);
void store_subtree_free(struct store_subtree *all);
/* Read the inode all->at[i]. Read the inodes in the order of `i`, because this function prefetches the
 * following ones. */
[[nodiscard]] int store_subtree_load(struct store *s, const struct store_subtree *all, size_t i,
                                     struct store_inode *n);
/* Check whether the collected tree can get access rules of its own (if all->within_zone is set) or a quota (if not).
 * Returns -EXDEV if a file also has a hard link outside the tree, and -EBUSY if an inode has a quota already. */
[[nodiscard]] int store_subtree_check(struct store *s, const struct store_subtree *all);

#endif
