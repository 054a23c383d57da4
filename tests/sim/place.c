/* Stores the state machine of a simulated node in memory that survives a crash of the node. After a
 * crash, the state machine is as it was at its last flush. */
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/store/records/ancestry_record.h"
#include "../support/engine_mem.h"
#include "../support/flush.h"
#include "node.h"

struct sim_place {
	struct store_engine *engine, *import; /* import: NULL if there is none */
	const struct engine_vtable *real;     /* of `engine` */
	/* the functions of the storage engine, but with a flush that can fail with ENOSPC */
	struct engine_vtable vt;
	bool full;
};

static int write_unless_full(struct store_engine *e, const struct engine_layers *layers,
                             struct rfs_err *err)
{
	const struct sim_place *p =
	        (const void *)((const char *)e->vt - offsetof(struct sim_place, vt));

	if (p->full)
		return rfs_err_set(err, EXCUSED(STORE_GETS_NO_EIO) ? -ENOSPC : -EIO, "the disk is full");
	return p->real->write(e, layers, err);
}

static void take_engine(struct sim_place *p, struct store_engine *e)
{
	p->engine = e;
	p->real = e->vt;
	p->vt = *e->vt;
	p->vt.write = write_unless_full;
	e->vt = &p->vt;
}

static void drop_engine(struct sim_place *p)
{
	p->engine->vt = p->real;
	engine_close(p->engine);
}

static void drop_import(struct sim_place *p)
{
	if (p->import != NULL)
		engine_close(p->import);
	p->import = NULL;
}

struct sim_place *place_new(void)
{
	struct sim_place *p = mem_zalloc(sizeof(*p));

	take_engine(p, engine_mem_open());
	return p;
}

void place_free(struct sim_place *p)
{
	drop_engine(p);
	drop_import(p);
	free(p);
}

void place_fill(struct sim_place *p, bool full)
{
	p->full = full;
}

int place_open(struct sim_place *p, const struct store_opts *given, struct store **store,
               struct rfs_err *err)
{
	struct store_opts opts = *given;
	struct raft_pos durable;
	int rc;

	opts.engine = p->engine;
	if (!p->full || EXCUSED(STORE_OPENS_WITHOUT_SPACE))
		p->engine->vt = p->real;
	rc = store_open(store, "", &opts, err);
	if (rc == 0)
		rc = flush_store(*store, &durable, err);
	p->engine->vt = &p->vt;
	if (rc == 0)
		place_set_limits(*store);
	return rc;
}

/* store_opts.open_engine takes no argument, and only with it does the store own its engine. */
static struct sim_place *original;

static struct store_engine *copy_original(void)
{
	struct engine_cursor *c = original->real->cursor_open_all(original->engine);
	struct store_engine *copy = engine_mem_open();
	struct engine_bytes key, value;
	struct engine_layers layers;

	while (original->real->cursor_next(c, &key, &value, NULL) == 1)
		engine_put(copy, key, value);
	original->real->cursor_close(c);
	engine_commit(copy);
	layers = engine_freeze(copy);
	rfs_check(copy->vt->write(copy, &layers, NULL) == 0);
	engine_release(copy, &layers, true);
	return copy;
}

int place_open_copy(struct sim_place *p, uint32_t version, struct store **store, struct rfs_err *err)
{
	const struct store_opts opts = {.open_engine = copy_original, .version_max = version};

	original = p;
	if (store_open(store, "", &opts, err) != 0)
		return err->code;
	place_set_limits(*store);
	return 0;
}

void place_set_limits(struct store *store)
{
	store->limits.freed_max = store->limits.tree_at_once = store->limits.tree_beside = 1;
	store->limits.freed_at_once = store->limits.freed_beside = 0;
}

void place_set_key_limits(struct store *store, const struct sim_plan *p)
{
	if (p->history != SIM_HISTORY_NONE)
		store->limits.past_steps = (uint32_t)p->past_steps;
	if (p->editors > 0)
		store->limits.read_budget = 20 * p->past_steps;
	if (p->sorting != 0)
		store->limits.sort_from = store->limits.sort_steps = 1;
	if (p->name_hashes != 0)
		store->limits.dentry_hash_mask = p->name_hashes - 1;
	if (p->rights_every_us == 0)
		return;
	store->limits.read_budget = 8;
	store->limits.keys_at_once = 1;
}

