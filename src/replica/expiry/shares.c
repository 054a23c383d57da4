/* Keeps a tree with the amount of history that each file and directory uses, and computes their max-min fair shares. */
#include "shares.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"

/* Limits for the memory of the tree of struct share. The first CHILDREN_MAX names of a directory each get a child.
 * Further names are hashed into GROUPS children, each of which counts several names together. Once the whole tree has
 * PLACES_MAX elements, a new file or directory is counted in its nearest known ancestor, unless it is directly in the
 * root. */
#define CHILDREN_MAX 4096u
#define GROUPS       1021u /* a prime, because most name ids are multiples of a power of two */
#define PLACES_MAX   131072u

/* Values of share_key.name that are not the id of a real name:
 *
 * ITSELF: the child that counts the old versions of its parent, without what is below that parent.
 *
 * UNNAMED: the child of the root that counts all files that have no name anywhere in the history.
 *
 * SHORT_LIVED: the child that counts the short-lived names of a directory. It has one child for each class of such
 * names (store_sort_short_lived()).
 *
 * The GROUPS values below SHORT_LIVED: the children that count the names of a directory beyond CHILDREN_MAX. */
#define ITSELF      UINT64_MAX
#define UNNAMED     (UINT64_MAX - 1)
#define SHORT_LIVED (UINT64_MAX - 2)

struct share {
	struct share_key {
		struct share *parent;
		uint64_t name;
	} key;
	/* The tree node whose share this one is charged to, and whose `children` list contains it. That is key.parent,
	 * except for a short-lived name, which is charged to the node of its class. The hash key does not depend on
	 * this, so a name is still found if it is created or removed during a search. */
	struct share *payer;
	struct share *children, *sibling;
	unsigned n_children, depth;
	uint64_t weight; /* the history that this file or whole subtree uses */
	uint64_t share;
	uint64_t last_version;
	bool was_above; /* it used more than its share when shares_divide() ran */
	UT_hash_handle hh;
};

struct shares {
	struct share root;
	struct share *others; /* all nodes but the root; each comes after its parent */
	unsigned depth;
	bool is_divided;
};

struct shares *shares_new(void)
{
	return mem_zalloc(sizeof(struct shares));
}

void shares_free(struct shares *all)
{
	struct share *at, *next;

	if (all == NULL)
		return;
	at = all->others;
	HASH_CLEAR(hh, all->others);
	for (; at != NULL; at = next) {
		next = at->hh.next;
		free(at);
	}
	free(all);
}

/* ---- the tree ---- */

static struct share *find_child(struct shares *all, struct share *parent, uint64_t name)
{
	struct share_key key;
	struct share *child;

	memset(&key, 0, sizeof(key));
	key.parent = parent;
	key.name = name;
	HASH_FIND(hh, all->others, &key, sizeof(key), child);
	return child;
}

static struct share *add_child(struct shares *all, struct share_key key, struct share *payer)
{
	struct share *child = mem_zalloc(sizeof(*child));

	*child = (struct share){key, payer, .sibling = payer->children, .depth = payer->depth + 1};
	payer->children = child;
	payer->n_children++;
	all->depth = (unsigned)max_u64(all->depth, child->depth);
	HASH_ADD(hh, all->others, key, sizeof(key), child);
	return child;
}

static struct share *get_child(struct shares *all, struct share *parent, uint64_t name, bool adds)
{
	struct share *child = find_child(all, parent, name);

	return child != NULL || !adds ? child
	                              : add_child(all, (struct share_key){parent, name}, parent);
}

/* Returns the tree node that counts the short-lived names of class `sort` in `dir`. Returns `dir` itself if `sort` is 0
 * (not short-lived), or if there is no such node. */
static struct share *get_payer(struct shares *all, struct share *dir, unsigned sort, bool adds)
{
	struct share *at = sort != 0 ? get_child(all, dir, SHORT_LIVED, adds) : NULL;

