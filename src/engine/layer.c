/* The sorted runs behind layer.h. */
#include "layer.h"

#include <stdlib.h>
#include <string.h>
#include "../base/buf.h"
#include "../base/check.h"

#define SLOTS_MAX (1u << 29) /* see engine_record.slot */

#define PREFETCH_DISTANCE ((size_t)8) /* in records */

/* A key as numbers that sort like its bytes: the key, zeros up to ENGINE_KEY_MAX, and its length. */
struct layer_key {
	uint64_t high, middle, lower;
	uint32_t low;
	uint32_t slot;
};
static_assert(ENGINE_KEY_MAX == 8 + 8 + 8 + 4 - 1, "a key and its length fill a struct layer_key");

/* The memory for each slot. A merge needs room for up to half of the keys again. */
#define SLOT_BYTES (sizeof(struct engine_record *) + sizeof(struct layer_key) * 3 / 2)

static struct layer_key pack_key(struct engine_bytes key, uint32_t slot)
{
	uint8_t p[ENGINE_KEY_MAX + 1] = {[ENGINE_KEY_MAX] = (uint8_t)key.len};

	rfs_check(key.len <= ENGINE_KEY_MAX);
	if (key.len > 0)
		memcpy(p, key.p, key.len);
	return (struct layer_key){get_be64(p), get_be64(p + 8), get_be64(p + 16), get_be32(p + 24),
	                          slot};
}

static bool is_lower(const struct layer_key *a, const struct layer_key *b)
{
	if (a->high != b->high)
		return a->high < b->high;
	if (a->middle != b->middle)
		return a->middle < b->middle;
	return a->lower != b->lower ? a->lower < b->lower : a->low < b->low;
}

/* ---- runs ---- */

static size_t run_length(const struct layer *l, unsigned run)
{
	return (run + 1 < l->n_runs ? l->run_starts[run + 1] : l->n_keys) - l->run_starts[run];
}

/* Copy the last run behind the end of the array. Then merge from the highest key downwards. */
static void merge_last_runs(struct layer *l)
{
	size_t n_last = run_length(l, l->n_runs - 1), to = l->n_keys, below = to - n_last,
	       start = l->run_starts[l->n_runs - 2];
	struct layer_key *last;

	l->keys = mem_grow(l->keys, &l->cap_keys, l->n_keys + n_last, sizeof(*l->keys));
	last = memcpy(l->keys + to, l->keys + below, n_last * sizeof(*last));
	while (n_last > 0) {
		if (below > start && is_lower(&last[n_last - 1], &l->keys[below - 1]))
			l->keys[--to] = l->keys[--below];
		else
			l->keys[--to] = last[--n_last];
	}
	l->n_runs--;
}

/* ---- changing ---- */

static void set_slot(struct layer *l, size_t slot, struct engine_record *r)
{
	l->records[slot] = r;
	l->bytes += engine_record_bytes(r);
	r->slot = slot & (SLOTS_MAX - 1);
	r->in_layer = true;
}

void layer_add(struct layer *l, struct engine_record *r)
{
	rfs_check(l->n < SLOTS_MAX && l->n_runs < LAYER_RUNS_MAX);
	l->records = mem_grow(l->records, &l->cap, l->n + 1, sizeof(r));
	set_slot(l, l->n++, r);
	l->bytes += SLOT_BYTES;
	l->keys = mem_grow(l->keys, &l->cap_keys, l->n_keys + 1, sizeof(*l->keys));
	l->run_starts[l->n_runs++] = l->n_keys;
	l->keys[l->n_keys++] = pack_key(engine_record_key(r), r->slot);
	while (l->n_runs > 1 && run_length(l, l->n_runs - 2) < 2 * run_length(l, l->n_runs - 1))
		merge_last_runs(l);
}

void layer_replace(struct layer *l, const struct engine_record *old, struct engine_record *r)
{
	l->bytes -= engine_record_bytes(old);
	set_slot(l, old->slot, r);
}

void layer_undo_add(struct layer *l, const struct engine_record *r)
{
	rfs_check(r->slot + 1u == l->n);
	l->bytes -= engine_record_bytes(r) + SLOT_BYTES;
	l->n--;
}

/* Each run has the keys of consecutive slots, so only one run can lose just some of its keys. */
void layer_end_undo(struct layer *l)
{
	size_t end = l->n_keys;

	if (l->n == l->n_keys)
		return;
	while (l->n_runs > 0 && l->run_starts[l->n_runs - 1] >= l->n)
		end = l->run_starts[--l->n_runs];
	l->n_keys = end > l->n ? l->run_starts[l->n_runs - 1] : end;
	for (size_t i = l->n_keys; i < end; i++)
		if (l->keys[i].slot < l->n)
			l->keys[l->n_keys++] = l->keys[i];
}

void layer_freeze(struct layer *l)
{
	while (l->n_runs > 1)
		merge_last_runs(l);
}

/* ---- reading ---- */

bool layer_has(const struct layer *l, const struct engine_record *r)
{
	return r->in_layer && r->slot < l->n && l->records[r->slot] == r;
}

static bool is_passed(const struct layer_key *k, const struct layer_key *from, bool after)
{
	return after ? !is_lower(from, k) : is_lower(k, from);
}

static const struct layer_key *seek_in_run(const struct layer *l, unsigned run,
                                           const struct layer_key *from, bool after, uint32_t *hint)
{
	size_t low = l->run_starts[run], end = low + run_length(l, run), high = end;

	if (*hint > low && *hint <= end && is_passed(&l->keys[*hint - 1], from, after))
		low = *hint;
	for (unsigned tries = 0; low < high; tries++) {
		size_t middle = tries < 2 ? low : low + (high - low) / 2;

		if (is_passed(&l->keys[middle], from, after))
			low = middle + 1;
		else
			high = middle;
	}
	*hint = (uint32_t)low;
	return low < end ? &l->keys[low] : NULL;
}

/* Records with neighbouring keys are far apart in memory, so the following ones are prefetched. */
static const struct engine_record *record_at(const struct layer *l, size_t i)
{
	if (i + 2 * PREFETCH_DISTANCE < l->n_keys) {
		__builtin_prefetch(&l->records[l->keys[i + 2 * PREFETCH_DISTANCE].slot]);
		engine_record_prefetch(l->records[l->keys[i + PREFETCH_DISTANCE].slot]);
	}
	return l->records[l->keys[i].slot];
}

const struct engine_record *layer_seek(const struct layer *l, struct engine_bytes from, bool after,
                                       uint32_t *hints)
{
	const struct layer_key packed = pack_key(from, 0), *first = NULL;

	for (unsigned run = 0; run < l->n_runs; run++) {
		const struct layer_key *k = seek_in_run(l, run, &packed, after, &hints[run]);

		if (k != NULL && (first == NULL || is_lower(k, first)))
			first = k;
	}
	return first != NULL ? record_at(l, (size_t)(first - l->keys)) : NULL;
}

/* ---- life ---- */

struct layer *layer_new(void)
{
	return mem_zalloc(sizeof(struct layer));
}

void layer_free(struct layer *l)
{
	free(l->records);
	free(l->keys);
	free(l);
}