raft_index place_written(struct sim_place *p)
{
	const struct record_key k = record_key(RECORD_META, 0, 0);
	struct record_meta m = {0};
	/* A plain read would invalidate the value that a paused entry has borrowed. */
	struct engine_snapshot *now = p->real->snapshot_open(p->engine);
	struct engine_bytes v;

	if (p->real->snapshot_get(now, record_key_bytes(&k), &v, NULL) == 1)
		rfs_check(record_get_meta(v, &m) == NULL);
	p->real->snapshot_close(now);
	return m.applied.index;
}

bool place_contains(struct sim_place *p, const char *text)
{
	const struct engine_bytes all = {0};
	struct engine_cursor *c = p->real->cursor_open(p->engine, NULL, all, all);
	struct engine_bytes key, value;
	bool is_found = false;

	while (!is_found && p->real->cursor_next(c, &key, &value, NULL) == 1)
		is_found = memmem(value.p, value.len, text, strlen(text)) != NULL;
	p->real->cursor_close(c);
	return is_found;
}

static bool is_ancestry(struct engine_bytes key)
{
	struct record_key_parts parts;

	return record_key_parse(key, &parts) == NULL && parts.kind == RECORD_HISTORY &&
	       parts.first == RECORD_ANCESTRY_GROUP;
}

static struct record_key choose_record(struct sim_place *p, struct rng *r)
{
	struct engine_cursor *c = p->real->cursor_open_all(p->engine);
	struct record_key chosen = record_key(RECORD_META, 0, 0);
	const bool takes_main = rng_permille(r, 300); /* without it, the store does not open */
	struct engine_bytes key, value;

	for (uint64_t n = 0; !takes_main && p->real->cursor_next(c, &key, &value, NULL) == 1;) {
		if (key.p[0] == RECORD_META || (is_ancestry(key) && EXCUSED(LOCAL_RECORDS_STAY_INTACT)) ||
		    rng_below(r, ++n) != 0)
			continue;
		chosen = (struct record_key){.len = (uint8_t)key.len};
		memcpy(chosen.p, key.p, key.len);
	}
	p->real->cursor_close(c);
	return chosen;
}

bool place_spoil(struct sim_place *p, bool is_running, struct rng *r)
{
	const bool adds_record = is_running && EXCUSED(OPEN_STORE_LOSES_NO_RECORD);
	const struct record_key k =
	        adds_record ? record_key(RECORD_CHUNK, 1ull << 62, 0) : choose_record(p, r);
	struct store_engine *scratch;
	struct engine_layers layers;

	if (place_written(p) == 0)
		return false;
	scratch = engine_mem_open();
	if (adds_record)
		engine_put(scratch, record_key_bytes(&k), record_key_bytes(&k));
	else
		engine_del(scratch, record_key_bytes(&k));
	engine_commit(scratch);
	layers = engine_freeze(scratch);
	rfs_check(p->real->write(p->engine, &layers, NULL) == 0);
	engine_release(scratch, &layers, true);
	engine_close(scratch);
	return true;
}

void place_crash(struct sim_place *p, struct store *store)
{
	if (store != NULL)
		store_abandon(store);
	p->engine->vt = p->real;
	engine_drop_memory(p->engine);
	p->engine->vt = &p->vt;
	drop_import(p);
}

int place_import(struct sim_place *p, const struct store_opts *given, struct store_import **im,
                 struct rfs_err *err)
{
	struct store_opts opts = *given;

	if (p->full)
		return rfs_err_set(err, -ENOSPC, "the disk is full");
	drop_import(p);
	opts.engine = p->import = engine_mem_open();
	return store_import_begin(im, "", &opts, err);
}

void place_switch(struct sim_place *p, struct store *store)
{
	struct store_engine *e = p->import;

	store_abandon(store);
	drop_engine(p);
	p->import = NULL;
	take_engine(p, e);
}
