/* The ordered key-value engine under the store. Its database is RocksDB (engine_rocks.c). Tests and
 * the simulator use a database in memory instead (tests/support/engine_mem.h).
 *
 * The Raft log is the write-ahead log, so the database needs no change before the next flush. Until
 * then engine.c keeps all changes in memory, and a record that is overwritten many times is written
 * once. Each record in memory belongs to one of these:
 *
 *   current layer   changes since the last freeze; those after engine_commit() can be undone
 *   frozen layers   older changes, which a flush is writing or will write; they never change
 *   cache           small records that were read from the database or flushed to it lately
 *
 * One hash table has the newest version of all these records. A get looks there, and then in the
 * database: RocksDB or memory, behind struct engine_vtable. An iterator merges the layers with the
 * database.
 *
 * Functions that can fail return 0 or a negative error and fill in `err`. Thread: the store's
 * owner, unless a comment names another one. */
#ifndef RFS_ENGINE_ENGINE_H
#define RFS_ENGINE_ENGINE_H

#include "../base/err.h"
#include "gaps.h"
#include "layer.h"

#define ENGINE_MEMORY_DEFAULT (64u << 20)
#define ENGINE_HINTS          64u /* one for each frozen layer */

struct engine_cursor;
struct engine_snapshot;

/* Frozen layers, the oldest one first. Holds a reference to each. */
struct engine_layers {
	struct layer **at;
	size_t n;
};

struct store_engine {
	const struct engine_vtable *vt;
	struct record_table table;
	struct layer *current;
	struct engine_layers frozen;
	struct layer *retired; /* a flushed layer whose records engine_tidy() moves to the cache */
	/* size of the frozen layers, including flushed ones that a view still holds */
	size_t frozen_bytes;
	size_t layer_bytes_max; /* for all layers together */
	size_t cached_bytes;    /* of the records that no layer owns */
	size_t bytes_max;       /* for layers, cache and table together */
	/* Keys with this first byte or a higher one are rarely read, so a flush does not leave them in
	 * the cache. 0: none. */
	uint8_t cold_from;

	/* The open batch: the changes since the last commit. */
	struct engine_undo {
		struct engine_record *record;
		struct engine_record *old; /* the version before, if it was in memory */
		bool old_was_current;      /* `old` was in the current layer */
		bool old_was_cached;       /* it was in the cache, which no longer counts it */
	} * batch;
	size_t n_batch, cap_batch;
	/* Called for each record of a read-ahead, a commit or a rollback, so that the owner can pause. May be
	 * NULL. During such a pause, nothing else may use the engine. */
	void (*on_record)(void *ctx);
	void *ctx;
	bool is_paused;

	uint64_t gets, puts; /* number of reads and writes so far; a deletion is a write */
	uint64_t misses;     /* reads that had to ask the database */
	/* Iterators have opened this many cursors, and passed this many records, also deleted ones. */
	uint64_t seeks, passed;

	struct gaps gaps;
	uint64_t passed_in_gaps; /* deleted records in gaps of the layers, since the last flush */

	/* Open views: those since the last engine_age_views(), and the older ones. */
	size_t new_views, old_views;
	uint64_t view_age; /* the number of these calls */
	uint64_t scrubbed; /* at open: the `mark` of the last successful scrub(); 0: none */
};

