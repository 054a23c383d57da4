/* Keeps the recent changes of an engine in memory, and combines them with its database. */
#include "engine.h"

#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/mem.h"

/* Each view can freeze one more layer, and each layer makes reads a little slower. */
#define LAYERS_TO_FLUSH 4u
#define LAYERS_MAX      64u
/* Clients wait while a flushed layer is freed, and that takes time for each record. */
#define RECORDS_TO_FLUSH 20000u

/* ---- reading and changing ---- */

static bool is_change(const struct layer_entry *found)
{
	return found != NULL && found->value.state != LAYER_UNCHANGED;
}

/* The newest change of a key in any layer; NULL: none. */
static const struct layer_entry *find_change(const struct store_engine *e, struct engine_bytes key,
                                             uint32_t hash)
{
	const struct layer_entry *found = layer_find(e->current, key, hash);

	for (size_t i = e->frozen.n; i > 0 && !is_change(found); i--)
		found = layer_find(e->frozen.at[i - 1], key, hash);
	return is_change(found) ? found : NULL;
}

int engine_get(struct store_engine *e, struct engine_bytes key, struct engine_bytes *value,
               struct rfs_err *err)
{
	uint32_t hash = layer_hash(key);
	const struct layer_entry *found = find_change(e, key, hash);
	int rc;

	e->gets++;
	if (found != NULL) {
		*value = layer_value_of(found);
		return found->value.state == LAYER_SET;
	}
	rc = read_cache_get(&e->cache, key, hash, value);
	if (rc < 0 && (rc = e->vt->get(e, key, value, err)) >= 0)
		read_cache_add(&e->cache, key, hash, rc == 1 ? value : NULL);
	return rc;
}

/* The read cache never has a key that a layer has changed. */
static void change_record(struct store_engine *e, struct engine_bytes key, struct layer_value value)
{
	uint32_t hash = layer_hash(key);
	struct layer_entry *entry = layer_find(e->current, key, hash);

	if (!is_change(entry))
		read_cache_remove(&e->cache, key, hash);
	if (entry == NULL)
		entry = layer_add(e->current, key, hash);
	e->batch = mem_grow(e->batch, &e->cap_batch, e->n_batch + 1, sizeof(*e->batch));
	e->batch[e->n_batch++] = (struct engine_undo){entry, entry->value};
	entry->value = value;
	e->puts++;
}

void engine_put(struct store_engine *e, struct engine_bytes key, struct engine_bytes value)
{
	change_record(e, key, layer_new_value(e->current, value));
}

void engine_del(struct store_engine *e, struct engine_bytes key)
{
	change_record(e, key, (struct layer_value){.state = LAYER_DELETED});
}

void engine_commit(struct store_engine *e)
{
	while (e->n_batch > 0)
		layer_free_value(e->current, e->batch[--e->n_batch].old);
}

void engine_rollback(struct store_engine *e, size_t n_batch)
{
	while (e->n_batch > n_batch) {
		const struct engine_undo *undo = &e->batch[--e->n_batch];

		layer_free_value(e->current, undo->entry->value);
		undo->entry->value = undo->old;
	}
}

/* ---- memory ---- */

void engine_set_memory(struct store_engine *e, size_t bytes)
{
	e->layer_bytes_max = bytes / 2;
	e->cache.bytes_max = bytes / 4;
	if (e->vt->set_cache_bytes != NULL)
		e->vt->set_cache_bytes(e, bytes / 16);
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
	       e->frozen.n >= LAYERS_TO_FLUSH || engine_is_full(e);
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
	e->frozen_bytes -= l->bytes;
	layer_free(l);
}

struct engine_layers engine_freeze(struct store_engine *e)
{
	struct engine_layers all = {0};

	rfs_check(e->n_batch == 0);
	if (e->current->n > 0) {
		e->frozen_bytes += e->current->bytes;
		hold_layer(&e->frozen, e->current);
		e->current = layer_new();
	}
	for (size_t i = 0; i < e->frozen.n; i++)
		hold_layer(&all, e->frozen.at[i]);
	return all;
}

/* A record that was changed lately will probably be used again. So keep it in the read cache, unless
 * a newer layer has changed it again. */
static void keep_flushed(void *engine, const struct layer_entry *flushed)
{
	const struct engine_bytes key = layer_key_of(flushed), value = layer_value_of(flushed);
	struct store_engine *e = engine;

	if (flushed->value.state == LAYER_SET && find_change(e, key, flushed->hash) == NULL)
		read_cache_add(&e->cache, key, flushed->hash, &value);
}

