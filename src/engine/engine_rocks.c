/* The engine on RocksDB. A flush writes the frozen layers to table files, and RocksDB adds these
 * files to the database in one atomic step (it "ingests" them). So neither RocksDB's write-ahead log
 * nor its write buffers are used, and a flush makes no copy of the layers in memory. */
#include "engine.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>
#include <rocksdb/c.h>
#include "../../vendor/rocksdb/guard.h"
#include "../../vendor/rocksdb/table_file.h"
#include "../base/files.h"
#include "../base/fsdir.h"
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../base/no_room.h"
#include "rocks_abort.h"
#include "rocks_files.h"
#include "rocks_scrub.h"

#define WRITE_BUFFER_BYTES_MAX  (16u << 20)
#define WRITE_BUFFER_BYTES_MIN  (512u << 10)
#define WRITE_BUFFER_SHARE      64 /* a write buffer has 1/64 of the disk's size, within limits */
#define WRITE_BUFFERS           3
#define TABLE_BYTES_MIN         (256u << 10)
#define SMALL_COMPACTION_TABLES 8 /* on small disks: a compaction rewrites about this many tables */
#define MANIFEST_BYTES_SMALL    (1u << 20) /* on small disks */
#define BLOOM_BITS              10.0
#define BACKGROUND_JOBS         2
#define WRITEBACK_BYTES         (1u << 20)
/* The first bytes of the keys of file chunks, and of their images in the history. These records are
 * large, and new ones have ascending keys. So compactions need not rewrite them, unless they share a
 * table with other records, or another table has keys on both sides of them. */
#define CHUNK_KINDS     "Cc"
#define FLUSH_FILES_MAX 5u         /* these kinds, and the keys before, between and after them */
#define SPLIT_BYTES     (1u << 20) /* with less of a kind, more tables cost more than they save */
/* A compaction begins when level 0 has this many files. With more than LEVEL0_SLOW files, a flush
 * first waits up to LEVEL0_WAIT_MS for compactions. */
#define LEVEL0_COMPACT 8
#define LEVEL0_SLOW    36u
#define LEVEL0_WAIT_MS 2000u
#define LEVEL0_NEVER   1000000
/* rocksdb::InfoLogLevel::HEADER_LEVEL: RocksDB logs its options when it opens the database, and
 * nothing later. Its log is on the same disk. RocksDB with assertions, as in Debian, aborts the
 * process when a second write to this log fails, for instance because the disk is full. No error is
 * missed, because RocksDB's functions return errors too. */
#define INFO_LOG_HEADER 5
#define INFO_LOG_FILES  2

struct engine_rocks {
	struct store_engine base;
	char *dir;
	char *abort_mark; /* see rocks_abort.h */
	rocksdb_options_t *options;
	struct db_guard *guard;
	rocksdb_block_based_table_options_t *table;
	rocksdb_cache_t *cache;
	rocksdb_readoptions_t *read;
	struct table_file_opts new_tables;
	bool read_only;
	rocksdb_t *db;
	rocksdb_pinnableslice_t *pinned; /* the value that the last rocks_get() returned */
	struct rocks_scrub scrub;
};

struct engine_snapshot {
	struct engine_rocks *r;
	const rocksdb_snapshot_t *snapshot;
	rocksdb_readoptions_t *read;
	rocksdb_pinnableslice_t *pinned; /* the value that the last rocks_snapshot_get() returned */
};

struct engine_cursor {
	struct engine_rocks *r;
	rocksdb_readoptions_t *read;
	rocksdb_iterator_t *it;
	bool started; /* cursor_next() has already returned the current record of `it` */
	struct engine_bytes from;
	rocksdb_perfcontext_t *counters; /* of the owner's thread; NULL: any thread may read */
};

static struct engine_rocks *rocks_of(struct store_engine *e)
{
	return (struct engine_rocks *)e;
}

/* ---- errors ---- */

