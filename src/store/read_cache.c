/* The hash table behind read_cache.h. */
#include "read_cache.h"

#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"

#define BUCKETS_MIN 64u
/* Larger records are file chunks, which RocksDB's block cache keeps. */
#define VALUE_BYTES_MAX 8192u

struct cached_record {
	struct cached_record *next;
	uint32_t hash;
	uint16_t len; /* of the value */
	uint8_t key_len;
	bool exists : 1, used : 1;
	uint8_t bytes[]; /* key and value */
};

static struct cached_record **bucket_of(const struct read_cache *c, size_t hash)
{
	return &c->buckets[hash & (c->n_buckets - 1)];
}

/* The pointer that points to the record of `key`; NULL: there is no such record. */
static struct cached_record **find_link(const struct read_cache *c, struct engine_bytes key,
                                        uint32_t hash)
{
	if (c->n == 0)
		return NULL;
	for (struct cached_record **at = bucket_of(c, hash); *at != NULL; at = &(*at)->next)
		if ((*at)->hash == hash && (*at)->key_len == key.len &&
		    memcmp((*at)->bytes, key.p, key.len) == 0)
			return at;
	return NULL;
}

static void link_record(struct read_cache *c, struct cached_record *r)
{
	r->next = *bucket_of(c, r->hash);
	*bucket_of(c, r->hash) = r;
}

static void free_record(struct read_cache *c, struct cached_record **at)
{
	struct cached_record *r = *at;

	*at = r->next;
	c->bytes -= mem_cost(sizeof(*r) + r->key_len + r->len);
	c->n--;
	free(r);
}

static void double_buckets(struct read_cache *c)
{
	struct cached_record **old = c->buckets, *r;
	size_t n_old = c->n_buckets;

	c->n_buckets = n_old > 0 ? 2 * n_old : BUCKETS_MIN;
	c->buckets = mem_calloc(c->n_buckets, sizeof(*old));
	c->bytes += (c->n_buckets - n_old) * sizeof(*old);
	for (size_t i = 0; i < n_old; i++) {
		while ((r = old[i]) != NULL) {
			old[i] = r->next;
			link_record(c, r);
		}
	}
	free(old);
}

static void evict_from_next_bucket(struct read_cache *c)
{
	for (struct cached_record **at = bucket_of(c, c->hand++); *at != NULL;) {
		if (!(*at)->used) {
			free_record(c, at);
			continue;
		}
		(*at)->used = false;
		at = &(*at)->next;
	}
}

int read_cache_get(struct read_cache *c, struct engine_bytes key, uint32_t hash,
                   struct engine_bytes *value)
{
	struct cached_record **at = find_link(c, key, hash);

	if (at == NULL)
		return -1;
	(*at)->used = true;
	*value = (struct engine_bytes){(*at)->bytes + key.len, (*at)->len};
	return (*at)->exists;
}

void read_cache_add(struct read_cache *c, struct engine_bytes key, uint32_t hash,
                    const struct engine_bytes *value)
{
	size_t len = value != NULL ? value->len : 0;
	struct cached_record *r;

	if (len > VALUE_BYTES_MAX)
		return;
	if (c->n == c->n_buckets)
		double_buckets(c);
	r = mem_alloc(sizeof(*r) + key.len + len);
	*r = (struct cached_record){NULL,          hash, (uint16_t)len, (uint8_t)key.len,
	                            value != NULL, false};
	memcpy(r->bytes, key.p, key.len);
	if (len > 0)
		memcpy(r->bytes + key.len, value->p, len);
	link_record(c, r);
	c->bytes += mem_cost(sizeof(*r) + key.len + len);
	c->n++;
	while (c->bytes > c->bytes_max && c->n > 0)
		evict_from_next_bucket(c);
}

void read_cache_remove(struct read_cache *c, struct engine_bytes key, uint32_t hash)
{
	struct cached_record **at = find_link(c, key, hash);

	if (at != NULL)
		free_record(c, at);
}

void read_cache_clear(struct read_cache *c)
{
	for (size_t i = 0; i < c->n_buckets; i++)
		while (c->buckets[i] != NULL)
			free_record(c, &c->buckets[i]);
	free(c->buckets);
	*c = (struct read_cache){.bytes_max = c->bytes_max};
}
