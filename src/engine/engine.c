/* Keeps the recent changes of an engine in memory, and combines them with its database. */
#include "engine.h"

#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../base/spares.h"

/* Each view can freeze one more layer, and each layer makes iterators a little slower. */
#define LAYERS_TO_FLUSH 4u
#define LAYERS_MAX      ENGINE_HINTS
/* Releasing a flushed layer takes time for each record. */
#define RECORDS_TO_FLUSH 200000u
#define TIDY_RECORDS     32768u /* in one step */
#define SHRINK_BUCKETS   1024u  /* that other calls than engine_tidy() sweep at most */
#define RELEASE_AHEAD    16u /* releasing a layer prefetches this many records ahead */
/* Deletions take little memory, but the disk gets the space of their records back only after a flush. */
#define DELETIONS_TO_FLUSH 20000u
/* An iterator that passes this many deleted records in a row has found a gap (gaps.h). Gaps are
 * remembered only in the database, so layers are flushed when their gaps have cost too much. */
#define GAP_DELETIONS_MIN 128u
#define PASSED_TO_FLUSH   32768u
/* Larger records are file chunks. RocksDB's block cache and the kernel keep those. */
#define CACHED_VALUE_MAX 8192u
/* RocksDB's indexes, and its buffers for a flush and a compaction. */
#define BUFFER_BYTES_MAX (10u << 20)

/* ---- the cache ---- */

static void free_cached(struct store_engine *e, struct engine_record *r)
{
	e->cached_bytes -= engine_record_bytes(r);
	spares_free(r);
}

/* The cache always gets an eighth of the memory, even if views hold many layers. */
static bool is_cache_too_large(const struct store_engine *e)
{
	size_t others = e->current->bytes + e->frozen_bytes +
	                e->table.n_buckets *
	                        (sizeof(*e->table.buckets) + sizeof(*e->table.filters));

	return e->cached_bytes > e->bytes_max / 8 && e->cached_bytes + others > e->bytes_max;
}

static bool evict_if_unused(void *engine, struct engine_record *r)
{
	if (r->in_layer || r->used) {
		r->used = false;
		return false;
	}
	free_cached(engine, r);
	return true;
}

/* Evict records that were not used since the last round through the table (the CLOCK algorithm). */
static void shrink_cache(struct store_engine *e, size_t buckets)
{
	for (size_t i = min_u64(buckets, e->table.n_buckets); i > 0 && is_cache_too_large(e); i--)
		record_table_sweep(&e->table, evict_if_unused, e);
}

/* `value` NULL: the database has no such key. */
static void add_to_cache(struct store_engine *e, struct engine_bytes key,
                         const struct engine_bytes *value)
{
	struct engine_record *r;

	if (value != NULL && value->len > CACHED_VALUE_MAX)
		return;
	r = engine_record_new(key, value);
	(void)record_table_put(&e->table, r);
	e->cached_bytes += engine_record_bytes(r);
	shrink_cache(e, SHRINK_BUCKETS);
}

static bool is_cold(const struct store_engine *e, const struct engine_record *r)
{
	return r->value_len > CACHED_VALUE_MAX ||
	       (e->cold_from != 0 && r->key_len > 0 && r->bytes[0] >= e->cold_from);
}

/* Take up to `most` records out of a layer. They will probably be used again, so the small ones stay in the
 * cache. Returns whether the layer is empty. */
static bool move_to_cache(struct store_engine *e, struct layer *l, size_t most)
{
	for (; l->n > 0 && most > 0; most--) {
		struct engine_record *r = l->records[--l->n];

		if (l->n >= RELEASE_AHEAD)
			__builtin_prefetch(l->records[l->n - RELEASE_AHEAD]);
		r->in_layer = false;
		if (r->replaced || (is_cold(e, r) && record_table_remove(&e->table, r)))
			spares_free(r);
		else
			e->cached_bytes += engine_record_bytes(r);
	}
	return l->n == 0;
}

static void release_retired(struct store_engine *e, size_t most)
{
	if (e->retired == NULL || !move_to_cache(e, e->retired, most))
		return;
	e->frozen_bytes -= e->retired->bytes;
	layer_free(e->retired);
	e->retired = NULL;
}

/* ---- reading and changing ---- */

static void note_record(const struct store_engine *e)
{
	if (e->on_record != NULL)
		e->on_record(e->ctx);
}

int engine_get(struct store_engine *e, struct engine_bytes key, struct engine_bytes *value,
               struct rfs_err *err)
{
	struct engine_record *r = record_table_find(&e->table, key);
	int rc;

