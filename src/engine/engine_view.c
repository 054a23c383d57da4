/* An engine that only reads a view of another engine, so that another thread can use it. */
#include "engine.h"

#include <stdlib.h>
#include "../base/mem.h"

struct view_engine {
	struct store_engine base;
	struct engine_vtable vt;
	struct store_engine *owner;
	struct engine_snapshot *snapshot;
	uint64_t age; /* owner->view_age when the view was opened */
};

static struct engine_cursor *view_cursor_open(struct store_engine *e,
                                              const struct engine_snapshot *,
                                              struct engine_bytes from, struct engine_bytes end)
{
	const struct view_engine *v = (struct view_engine *)e;

	return v->owner->vt->cursor_open(v->owner, v->snapshot, from, end);
}

static int view_get(struct store_engine *e, struct engine_bytes key, struct engine_bytes *value,
                    struct rfs_err *err)
{
	struct view_engine *v = (struct view_engine *)e;
	uint32_t hints[ENGINE_HINTS] = {0};
	const struct engine_record *r = engine_layers_seek(&e->frozen, key, false, hints);

	if (r != NULL && engine_bytes_cmp(engine_record_key(r), key) == 0) {
		*value = engine_record_value(r);
		return r->exists;
	}
	return v->owner->vt->snapshot_get(v->snapshot, key, value, err);
}

/* The database snapshot may lack the changes of a running flush. The view is correct anyway,
 * because it also holds the layers that are being flushed. */
struct store_engine *engine_reader_open(struct store_engine *e)
{
	struct view_engine *v = mem_zalloc(sizeof(*v));

	v->vt = (struct engine_vtable){.get = view_get,
	                               .cursor_open = view_cursor_open,
	                               .cursor_next = e->vt->cursor_next,
	                               .cursor_close = e->vt->cursor_close};
	engine_init(&v->base, &v->vt);
	engine_set_memory(&v->base, 1u << 20);
	v->base.frozen = engine_freeze(e);
	v->owner = e;
	v->snapshot = e->vt->snapshot_open(e);
	v->age = e->view_age;
	e->new_views++;
	return &v->base;
}

void engine_reader_close(struct store_engine *reader)
{
	struct view_engine *v = (struct view_engine *)reader;

	if (v->age == v->owner->view_age)
		v->owner->new_views--;
	else
		v->owner->old_views--;
	v->owner->vt->snapshot_close(v->snapshot);
	engine_release(v->owner, &reader->frozen, false);
	engine_drop_memory(reader);
	layer_free(reader->current);
	free(v);
}

void engine_age_views(struct store_engine *e)
{
	e->old_views += e->new_views;
	e->new_views = 0;
	e->view_age++;
}
