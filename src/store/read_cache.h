/* Small records that were read or flushed lately, and keys that the database lacks. A full
 * cache evicts records that were not used since its last round through the table (the CLOCK
 * algorithm). `hash` is always layer_hash(key). */
#ifndef RFS_STORE_READ_CACHE_H
#define RFS_STORE_READ_CACHE_H

#include "kvmap.h"

/* Initialize it with zeros, and set `bytes_max`. */
struct read_cache {
	size_t bytes, bytes_max;
	struct cached_record **buckets;
	size_t n, n_buckets;
	size_t hand; /* the next bucket to evict from */
};

/* 1: *value is borrowed until the cache changes; 0: the database has no such key; -1: unknown. */
int read_cache_get(struct read_cache *c, struct engine_bytes key, uint32_t hash,
                   struct engine_bytes *value);
/* Add a key that is not in the cache. `value` NULL: the database has no such key. */
void read_cache_add(struct read_cache *c, struct engine_bytes key, uint32_t hash,
                    const struct engine_bytes *value);
void read_cache_remove(struct read_cache *c, struct engine_bytes key, uint32_t hash);
void read_cache_clear(struct read_cache *c);

#endif
