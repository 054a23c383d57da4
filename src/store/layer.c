/* The hash table and the tree behind layer.h. The tree is a treap, as in kvmap.h. */
#include "layer.h"

#include <stdlib.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>
#include "../base/mem.h"

#define BUCKETS_MIN 64u

static void *allocate(struct layer *l, size_t size)
{
	l->bytes += mem_cost(size);
	return mem_alloc(size);
}

struct layer_value layer_new_value(struct layer *l, struct engine_bytes bytes)
{
	const struct layer_value v = {allocate(l, bytes.len), (uint32_t)bytes.len, LAYER_SET};

	if (bytes.len > 0)
		memcpy(v.p, bytes.p, bytes.len);
	return v;
}

void layer_free_value(struct layer *l, struct layer_value v)
{
	if (v.state == LAYER_SET)
		l->bytes -= mem_cost(v.len);
	free(v.p);
}

/* ---- the hash table ---- */

uint32_t layer_hash(struct engine_bytes key)
{
	return (uint32_t)XXH3_64bits(key.p, key.len);
}

static void add_to_bucket(struct layer *l, struct layer_entry *e)
{
	struct layer_entry **bucket = &l->buckets[e->hash & (l->n_buckets - 1)];

	e->same_bucket = *bucket;
	*bucket = e;
}

static void grow_buckets(struct layer *l)
{
	struct layer_entry **old = l->buckets, *e;
	size_t n_old = l->n_buckets;

	l->n_buckets = n_old > 0 ? 4 * n_old : BUCKETS_MIN;
	l->buckets = mem_calloc(l->n_buckets, sizeof(*old));
	l->bytes += (l->n_buckets - n_old) * sizeof(*old);
	for (size_t i = 0; i < n_old; i++) {
		while ((e = old[i]) != NULL) {
			old[i] = e->same_bucket;
			add_to_bucket(l, e);
		}
	}
	free(old);
}

struct layer_entry *layer_find(const struct layer *l, struct engine_bytes key, uint32_t hash)
{
	struct layer_entry *e = l->n > 0 ? l->buckets[hash & (l->n_buckets - 1)] : NULL;

	while (e != NULL && (e->hash != hash || engine_bytes_cmp(layer_key_of(e), key) != 0))
		e = e->same_bucket;
	return e;
}

/* ---- the tree ---- */

static bool is_greater(const struct layer_entry *a, const struct layer_entry *b)
{
	return engine_bytes_cmp(layer_key_of(a), layer_key_of(b)) > 0;
}

/* Descend to the place where the hash of `e` is the highest, and divide the subtree there. */
static void add_to_tree(struct layer *l, struct layer_entry *e)
{
	struct layer_entry **at = &l->root, **ends[2] = {&e->child[0], &e->child[1]}, *rest;

	while (*at != NULL && (*at)->hash > e->hash)
		at = &(*at)->child[is_greater(e, *at)];
	rest = *at;
	*at = e;
	while (rest != NULL) {
		bool side = is_greater(rest, e);

		*ends[side] = rest;
		ends[side] = &rest->child[!side];
		rest = *ends[side];
	}
	*ends[0] = *ends[1] = NULL;
}

struct layer_entry *layer_add(struct layer *l, struct engine_bytes key, uint32_t hash)
{
	struct layer_entry *e = allocate(l, sizeof(*e) + key.len);

	*e = (struct layer_entry){.hash = hash, .key_len = (uint8_t)key.len};
	memcpy(e->key, key.p, key.len);
	if (l->n++ == l->n_buckets)
		grow_buckets(l);
	add_to_bucket(l, e);
	add_to_tree(l, e);
	return e;
}

static const struct layer_entry *seek_below(const struct layer_entry *e, struct engine_bytes from,
                                            struct engine_bytes end)
{
	for (; e != NULL; e = e->child[1]) {
		const struct layer_entry *lower;

		if (engine_bytes_cmp(layer_key_of(e), from) < 0)
			continue;
		lower = seek_below(e->child[0], from, end);
		if (lower != NULL || !engine_is_before_end(layer_key_of(e), end))
			return lower;
		if (e->value.state != LAYER_UNCHANGED)
			return e;
	}
	return NULL;
}

const struct layer_entry *layer_seek(const struct layer *l, struct engine_bytes from,
                                     struct engine_bytes end)
{
	return seek_below(l->root, from, end);
}

static void visit_below(const struct layer_entry *e,
                        void (*each)(void *ctx, const struct layer_entry *e), void *ctx)
{
	for (; e != NULL; e = e->child[1]) {
		visit_below(e->child[0], each, ctx);
		if (e->value.state != LAYER_UNCHANGED)
			each(ctx, e);
	}
}

void layer_each(const struct layer *l, void (*each)(void *ctx, const struct layer_entry *e),
                void *ctx)
{
	visit_below(l->root, each, ctx);
}

/* ---- life ---- */

struct layer *layer_new(void)
{
	return mem_zalloc(sizeof(struct layer));
}

void layer_free(struct layer *l)
{
	struct layer_entry *e;

	for (size_t i = 0; i < l->n_buckets; i++) {
		while ((e = l->buckets[i]) != NULL) {
			l->buckets[i] = e->same_bucket;
			free(e->value.p);
			free(e);
		}
	}
	free(l->buckets);
	free(l);
}
