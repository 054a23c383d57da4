/* Flush the committed changes to disk, and reclaim disk space. */
#include "flush.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../records/ancestry_record.h"
#include "../watch_backlog/backlog.h"
#include "../snapshot.h"

/* With this much memory for each file, the cache holds the name and the inode of every small file. A change
 * that must read them from the database is much slower. */
#define MEMORY_BYTES_PER_FILE 224u

struct store_flush {
	struct store *s;
	struct engine_layers layers;
	/* The position of the last log entry whose changes this flush writes. */
	struct raft_pos pos;
	bool written;
	struct rfs_err err;
};

void store_flush_drop(struct store *s)
{
	struct store_flush *f = s->flusher->flush;

	if (f != NULL)
		engine_release(s->e, &f->layers, f->written);
	free(f);
	s->flusher->flush = NULL;
}

bool store_wants_flush(const struct store *s, uint64_t bytes)
{
	return s->flusher->flush != NULL || s->e->current->bytes >= bytes ||
	       engine_wants_flush(s->e);
}

uint64_t store_unflushed_bytes(const struct store *s)
{
	return s->e->current->bytes + s->e->frozen_bytes;
}

bool store_is_full(const struct store *s)
{
	return engine_is_full(s->e);
}

bool store_tidy(struct store *s)
{
	return s->fail.code == 0 && engine_tidy(s->e);
}

struct ancestry *store_ancestry(struct store *s)
{
	return &s->flusher->ancestry;
}

static void save_local_records(struct store *s)
{
	store_backlog_save(s, false);
	store_ancestry_save(s, store_ancestry(s));
}

struct store_flush *store_flush_begin(struct store *s)
{
	struct store_flush *f = s->flusher->flush;

	if (s->flusher->flushing || s->flusher->is_unwritable || store_commit(s, NULL) != 0 ||
	    s->committed.index == s->flusher->durable.index)
		return NULL;
	if (f == NULL) {
		save_local_records(s);
		f = s->flusher->flush = mem_zalloc(sizeof(*f));
		f->s = s;
		f->layers = engine_freeze(s->e);
		f->pos = s->committed;
	}
	f->err = (struct rfs_err){0};
	s->flusher->flushing = true;
	return f;
}

void store_save_events(struct store *s)
{
	if (store_commit(s, NULL) == 0)
		save_local_records(s);
}

void store_flush_work(struct store_flush *f)
{
	struct store_engine *e = f->s->e;

	f->written = e->vt->write(e, &f->layers, &f->err) == 0;
}

uint64_t store_memory_for(const struct store_opts *opts, uint64_t inodes)
{
	return max_u64(opts->memory_bytes,
	               min_u64(inodes * MEMORY_BYTES_PER_FILE, opts->memory_bytes_max));
}

void store_fit_memory(struct store *s)
{
	if (s->opts.memory_bytes_max != 0)
		engine_set_memory(s->e, store_memory_for(&s->opts, s->m.counts.inodes));
}

int store_flush_end(struct store_flush *f, struct raft_pos *durable, struct rfs_err *err)
{
	struct store *s = f->s;
	int rc = f->err.code;

	s->flusher->flushing = false;
	if (rc != 0 && rc != -ENOSPC)
		s->fail = f->err;
	if (rc != 0 && err != NULL)
		*err = f->err;
	if (f->written) {
		s->flusher->durable = f->pos;
		store_flush_drop(s);
		store_fit_memory(s);
	}
	*durable = s->flusher->durable;
	return rc;
}

void store_set_untouched_bytes(struct store *s, uint64_t bytes)
{
	if (s->e->vt->set_untouched_bytes != NULL)
		s->e->vt->set_untouched_bytes(s->e, bytes);
}

void store_reclaim(struct store *s)
{
	s->e->vt->reclaim(s->e);
}

void store_reclaim_stop(struct store *s)
{
	s->e->vt->reclaim_stop(s->e);
}

struct raft_pos store_durable(const struct store *s)
{
	return s->flusher->durable;
}
