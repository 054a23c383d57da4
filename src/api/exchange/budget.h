/* Limits the memory that many connections use together. When the memory is needed, the share that
 * has made no progress for the longest time is evicted. Initialize both structs with zeros. */
#ifndef RFS_API_BUDGET_H
#define RFS_API_BUDGET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A share of at most this size is not counted, so small requests and answers always work. */
#define BUDGET_FREE_BYTES        16384u
#define BUDGET_STRICT_FREE_BYTES 1024u

/* A share: the memory of one request, one answer, or the send queue of one connection. */
struct budget_share {
	void (*evict)(void *ctx); /* must cause the memory to be freed; NULL: never evict */
	void *ctx;
	size_t bytes;
	uint64_t progress_ms;
	struct budget_share *prev, *next;
};

struct budget {
	bool is_strict; /* BUDGET_STRICT_FREE_BYTES applies */
	size_t bytes;
	struct budget_share *shares; /* sorted by progress_ms */
};

/* Record that `s` now uses `bytes` of memory and has made progress, so `s` is evicted last.
 * Call this with 0 bytes before freeing `s`. */
void budget_set(struct budget *b, struct budget_share *s, size_t bytes);
/* Record that the memory of `s` has grown to `bytes`. Unlike budget_set(), this does not move `s`
 * to the end of the eviction order. */
void budget_grow(struct budget *b, struct budget_share *s, size_t bytes);
/* Whether another large answer may be created. Evicts only shares that have stalled. */
bool budget_make_room(struct budget *b);
/* Evict shares, also those that make progress, until at most `bytes_max` are in use. */
void budget_enforce(struct budget *b, size_t bytes_max);

#endif
