/* Tests the two storage engines of the state machine, memory and RocksDB. They must behave the
 * same, also with random operations. */
#include "store_kit.h"

#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>
#include <rocksdb/c.h>
#include "../../src/base/files.h"
#include "../support/kvmap.h"

struct fixture {
	struct store_engine *e;
	char dir[256];
	bool disk;
};

static void setup(struct fixture *f, int disk)
{
	struct rfs_err err = {0};
	int rc = 0;

	*f = (struct fixture){.disk = disk != 0};
	if (f->disk)
		kit_temp_dir(f->dir);
	if (f->disk)
		rc = engine_rocks_open(&f->e, f->dir, false, &err);
	else
		f->e = engine_mem_open();
	ck_assert_msg(rc == 0, "%s", err.msg);
}

static void teardown(struct fixture *f)
{
	engine_close(f->e);
	if (f->disk)
		kit_remove_dir(f->dir);
}

static struct engine_bytes bytes(const char *text)
{
	return (struct engine_bytes){(const uint8_t *)text, strlen(text)};
}

static void put(struct fixture *f, const char *key, const char *value)
{
	engine_put(f->e, bytes(key), bytes(value));
}

static void del(struct fixture *f, const char *key)
{
	engine_del(f->e, bytes(key));
}

static void commit(struct fixture *f)
{
	engine_commit(f->e);
}

/* Returns the value of a key, or "" if the key does not exist. */
static const char *get(struct fixture *f, const char *key)
{
	static char text[64];
	struct engine_bytes v;

	if (engine_get(f->e, bytes(key), &v, NULL) != 1)
		return "";
	(void)snprintf(text, sizeof(text), "%.*s", (int)v.len, (const char *)v.p);
	return text;
}

/* Returns the records whose keys begin with `prefix`, from the key `from` on, as text such as "a=1
 * b=2 ". */
static const char *list(struct fixture *f, const char *prefix, const char *from)
{
	static char text[512];
	struct engine_bytes k, v;
	struct engine_iter it;
	size_t n = 0;

	engine_iter_open(f->e, &it, bytes(prefix), bytes(from));
	text[0] = '\0';
	while (engine_iter_next(&it, &k, &v, NULL) == 1)
		n += (size_t)snprintf(text + n, sizeof(text) - n, "%.*s=%.*s ", (int)k.len,
		                      (const char *)k.p, (int)v.len, (const char *)v.p);
	engine_iter_close(&it);
	return text;
}

START_TEST(test_open_batch_is_seen_before_its_commit)
{
	struct fixture f;

	setup(&f, _i);
	put(&f, "a", "1");
	put(&f, "b", "2");
	commit(&f);
	put(&f, "a", "3");
	del(&f, "b");
	ck_assert_str_eq(get(&f, "a"), "3");
	ck_assert_str_eq(get(&f, "b"), "");
	engine_rollback(f.e, 0);
	ck_assert_str_eq(get(&f, "a"), "1");
	ck_assert_str_eq(get(&f, "b"), "2");
	teardown(&f);
}
END_TEST

START_TEST(test_iterator_merges_batch_and_state_within_a_prefix)
{
	struct fixture f;

	setup(&f, _i);
	put(&f, "a", "0");
	put(&f, "p1", "1");
	put(&f, "p3", "3");
	put(&f, "p5", "5");
	put(&f, "q", "9");
	commit(&f);
	del(&f, "p3");
	put(&f, "p2", "2");
	put(&f, "p5", "six");
	put(&f, "p7", "7");
	put(&f, "p", "");
	ck_assert_str_eq(list(&f, "p", "p"), "p= p1=1 p2=2 p5=six p7=7 ");
	ck_assert_str_eq(list(&f, "p", "p2"), "p2=2 p5=six p7=7 ");
	ck_assert_str_eq(list(&f, "p", "p3"), "p5=six p7=7 ");
	ck_assert_str_eq(list(&f, "x", "x"), "");
	ck_assert_str_eq(list(&f, "", ""), "a=0 p= p1=1 p2=2 p5=six p7=7 q=9 ");
	teardown(&f);
}
END_TEST

START_TEST(test_gets_are_allowed_while_an_iterator_is_open)
{
	struct engine_bytes k, v, got;
	struct engine_iter it;
	struct fixture f;

	setup(&f, _i);
	put(&f, "k1", "one");
	put(&f, "k2", "two");
	commit(&f);
	engine_iter_open(f.e, &it, bytes("k"), bytes("k"));
	ck_assert_int_eq(engine_iter_next(&it, &k, &v, NULL), 1);
	ck_assert_int_eq(engine_get(f.e, bytes("k2"), &got, NULL), 1);
	ck_assert_mem_eq(v.p, "one", 3);
	ck_assert_mem_eq(got.p, "two", 3);
	ck_assert_int_eq(engine_iter_next(&it, &k, &v, NULL), 1);
	ck_assert_mem_eq(k.p, "k2", 2);
	engine_iter_close(&it);
	teardown(&f);
}
END_TEST

