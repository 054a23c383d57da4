/* Maintains the *ancestry* (../ancestry.h): the list of the log positions and digests of a store's earlier states. This
 * file adds states to the list, prunes old ones, and saves and loads the list. */
#include "ancestry_record.h"

#include <stdlib.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"

#define PART_ANCESTORS 128u

/* ---- the in-memory list of the store's earlier states ---- */

void ancestry_free(struct ancestry *a)
{
	free(a->at);
	*a = (struct ancestry){0};
}

static void append_ancestor(struct ancestry *a, struct ancestor state)
{
	a->at = mem_grow(a->at, &a->cap, a->n + 1, sizeof(*a->at));
	a->at[a->n++] = state;
}

void ancestry_add(struct ancestry *a, struct ancestor state)
{
	while (a->n > 0 && a->at[a->n - 1].pos.index >= state.pos.index) {
		const struct ancestor *newest = &a->at[a->n - 1];

		if (newest->pos.index == state.pos.index && newest->pos.term == state.pos.term) {
			if (newest->digest == state.digest)
				return;
			state.entry_id = newest->entry_id;
		}
		a->n--;
		a->n_saved = min_u64(a->n_saved, a->n);
	}
	append_ancestor(a, state);
}

struct ancestor_pair ancestry_find(const struct ancestry *a, raft_index index)
{
	struct ancestor_pair pair = {0};
	size_t low = 0, high = a->n;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (a->at[middle].pos.index < index)
			low = middle + 1;
		else
			high = middle;
	}
	if (low < a->n)
		pair.after = a->at[low];
	if (pair.after.pos.index == index)
		pair.before = pair.after;
	else if (low > 0)
		pair.before = a->at[low - 1];
	return pair;
}

bool ancestry_needs_thinning(const struct ancestry *a)
{
	return a->n >= max_u64(a->n_thinned, ANCESTRY_WINDOW) + ANCESTRY_WINDOW / 2;
}

static bool is_kept_by_anchor(raft_index index, raft_index anchor)
{
	const uint64_t distance = max_u64(index, anchor) - min_u64(index, anchor);

	return distance <= ANCESTRY_WINDOW || distance / ANCESTRY_SPREAD <= (index & -index);
}

void ancestry_thin(struct ancestry *a, const raft_index *anchors, size_t n_anchors)
{
	size_t n = 0;

	for (size_t i = 0; i < a->n; i++) {
		const raft_index index = a->at[i].pos.index;
		bool is_kept = is_kept_by_anchor(index, a->at[a->n - 1].pos.index);

		for (size_t j = 0; j < n_anchors && !is_kept; j++)
			is_kept = is_kept_by_anchor(index, anchors[j]);
		if (is_kept)
			a->at[n++] = a->at[i];
		else
			a->n_saved = min_u64(a->n_saved, n);
	}
	a->n = a->n_thinned = n;
}

/* ---- saving and loading the list, in records of up to PART_ANCESTORS states ---- */

static void put_ancestors(struct buf *b, const struct ancestry *a, size_t part)
{
	const size_t end = min_u64(a->n, (part + 1) * PART_ANCESTORS);
	struct raft_pos before = {0};

	for (size_t i = part * PART_ANCESTORS; i < end; i++) {
		buf_put_varint(b, a->at[i].pos.index - before.index);
		buf_put_varint(b, a->at[i].pos.term - before.term);
		buf_put_u64(b, a->at[i].digest);
		buf_put_u32(b, a->at[i].entry_id);
		before = a->at[i].pos;
	}
}

const char *record_get_ancestors(struct engine_bytes v, uint64_t part, struct ancestry *a)
{
	struct reader r = reader_of(v.p, v.len);
	struct ancestor state = {0};

	if (part != a->n_parts || a->n != part * PART_ANCESTORS)
		return "a part of the store's list of its earlier states is missing";
	for (size_t i = 0; reader_left(&r) > 0; i++) {
		state.pos.index += reader_varint(&r);
		state.pos.term += reader_varint(&r);
		state.digest = reader_u64(&r);
		state.entry_id = reader_u32(&r);
		if (r.bad || i == PART_ANCESTORS)
			return "wrong length";
		if (a->n > 0 && state.pos.index <= a->at[a->n - 1].pos.index)
			return "the store's list of its earlier states is not sorted by log index";
		append_ancestor(a, state);
	}
	a->n_saved = a->n;
	a->n_parts++;
	return NULL;
}

static const char *load_ancestors(struct store *, const struct store_walk *w, void *ancestry)
{
	return record_get_ancestors(w->value, w->key.second, ancestry);
}

int store_ancestry_load(struct store *s, struct ancestry *a)
{
	const struct record_key prefix = record_prefix_of(RECORD_HISTORY, RECORD_ANCESTRY_GROUP);

	return store_each_record(s, &prefix, load_ancestors, a);
}

/* Save `a`, the list of the store's earlier states. The list must not affect the store's digest. So this function
 * writes the list's records directly to the engine, instead of calling store_state_put(), which would add them to the
 * digest. */
void store_ancestry_save(struct store *s, struct ancestry *a)
{
	const size_t n_parts = (a->n + PART_ANCESTORS - 1) / PART_ANCESTORS;

	if (s->opts.read_only || s->version < FEATURE_ANCESTRY ||
	    s->committed.index != s->m.applied.index ||
	    (a->n_saved == a->n && a->n_parts == n_parts))
		return;
	for (size_t i = a->n_saved / PART_ANCESTORS; i < max_u64(n_parts, a->n_parts); i++) {
		const struct record_key k = record_key(RECORD_HISTORY, RECORD_ANCESTRY_GROUP, i);

		buf_clear(&s->rec);
		put_ancestors(&s->rec, a, i);
		if (s->rec.len > 0)
			engine_put(s->e, record_key_bytes(&k),
			           (struct engine_bytes){s->rec.data, s->rec.len});
		else
			engine_del(s->e, record_key_bytes(&k));
	}
	a->n_saved = a->n;
	a->n_parts = n_parts;
	engine_commit(s->e);
}
