/* The engine in memory, for tests and the simulator. Its state is a map. A snapshot is a copy of
 * the map. */
#include "engine_mem.h"

#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "kvmap.h"

struct engine_mem {
	struct store_engine base;
	struct kvmap state;
	struct kvmap pinned; /* keeps the value of the last mem_get() valid across a write */
	size_t snapshots;
};

struct engine_snapshot {
	struct engine_mem *m;
	struct kvmap state;
};

struct engine_cursor {
	const struct kvmap *state;
	const struct kvmap_entry *last; /* the entry that cursor_next() returned last, or NULL */
	struct engine_bytes from, end;
	struct kvmap copy; /* without a snapshot: as in RocksDB, later writes do not affect a cursor */
};

static struct engine_mem *mem_of(struct store_engine *e)
{
	return (struct engine_mem *)e;
}

static int find_value(const struct kvmap *state, struct engine_bytes key,
                      struct engine_bytes *value)
{
	const struct kvmap_entry *found = kvmap_find(state, key);

	if (found != NULL)
		*value = found->value;
	return found != NULL ? 1 : 0;
}

static int mem_get(struct store_engine *e, struct engine_bytes key, struct engine_bytes *value,
                   struct rfs_err *err)
{
	struct engine_mem *m = mem_of(e);
	const struct kvmap found = {(struct kvmap_entry *)kvmap_find(&m->state, key)};

	(void)err;
	kvmap_clear(&m->pinned);
	m->pinned = kvmap_copy(&found);
	if (found.root != NULL)
		*value = found.root->value;
	return found.root != NULL ? 1 : 0;
}

static int mem_write(struct store_engine *e, const struct engine_layers *layers,
                     struct rfs_err *err)
{
	uint32_t hints[ENGINE_HINTS] = {0};
	const struct engine_record *r =
	        engine_layers_seek(layers, (struct engine_bytes){0}, false, hints);

	(void)err;
	for (; r != NULL; r = engine_layers_seek(layers, engine_record_key(r), true, hints)) {
		if (r->exists)
			kvmap_put(&mem_of(e)->state, engine_record_key(r), engine_record_value(r));
		else
			kvmap_remove(&mem_of(e)->state, engine_record_key(r));
	}
	return 0;
}

/* The engine in memory frees deleted records at once, so there is nothing to reclaim. */
static void mem_reclaim(struct store_engine *e)
{
	(void)e;
}

/* ---- snapshots and cursors ---- */

static struct engine_snapshot *mem_snapshot_open(struct store_engine *e)
{
	struct engine_snapshot *v = mem_alloc(sizeof(*v));

	*v = (struct engine_snapshot){mem_of(e), kvmap_copy(&mem_of(e)->state)};
	v->m->snapshots++;
	return v;
}

static void mem_snapshot_close(struct engine_snapshot *v)
{
	v->m->snapshots--;
	kvmap_clear(&v->state);
	free(v);
}

static int mem_snapshot_get(struct engine_snapshot *v, struct engine_bytes key,
                            struct engine_bytes *value, struct rfs_err *err)
{
	(void)err;
	return find_value(&v->state, key, value);
}

static struct engine_cursor *mem_cursor_open(struct store_engine *e,
                                             const struct engine_snapshot *v,
                                             struct engine_bytes from, struct engine_bytes end)
{
	struct engine_cursor *c = mem_alloc(sizeof(*c));

	*c = (struct engine_cursor){v != NULL ? &v->state : &c->copy, NULL, from, end, {0}};
	if (v == NULL)
		c->copy = kvmap_copy(&mem_of(e)->state);
	return c;
}

static struct engine_cursor *mem_cursor_open_all(struct store_engine *e)
{
	struct engine_cursor *c = mem_alloc(sizeof(*c));

	*c = (struct engine_cursor){.state = &c->copy, .copy = kvmap_copy(&mem_of(e)->state)};
	return c;
}

static int mem_cursor_next(struct engine_cursor *c, struct engine_bytes *key,
                           struct engine_bytes *value, struct rfs_err *err)
{
	const struct kvmap_entry *at = c->last != NULL ? kvmap_after(c->state, c->last->key)
	                                               : kvmap_seek(c->state, c->from);

	(void)err;
	if (at == NULL || !engine_is_before_end(at->key, c->end))
		return 0;
	c->last = at;
	*key = at->key;
	*value = at->value;
	return 1;
}

static void mem_cursor_close(struct engine_cursor *c)
{
	kvmap_clear(&c->copy);
	free(c);
}

/* ---- open and close ---- */

static void mem_close(struct store_engine *e)
{
	struct engine_mem *m = mem_of(e);

	rfs_check(m->snapshots == 0);
	kvmap_clear(&m->pinned);
	kvmap_clear(&m->state);
	free(m);
}

static const struct engine_vtable mem_vtable = {
        .get = mem_get,
        .write = mem_write,
        .reclaim = mem_reclaim,
        .reclaim_stop = mem_reclaim,
        .snapshot_open = mem_snapshot_open,
        .snapshot_close = mem_snapshot_close,
        .snapshot_get = mem_snapshot_get,
        .cursor_open = mem_cursor_open,
        .cursor_open_all = mem_cursor_open_all,
        .cursor_next = mem_cursor_next,
        .cursor_close = mem_cursor_close,
        .close = mem_close,
};

struct store_engine *engine_mem_open(void)
{
	struct engine_mem *m = mem_zalloc(sizeof(*m));

	engine_init(&m->base, &mem_vtable);
	return &m->base;
}
