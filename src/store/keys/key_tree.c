/* A weight-balanced binary tree. Each node stores the size of its subtree, which serves both to find positions
 * and to keep the balance. */
#include "key_tree.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/mem.h"

#define UNBALANCED_RATIO      3u
#define DOUBLE_ROTATION_RATIO 2u

enum { LEFT, RIGHT };

struct fs_str key_node_key(const struct key_node *n)
{
	return (struct fs_str){n->bytes, n->len};
}

static uint32_t count_of(const struct key_node *n)
{
	return n != NULL ? n->count : 0;
}

/* ---- balance ---- */

static uint64_t weight_of(const struct key_node *n)
{
	return (uint64_t)count_of(n) + 1;
}

static struct key_node *recount(struct key_node *n)
{
	n->count = count_of(n->child[LEFT]) + 1 + count_of(n->child[RIGHT]);
	return n;
}

/* Rotate the subtree `n`, so that its child on `side` becomes its root. Returns the new root, like all functions here
 * that change a subtree. */
static struct key_node *raise_child(struct key_node *n, int side)
{
	struct key_node *child = n->child[side];

	rfs_check(child != NULL);
	n->child[side] = child->child[!side];
	child->child[!side] = recount(n);
	return recount(child);
}

/* Restore the balance of the subtree `n`, after one node was added or removed below it. */
static struct key_node *rebalance(struct key_node *n)
{
	const int side = count_of(n->child[RIGHT]) > count_of(n->child[LEFT]) ? RIGHT : LEFT;
	struct key_node *heavy = n->child[side];

	if (heavy == NULL || weight_of(heavy) <= UNBALANCED_RATIO * weight_of(n->child[!side]))
		return recount(n);
	if (weight_of(heavy->child[!side]) >= DOUBLE_ROTATION_RATIO * weight_of(heavy->child[side]))
		n->child[side] = raise_child(heavy, !side);
	return raise_child(n, side);
}

/* ---- changes ---- */

static struct key_node *add_below(struct key_tree *t, struct key_node *n, struct fs_str key,
                                  struct key_node **found)
{
	int order;

	if (n == NULL) {
		n = mem_alloc(sizeof(*n) + key.len);
		*n = (struct key_node){.count = 1, .len = key.len};
		memcpy(n->bytes, key.p, key.len);
		t->memory_bytes += mem_cost(sizeof(*n) + key.len);
		return *found = n;
	}
	order = fs_str_cmp(key, key_node_key(n));
	if (order == 0)
		return *found = n;
	n->child[order > 0] = add_below(t, n->child[order > 0], key, found);
	return rebalance(n);
}

struct key_node *key_tree_add(struct key_tree *t, struct fs_str key)
{
	struct key_node *found = NULL;

	t->root = add_below(t, t->root, key, &found);
	return found;
}

static struct key_node *detach_first(struct key_node *n, struct key_node **first)
{
	if (n->child[LEFT] == NULL) {
		*first = n;
		return n->child[RIGHT];
	}
	n->child[LEFT] = detach_first(n->child[LEFT], first);
	return rebalance(n);
}

static struct key_node *join_subtrees(struct key_node *left, struct key_node *right)
{
	struct key_node *middle;

	if (right == NULL)
		return left;
	right = detach_first(right, &middle);
	middle->child[LEFT] = left;
	middle->child[RIGHT] = right;
	return rebalance(middle);
}

static struct key_node *remove_below(struct key_tree *t, struct key_node *n, struct fs_str key)
{
	struct key_node *rest;
	int order;

	if (n == NULL)
		return NULL;
	order = fs_str_cmp(key, key_node_key(n));
	if (order != 0) {
		n->child[order > 0] = remove_below(t, n->child[order > 0], key);
		return rebalance(n);
	}
	rest = join_subtrees(n->child[LEFT], n->child[RIGHT]);
	t->memory_bytes -= mem_cost(sizeof(*n) + n->len);
	free(n);
	return rest;
}

void key_tree_remove(struct key_tree *t, struct fs_str key)
{
	t->root = remove_below(t, t->root, key);
}

static void free_subtree(struct key_node *n)
{
	if (n == NULL)
		return;
	free_subtree(n->child[LEFT]);
	free_subtree(n->child[RIGHT]);
	free(n);
}

void key_tree_clear(struct key_tree *t)
{
	free_subtree(t->root);
	*t = (struct key_tree){0};
}

/* ---- positions ---- */

size_t key_tree_count(const struct key_tree *t)
{
	return count_of(t->root);
}

size_t key_tree_count_before(const struct key_tree *t, struct fs_str key)
{
	size_t before = 0;

	for (const struct key_node *n = t->root; n != NULL;) {
		const bool is_before = fs_str_cmp(key_node_key(n), key) < 0;

		if (is_before)
			before += weight_of(n->child[LEFT]);
		n = n->child[is_before];
	}
	return before;
}

struct key_node *key_tree_at(const struct key_tree *t, size_t position)
{
	struct key_node *n = t->root;

	rfs_check(position < count_of(n));
	while (position != count_of(n->child[LEFT])) {
		const bool is_before = count_of(n->child[LEFT]) < position;

		if (is_before)
			position -= weight_of(n->child[LEFT]);
		n = n->child[is_before];
	}
	return n;
}