	e->gets++;
	if (r != NULL) {
		r->used = true;
		*value = engine_record_value(r);
		return r->exists;
	}
	e->misses++;
	rc = e->vt->get(e, key, value, err);
	if (rc >= 0)
		add_to_cache(e, key, rc == 1 ? value : NULL);
	return rc;
}

void engine_read_ahead(struct store_engine *e, struct engine_bytes from, struct engine_bytes end,
                       uint64_t most)
{
	struct engine_cursor *c = e->vt->cursor_open(e, NULL, from, end);
	struct engine_bytes key, value;
	struct rfs_err err = {0};

	e->seeks++;
	for (; most > 0 && e->vt->cursor_next(c, &key, &value, &err) == 1; most--) {
		if (key.len <= ENGINE_KEY_MAX && record_table_find(&e->table, key) == NULL)
			add_to_cache(e, key, &value);
		e->passed++;
		note_record(e);
	}
	e->vt->cursor_close(c);
}

static void change_record(struct store_engine *e, struct engine_record *r)
{
	struct engine_record *old = record_table_put(&e->table, r);
	bool old_was_current = old != NULL && layer_has(e->current, old);
	bool old_was_cached = old != NULL && !old->in_layer;

	if (old_was_cached) /* shrink_cache() cannot evict it, and would search for it in vain */
		e->cached_bytes -= engine_record_bytes(old);
	if (old_was_current)
		layer_replace(e->current, old, r);
	else
		layer_add(e->current, r);
	e->batch = mem_grow(e->batch, &e->cap_batch, e->n_batch + 1, sizeof(*e->batch));
	e->batch[e->n_batch++] = (struct engine_undo){r, old, old_was_current, old_was_cached};
	e->puts++;
}

void engine_put(struct store_engine *e, struct engine_bytes key, struct engine_bytes value)
{
	change_record(e, engine_record_new(key, &value));
}

void engine_del(struct store_engine *e, struct engine_bytes key)
{
	change_record(e, engine_record_new(key, NULL));
	e->current->deletions++;
}

int engine_get_before(struct store_engine *e, size_t change, struct engine_bytes *value,
                      struct rfs_err *err)
{
	const struct engine_undo *undo = &e->batch[change];

	rfs_check(change < e->n_batch);
	e->gets++;
	if (undo->old == NULL) {
		e->misses++;
		return e->vt->get(e, engine_record_key(undo->record), value, err);
	}
	*value = engine_record_value(undo->old);
	return undo->old->exists;
}

void engine_commit(struct store_engine *e)
{
	while (e->n_batch > 0) {
		const struct engine_undo *undo = &e->batch[--e->n_batch];

		if (undo->old_was_current || undo->old_was_cached)
			spares_free(undo->old);
		else if (undo->old != NULL && undo->old->in_layer)
			undo->old->replaced = true; /* a flush or a view still reads it */
		else if (undo->old != NULL)
			free_cached(e, undo->old);
		note_record(e);
	}
	shrink_cache(e, SHRINK_BUCKETS);
}

void engine_rollback(struct store_engine *e, size_t n_batch)
{
	while (e->n_batch > n_batch) {
		const struct engine_undo *undo = &e->batch[--e->n_batch];

		if (undo->old != NULL)
			(void)record_table_put(&e->table, undo->old);
		else
			(void)record_table_remove(&e->table, undo->record);
		if (undo->old != NULL && undo->old_was_cached)
			e->cached_bytes += engine_record_bytes(undo->old);
		if (undo->old_was_current)
			layer_replace(e->current, undo->record, undo->old);
		else
			layer_undo_add(e->current, undo->record);
		free(undo->record);
		note_record(e);
	}
	layer_end_undo(e->current);
}

/* ---- memory ---- */

void engine_set_memory(struct store_engine *e, size_t bytes)
{
	size_t buffers = bytes / 4 < BUFFER_BYTES_MAX ? bytes / 4 : BUFFER_BYTES_MAX;

	e->layer_bytes_max = bytes / 2;
	e->bytes_max = bytes - buffers - bytes / 32;
	if (e->vt->set_cache_bytes != NULL)
		e->vt->set_cache_bytes(e, bytes / 32);
}

/* The current layer may always have an eighth of the memory, so that a view cannot stop all
 * work. */
bool engine_is_full(const struct store_engine *e)
{
	return e->frozen.n >= LAYERS_MAX ||
	       (e->current->bytes >= e->layer_bytes_max / 8 &&
	        e->current->bytes + e->frozen_bytes >= e->layer_bytes_max);
}