static int error_code_of(const char *text)
{
	if (strstr(text, "Corruption") != NULL)
		return RFS_ECORRUPT;
	if (strstr(text, "No space left") != NULL || strstr(text, strerror(EDQUOT)) != NULL)
		return -ENOSPC;
	if (strstr(text, "lock hold by current") != NULL ||
	    strstr(text, "LOCK: Resource temporarily unavailable") != NULL)
		return -EBUSY;
	if (strstr(text, strerror(EAGAIN)) != NULL)
		return file_write_error(-EAGAIN);
	if (strstr(text, "Permission denied") != NULL)
		return -EACCES;
	return -EIO;
}

/* Convert RocksDB's message `text` to an error, and free it. NULL: there was no error. */
static int take_error(const struct engine_rocks *r, char *text, struct rfs_err *err)
{
	int rc;

	if (text == NULL)
		return 0;
	/* A writable database has created its directory, so one of its own files is missing. */
	rc = !r->read_only && strstr(text, strerror(ENOENT)) != NULL ? RFS_ECORRUPT
	                                                             : error_code_of(text);
	(void)rfs_err_set(err, rc, "store %s: RocksDB: %s", r->dir, text);
	rocksdb_free(text);
	return rc;
}

/* ---- reading ---- */

static void unpin(rocksdb_pinnableslice_t **pinned)
{
	if (*pinned != NULL)
		rocksdb_pinnableslice_destroy(*pinned);
	*pinned = NULL;
}

/* Replaces *pinned by the memory of the value. */
static int get_pinned(const struct engine_rocks *r, const rocksdb_readoptions_t *read,
                      rocksdb_pinnableslice_t **pinned, struct engine_bytes key,
                      struct engine_bytes *value, struct rfs_err *err)
{
	char *text = NULL;

	unpin(pinned);
	rocks_abort_watch(r->abort_mark);
	*pinned = rocksdb_get_pinned(r->db, read, (const char *)key.p, key.len, &text);
	rocks_abort_watch(NULL);
	if (text != NULL)
		return take_error(r, text, err);
	if (*pinned == NULL)
		return 0;
	value->p = (const uint8_t *)rocksdb_pinnableslice_value(*pinned, &value->len);
	return 1;
}

static int rocks_get(struct store_engine *e, struct engine_bytes key, struct engine_bytes *value,
                     struct rfs_err *err)
{
	struct engine_rocks *r = rocks_of(e);

	return get_pinned(r, r->read, &r->pinned, key, value, err);
}

static void rocks_set_cache_bytes(struct store_engine *e, size_t bytes)
{
	rocksdb_cache_set_capacity(rocks_of(e)->cache, bytes);
}

/* ---- flushing ---- */

static char *new_flush_path(const struct engine_rocks *r, unsigned number)
{
	return mem_printf("%s/flush-%u.tmp", r->dir, number);
}

/* After a crash, such a file can be a second name of a table in the database. So the next flush must
 * not overwrite it. */
static int remove_flush_files(const struct engine_rocks *r, struct rfs_err *err)
{
	int rc = 0;

	for (unsigned i = 0; i < FLUSH_FILES_MAX && rc == 0; i++) {
		char *path = new_flush_path(r, i);

		if (unlink(path) != 0 && errno != ENOENT)
			rc = rfs_err_set(err, errno == EDQUOT ? -ENOSPC : -errno,
			                 "cannot remove %s: %s", path, rfs_strerror(-errno));
		free(path);
	}
	return rc;
}

/* RocksDB slows down writes when its compactions fall behind, but not the ingestion of files. The
 * wait is limited, because compactions cannot run on a full disk. */
static void wait_for_compactions(const struct engine_rocks *r)
{
	const struct timespec pause = {.tv_nsec = 10 * 1000000};

	for (unsigned ms = 0; ms < LEVEL0_WAIT_MS; ms += 10) {
		char *files = rocksdb_property_value(r->db, "rocksdb.num-files-at-level0");
		bool is_behind = files != NULL && strtoul(files, NULL, 10) > LEVEL0_SLOW;

		rocksdb_free(files);
		if (!is_behind)
			return;
		(void)nanosleep(&pause, NULL);
	}
}

