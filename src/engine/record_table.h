/* A hash table with the newest version of each record that an engine has in memory: changed
 * records, and cached ones from the database. So a read needs one lookup, whatever its age.
 *
 * The table grows by one bucket at a time, so no call takes long (linear hashing; Litwin, 1980).
 * It does not own its records. Thread: one. */
#ifndef RFS_ENGINE_RECORD_TABLE_H
#define RFS_ENGINE_RECORD_TABLE_H

#include "../base/mem.h"
#include "bytes.h"

#define RECORD_GROUP_MAX 64u

/* One version of a record, in one allocation. */
struct engine_record {
	/* Only the engine's thread uses these fields. */
	struct engine_record *same_bucket;
	uint32_t slot : 29;    /* its place in the layer */
	uint32_t in_layer : 1; /* a layer owns it; otherwise the cache does */
	uint32_t replaced : 1; /* a newer version is committed, so the layer frees this one */
	uint32_t used : 1;     /* it was read since eviction last passed it */
	uint32_t : 0;
	/* These fields never change, so any thread may read them. */
	uint32_t value_len : 26;
	uint32_t key_len : 5;
	uint32_t exists : 1; /* 0: the key was deleted, or the database lacks it */
	uint8_t bytes[];     /* key and value */
};

/* Copy a key and its value; NULL: the key does not exist. Free the result with free(). */
struct engine_record *engine_record_new(struct engine_bytes key, const struct engine_bytes *value);

static inline struct engine_bytes engine_record_key(const struct engine_record *r)
{
	return (struct engine_bytes){r->bytes, r->key_len};
}

static inline struct engine_bytes engine_record_value(const struct engine_record *r)
{
	return (struct engine_bytes){r->bytes + r->key_len, r->value_len};
}

/* Begin to load a small record into the processor's cache, and do not wait. `r` may be NULL. */
static inline void engine_record_prefetch(const struct engine_record *r)
{
	const uintptr_t cache_line = 64;

	__builtin_prefetch(r);
	__builtin_prefetch((const void *)((uintptr_t)r + cache_line));
}

static inline size_t engine_record_bytes(const struct engine_record *r)
{
	return mem_cost(sizeof(*r) + r->key_len + r->value_len);
}

/* Initialize it with zeros. */
struct record_table {
	struct engine_record **buckets;
	/* For each bucket, one bit of each key that it may have. These fit into the processor's cache, so a
	 * search for an absent key rarely waits for the memory. */
	uint16_t *filters;
	size_t n, n_buckets, cap, cap_filters;
	size_t round; /* the largest power of two that is at most n_buckets */
	size_t hand;  /* the next bucket for record_table_sweep() */
};

struct engine_record *record_table_find(const struct record_table *t, struct engine_bytes key);
/* Find up to RECORD_GROUP_MAX keys, and load their records into the processor's cache. In a large
 * table, this is several times faster than finding one key after the other. The table must
 * not be empty. */
void record_table_find_group(const struct record_table *t, const struct engine_bytes *keys,
                             size_t n, const struct engine_record **found);
/* Add `r`. Returns the record with the same key that it replaces, or NULL. */
struct engine_record *record_table_put(struct record_table *t, struct engine_record *r);
/* Remove `r`. Returns false if it is not in the table. */
bool record_table_remove(struct record_table *t, const struct engine_record *r);

/* Call `take` for the records of one bucket; each call of this function visits the next bucket. If
 * `take` returns true, the record is removed, and `take` may already have freed it. */
void record_table_sweep(struct record_table *t, bool (*take)(void *ctx, struct engine_record *r),
                        void *ctx);
void record_table_free(struct record_table *t); /* it must be empty, and can be used again */

#endif