START_TEST(test_flushed_records_stay_in_memory_unless_they_were_changed_again)
{
	struct engine_layers flushing;
	struct fixture f;

	setup(&f, _i);
	put(&f, "kept", "1");
	put(&f, "deleted", "1");
	commit(&f);
	flushing = engine_freeze(f.e);
	del(&f, "deleted");
	commit(&f);
	ck_assert_int_eq(f.e->vt->write(f.e, &flushing, NULL), 0);
	engine_release(f.e, &flushing, true);
	ck_assert_uint_eq(f.e->cached_bytes,
	                  engine_record_bytes(record_table_find(&f.e->table, bytes("kept"))));
	ck_assert_int_eq(engine_flush(f.e, NULL), 0);
	ck_assert_str_eq(get(&f, "kept"), "1");
	ck_assert_str_eq(get(&f, "deleted"), "");
	teardown(&f);
}
END_TEST

/* Otherwise every read of a large batch searches the whole cache for something to evict. */
START_TEST(test_the_cache_does_not_count_records_that_the_open_batch_has_replaced)
{
	struct fixture f;
	size_t before;

	setup(&f, 0);
	put(&f, "key", "1");
	commit(&f);
	ck_assert_int_eq(engine_flush(f.e, NULL), 0);
	before = f.e->cached_bytes;
	ck_assert_uint_gt(before, 0);
	put(&f, "key", "2");
	ck_assert_uint_eq(f.e->cached_bytes, 0);
	engine_rollback(f.e, 0);
	ck_assert_uint_eq(f.e->cached_bytes, before);
	teardown(&f);
}
END_TEST

static void count_call(void *calls)
{
	++*(unsigned *)calls;
}

START_TEST(test_a_large_batch_is_committed_and_released_in_steps)
{
	enum { RECORDS = 100000, MEMORY_BYTES = 1 << 20 };
	struct engine_layers flushing;
	unsigned calls = 0;
	struct fixture f;
	char key[16];

	setup(&f, 0);
	engine_set_memory(f.e, MEMORY_BYTES);
	for (unsigned i = 0; i < RECORDS; i++) {
		(void)snprintf(key, sizeof(key), "%u", i);
		put(&f, key, key);
	}
	f.e->on_record = count_call;
	f.e->ctx = &calls;
	engine_rollback(f.e, RECORDS - 10);
	commit(&f);
	ck_assert_uint_eq(calls, RECORDS);
	flushing = engine_freeze(f.e);
	ck_assert_int_eq(f.e->vt->write(f.e, &flushing, NULL), 0);
	engine_release(f.e, &flushing, true);
	ck_assert_uint_gt(f.e->frozen_bytes, 0);
	put(&f, "0", "new"); /* the old record is released last */
	commit(&f);
	while (engine_tidy(f.e))
		ck_assert_str_eq(get(&f, "0"), "new");
	ck_assert_uint_eq(f.e->frozen_bytes, 0);
	ck_assert_uint_le(f.e->cached_bytes, MEMORY_BYTES);
	ck_assert_str_eq(get(&f, "1"), "1");
	teardown(&f);
}
END_TEST

START_TEST(test_the_cache_stays_within_its_limit_and_keeps_what_is_used)
{
	static const uint8_t chunk[16384];
	struct fixture f;
	char key[16];

	setup(&f, 0);
	engine_set_memory(f.e, 256u << 10);
	put(&f, "used", "1");
	for (unsigned i = 0; i < 20000; i++) {
		(void)snprintf(key, sizeof(key), "%u", i);
		put(&f, key, key);
		commit(&f);
		if (engine_wants_flush(f.e))
			ck_assert_int_eq(engine_flush(f.e, NULL), 0);
		ck_assert_ptr_nonnull(record_table_find(&f.e->table, bytes("used")));
		ck_assert_str_eq(get(&f, "used"), "1");
		ck_assert_uint_le(f.e->cached_bytes + f.e->current->bytes, 256u << 10);
	}
	ck_assert_str_eq(get(&f, "7"), "7");
	engine_put(f.e, bytes("chunk"), (struct engine_bytes){chunk, sizeof(chunk)});
	commit(&f);
	ck_assert_int_eq(engine_flush(f.e, NULL), 0);
	ck_assert_ptr_null(record_table_find(&f.e->table, bytes("chunk")));
	engine_drop_memory(f.e);
	ck_assert_uint_eq(f.e->cached_bytes, 0);
	teardown(&f);
}
END_TEST