/* Whether the database and the layers together have SPLIT_BYTES of this kind. */
static bool has_many(const struct engine_rocks *r, const struct engine_layers *layers, char kind)
{
	const char end = (char)(kind + 1), *from = &kind, *to = &end;
	const size_t one = 1;
	struct engine_bytes key = {(const uint8_t *)&kind, 1};
	uint32_t hints[ENGINE_HINTS] = {0};
	const struct engine_record *next;
	uint64_t bytes = 0;
	char *text = NULL;

	rocks_abort_watch(r->abort_mark);
	rocksdb_approximate_sizes(r->db, 1, &from, &one, &to, &one, &bytes, &text);
	rocks_abort_watch(NULL);
	rocksdb_free(text); /* a wrong answer only costs time */
	while (bytes < SPLIT_BYTES && (next = engine_layers_seek(layers, key, true, hints)) != NULL &&
	       next->bytes[0] == kind) {
		key = engine_record_key(next);
		bytes += next->value_len;
	}
	return bytes >= SPLIT_BYTES;
}

/* Keys with the same group share a table. Each of the kinds in `apart` is a group. */
static unsigned group_of(const struct engine_record *record, const char *apart)
{
	unsigned group = 0;

	for (; *apart != '\0'; apart++)
		group += record->bytes[0] > *apart ? 2 : record->bytes[0] == *apart;
	return group;
}

/* Write the records of `layers` from *next on to a table file. Afterwards, *next is the first record
 * that was not written, or NULL. */
static int write_table(const struct engine_rocks *r, const char *path, const char *apart,
                       const struct engine_layers *layers, const struct engine_record **next,
                       struct rfs_err *err)
{
	struct table_file *f = table_file_create(path, &r->new_tables);
	const unsigned group = group_of(*next, apart);
	uint32_t hints[ENGINE_HINTS] = {0};
	int rc;

	while (*next != NULL && group_of(*next, apart) == group) {
		const struct engine_bytes key = engine_record_key(*next),
		                          value = engine_record_value(*next);

		table_file_add(f, key.p, key.len, (*next)->exists ? value.p : NULL, value.len);
		*next = engine_layers_seek(layers, key, true, hints);
	}
	rc = take_error(r, table_file_finish(f), err);
	if (rc != RFS_ECORRUPT)
		return rc;
	if (err != NULL) /* only the new table is damaged, and not the database */
		err->code = -EIO;
	return -EIO;
}

static int ingest_tables(const struct engine_rocks *r, char *const *paths, size_t n,
                         struct rfs_err *err)
{
	rocksdb_ingestexternalfileoptions_t *o = rocksdb_ingestexternalfileoptions_create();
	char *text = NULL;

	rocksdb_ingestexternalfileoptions_set_move_files(o, 1);
	db_guard_begin_ingestion(r->guard);
	rocks_abort_watch(r->abort_mark);
	rocksdb_ingest_external_file(r->db, (const char *const *)paths, n, o, &text);
	rocks_abort_watch(NULL);
	rocksdb_ingestexternalfileoptions_destroy(o);
	if (text != NULL)
		db_guard_note_failed_ingestion(r->guard);
	return take_error(r, text, err);
}

static int rocks_write(struct store_engine *e, const struct engine_layers *layers,
                       struct rfs_err *err)
{
	const struct engine_rocks *r = rocks_of(e);
	char *paths[FLUSH_FILES_MAX];
	const struct engine_record *next = engine_layers_seek(layers, (struct engine_bytes){0},
	                                                      false, (uint32_t[ENGINE_HINTS]){0});
	char apart[sizeof(CHUNK_KINDS)] = "";
	unsigned n = 0;
	int rc;

