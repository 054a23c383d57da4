/* Remove a directory with everything below it. */
#ifndef RFS_STORE_LIFETIME_TREE_H
#define RFS_STORE_LIFETIME_TREE_H

#include "../names/dentry.h"
#include "../records/queue.h"

struct store_trees {
	struct store_queue aside; /* removed directories that still contain names */
	/* The inode number of the removed directory that is being emptied, and the position (cookie) of the last name
	 * that was deleted from it. */
	uint64_t emptied, emptied_upto;
};

/* Remove the directory `top` with everything below it. The caller has already removed its name. */
void store_tree_remove(struct store *s, struct store_inode *top, const struct store_name *name);
/* Whether the directory `parent` is in a removed tree that is not deleted completely yet. */
bool store_tree_is_aside(struct store *s, uint64_t parent);
/* Remove about `most` names from removed directories that are not empty yet. */
void store_tree_free_some(struct store *s, uint64_t most);

#endif
