/* A layer holds changed records in memory, and hides their older values in the layers and the
 * database below it. A hash table finds a key, and a tree keeps the keys in order. Overwriting a
 * key does not change the tree, and no key is ever removed.
 *
 * Thread: one may change a layer. After its last change, any thread may read it. */
#ifndef RFS_STORE_LAYER_H
#define RFS_STORE_LAYER_H

#include "kvmap.h"

enum layer_state {
	LAYER_UNCHANGED, /* the layers below have the value, because a change was undone */
	LAYER_SET,
	LAYER_DELETED,
};

struct layer_value {
	uint8_t *p; /* owned */
	uint32_t len;
	enum layer_state state;
};

struct layer_entry {
	struct layer_entry *same_bucket;
	struct layer_entry *child[2]; /* lower keys, higher keys */
	struct layer_value value;
	uint32_t hash;
	uint8_t key_len;
	uint8_t key[];
};

struct layer {
	struct layer_entry *root, **buckets;
	size_t n, n_buckets;
	size_t bytes;  /* of all its allocations */
	unsigned refs; /* for the engine */
};

struct layer *layer_new(void);
void layer_free(struct layer *l);

uint32_t layer_hash(struct engine_bytes key);
struct layer_entry *layer_find(const struct layer *l, struct engine_bytes key, uint32_t hash);
/* Add a key that the layer does not have, as LAYER_UNCHANGED. */
struct layer_entry *layer_add(struct layer *l, struct engine_bytes key, uint32_t hash);
/* Copy a value for an entry of the layer, or free one that no entry needs any more. */
struct layer_value layer_new_value(struct layer *l, struct engine_bytes bytes);
void layer_free_value(struct layer *l, struct layer_value v);

/* The first changed entry whose key is `from` or greater, and less than `end`; NULL: none. */
const struct layer_entry *layer_seek(const struct layer *l, struct engine_bytes from,
                                     struct engine_bytes end);
/* Call `each` for all changed entries, in the order of their keys. */
void layer_each(const struct layer *l, void (*each)(void *ctx, const struct layer_entry *e),
                void *ctx);

static inline struct engine_bytes layer_key_of(const struct layer_entry *e)
{
	return (struct engine_bytes){e->key, e->key_len};
}

static inline struct engine_bytes layer_value_of(const struct layer_entry *e)
{
	return (struct engine_bytes){e->value.p, e->value.len};
}

#endif