START_TEST(test_a_group_of_keys_finds_the_same_records_as_single_keys)
{
	const struct engine_record *found[RECORD_GROUP_MAX];
	struct engine_bytes keys[RECORD_GROUP_MAX];
	char names[RECORD_GROUP_MAX][8];
	struct fixture f;

	setup(&f, 0);
	for (unsigned i = 0; i < RECORD_GROUP_MAX; i++) {
		(void)snprintf(names[i], sizeof(names[i]), "%u", i);
		keys[i] = bytes(names[i]);
		if (i % 4 != 0)
			put(&f, names[i], "x");
	}
	record_table_find_group(&f.e->table, keys, RECORD_GROUP_MAX, found);
	for (unsigned i = 0; i < RECORD_GROUP_MAX; i++)
		ck_assert_ptr_eq(found[i], record_table_find(&f.e->table, keys[i]));
	teardown(&f);
}
END_TEST

START_TEST(test_undone_changes_do_not_pile_up_in_the_order_of_keys)
{
	struct fixture f;

	setup(&f, 0);
	for (int i = 0; i < 1000; i++) {
		put(&f, "undone", "1");
		engine_rollback(f.e, 0);
	}
	ck_assert_uint_le(f.e->current->n_keys, 4);
	put(&f, "undone", "2");
	ck_assert_str_eq(list(&f, "", ""), "undone=2 ");
	teardown(&f);
}
END_TEST

static char *path_in(const struct fixture *f, const char *name)
{
	static char path[300];

	(void)snprintf(path, sizeof(path), "%s/%s", f->dir, name);
	return path;
}

/* Chunks get a table file of their own. Here only the second file cannot be written. */
START_TEST(test_a_flush_of_two_table_files_adds_both_or_none)
{
	static const uint8_t chunk[16384] = {1};
	struct engine_bytes value;
	struct rlimit limit;
	struct fixture f;
	char key[16];

	setup(&f, 1);
	for (unsigned i = 0; i < 300; i++) {
		(void)snprintf(key, sizeof(key), "%c%u", i < 100 ? 'C' : 'D', i);
		engine_put(f.e, bytes(key), (struct engine_bytes){chunk, sizeof(chunk)});
	}
	commit(&f);
	ck_assert(signal(SIGXFSZ, SIG_IGN) != SIG_ERR && getrlimit(RLIMIT_FSIZE, &limit) == 0);
	ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &(struct rlimit){2u << 20, limit.rlim_max}), 0);
	ck_assert_int_eq(engine_flush(f.e, NULL), -EIO);
	ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
	ck_assert_int_eq(f.e->vt->get(f.e, bytes("C0"), &value, NULL), 0);
	ck_assert_int_ne(access(path_in(&f, "flush-0.tmp"), F_OK), 0);
	ck_assert_int_eq(engine_flush(f.e, NULL), 0);
	ck_assert_int_eq(f.e->vt->get(f.e, bytes("C0"), &value, NULL), 1);
	ck_assert_int_eq(f.e->vt->get(f.e, bytes("D299"), &value, NULL), 1);
	teardown(&f);
}
END_TEST

/* RocksDB's C interface does not give the version, but the database's file OPTIONS does. */
static long read_rocksdb_major(struct fixture *f)
{
	static const char name[] = "rocksdb_version=";
	const char *line;
	char text[1024];
	glob_t options;

	ck_assert_int_eq(glob(path_in(f, "OPTIONS-*"), 0, NULL, &options), 0);
	ck_assert_int_gt(files_read_start(options.gl_pathv[0], text, sizeof(text)), 0);
	globfree(&options);
	line = strstr(text, name);
	ck_assert_ptr_nonnull(line);
	return strtol(line + strlen(name), NULL, 10);
}

/* Each flush has new chunks and images, and rewrites records on both sides of the images. With `_i`, these
 * records are large. Since 9.0, RocksDB merges a small level 0 only with itself, so their first tables stay too. */
