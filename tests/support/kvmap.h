/* An ordered map from keys to values, both byte strings. The memory engine keeps its database
 * in such a map.
 *
 * A copy of a map costs nothing, because both share their entries; a change copies the few entries
 * that it needs. The map is a treap: a binary search tree in which the parent of an entry always
 * has a higher priority, and the priorities are hashes of the keys (Seidel and Aragon, "Randomized
 * Search Trees", 1996). Thread: one at a time; others may read copies. */
#ifndef RFS_TESTS_KVMAP_H
#define RFS_TESTS_KVMAP_H

#include "../../src/engine/bytes.h"

struct kvmap_entry {
	struct engine_bytes key, value;
	uint64_t priority;
	/* How many maps have this entry as root, plus how many entries have it as a child. */
	size_t refs;
	struct kvmap_entry *left, *right; /* lower keys, higher keys */
	uint8_t bytes[];                  /* of key and value */
};

/* Initialize it with zeros. */
struct kvmap {
	struct kvmap_entry *root;
};

/* Key and value are copied. */
void kvmap_put(struct kvmap *m, struct engine_bytes key, struct engine_bytes value);
void kvmap_remove(struct kvmap *m, struct engine_bytes key); /* the key may be missing */
void kvmap_clear(struct kvmap *m);
struct kvmap kvmap_copy(const struct kvmap *m);

/* kvmap_seek() finds the first entry whose key is `key` or greater, kvmap_after() the first one
 * whose key is greater, and kvmap_find() the one with this key. NULL: there is none. The entry is
 * borrowed until the map changes. */
const struct kvmap_entry *kvmap_seek(const struct kvmap *m, struct engine_bytes key);
const struct kvmap_entry *kvmap_after(const struct kvmap *m, struct engine_bytes key);
const struct kvmap_entry *kvmap_find(const struct kvmap *m, struct engine_bytes key);

#endif
