/* The treap behind kvmap.h. */
#include "kvmap.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "../../src/base/mem.h"

static struct kvmap_entry *new_entry(struct engine_bytes key, struct engine_bytes value)
{
	struct kvmap_entry *e = mem_alloc(sizeof(*e) + key.len + value.len);

	*e = (struct kvmap_entry){
	        .key = {e->bytes, key.len},
	        .value = {e->bytes + key.len, value.len},
	        .priority = XXH3_64bits(key.p, key.len),
	        .refs = 1,
	};
	memcpy(e->bytes, key.p, key.len);
	if (value.len > 0)
		memcpy(e->bytes + key.len, value.p, value.len);
	return e;
}

static struct kvmap_entry *add_ref(struct kvmap_entry *e)
{
	if (e != NULL)
		e->refs++;
	return e;
}

static void drop_ref(struct kvmap_entry *e)
{
	if (e == NULL || --e->refs > 0)
		return;
	drop_ref(e->left);
	drop_ref(e->right);
	free(e);
}

/* Return the entry `e`, or a copy if other maps use it too, so that the caller may change it. */
static struct kvmap_entry *make_own(struct kvmap_entry *e)
{
	struct kvmap_entry *copy;

	if (e->refs == 1)
		return e;
	copy = new_entry(e->key, e->value);
	copy->left = add_ref(e->left);
	copy->right = add_ref(e->right);
	drop_ref(e);
	return copy;
}

/* Split a tree into lower and higher keys than `key`. Returns the entry with `key` or NULL. */
static struct kvmap_entry *split(struct kvmap_entry *e, struct engine_bytes key,
                                 struct kvmap_entry **before, struct kvmap_entry **after)
{
	int order;

	*before = *after = NULL;
	if (e == NULL)
		return NULL;
	e = make_own(e);
	order = engine_bytes_cmp(e->key, key);
	if (order < 0) {
		*before = e;
		return split(e->right, key, &e->right, after);
	}
	if (order > 0) {
		*after = e;
		return split(e->left, key, before, &e->left);
	}
	*before = e->left;
	*after = e->right;
	e->left = e->right = NULL;
	return e;
}

/* Join two trees; all keys of `a` are lower than those of `b`. */
static struct kvmap_entry *join(struct kvmap_entry *a, struct kvmap_entry *b)
{
	if (a == NULL || b == NULL)
		return a != NULL ? a : b;
	if (a->priority > b->priority) {
		a = make_own(a);
		a->right = join(a->right, b);
		return a;
	}
	b = make_own(b);
	b->left = join(a, b->left);
	return b;
}

/* Remove the entry with this key, if there is one, and add the entry `e` unless it is NULL. */
static void replace(struct kvmap *m, struct engine_bytes key, struct kvmap_entry *e)
{
	struct kvmap_entry *before, *after, *old = split(m->root, key, &before, &after);

	m->root = join(join(before, e), after);
	drop_ref(old);
}

void kvmap_put(struct kvmap *m, struct engine_bytes key, struct engine_bytes value)
{
	struct kvmap_entry *e = new_entry(key, value);

	replace(m, e->key, e);
}

void kvmap_remove(struct kvmap *m, struct engine_bytes key)
{
	replace(m, key, NULL);
}

void kvmap_clear(struct kvmap *m)
{
	drop_ref(m->root);
	*m = (struct kvmap){0};
}

struct kvmap kvmap_copy(const struct kvmap *m)
{
	return (struct kvmap){add_ref(m->root)};
}

/* The first entry whose key is `key` or greater (`order` 0), or is greater (`order` 1). */
static const struct kvmap_entry *search(const struct kvmap *m, struct engine_bytes key, int order)
{
	const struct kvmap_entry *e = m->root, *found = NULL;

	while (e != NULL) {
		if (engine_bytes_cmp(e->key, key) >= order) {
			found = e;
			e = e->left;
		} else {
			e = e->right;
		}
	}
	return found;
}

const struct kvmap_entry *kvmap_seek(const struct kvmap *m, struct engine_bytes key)
{
	return search(m, key, 0);
}

const struct kvmap_entry *kvmap_after(const struct kvmap *m, struct engine_bytes key)
{
	return search(m, key, 1);
}

const struct kvmap_entry *kvmap_find(const struct kvmap *m, struct engine_bytes key)
{
	const struct kvmap_entry *e = search(m, key, 0);

	return e != NULL && engine_bytes_cmp(e->key, key) == 0 ? e : NULL;
}
