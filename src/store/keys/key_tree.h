/* A sorted set of keys in memory, which finds a key by its bytes or by its position. Each call takes
 * logarithmic time. Initialize a struct key_tree with zeros. */
#ifndef RFS_STORE_KEYS_KEY_TREE_H
#define RFS_STORE_KEYS_KEY_TREE_H

#include <stddef.h>
#include "../../model/name.h"

struct key_node {
	/* The tree does not use these three fields: its caller stores the key's data in them. They are 0 in a new
	 * node. */
	uint64_t ino, since;
	uint8_t spelling;

	/* private */
	uint32_t count; /* number of nodes in this subtree */
	struct key_node *child[2];
	uint32_t len;
	char bytes[];
};

struct key_tree {
	struct key_node *root;
	size_t memory_bytes;
};

/* Find the node of a key, or add one with a copy of the key. A node is valid until it is removed. */
struct key_node *key_tree_add(struct key_tree *t, struct fs_str key);
void key_tree_remove(struct key_tree *t, struct fs_str key); /* the key need not exist */
void key_tree_clear(struct key_tree *t);

size_t key_tree_count(const struct key_tree *t);
size_t key_tree_count_before(const struct key_tree *t, struct fs_str key);
/* The node at a position, from 0 to key_tree_count() - 1. */
struct key_node *key_tree_at(const struct key_tree *t, size_t position);
struct fs_str key_node_key(const struct key_node *n);

#endif
