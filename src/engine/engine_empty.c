/* A database that has no records, and discards what is written to it. */
#include "engine.h"

#include <stdlib.h>
#include "../base/mem.h"

static int empty_get(struct store_engine *e, struct engine_bytes key, struct engine_bytes *value,
                     struct rfs_err *err)
{
	(void)e, (void)key, (void)value, (void)err;
	return 0;
}

static int empty_write(struct store_engine *e, const struct engine_layers *layers,
                       struct rfs_err *err)
{
	(void)e, (void)layers, (void)err;
	return 0;
}

static void empty_reclaim(struct store_engine *)
{
}

static struct engine_cursor *empty_cursor_open(struct store_engine *e,
                                               const struct engine_snapshot *v,
                                               struct engine_bytes from, struct engine_bytes end)
{
	(void)v, (void)from, (void)end;
	/* This cursor has no state, so any pointer other than NULL will do. */
	return (struct engine_cursor *)e;
}

static int empty_cursor_next(struct engine_cursor *c, struct engine_bytes *key,
                             struct engine_bytes *value, struct rfs_err *err)
{
	(void)c, (void)key, (void)value, (void)err;
	return 0;
}

static void empty_cursor_close(struct engine_cursor *)
{
}

static void empty_close(struct store_engine *e)
{
	free(e);
}

struct store_engine *engine_empty_open(void)
{
	static const struct engine_vtable vtable = {
	        .get = empty_get,
	        .write = empty_write,
	        .reclaim = empty_reclaim,
	        .reclaim_stop = empty_reclaim,
	        .cursor_open = empty_cursor_open,
	        .cursor_next = empty_cursor_next,
	        .cursor_close = empty_cursor_close,
	        .close = empty_close,
	};
	struct store_engine *e = mem_alloc(sizeof(*e));

	engine_init(e, &vtable);
	return e;
}