START_TEST(test_compactions_do_not_rewrite_chunks_and_their_images)
{
	static const uint8_t chunk[16384] = {1};
	static const uint8_t large[128 << 10] = {1};
	const struct engine_bytes record = {large, _i ? sizeof(large) : 1};
	struct fixture f;
	glob_t first;
	char key[16], kept[] = "CMcm"; /* the tables of the first flush */

	setup(&f, 1);
	for (unsigned flush = 0; flush < 60; flush++) {
		for (unsigned i = 0; i < (flush < 2 ? 200 : 2); i++) {
			(void)snprintf(key, sizeof(key), "%c%02u%03u", "Cc"[i % 2], flush, i);
			engine_put(f.e, bytes(key), (struct engine_bytes){chunk, sizeof(chunk)});
		}
		engine_put(f.e, bytes("M"), record);
		engine_put(f.e, bytes("m"), record);
		commit(&f);
		ck_assert_int_eq(engine_flush(f.e, NULL), 0);
		if (flush == 0)
			ck_assert_int_eq(glob(path_in(&f, "*.sst"), 0, NULL, &first), 0);
	}
	engine_close(f.e);
	ck_assert_int_eq(engine_rocks_open(&f.e, f.dir, false, NULL), 0);
	ck_assert_uint_eq(first.gl_pathc, 4);
	for (size_t i = 0; i < first.gl_pathc; i++)
		if (access(first.gl_pathv[i], F_OK) != 0)
			kept[i] = '-';
	ck_assert_str_eq(kept, _i || read_rocksdb_major(&f) < 9 ? "C-c-" : "CMcm");
	globfree(&first);
	teardown(&f);
}
END_TEST

/* The compaction merges the new value of "M" into the last level, between two tables that it has no other reason to
 * rewrite. */
START_TEST(test_a_scrub_rewrites_old_tables_on_both_sides_of_a_new_one)
{
	struct rfs_err err = {0};
	struct fixture f;
	int rc;

	setup(&f, 1);
	for (const char *kind = "AMZM"; *kind != '\0'; kind++) {
		put(&f, (char[]){*kind, '\0'}, kind);
		commit(&f);
		ck_assert_int_eq(engine_flush(f.e, NULL), 0);
	}
	rc = f.e->vt->scrub(f.e, 1, &err);
	ck_assert_msg(rc == 0 || rc == -EAGAIN, "%s", err.msg);
	teardown(&f);
}
END_TEST

/* RocksDB links the file of a flush into the database, and then removes its first name. */
START_TEST(test_a_file_that_a_crashed_flush_has_left_is_not_overwritten)
{
	struct fixture f;
	glob_t tables;

	setup(&f, 1);
	put(&f, "old", "1");
	commit(&f);
	ck_assert_int_eq(engine_flush(f.e, NULL), 0);
	ck_assert_int_eq(glob(path_in(&f, "*.sst"), 0, NULL, &tables), 0);
	ck_assert_int_eq(link(tables.gl_pathv[0], path_in(&f, "flush-0.tmp")), 0);
	globfree(&tables);
	put(&f, "new", "2");
	commit(&f);
	engine_close(f.e);
	ck_assert_int_eq(engine_rocks_open(&f.e, f.dir, false, NULL), 0);
	ck_assert_str_eq(list(&f, "", ""), "new=2 old=1 ");
	teardown(&f);
}
END_TEST

START_TEST(test_memory_engine_loses_in_a_crash_what_was_not_flushed)
{
	struct fixture f;

	setup(&f, 0);
	put(&f, "a", "1");
	put(&f, "b", "1");
	commit(&f);
	ck_assert_int_eq(engine_flush(f.e, NULL), 0);
	put(&f, "a", "2");
	del(&f, "b");
	commit(&f);
	put(&f, "d", "open");
	engine_drop_memory(f.e);
	ck_assert_str_eq(list(&f, "", ""), "a=1 b=1 ");
	del(&f, "b");
	commit(&f);
	ck_assert_int_eq(engine_flush(f.e, NULL), 0);
	engine_drop_memory(f.e);
	ck_assert_str_eq(list(&f, "", ""), "a=1 ");
	teardown(&f);
}
END_TEST

/* After a crash, the data on disk may be newer than the last flush. But it must never contain only
 * a part of a commit. */