bool engine_wants_flush(const struct store_engine *e)
{
	return e->current->bytes >= e->layer_bytes_max / 2 || e->current->n >= RECORDS_TO_FLUSH ||
	       e->current->deletions >= DELETIONS_TO_FLUSH || e->frozen.n >= LAYERS_TO_FLUSH ||
	       e->passed_in_gaps >= PASSED_TO_FLUSH || engine_is_full(e);
}

bool engine_tidy(struct store_engine *e)
{
	rfs_check(e->n_batch == 0);
	release_retired(e, TIDY_RECORDS);
	shrink_cache(e, TIDY_RECORDS);
	return e->retired != NULL || is_cache_too_large(e);
}

/* ---- frozen layers ---- */

static void hold_layer(struct engine_layers *layers, struct layer *l)
{
	layers->at = mem_realloc(layers->at, (layers->n + 1) * sizeof(l));
	layers->at[layers->n++] = l;
	l->refs++;
}

static void release_oldest(struct store_engine *e, struct engine_layers *layers)
{
	struct layer *l = layers->at[0];

	memmove(layers->at, layers->at + 1, --layers->n * sizeof(l));
	if (--l->refs > 0)
		return;
	release_retired(e, SIZE_MAX);
	e->retired = l;
	release_retired(e, TIDY_RECORDS);
}

struct engine_layers engine_freeze(struct store_engine *e)
{
	struct engine_layers all = {0};

	rfs_check(e->n_batch == 0 && !e->is_paused);
	if (e->current->n > 0) {
		layer_freeze(e->current);
		e->frozen_bytes += e->current->bytes;
		hold_layer(&e->frozen, e->current);
		e->current = layer_new();
	}
	for (size_t i = 0; i < e->frozen.n; i++)
		hold_layer(&all, e->frozen.at[i]);
	return all;
}

void engine_release(struct store_engine *e, struct engine_layers *layers, bool written)
{
	rfs_check(!e->is_paused);
	if (written) {
		gaps_clear(&e->gaps);
		e->passed_in_gaps = 0;
	}
	while (layers->n > 0) {
		if (written) {
			rfs_check(e->frozen.n > 0 && e->frozen.at[0] == layers->at[0]);
			release_oldest(e, &e->frozen);
		}
		release_oldest(e, layers);
	}
	free(layers->at);
	layers->at = NULL;
}

int engine_flush(struct store_engine *e, struct rfs_err *err)
{
	struct engine_layers layers = engine_freeze(e);
	int rc = layers.n > 0 ? e->vt->write(e, &layers, err) : 0;

	engine_release(e, &layers, rc == 0);
	release_retired(e, SIZE_MAX);
	return rc;
}

/* Of two changes, the one with the lower key; for the same key, `newer`. Both may be NULL. */
static const struct engine_record *first_of(const struct engine_record *older,
                                            const struct engine_record *newer)
{
	if (older == NULL || newer == NULL)
		return older != NULL ? older : newer;
	return engine_bytes_cmp(engine_record_key(older), engine_record_key(newer)) < 0 ? older
	                                                                                : newer;
}

const struct engine_record *engine_layers_seek(const struct engine_layers *layers,
                                               struct engine_bytes from, bool after,
                                               uint32_t hints[ENGINE_HINTS])
{
	const struct engine_record *first = NULL;

	for (size_t i = 0; i < layers->n; i++)
		first = first_of(first,
		                 layer_seek(layers->at[i], from, after, &hints[i % ENGINE_HINTS]));
	return first;
}

/* ---- open and close ---- */

void engine_init(struct store_engine *e, const struct engine_vtable *vt)
{
	*e = (struct store_engine){.vt = vt, .current = layer_new()};
	engine_set_memory(e, ENGINE_MEMORY_DEFAULT);
}

static bool evict_always(void *engine, struct engine_record *r)
{
	rfs_check(!r->in_layer);
	free_cached(engine, r);
	return true;
}

void engine_drop_memory(struct store_engine *e)
{
	engine_commit(e);
	engine_release(e, &e->frozen, false);
	release_retired(e, SIZE_MAX);
	(void)move_to_cache(e, e->current, SIZE_MAX);
	layer_free(e->current);
	e->current = layer_new();
	while (e->table.n > 0)
		record_table_sweep(&e->table, evict_always, e);
	record_table_free(&e->table);
	gaps_clear(&e->gaps);
}

/* If writing fails, nothing is lost, because the Raft log contains these changes. */
void engine_close(struct store_engine *e)
{
	engine_rollback(e, 0);
	(void)engine_flush(e, NULL);
	engine_drop_memory(e);
	layer_free(e->current);
	free(e->batch);
	e->vt->close(e);
}