	if (r->read_only)
		return rfs_err_set(err, -EROFS, "store %s is open only for reading", r->dir);
	wait_for_compactions(r);
	for (const char *kind = CHUNK_KINDS; *kind != '\0'; kind++)
		if (has_many(r, layers, *kind))
			apart[strlen(apart)] = *kind;
	for (rc = remove_flush_files(r, err); rc == 0 && next != NULL; n++) {
		paths[n] = new_flush_path(r, n);
		rc = write_table(r, paths[n], apart, layers, &next, err);
	}
	if (rc == 0 && n > 0)
		rc = ingest_tables(r, paths, n, err);
	if (rc != 0)
		(void)remove_flush_files(r, NULL);
	while (n > 0)
		free(paths[--n]);
	return rc;
}

/* RocksDB marks deleted records, and frees their space only when a compaction merges the mark with
 * the old record. So compact all levels. */
static void rocks_reclaim(struct store_engine *e)
{
	rocksdb_compactoptions_t *o = rocksdb_compactoptions_create();

	rocksdb_compactoptions_set_exclusive_manual_compaction(o, 0);
	rocksdb_compact_range_opt(rocks_of(e)->db, o, NULL, 0, NULL, 0);
	rocksdb_compactoptions_destroy(o);
}

static int rocks_scrub(struct store_engine *e, uint64_t mark, struct rfs_err *err)
{
	struct engine_rocks *r = rocks_of(e);

	return rocks_scrub_run(&r->scrub, r->db, r->dir, mark, err);
}

static int rocks_check_files(struct store_engine *e, struct rfs_err *err)
{
	return rocks_files_check(rocks_of(e)->db, rocks_of(e)->dir, err);
}

static void rocks_reclaim_stop(struct store_engine *e)
{
	if (!rocks_of(e)->read_only)
		rocksdb_disable_manual_compaction(rocks_of(e)->db);
}

static void rocks_set_untouched_bytes(struct store_engine *e, uint64_t bytes)
{
	if (!rocks_of(e)->read_only)
		db_guard_set_untouched_bytes(rocks_of(e)->guard, bytes);
}

/* ---- snapshots and cursors ---- */

static struct engine_snapshot *rocks_snapshot_open(struct store_engine *e)
{
	struct engine_snapshot *v = mem_zalloc(sizeof(*v));

	v->r = rocks_of(e);
	v->snapshot = rocksdb_create_snapshot(v->r->db);
	v->read = rocksdb_readoptions_create();
	rocksdb_readoptions_set_snapshot(v->read, v->snapshot);
	return v;
}

static void rocks_snapshot_close(struct engine_snapshot *v)
{
	unpin(&v->pinned);
	rocksdb_readoptions_destroy(v->read);
	rocksdb_release_snapshot(v->r->db, v->snapshot);
	free(v);
}

static int rocks_snapshot_get(struct engine_snapshot *v, struct engine_bytes key,
                              struct engine_bytes *value, struct rfs_err *err)
{
	return get_pinned(v->r, v->read, &v->pinned, key, value, err);
}

static struct engine_cursor *rocks_cursor_open(struct store_engine *e,
                                               const struct engine_snapshot *v,
                                               struct engine_bytes from, struct engine_bytes end)
{
	struct engine_cursor *c = mem_zalloc(sizeof(*c));

	c->r = rocks_of(e);
	c->read = rocksdb_readoptions_create();
	/* The database has no range deletions. Unless it ignores them, RocksDB before 8.7 silently
	 * skips an unreadable table and those after it (its pull request 11782). */
	rocksdb_readoptions_set_ignore_range_deletions(c->read, 1);
	if (end.len > 0)
		rocksdb_readoptions_set_iterate_upper_bound(c->read, (const char *)end.p, end.len);
	if (v != NULL) {
		rocksdb_readoptions_set_snapshot(c->read, v->snapshot);
		rocksdb_readoptions_set_fill_cache(c->read, 0); /* leave the cache to clients */
	} else {
		c->counters = rocksdb_perfcontext_create();
	}
	c->it = rocksdb_create_iterator(c->r->db, c->read);
	c->from = from;
	return c;
}