START_TEST(test_disk_engine_keeps_whole_commits_when_its_process_is_killed)
{
	struct fixture f = {.disk = true};
	const char *left;
	pid_t child;
	int status;

	kit_temp_dir(f.dir);
	/* fork before RocksDB has started threads, because a child process does not inherit them */
	child = fork();
	ck_assert_int_ge(child, 0);
	if (child == 0) {
		ck_assert_int_eq(engine_rocks_open(&f.e, f.dir, false, NULL), 0);
		put(&f, "a", "1");
		put(&f, "b", "1");
		commit(&f);
		ck_assert_int_eq(engine_flush(f.e, NULL), 0);
		put(&f, "a", "2");
		del(&f, "b");
		commit(&f);
		put(&f, "c", "open");
		_exit(0);
	}
	ck_assert_int_eq(waitpid(child, &status, 0), child);
	ck_assert_int_eq(status, 0);
	ck_assert_int_eq(engine_rocks_open(&f.e, f.dir, false, NULL), 0);
	left = list(&f, "", "");
	ck_assert_msg(strcmp(left, "a=1 b=1 ") == 0 || strcmp(left, "a=2 ") == 0, "%s", left);
	teardown(&f);
}
END_TEST

static uint64_t next_random(uint64_t *x)
{
	*x = *x * 6364136223846793005u + 1442695040888963407u;
	return *x >> 33;
}

/* What an engine should contain: the number that is stored under each key, or 0. */
#define MODEL_KEYS 200u
struct model {
	unsigned int values[MODEL_KEYS];
};

static const char *text_of(unsigned int n, char text[16])
{
	(void)snprintf(text, 16, "%05u", n);
	return text;
}

static void check_and_close(struct engine_iter *it, const struct model *m)
{
	struct engine_bytes k, v;
	char text[16];
	bool same = true;

	for (unsigned int i = 0; i < MODEL_KEYS && same; i++)
		same = m->values[i] == 0 ||
		       (engine_iter_next(it, &k, &v, NULL) == 1 &&
		        engine_bytes_cmp(k, bytes(text_of(i, text))) == 0 &&
		        engine_bytes_cmp(v, bytes(text_of(m->values[i], text))) == 0);
	ck_assert(same && engine_iter_next(it, &k, &v, NULL) == 0);
	engine_iter_close(it);
}

struct random_work {
	struct fixture f;
	uint64_t seed;
	struct model now, in_view[3];
	struct store_engine *views[3];
	struct engine_layers flushing;
	enum { FLUSH_IDLE, FLUSH_FROZEN, FLUSH_WRITTEN } flush;
};

/* Change and read some records, and then commit the changes or undo them. */
static void run_batch(struct random_work *w, unsigned int number)
{
	const struct model before = w->now;
	struct engine_iter it;
	char key[16], value[16];

	for (uint64_t n = next_random(&w->seed) % 8; n > 0; n--) {
		unsigned int i = (unsigned int)(next_random(&w->seed) % MODEL_KEYS);

		w->now.values[i] = next_random(&w->seed) % 3 == 0 ? 0 : number;
		if (w->now.values[i] == 0)
			del(&w->f, text_of(i, key));
		else
			put(&w->f, text_of(i, key), text_of(number, value));
		i = (unsigned int)(next_random(&w->seed) % MODEL_KEYS);
		ck_assert_str_eq(get(&w->f, text_of(i, key)),
		                 w->now.values[i] != 0 ? text_of(w->now.values[i], value) : "");
	}
	engine_iter_open(w->f.e, &it, bytes(""), bytes(""));
	check_and_close(&it, &w->now);
	if (next_random(&w->seed) % 8 == 0) {
		engine_rollback(w->f.e, 0);
		w->now = before;
	}
	commit(&w->f);
}

static void take_flush_step(struct random_work *w)
{
	if (w->flush == FLUSH_IDLE) {
		w->flushing = engine_freeze(w->f.e);
		w->flush = FLUSH_FROZEN;
	} else if (w->flush == FLUSH_FROZEN && next_random(&w->seed) % 4 != 0) {
		ck_assert_int_eq(w->f.e->vt->write(w->f.e, &w->flushing, NULL), 0);
		w->flush = FLUSH_WRITTEN;
	} else {
		engine_release(w->f.e, &w->flushing, w->flush == FLUSH_WRITTEN);
		w->flush = FLUSH_IDLE;
	}
}

START_TEST(test_gets_iterators_and_views_are_right_at_every_step_of_a_flush)
{
	struct random_work w = {.seed = (uint64_t)_i + 1};
	struct engine_iter it;

	setup(&w.f, _i & 1);
	engine_set_memory(w.f.e, _i & 2 ? 16384 : ENGINE_MEMORY_DEFAULT);
	for (int i = 0; i < 3; i++)
		w.views[i] = engine_reader_open(w.f.e);
	for (unsigned int n = 1; n < 1000 || w.flush != FLUSH_IDLE; n++) {
		uint64_t r = next_random(&w.seed) % 30;

		run_batch(&w, n);
		if (r >= 25)
			take_flush_step(&w);
		if (r >= 3)
			continue;
		engine_iter_open(w.views[r], &it, bytes(""), bytes(""));
		check_and_close(&it, &w.in_view[r]);
		engine_reader_close(w.views[r]);
		w.views[r] = engine_reader_open(w.f.e);
		w.in_view[r] = w.now;
	}
	ck_assert_int_eq(engine_flush(w.f.e, NULL), 0);
	ck_assert_uint_gt(w.f.e->frozen_bytes, 0); /* what views hold still counts */
	for (int i = 0; i < 3; i++)
		engine_reader_close(w.views[i]);
	ck_assert_uint_eq(w.f.e->frozen_bytes, 0);
	teardown(&w.f);
}
END_TEST