/* The database. */
struct engine_vtable {
	int (*get)(struct store_engine *e, struct engine_bytes key, struct engine_bytes *value,
	           struct rfs_err *err);
	/* Add the layers to the database in one atomic and durable step. After an error, the database
	 * has all of their changes or none. Blocks. Thread: any; the owner may go on using the engine. */
	int (*write)(struct store_engine *e, const struct engine_layers *layers,
	             struct rfs_err *err);
	void (*set_cache_bytes)(struct store_engine *e, size_t bytes); /* may be NULL */
	/* Give the space of deleted records back to the file system, if there is room to do so.
	 * Blocks. Thread: any; the owner may go on using the engine. */
	void (*reclaim)(struct store_engine *e);
	/* Stop a running reclaim() soon, and make later calls of it do nothing. */
	void (*reclaim_stop)(struct store_engine *e);
	/* From now on, a compaction fails rather than leave fewer free bytes on the disk. May be NULL. */
	void (*set_untouched_bytes)(struct store_engine *e, uint64_t bytes);
	/* Remove all overwritten and deleted values from the disk, except those that open snapshots
	 * show, and then store `mark`. After an error, call it again later. -EAGAIN: a cursor still uses
	 * an old file. Threads and reclaim_stop(): as for reclaim(). NULL: the database has no disk. */
	int (*scrub)(struct store_engine *e, uint64_t mark, struct rfs_err *err);
	/* RFS_ECORRUPT: a file of the database is missing. Thread: any. NULL: it has no disk. */
	int (*check_files)(struct store_engine *e, struct rfs_err *err);

	/* A snapshot shows the database as it is now, however it changes later. */
	struct engine_snapshot *(*snapshot_open)(struct store_engine *e);
	void (*snapshot_close)(struct engine_snapshot *v);
	/* Like get(). *value is borrowed until the next call. Thread: any, one at a time. */
	int (*snapshot_get)(struct engine_snapshot *v, struct engine_bytes key,
	                    struct engine_bytes *value, struct rfs_err *err);

	/* Read the records from the key `from` up to, but not including, the key `end` (empty: to
	 * the last key). `from` is borrowed until the first cursor_next() has returned, and `end`
	 * until cursor_close(). `v` NULL: read the current database. Otherwise read a snapshot; any
	 * thread may do this, one at a time. */
	struct engine_cursor *(*cursor_open)(struct store_engine *e,
	                                     const struct engine_snapshot *v,
	                                     struct engine_bytes from, struct engine_bytes end);
	/* Open a cursor for all records that the database has now, however it changes later. Any thread
	 * may use the cursor, one at a time. Unlike the end of a snapshot, its end starts no compaction. */
	struct engine_cursor *(*cursor_open_all)(struct store_engine *e);
	/* 1: *key and *value are borrowed until the next call; 0: no more records. */
	int (*cursor_next)(struct engine_cursor *c, struct engine_bytes *key,
	                   struct engine_bytes *value, struct rfs_err *err);
	/* A counter that each cursor_next() raises by the deleted records that it passes. May be NULL. */
	uint64_t (*cursor_passed)(const struct engine_cursor *c);
	void (*cursor_close)(struct engine_cursor *c);

	void (*close)(struct store_engine *e); /* frees `e` */
};

/* Read a record. 1: it exists; *value is borrowed until the next call of any function of this
 * engine. 0: there is no such key. */
[[nodiscard]] int engine_get(struct store_engine *e, struct engine_bytes key,
                             struct engine_bytes *value, struct rfs_err *err);
/* Read up to `most` records from the key `from` up to `end` into the cache. That is several times
 * faster than a get of each. An error is left to these gets. Not for a reader. */
void engine_read_ahead(struct store_engine *e, struct engine_bytes from, struct engine_bytes end,
                       uint64_t most);
/* A key has at most ENGINE_KEY_MAX bytes. Key and value are copied. */
void engine_put(struct store_engine *e, struct engine_bytes key, struct engine_bytes value);
void engine_del(struct store_engine *e, struct engine_bytes key);
/* Read a record as it was before change number `change` of the open batch. Results: engine_get(). */
[[nodiscard]] int engine_get_before(struct store_engine *e, size_t change,
                                    struct engine_bytes *value, struct rfs_err *err);
void engine_commit(struct store_engine *e);
/* Undo the uncommitted changes since e->n_batch was `n_batch`; 0: all. */
void engine_rollback(struct store_engine *e, size_t n_batch);
/* 1: no records; 0. */
[[nodiscard]] int engine_is_empty(struct store_engine *e, struct rfs_err *err);
void engine_close(struct store_engine *e); /* drop uncommitted changes, flush the rest, free `e` */

/* ---- memory ---- */

/* Divide `bytes` between the records in memory and the database's own cache and buffers. The layers
 * may use half of it, and the engine's cache uses the rest. */