void engine_release(struct store_engine *e, struct engine_layers *layers, bool written)
{
	while (layers->n > 0) {
		if (written) {
			rfs_check(e->frozen.n > 0 && e->frozen.at[0] == layers->at[0]);
			release_oldest(e, &e->frozen);
			layer_each(layers->at[0], keep_flushed, e);
		}
		release_oldest(e, layers);
	}
	free(layers->at);
	layers->at = NULL;
}

int engine_write(struct store_engine *e, struct rfs_err *err)
{
	struct engine_layers layers = engine_freeze(e);
	int rc = layers.n > 0 ? e->vt->write(e, &layers, err) : 0;

	engine_release(e, &layers, rc == 0);
	return rc;
}

int engine_flush(struct store_engine *e, struct rfs_err *err)
{
	int rc = engine_write(e, err);

	return rc == 0 ? e->vt->flush(e, err) : rc;
}

/* The database snapshot may lack the changes of a running flush. The view is correct anyway,
 * because it also holds the layers that are being flushed. */
struct engine_view engine_view_open(struct store_engine *e)
{
	return (struct engine_view){e, engine_freeze(e), e->vt->snapshot_open(e)};
}

void engine_view_close(struct engine_view *v)
{
	v->e->vt->snapshot_close(v->snapshot);
	engine_release(v->e, &v->layers, false);
}

/* ---- open and close ---- */

void engine_init(struct store_engine *e, const struct engine_vtable *vt)
{
	*e = (struct store_engine){.vt = vt, .current = layer_new()};
	engine_set_memory(e, ENGINE_MEMORY_DEFAULT);
}

void engine_drop_memory(struct store_engine *e)
{
	engine_commit(e);
	layer_free(e->current);
	e->current = layer_new();
	engine_release(e, &e->frozen, false);
	read_cache_clear(&e->cache);
}

/* If writing fails, nothing is lost, because the Raft log contains these changes. */
void engine_close(struct store_engine *e)
{
	engine_rollback(e, 0);
	(void)engine_write(e, NULL);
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
	it->c = e->vt->cursor_open(e, NULL, it->from, it->end);
}

void engine_iter_open_view(const struct engine_view *v, struct engine_iter *it,
                           struct engine_bytes from)
{
	*it = (struct engine_iter){.e = v->e, .view = v, .have = -1};
	set_from(it, from);
	it->c = v->e->vt->cursor_open(v->e, v->snapshot, it->from, it->end);
}

/* The newest change of the first changed key that the iterator has not returned yet; NULL: none. */
static const struct layer_entry *next_change(const struct engine_iter *it)
{
	const struct engine_layers *frozen = it->view != NULL ? &it->view->layers : &it->e->frozen;
	const struct layer_entry *first =
	        it->view == NULL ? layer_seek(it->e->current, it->from, it->end) : NULL;

	for (size_t i = frozen->n; i-- > 0;) {
		const struct layer_entry *lower = layer_seek(
		        frozen->at[i], it->from, first != NULL ? layer_key_of(first) : it->end);

		if (lower != NULL)
			first = lower;
	}
	return first;
}

int engine_iter_next(struct engine_iter *it, struct engine_bytes *key, struct engine_bytes *value,
                     struct rfs_err *err)
{
	const struct layer_entry *change;
	int order;

	do {
		if (it->have < 0)
			it->have = it->e->vt->cursor_next(it->c, &it->key, &it->value, err);
		if (it->have < 0)
			return it->have;
		if (it->have == 1 && it->key.len > ENGINE_KEY_MAX)
			return rfs_err_set(err, RFS_ECORRUPT,
			                   "the store is damaged: it has a key of %zu bytes",
			                   it->key.len);
		change = next_change(it);
		if (change == NULL && it->have == 0)
			return 0;
		order = change == NULL  ? 1
		        : it->have == 0 ? -1
		                        : engine_bytes_cmp(layer_key_of(change), it->key);
		*key = order > 0 ? it->key : layer_key_of(change);
		*value = order > 0 ? it->value : layer_value_of(change);
		if (order >= 0) /* it->key is returned or replaced: read the next record */
			it->have = -1;
		set_from(it, *key);
		it->from_bytes[it->from.len++] = 0; /* the next possible key */
	} while (order <= 0 && change->value.state == LAYER_DELETED);
	return 1;
}

void engine_iter_close(struct engine_iter *it)
{
	it->e->vt->cursor_close(it->c);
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