START_TEST(test_a_key_in_the_database_that_is_too_long_is_an_error)
{
	static const char key[] = "a key of another program, longer than any key of raftfs";
	rocksdb_writeoptions_t *write = rocksdb_writeoptions_create();
	rocksdb_options_t *options = rocksdb_options_create();
	char *error = NULL;
	struct fixture f;
	rocksdb_t *db;

	setup(&f, 1);
	engine_close(f.e);
	db = rocksdb_open(options, f.dir, &error);
	rocksdb_put(db, write, key, strlen(key), "1", 1, &error);
	ck_assert_pstr_eq(error, NULL);
	rocksdb_close(db);
	rocksdb_options_destroy(options);
	rocksdb_writeoptions_destroy(write);
	ck_assert_int_eq(engine_rocks_open(&f.e, f.dir, false, NULL), 0);
	ck_assert_int_eq(engine_is_empty(f.e, NULL), RFS_ECORRUPT);
	teardown(&f);
}
END_TEST

START_TEST(test_disk_engine_is_refused_to_a_second_opener)
{
	struct store_engine *second;
	struct rfs_err err = {0};
	struct fixture f;

	setup(&f, 1);
	ck_assert_int_eq(engine_rocks_open(&second, f.dir, false, &err), -EBUSY);
	ck_assert_ptr_nonnull(strstr(err.msg, f.dir));
	teardown(&f);
}
END_TEST

static void damage(const char *dir, const char *suffix, bool remove_it)
{
	DIR *dp = opendir(dir);
	struct dirent *d;
	char path[600];

	ck_assert_ptr_nonnull(dp);
	while ((d = readdir(dp)) != NULL) {
		FILE *file;

		if (strstr(d->d_name, suffix) == NULL)
			continue;
		(void)snprintf(path, sizeof(path), "%s/%s", dir, d->d_name);
		if (remove_it) {
			ck_assert_int_eq(remove(path), 0);
			continue;
		}
		file = fopen(path, "r+");
		ck_assert_ptr_nonnull(file);
		for (int i = 0; i < 64; i++)
			(void)fputc(0xa5, file);
		fclose(file);
	}
	closedir(dp);
}

START_TEST(test_damaged_database_is_refused_by_name)
{
	static const struct {
		const char *what;
		bool remove_it;
	} cases[] = {{"MANIFEST", false}, {".sst", true}, {"CURRENT", true}, {"CURRENT", false}};
	struct rfs_err err = {0};
	struct store_engine *e;
	struct fixture f;

	setup(&f, 1);
	put(&f, "a", "1");
	commit(&f);
	engine_close(f.e);
	damage(f.dir, cases[_i].what, cases[_i].remove_it);
	ck_assert_int_eq(engine_rocks_open(&e, f.dir, false, &err), RFS_ECORRUPT);
	ck_assert_ptr_nonnull(strstr(err.msg, f.dir));
	kit_remove_dir(f.dir);
}
END_TEST

/* Two tables hold these records. The newer table replaces every second one, and deletes every third one. */
#define TABLE_RECORDS 300u
#define SECTOR_BYTES  512

static const char *key_of_record(unsigned i)
{
	static char key[16];

	(void)snprintf(key, sizeof(key), "k%04u", i);
	return key;
}

static const char *value_of_record(unsigned i, bool is_new)
{
	static char value[32];

	(void)snprintf(value, sizeof(value), "%s-%08x", is_new ? "new" : "old", i * 2654435761u);
	return value;
}

static bool is_value_of_record(unsigned i, struct engine_bytes v)
{
	const char *right = value_of_record(i, i % 2 == 0);

	return v.len == strlen(right) && memcmp(v.p, right, v.len) == 0;
}

