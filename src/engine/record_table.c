/* The hash table behind record_table.h. */
#include "record_table.h"

#include <stdlib.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>
#include "../base/check.h"

#define SPLIT_AHEAD 8u

struct engine_record *engine_record_new(struct engine_bytes key, const struct engine_bytes *value)
{
	size_t len = value != NULL ? value->len : 0;
	struct engine_record *r;

	rfs_check(key.len <= ENGINE_KEY_MAX && len <= ENGINE_VALUE_MAX);
	r = mem_alloc(sizeof(*r) + key.len + len);
	*r = (struct engine_record){.value_len = len & ENGINE_VALUE_MAX,
	                            .key_len = key.len & 31,
	                            .exists = value != NULL};
	memcpy(r->bytes, key.p, key.len);
	if (len > 0)
		memcpy(r->bytes + key.len, value->p, len);
	return r;
}

/* The buckets below n_buckets - round have been split, and use one more bit of the hash. */
static struct engine_record **bucket_of(const struct record_table *t, struct engine_bytes key)
{
	size_t i = XXH3_64bits(key.p, key.len) & (2 * t->round - 1);

	return &t->buckets[i < t->n_buckets ? i : i - t->round];
}

static bool has_key(const struct engine_record *r, struct engine_bytes key)
{
	return r->key_len == key.len && memcmp(r->bytes, key.p, key.len) == 0;
}

/* The pointer to the record of `key`, or else the NULL at the end of its bucket. */
static struct engine_record **find_link(const struct record_table *t, struct engine_bytes key)
{
	struct engine_record **at = bucket_of(t, key);

	while (*at != NULL && !has_key(*at, key))
		at = &(*at)->same_bucket;
	return at;
}

/* Add a bucket, and divide the records of the next unsplit bucket between the two. */
static void add_bucket(struct record_table *t)
{
	struct engine_record **split, *r;

	t->buckets = mem_grow(t->buckets, &t->cap, t->n_buckets + 1, sizeof(r));
	t->buckets[t->n_buckets] = NULL;
	split = &t->buckets[t->n_buckets - t->round];
	r = *split;
	*split = NULL;
	if (t->n_buckets + SPLIT_AHEAD < 2 * t->round) { /* these buckets are split soon */
		__builtin_prefetch(split[SPLIT_AHEAD]);
		if (split[SPLIT_AHEAD / 2] != NULL)
			__builtin_prefetch(split[SPLIT_AHEAD / 2]->same_bucket);
	}
	if (++t->n_buckets >= 2 * t->round)
		t->round = t->n_buckets;
	while (r != NULL) {
		struct engine_record *next = r->same_bucket,
		                     **bucket = bucket_of(t, engine_record_key(r));

		r->same_bucket = *bucket;
		*bucket = r;
		r = next;
	}
}

struct engine_record *record_table_find(const struct record_table *t, struct engine_bytes key)
{
	return t->n > 0 ? *find_link(t, key) : NULL;
}

/* Each pass requests the memory that the next pass reads, for all keys that are not found yet. */
void record_table_find_group(const struct record_table *t, const struct engine_bytes *keys,
                             size_t n, const struct engine_record **found)
{
	struct engine_record **buckets[RECORD_GROUP_MAX];
	size_t open[RECORD_GROUP_MAX], n_open = n;

	rfs_check(n <= RECORD_GROUP_MAX && t->n > 0);
	for (size_t i = 0; i < n; i++) {
		buckets[i] = bucket_of(t, keys[i]);
		__builtin_prefetch(buckets[i]);
	}
	for (size_t i = 0; i < n; i++) {
		found[i] = *buckets[i];
		engine_record_prefetch(found[i]);
		open[i] = i;
	}
	while (n_open > 0) {
		size_t left = 0;

		for (size_t k = 0; k < n_open; k++) {
			size_t i = open[k];

			if (found[i] == NULL || has_key(found[i], keys[i]))
				continue;
			found[i] = found[i]->same_bucket;
			engine_record_prefetch(found[i]);
			open[left++] = i;
		}
		n_open = left;
	}
}

struct engine_record *record_table_put(struct record_table *t, struct engine_record *r)
{
	struct engine_record **at, *old;

	if (t->n == t->n_buckets)
		add_bucket(t);
	at = find_link(t, engine_record_key(r));
	old = *at;
	r->same_bucket = old != NULL ? old->same_bucket : NULL;
	*at = r;
	t->n += old == NULL;
	return old;
}

bool record_table_remove(struct record_table *t, const struct engine_record *r)
{
	struct engine_record **at = find_link(t, engine_record_key(r));

	if (*at != r)
		return false;
	*at = r->same_bucket;
	t->n--;
	return true;
}

void record_table_sweep(struct record_table *t, bool (*take)(void *ctx, struct engine_record *r),
                        void *ctx)
{
	struct engine_record **at = &t->buckets[t->hand];

	t->hand = (t->hand + 1) % t->n_buckets;
	while (*at != NULL) {
		struct engine_record *next = (*at)->same_bucket;

		if (take(ctx, *at)) {
			*at = next;
			t->n--;
		} else {
			at = &(*at)->same_bucket;
		}
	}
}

void record_table_free(struct record_table *t)
{
	rfs_check(t->n == 0);
	free(t->buckets);
	*t = (struct record_table){0};
}