/* An iterator keeps the tables that the database had when it was created. It would take cached blocks
 * instead of reading them, so the cache is emptied. */
static struct engine_cursor *rocks_cursor_open_all(struct store_engine *e)
{
	struct engine_cursor *c = mem_zalloc(sizeof(*c));
	const size_t cache_bytes = rocksdb_cache_get_capacity(rocks_of(e)->cache);

	rocks_set_cache_bytes(e, 0);
	rocks_set_cache_bytes(e, cache_bytes);
	c->r = rocks_of(e);
	c->read = rocksdb_readoptions_create();
	rocksdb_readoptions_set_fill_cache(c->read, 0);
	c->it = rocksdb_create_iterator(c->r->db, c->read);
	c->from.p = (const uint8_t *)"";
	return c;
}

static uint64_t count_passed_deletions(const struct engine_cursor *c)
{
	return c->counters != NULL ? rocksdb_perfcontext_metric(
	                                     c->counters, rocksdb_internal_delete_skipped_count)
	                           : 0;
}

static int rocks_cursor_next(struct engine_cursor *c, struct engine_bytes *key,
                             struct engine_bytes *value, struct rfs_err *err)
{
	char *text = NULL;

	rocks_abort_watch(c->r->abort_mark);
	if (c->started)
		rocksdb_iter_next(c->it);
	else
		rocksdb_iter_seek(c->it, (const char *)c->from.p, c->from.len);
	rocks_abort_watch(NULL);
	c->started = true;
	if (!rocksdb_iter_valid(c->it)) {
		rocksdb_iter_get_error(c->it, &text);
		return take_error(c->r, text, err);
	}
	key->p = (const uint8_t *)rocksdb_iter_key(c->it, &key->len);
	value->p = (const uint8_t *)rocksdb_iter_value(c->it, &value->len);
	return 1;
}

static void rocks_cursor_close(struct engine_cursor *c)
{
	if (c->counters != NULL)
		rocksdb_perfcontext_destroy(c->counters);
	rocksdb_iter_destroy(c->it);
	rocksdb_readoptions_destroy(c->read);
	free(c);
}

/* ---- open and close ---- */

static void close_database(struct engine_rocks *r)
{
	unpin(&r->pinned);
	if (r->db != NULL)
		rocksdb_close(r->db);
	if (r->options != NULL)
		rocksdb_options_destroy(r->options);
	db_guard_free(r->guard);
	r->db = NULL;
	r->options = NULL;
	r->guard = NULL;
	r->read_only = true;
}

static void rocks_close(struct store_engine *e)
{
	struct engine_rocks *r = rocks_of(e);

	close_database(r);
	rocksdb_readoptions_destroy(r->read);
	rocksdb_block_based_options_destroy(r->table);
	rocksdb_cache_destroy(r->cache);
	free(r->abort_mark);
	free(r->dir);
	free(r);
}

static const struct engine_vtable rocks_vtable = {
        .get = rocks_get,
        .write = rocks_write,
        .set_cache_bytes = rocks_set_cache_bytes,
        .reclaim = rocks_reclaim,
        .reclaim_stop = rocks_reclaim_stop,
        .set_untouched_bytes = rocks_set_untouched_bytes,
        .scrub = rocks_scrub,
        .check_files = rocks_check_files,
        .snapshot_open = rocks_snapshot_open,
        .snapshot_close = rocks_snapshot_close,
        .snapshot_get = rocks_snapshot_get,
        .cursor_open = rocks_cursor_open,
        .cursor_open_all = rocks_cursor_open_all,
        .cursor_next = rocks_cursor_next,
        .cursor_passed = count_passed_deletions,
        .cursor_close = rocks_cursor_close,
        .close = rocks_close,
};

/* After ENOSPC, RocksDB refuses writes until the disk has room for all write buffers (the reserve
 * of its SstFileManager), although they stay empty. So on a small disk the buffers must be small. */
