/* An engine that only reads a view of another engine, so that another thread can use it. */
#include "engine.h"

#include <stdlib.h>
#include "../base/mem.h"

struct view_engine {
	struct store_engine base;
	struct engine_vtable vt;
	struct engine_view view;
};

static struct engine_cursor *view_cursor_open(struct store_engine *e,
                                              const struct engine_snapshot *unused,
                                              struct engine_bytes from, struct engine_bytes end)
{
	const struct engine_view *v = &((struct view_engine *)e)->view;

	(void)unused;
	return v->e->vt->cursor_open(v->e, v->snapshot, from, end);
}

static int view_get(struct store_engine *e, struct engine_bytes key, struct engine_bytes *value,
                    struct rfs_err *err)
{
	struct view_engine *v = (struct view_engine *)e;
	uint32_t hints[ENGINE_HINTS] = {0};
	const struct engine_record *r = engine_layers_seek(&v->view.layers, key, false, hints);

	if (r != NULL && engine_bytes_cmp(engine_record_key(r), key) == 0) {
		*value = engine_record_value(r);
		return r->exists;
	}
	return v->view.e->vt->snapshot_get(v->view.snapshot, key, value, err);
}

struct store_engine *engine_reader_open(struct store_engine *e)
{
	struct view_engine *v = mem_zalloc(sizeof(*v));

	v->vt = (struct engine_vtable){.get = view_get,
	                               .cursor_open = view_cursor_open,
	                               .cursor_next = e->vt->cursor_next,
	                               .cursor_close = e->vt->cursor_close};
	v->view = engine_view_open(e);
	engine_init(&v->base, &v->vt);
	engine_set_memory(&v->base, 1u << 20);
	v->base.frozen = v->view.layers;
	return &v->base;
}

void engine_reader_close(struct store_engine *reader)
{
	struct view_engine *v = (struct view_engine *)reader;

	reader->frozen = (struct engine_layers){0}; /* they belong to the view */
	engine_drop_memory(reader);
	engine_view_close(&v->view);
	layer_free(reader->current);
	free(v);
}