	at = at != NULL ? get_child(all, at, sort, adds) : NULL;
	return at != NULL ? at : dir;
}

static struct share *walk_to(struct shares *all, struct store *s, const struct store_place *place,
                             bool adds)
{
	struct share *at = &all->root, *child, *payer;

	if (place->is_unnamed)
		return get_child(all, at, UNNAMED, adds);
	for (unsigned i = 0; i < place->depth; i++, at = child) {
		const bool is_full = i > 0 && HASH_COUNT(all->others) >= PLACES_MAX;
		const uint64_t name = place->names[i];

		if ((child = find_child(all, at, name)) != NULL)
			continue;
		payer = get_payer(all, at, store_sort_short_lived(s, place->dirs[i], name),
		                  adds && !is_full);
		if (payer->n_children >= CHILDREN_MAX)
			return get_child(all, payer, SHORT_LIVED - 1 - name % GROUPS, adds);
		if (is_full || !adds)
			return is_full ? get_child(all, payer, ITSELF, adds) : NULL;
		child = add_child(all, (struct share_key){at, name}, payer);
	}
	return get_child(all, at, ITSELF, adds);
}

void shares_add(struct shares *all, struct store *s, const struct store_place *place,
                uint64_t weight, uint64_t version)
{
	rfs_check(!all->is_divided);
	for (struct share *at = walk_to(all, s, place, true); at != NULL; at = at->payer) {
		at->weight += weight;
		at->last_version = max_u64(at->last_version, version);
	}
}

struct share *shares_find(struct shares *all, struct store *s, const struct store_place *place)
{
	return walk_to(all, s, place, false);
}

/* ---- dividing ---- */

/* Compute the max-min fair share of the children of `dir`. Children that need less keep what they use, and the
 * rest is divided equally among the others. */
static uint64_t find_equal_share(const struct share *dir)
{
	uint64_t share = 0, before;

	do {
		uint64_t left = dir->share, above = 0;

		for (const struct share *child = dir->children; child != NULL;
		     child = child->sibling)
			if (child->weight > share)
				above++;
			else
				left -= min_u64(left, child->weight);
		before = share;
		share = max_u64(share, left / max_u64(above, 1));
	} while (share != before);
	return share;
}

static void divide_among_children(struct share *dir)
{
	const uint64_t share = dir->was_above ? find_equal_share(dir) : UINT64_MAX;

	for (struct share *child = dir->children; child != NULL; child = child->sibling) {
		child->share = share;
		child->was_above = child->weight > share;
	}
}

void shares_divide(struct shares *all, uint64_t limit)
{
	rfs_check(!all->is_divided);
	all->is_divided = true;
	all->root.share = limit;
	all->root.was_above = all->root.weight > limit;
	divide_among_children(&all->root);
	for (struct share *at = all->others; at != NULL; at = at->hh.next)
		divide_among_children(at);
}

/* ---- queries, and subtracting what is dropped ---- */

uint64_t shares_weight(const struct shares *all)
{
	return all->root.weight;
}

unsigned shares_depth(const struct shares *all)
{
	return all->depth;
}

bool share_is_exceeded(const struct share *sh, unsigned depth)
{
	for (const struct share *at = sh; at != NULL; at = at->payer)
		if (at->depth <= depth &&
		    (!at->was_above || at->weight <= at->share - at->share / SHARES_SLACK_PART))
			return false;
	return true;
}

uint64_t share_of_parent(const struct share *sh)
{
	if (sh->key.name == ITSELF && sh->payer->payer != NULL)
		sh = sh->payer;
	return sh->payer->share;
}

uint64_t share_last_version(const struct share *sh)
{
	return sh->last_version;
}

void share_subtract(struct share *sh, uint64_t weight)
{
	weight = min_u64(weight, sh->weight);
	for (struct share *at = sh; at != NULL; at = at->payer)
		at->weight -= weight;
}