/* Returns whether the damage was noticed. Fails if a read before that gives a wrong result. */
static bool read_damaged_records(const char *dir)
{
	struct engine_bytes k, v;
	struct engine_iter it;
	struct store_engine *e;
	bool has_failed = false;
	unsigned next = 1;
	int rc;

	if (engine_rocks_open(&e, dir, true, &(struct rfs_err){0}) != 0)
		return true;
	for (unsigned i = 0; i < TABLE_RECORDS; i++) {
		rc = e->vt->get(e, bytes(key_of_record(i)), &v, &(struct rfs_err){0});
		has_failed |= rc < 0;
		if (rc >= 0 && (i % 3 == 0 ? rc != 0 : rc == 0 || !is_value_of_record(i, v)))
			ck_abort_msg("record %u is read wrongly", i);
	}
	engine_iter_open(e, &it, bytes("k"), bytes("k"));
	for (; (rc = engine_iter_next(&it, &k, &v, &(struct rfs_err){0})) == 1;
	     next += next % 3 == 2 ? 2 : 1)
		if (!is_value_of_record(next, v))
			ck_abort_msg("record %u is listed wrongly", next);
	ck_assert(rc < 0 || next >= TABLE_RECORDS);
	engine_iter_close(&it);
	engine_close(e);
	return has_failed || rc < 0;
}

static bool read_with_other_bytes(const char *dir, int fd, off_t at, const void *other, size_t n)
{
	uint8_t saved[SECTOR_BYTES];
	const ssize_t len = pread(fd, saved, n, at);
	bool is_noticed;

	ck_assert(len > 0 && pwrite(fd, other, (size_t)len, at) == len);
	is_noticed = read_damaged_records(dir);
	ck_assert(pwrite(fd, saved, (size_t)len, at) == len);
	return is_noticed;
}

/* A disk flips a bit, loses a sector, or writes a sector to the wrong place. */
START_TEST(test_a_table_that_the_disk_has_damaged_gives_errors_and_no_wrong_results)
{
	unsigned noticed = 0;
	struct fixture f;
	char pattern[300];
	glob_t tables;

	setup(&f, 1);
	for (unsigned i = 0; i < TABLE_RECORDS; i++)
		put(&f, key_of_record(i), value_of_record(i, false));
	commit(&f);
	ck_assert_int_eq(engine_flush(f.e, NULL), 0);
	for (unsigned i = 0; i < TABLE_RECORDS; i++)
		if (i % 3 == 0)
			del(&f, key_of_record(i));
		else if (i % 2 == 0)
			put(&f, key_of_record(i), value_of_record(i, true));
	commit(&f);
	engine_close(f.e);
	ck_assert(!read_damaged_records(f.dir));
	(void)snprintf(pattern, sizeof(pattern), "%s/*.sst", f.dir);
	ck_assert_int_eq(glob(pattern, 0, NULL, &tables), 0);
	for (size_t i = 0; i < tables.gl_pathc; i++) {
		const int fd = open(tables.gl_pathv[i], O_RDWR | O_CLOEXEC);
		const int other = open(tables.gl_pathv[(i + 1) % tables.gl_pathc], O_RDONLY | O_CLOEXEC);
		uint8_t byte;

		for (off_t at = 0; pread(fd, &byte, 1, at) == 1; at += 37) {
			byte ^= (uint8_t)(1u << at % 8);
			noticed += read_with_other_bytes(f.dir, fd, at, &byte, 1);
		}
		for (off_t at = 0; pread(fd, &byte, 1, at) == 1; at += SECTOR_BYTES) {
			uint8_t sector[SECTOR_BYTES] = {0};

			noticed += read_with_other_bytes(f.dir, fd, at, sector, sizeof(sector));
			ck_assert(pread(other, sector, sizeof(sector), at) >= 0);
			noticed += read_with_other_bytes(f.dir, fd, at, sector, sizeof(sector));
		}
		close(other);
		close(fd);
	}
	ck_assert_uint_gt(noticed, 100);
	globfree(&tables);
	kit_remove_dir(f.dir);
}
END_TEST

/* An iterator over the records also shows changes that were made after it was opened. */
START_TEST(test_records_may_be_changed_while_an_iterator_is_open)
{
	struct engine_bytes k, v;
	struct engine_iter it;
	struct fixture f;

	setup(&f, _i);
	for (char key[] = "k0"; key[1] <= '9'; key[1]++)
		put(&f, key, "old");
	commit(&f);
	engine_iter_open(f.e, &it, bytes("k"), bytes("k"));
	for (char key[] = "k0"; key[1] <= '4'; key[1]++) {
		ck_assert_int_eq(engine_iter_next(&it, &k, &v, NULL), 1);
		ck_assert_mem_eq(k.p, key, 2);
		del(&f, key);
	}
	del(&f, "k5");
	put(&f, "k6", "new");
	put(&f, "k61", "more");
	ck_assert_int_eq(engine_iter_next(&it, &k, &v, NULL), 1);
	ck_assert_mem_eq(v.p, "new", 3);
	ck_assert_int_eq(engine_iter_next(&it, &k, &v, NULL), 1);
	ck_assert_mem_eq(v.p, "more", 4);
	engine_iter_close(&it);
	ck_assert_str_eq(list(&f, "", ""), "k6=new k61=more k7=old k8=old k9=old ");
	teardown(&f);
}
END_TEST