/* ---- iterators ---- */

/* Make the iterator stop after the last key that starts with `prefix`. */
static void set_end(struct engine_iter *it, struct engine_bytes prefix)
{
	size_t n = prefix.len;

	while (n > 0 && prefix.p[n - 1] == 0xff)
		n--;
	if (n > 0) {
		memcpy(it->end_bytes, prefix.p, n);
		it->end_bytes[n - 1]++;
	}
	it->end = (struct engine_bytes){it->end_bytes, n};
}

static void set_from(struct engine_iter *it, struct engine_bytes key)
{
	rfs_check(key.len <= ENGINE_KEY_MAX);
	if (key.len > 0)
		memcpy(it->from_bytes, key.p, key.len);
	it->from = (struct engine_bytes){it->from_bytes, key.len};
}

void engine_iter_open(struct store_engine *e, struct engine_iter *it, struct engine_bytes prefix,
                      struct engine_bytes from)
{
	*it = (struct engine_iter){.e = e, .have = -1};
	set_end(it, prefix);
	set_from(it, from);
}

/* The newest change of the first changed key that the iterator has not returned yet; NULL: none. */
static const struct engine_record *next_change(struct engine_iter *it)
{
	const struct engine_record *r =
	        first_of(engine_layers_seek(&it->e->frozen, it->from, it->after, it->frozen_hints),
	                 layer_seek(it->e->current, it->from, it->after, it->hints));

	return r != NULL && engine_is_before_end(engine_record_key(r), it->end) ? r : NULL;
}

/* Read the next record of the database. Jump over a known gap, and remember a new one. */
static int read_across_gaps(struct engine_iter *it, struct rfs_err *err)
{
	struct store_engine *e = it->e;
	const struct engine_bytes gap_end = gaps_find_end(&e->gaps, it->from, it->after);
	uint64_t passed;
	int rc;

	if (gap_end.len > 0) {
		if (!engine_is_before_end(gap_end, it->end))
			return 0;
		engine_iter_close(it);
	}
	if (it->c == NULL) {
		it->c = e->vt->cursor_open(e, NULL, gap_end.len > 0 ? gap_end : it->from, it->end);
		e->seeks++;
	}
	passed = e->vt->cursor_passed != NULL ? e->vt->cursor_passed(it->c) : 0;
	rc = e->vt->cursor_next(it->c, &it->key, &it->value, err);
	if (rc == 1 && it->key.len > ENGINE_KEY_MAX)
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "the store is damaged: it has a key of %zu bytes", it->key.len);
	passed = e->vt->cursor_passed != NULL ? e->vt->cursor_passed(it->c) - passed : 0;
	e->passed += passed;
	if (rc >= 0 && passed >= GAP_DELETIONS_MIN)
		gaps_add(&e->gaps, it->from, it->after, rc == 1 ? it->key : it->end);
	return rc;
}

int engine_iter_next(struct engine_iter *it, struct engine_bytes *key, struct engine_bytes *value,
                     struct rfs_err *err)
{
	const struct engine_record *change;
	uint64_t deletions = 0;
	int order;

	for (;; deletions++) {
		if (it->have < 0)
			it->have = read_across_gaps(it, err);
		if (it->have < 0)
			return it->have;
		change = next_change(it);
		if (change == NULL && it->have == 0)
			break;
		order = change == NULL  ? 1
		        : it->have == 0 ? -1
		                        : engine_bytes_cmp(engine_record_key(change), it->key);
		*key = order > 0 ? it->key : engine_record_key(change);
		*value = order > 0 ? it->value : engine_record_value(change);
		if (order >= 0) /* it->key is returned or replaced: read the next record */
			it->have = -1;
		set_from(it, *key);
		it->after = true;
		if (order > 0 || change->exists)
			break;
	}
	it->e->passed += 1 + deletions;
	if (deletions >= GAP_DELETIONS_MIN)
		it->e->passed_in_gaps += deletions;
	return change != NULL || it->have != 0;
}

void engine_iter_close(struct engine_iter *it)
{
	if (it->c != NULL)
		it->e->vt->cursor_close(it->c);
	it->c = NULL;
}

int engine_is_empty(struct store_engine *e, struct rfs_err *err)
{
	const struct engine_bytes all = {0};
	struct engine_bytes key, value;
	struct engine_iter it;
	int rc;

	engine_iter_open(e, &it, all, all);
	rc = engine_iter_next(&it, &key, &value, err);
	engine_iter_close(&it);
	return rc < 0 ? rc : rc == 0;
}