static size_t write_buffer_bytes(const char *dir)
{
	struct statvfs st;
	uint64_t bytes;

	if (statvfs(dir, &st) != 0)
		return WRITE_BUFFER_BYTES_MAX;
	bytes = (uint64_t)st.f_blocks * st.f_frsize / WRITE_BUFFER_SHARE;
	return (size_t)clamp_u64(WRITE_BUFFER_BYTES_MIN, bytes, WRITE_BUFFER_BYTES_MAX);
}

/* A compaction writes new tables before it deletes the old ones, so it needs free space. On a small
 * disk, use small tables and levels, so that each compaction rewrites only a small part of the
 * database, and preallocate less. */
static void set_small(rocksdb_options_t *o, size_t write_buffer)
{
	size_t table = write_buffer / 4 > TABLE_BYTES_MIN ? write_buffer / 4 : TABLE_BYTES_MIN;

	if (write_buffer == WRITE_BUFFER_BYTES_MAX)
		return;
	rocksdb_options_set_target_file_size_base(o, table);
	rocksdb_options_set_max_compaction_bytes(o, SMALL_COMPACTION_TABLES * table);
	rocksdb_options_set_level0_file_num_compaction_trigger(o, 2);
	rocksdb_options_set_max_bytes_for_level_base(o, 2 * write_buffer);
	rocksdb_options_set_manifest_preallocation_size(o, MANIFEST_BYTES_SMALL / 16);
	rocksdb_options_set_max_manifest_file_size(o, MANIFEST_BYTES_SMALL);
}

/* Compactions rewrite the first two levels often, and these levels hold only about 300 MiB. So
 * they are compressed only on a small disk. */
static void set_compression(rocksdb_options_t *o, int kind, size_t write_buffer)
{
	int first = write_buffer < WRITE_BUFFER_BYTES_MAX ? kind : rocksdb_no_compression;

	rocksdb_options_set_compression_per_level(o, (const int[]){first, first, kind}, 3);
}

/* Read RocksDB's release notes before you use another of its features. From 7.8.0 to 11.13.0, they list bugs in the
 * following features, none of which raftfs uses:
 * - writes through the memtable mixed with ingestion (fixed in 7.10), and allow_ingest_behind
 * - CompactRange with change_level, CompactFiles and AbortAllCompactions
 * - universal, FIFO, tiered and round-robin compactions (old values or wrong files: 9.0, 10.7, 11.1 and 11.4)
 * - remote and resumed compactions
 * - range deletions, and min_tombstones_for_range_conversion
 * - the import and export of column families, and ClipColumnFamily
 * - Iterator::Refresh, NewIterators, MultiScan, async_io and prefix extractors
 * - user timestamps, preserved write times, and checksums of whole files
 * - LockWAL and reuse_manifest_on_open
 * raftfs uses no merge operator and no blob files either. */