START_TEST(test_map_is_sorted_and_removed_keys_are_gone)
{
	const struct kvmap_entry *at;
	struct kvmap m = {0}, copy;
	char key[16], last[16] = "";
	size_t n = 0;

	for (unsigned int i = 0; i < 2000; i++) {
		(void)snprintf(key, sizeof(key), "%05u", i * 7919u % 2000u);
		kvmap_put(&m, bytes(key), bytes("x"));
	}
	copy = kvmap_copy(&m);
	for (unsigned int i = 0; i < 2000; i += 2) {
		(void)snprintf(key, sizeof(key), "%05u", i);
		kvmap_remove(&m, bytes(key));
	}
	kvmap_remove(&m, bytes("absent"));
	for (at = kvmap_seek(&m, bytes("")); at != NULL; at = kvmap_after(&m, at->key), n++) {
		(void)snprintf(key, sizeof(key), "%.*s", (int)at->key.len, (const char *)at->key.p);
		ck_assert_str_gt(key, last);
		memcpy(last, key, sizeof(last));
	}
	ck_assert_uint_eq(n, 1000);
	kvmap_put(&m, bytes("00001"), bytes("larger"));
	kvmap_clear(&m);
	for (n = 0, at = kvmap_seek(&copy, bytes("")); at != NULL; n++)
		at = kvmap_after(&copy, at->key);
	ck_assert_uint_eq(n, 2000);
	ck_assert_mem_eq(kvmap_find(&copy, bytes("00001"))->value.p, "x", 1);
	kvmap_clear(&copy);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("engine");
	TCase *tc = tcase_create("engine");

	tcase_set_timeout(tc, 60);
	tcase_add_loop_test(tc, test_open_batch_is_seen_before_its_commit, 0, 2);
	tcase_add_loop_test(tc, test_iterator_merges_batch_and_state_within_a_prefix, 0, 2);
	tcase_add_loop_test(tc, test_gets_are_allowed_while_an_iterator_is_open, 0, 2);
	tcase_add_loop_test(tc, test_records_may_be_changed_while_an_iterator_is_open, 0, 2);
	tcase_add_loop_test(tc, test_flushed_records_stay_in_memory_unless_they_were_changed_again,
	                    0, 2);
	tcase_add_test(tc, test_memory_engine_loses_in_a_crash_what_was_not_flushed);
	tcase_add_test(tc, test_disk_engine_keeps_whole_commits_when_its_process_is_killed);
	tcase_add_loop_test(tc, test_gets_iterators_and_views_are_right_at_every_step_of_a_flush, 0,
	                    8);
	tcase_add_test(tc, test_the_cache_does_not_count_records_that_the_open_batch_has_replaced);
	tcase_add_test(tc, test_a_large_batch_is_committed_and_released_in_steps);
	tcase_add_test(tc, test_the_cache_stays_within_its_limit_and_keeps_what_is_used);
	tcase_add_test(tc, test_a_group_of_keys_finds_the_same_records_as_single_keys);
	tcase_add_test(tc, test_undone_changes_do_not_pile_up_in_the_order_of_keys);
	tcase_add_test(tc, test_a_flush_of_two_table_files_adds_both_or_none);
	tcase_add_loop_test(tc, test_compactions_do_not_rewrite_chunks_and_their_images, 0, 2);
	tcase_add_test(tc, test_a_scrub_rewrites_old_tables_on_both_sides_of_a_new_one);
	tcase_add_test(tc, test_a_file_that_a_crashed_flush_has_left_is_not_overwritten);
	tcase_add_test(tc, test_a_key_in_the_database_that_is_too_long_is_an_error);
	tcase_add_test(tc, test_disk_engine_is_refused_to_a_second_opener);
	tcase_add_loop_test(tc, test_damaged_database_is_refused_by_name, 0, 4);
	tcase_add_test(tc,
	               test_a_table_that_the_disk_has_damaged_gives_errors_and_no_wrong_results);
	tcase_add_test(tc, test_map_is_sorted_and_removed_keys_are_gone);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