void engine_set_memory(struct store_engine *e, size_t bytes);
bool engine_wants_flush(const struct store_engine *e);
/* Whether the caller should make no more changes until a flush has ended. */
bool engine_is_full(const struct store_engine *e);
/* Releasing a large layer and shrinking the cache take long, so other calls only begin them. Continue both
 * for a few milliseconds. Returns true if work remains. */
bool engine_tidy(struct store_engine *e);

/* ---- flushing and views; no change may be uncommitted when one of them begins ---- */

/* Freeze the current layer, and get all frozen ones, for vt->write(). */
struct engine_layers engine_freeze(struct store_engine *e);
/* Give back the result of engine_freeze(). `written`: the database now has these changes. */
void engine_release(struct store_engine *e, struct engine_layers *layers, bool written);
/* Find the lowest key in `layers` that is at least `from`, or above `from` if `after` is set. Returns
 * its newest version, or NULL if there is no such key. `hints`: see layer_seek(). Thread: any. */
const struct engine_record *engine_layers_seek(const struct engine_layers *layers,
                                               struct engine_bytes from, bool after,
                                               uint32_t hints[ENGINE_HINTS]);

/* Freeze, write and release in one call, which blocks. */
[[nodiscard]] int engine_flush(struct store_engine *e, struct rfs_err *err);

/* A reader is a view: an engine that shows the records as they are now, however `e` changes later.
 * Nothing is copied. Any one thread may use it for engine_get() and iterators. The owner of `e` opens
 * it, and closes it before `e`. */
struct store_engine *engine_reader_open(struct store_engine *e);
void engine_reader_close(struct store_engine *reader);
void engine_age_views(struct store_engine *e); /* count all open views in e->old_views */

/* ---- iterators ---- */

/* Iterate over the keys that start with `prefix`, beginning at the first key >= `from`, which must
 * start with `prefix` too. Both keys are copied. Records may be changed meanwhile, but there must
 * be no commit or flush. engine_iter_next(): 1: *key and *value are borrowed until the next call on
 * this iterator or a change of this record; 0: no more keys. */
struct engine_iter {
	struct store_engine *e;
	struct engine_cursor *c;        /* NULL: not opened yet */
	struct engine_bytes key, value; /* the next record of the database */
	int have; /* 1: `key` and `value` are set; 0: no record is left; -1: read the next one */
	struct engine_bytes from, end; /* the range of keys that are not returned yet */
	bool after;                    /* `from` itself was returned */
	uint8_t from_bytes[ENGINE_KEY_MAX], end_bytes[ENGINE_KEY_MAX];
	uint32_t hints[LAYER_RUNS_MAX], frozen_hints[ENGINE_HINTS]; /* for layer_seek() */
};
void engine_iter_open(struct store_engine *e, struct engine_iter *it, struct engine_bytes prefix,
                      struct engine_bytes from);
[[nodiscard]] int engine_iter_next(struct engine_iter *it, struct engine_bytes *key,
                                   struct engine_bytes *value, struct rfs_err *err);
void engine_iter_close(struct engine_iter *it);

/* ---- for the databases ---- */

void engine_init(struct store_engine *e, const struct engine_vtable *vt);
void engine_drop_memory(struct store_engine *e); /* forget what is not flushed, as in a crash */

/* Open the RocksDB database in `dir`. If there is none, create it, unless `read_only` is set.
 * Errors: RFS_ECORRUPT, -EBUSY (another process has the database open), -ENOSPC, -EACCES, -EIO. */
[[nodiscard]] int engine_rocks_open(struct store_engine **out, const char *dir, bool read_only,
                                    struct rfs_err *err);
/* Close the database of `e`, and open it again, perhaps at another path. The records in memory remain.
 * No other thread, snapshot or cursor may use `e`. After an error, repeat the call or close `e`. */
[[nodiscard]] int engine_rocks_reopen(struct store_engine *e, const char *dir, bool read_only,
                                      struct rfs_err *err);
/* Open a database that is always empty, and has no snapshots. */
struct store_engine *engine_empty_open(void);

#endif