static void set_options(struct engine_rocks *r)
{
	size_t write_buffer = write_buffer_bytes(r->dir);

	r->options = rocksdb_options_create();
	rocksdb_options_set_create_if_missing(r->options, 1);
	rocksdb_options_set_paranoid_checks(r->options, 1);
	rocksdb_options_set_write_buffer_size(r->options, write_buffer);
	/* Since 9.0, RocksDB merges level 0 into one table while that level is small (in 9.10 and 11.8: below 1/20 of
	 * the next level). That table can have keys before and after those of the history's file chunks, so its
	 * compaction rewrites these chunks. This costs writes, but loses no record. */
	rocksdb_options_set_level0_file_num_compaction_trigger(r->options, LEVEL0_COMPACT);
	/* Ingestion ignores a write stall, but a manual compaction would wait for its end, and could not be
	 * stopped meanwhile. */
	rocksdb_options_set_level0_slowdown_writes_trigger(r->options, LEVEL0_NEVER);
	rocksdb_options_set_level0_stop_writes_trigger(r->options, LEVEL0_NEVER);
	/* RocksDB puts a new file into the last level if it can. With levels of fixed sizes, a small
	 * database would never compact that level, and so never free deleted records there. */
	rocksdb_options_set_level_compaction_dynamic_level_bytes(r->options, 1);
	set_small(r->options, write_buffer);
	r->new_tables = (struct table_file_opts){BLOOM_BITS, WRITEBACK_BYTES,
	                                         .compress = write_buffer < WRITE_BUFFER_BYTES_MAX};
	rocksdb_options_set_max_write_buffer_number(r->options, WRITE_BUFFERS);
	rocksdb_options_set_max_background_jobs(r->options, BACKGROUND_JOBS);
	/* Write a new table to the disk in small pieces. If a whole table were synced at once, a
	 * sync of the Raft log would have to wait for it. */
	rocksdb_options_set_bytes_per_sync(r->options, WRITEBACK_BYTES);
	rocksdb_options_set_max_open_files(r->options, (int)files_of_store());
	rocksdb_options_set_max_file_opening_threads(r->options, 1); /* see rocks_abort_watch() */
	/* When an iterator is closed, let a background thread delete the obsolete table files. */
	rocksdb_options_set_avoid_unnecessary_blocking_io(r->options, 1);
	/* The file LOG stays empty. With a limit for its size, RocksDB 7.8 would write headers to
	 * it, and abort if the disk is full. */
	rocksdb_options_set_info_log_level(r->options, INFO_LOG_HEADER);
	rocksdb_options_set_keep_log_file_num(r->options, INFO_LOG_FILES);
	rocksdb_options_set_stats_dump_period_sec(r->options, 0);
	rocksdb_options_set_stats_persist_period_sec(r->options, 0);
	set_compression(r->options, rocksdb_lz4_compression, write_buffer);
	rocksdb_options_set_block_based_table_factory(r->options, r->table);
}

/* The following bugs of RocksDB do no harm with 7.8.3 and 9.10.0, the versions of Debian 12 and 13:
 * - auto_readahead_size returns wrong keys (8.7 to 8.11). Neither version has that bug.
 * - A table writer ignores an error (pull request 12281, fixed in 9.0). Neither version has that bug.
 * - Closing a read-only database can delete a writer's tables (fixed in 11.6). Both versions enable that cleanup only
 *   in a writable open.
 * - The tables of failed jobs stay open (fixed in 9.9). That only uses disk space until the next start.
 * - The MANIFEST code can hang after a failed consistency check (fixed in 11.12). That needs another fault first.
 * - The checksums of format_version 5 do not cover a block's position. The check of the store finds a misplaced block
 *   by the digest. */
static struct engine_rocks *rocks_new(void)
{
	struct engine_rocks *r = mem_zalloc(sizeof(*r));

	r->cache = rocksdb_cache_create_lru(ENGINE_MEMORY_DEFAULT / 8);
	r->table = rocksdb_block_based_options_create();
	rocksdb_block_based_options_set_block_cache(r->table, r->cache);
	rocksdb_block_based_options_set_format_version(r->table, TABLE_FILE_FORMAT);
	/* RocksDB frees the filter policy together with the table options */
	rocksdb_block_based_options_set_filter_policy(
	        r->table, rocksdb_filterpolicy_create_bloom_full(BLOOM_BITS));
	r->read = rocksdb_readoptions_create();
	return r;
}

/* If the file CURRENT is missing, RocksDB creates a new, empty database. If the directory contains
 * table files, that would destroy the store, so return an error instead. */
static int refuse_lost_current(const char *dir, struct rfs_err *err)
{
	bool tables = false, current = false;
	struct dirent *d;
	DIR *dp = opendir(dir);

	if (dp == NULL)
		return 0; /* a new store */
	while ((d = readdir(dp)) != NULL) {
		const char *dot = strrchr(d->d_name, '.');

		tables |= dot != NULL && strcmp(dot, ".sst") == 0;
		current |= strcmp(d->d_name, "CURRENT") == 0;
	}
	closedir(dp);
	if (tables && !current)
		return rfs_err_set(
		        err, RFS_ECORRUPT,
		        "store %s is damaged: it contains tables, but the file CURRENT is missing",
		        dir);
	return 0;
}

/* Ingested tables that overlap nothing leave RocksDB's sequence number at 0. While a snapshot with that
 * number is open, a compaction drops all their records (RocksDB's pull request 13155). Deleting an
 * empty range uses up a number and writes nothing, so it also works on a full disk. */
static int leave_sequence_zero(const struct engine_rocks *r, struct rfs_err *err)
{
	rocksdb_writeoptions_t *o;
	rocksdb_writebatch_t *batch;
	char *text = NULL;

	if (rocksdb_get_latest_sequence_number(r->db) > 0)
		return 0;
	o = rocksdb_writeoptions_create();
	rocksdb_writeoptions_disable_WAL(o, 1);
	batch = rocksdb_writebatch_create();
	rocksdb_writebatch_delete_range(batch, "", 0, "", 0);
	rocksdb_write(r->db, o, batch, &text);
	rocksdb_writebatch_destroy(batch);
	rocksdb_writeoptions_destroy(o);
	if (text == NULL && rocksdb_get_latest_sequence_number(r->db) == 0)
		return rfs_err_set(err, -ENOTSUP,
		                   "store %s: this version of RocksDB stays at sequence number 0, "
		                   "at which it could lose records",
		                   r->dir);
	return take_error(r, text, err);
}

static int open_database(struct engine_rocks *r, struct rfs_err *err)
{
	char *text = NULL;

	/* Compactions separate the CHUNK_KINDS too. The C interface has no function for this option. */
	rocksdb_get_options_from_string(
	        r->options, "sst_partitioner_factory={id=SstPartitionerFixedPrefixFactory;length=1}",
	        r->options, &text);
	r->guard = db_guard_new(r->options, rocks_abort_watch, r->abort_mark, &text);
	rocks_abort_watch(r->abort_mark);
	if (text == NULL)
		r->db = r->read_only ? rocksdb_open_for_read_only(r->options, r->dir, 0, &text)
		                     : rocksdb_open(r->options, r->dir, &text);
	if (text != NULL && strstr(text, "not linked") != NULL) { /* a RocksDB built without LZ4 */
		rocksdb_free(text);
		text = NULL;
		set_compression(r->options, rocksdb_no_compression, 0);
		r->db = rocksdb_open(r->options, r->dir, &text);
	}
	rocks_abort_watch(NULL);
	return take_error(r, text, err);
}

int engine_rocks_reopen(struct store_engine *e, const char *dir, bool read_only,
                        struct rfs_err *err)
{
	struct engine_rocks *r = rocks_of(e);
	int rc = refuse_lost_current(dir, err);

	close_database(r);
	if (rc == 0 && !read_only)
		rc = fsdir_make_one(dir, err);
	if (rc != 0)
		return rc;
	free(r->dir);
	free(r->abort_mark);
	r->dir = mem_strdup(dir);
	r->abort_mark = rocks_abort_new_mark(dir);
	r->read_only = read_only;
	set_options(r);
	if (!read_only)
		rocks_abort_install();
	rc = rocks_abort_check(r->abort_mark, err);
	if (rc == 0)
		rc = open_database(r, err);
	if (rc == 0 && !read_only) /* a database that is only read has no compactions */
		rc = leave_sequence_zero(r, err);
	if (rc != 0)
		close_database(r);
	else if (!read_only) /* an error is reported by the next flush */
		(void)remove_flush_files(r, NULL);
	return rc;
}

int engine_rocks_open(struct store_engine **out, const char *dir, bool read_only,
                      struct rfs_err *err)
{
	struct engine_rocks *r = rocks_new();
	const int rc = engine_rocks_reopen(&r->base, dir, read_only, err);

	if (rc != 0) {
		rocks_close(&r->base);
		return rc;
	}
	engine_init(&r->base, &rocks_vtable);
	r->base.scrubbed = rocks_scrub_read_mark(dir);
	*out = &r->base;
	return 0;
}
