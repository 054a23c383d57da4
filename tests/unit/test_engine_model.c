/* Tests the storage engine on the real RocksDB against a simple in-memory map. A seed chooses the initial database, and
 * then the steps: changes, flushes, read-only views that stay open, compactions, erasing of overwritten values, and
 * restarts. RocksDB's own compactions run beside these steps, so a failure may need several runs of its seed.
 *
 * ENGINE_SEEDS=FIRST..LAST runs other seeds. */
#include "store_kit.h"

#include <fcntl.h>
#include <glob.h>
#include <unistd.h>
#include <rocksdb/c.h>
#include "../support/kvmap.h"
#include "../support/rng.h"

#define SEEDS_DEFAULT 12
#define STEPS         150u
#define VIEWS         3u
#define KEYS          400u /* the number of keys of each of the KINDS kinds of record */
#define KINDS         4u
#define LARGE_BYTES   40000u

enum beginning {
	BEGIN_EMPTY,
	BEGIN_IMPORTED, /* filled by flushes in key order, as after a Raft snapshot or a restore */
	BEGIN_RELEASED, /* filled in key order, in the file layout of releases up to 0.2.0 */
	BEGINNINGS,
};

struct open_view {
	struct store_engine *reader; /* a read-only view of the database; NULL: none is open */
	struct kvmap expected;
};

struct model {
	int seed;
	unsigned step;
	struct rng rng;
	char dir[256];
	struct store_engine *e;
	struct kvmap now, flushed;
	struct open_view views[VIEWS];
	uint64_t scrubs;
};

#define EXPECT(m, condition, what)                                                                 \
	do {                                                                                       \
		if (!(condition))                                                                  \
			ck_abort_msg("ENGINE_SEEDS=%d..%d, step %u: %s", (m)->seed, (m)->seed,     \
			             (m)->step, what);                                             \
	} while (0)

static struct engine_bytes make_key(char text[8], uint64_t kind, uint64_t number)
{
	(void)snprintf(text, 8, "%c%04u", (char)('C' + kind), (unsigned)(number % KEYS));
	return (struct engine_bytes){(const uint8_t *)text, 5};
}

/* Returns a random value. Records of kind 0 get large ones, like the chunks of files, so that a flush can write two SST
 * files. */
static struct engine_bytes make_value(struct model *m, uint64_t kind)
{
	static uint64_t words[LARGE_BYTES / 8];
	const size_t len = rng_below(&m->rng, kind == 0 ? LARGE_BYTES : 200);

	for (size_t i = 0; i <= len / 8; i++)
		words[i] = rng_next(&m->rng);
	return (struct engine_bytes){(const uint8_t *)words, len};
}

/* ---- comparing ---- */

static void compare_records(struct model *m, struct store_engine *e, const struct kvmap *expected)
{
	const struct engine_bytes all = {0};
	const struct kvmap_entry *next = kvmap_seek(expected, all);
	struct engine_bytes key, value;
	struct rfs_err err = {0};
	struct engine_iter it;
	int rc;

	engine_iter_open(e, &it, all, all);
	while ((rc = engine_iter_next(&it, &key, &value, &err)) > 0) {
		EXPECT(m, next != NULL && engine_bytes_cmp(key, next->key) >= 0,
		       "a deleted record is back");
		EXPECT(m, engine_bytes_cmp(key, next->key) == 0, "a record is lost");
		EXPECT(m, engine_bytes_cmp(value, next->value) == 0, "a record has another value");
		next = kvmap_after(expected, next->key);
	}
	engine_iter_close(&it);
	EXPECT(m, rc == 0, err.msg);
	EXPECT(m, next == NULL, "the last records are lost");
}

/* Ask the database itself, because the engine's cache would hide a lost record. */
static void compare_gets(struct model *m)
{
	for (unsigned i = 0; i < 50; i++) {
		char text[8];
		const struct engine_bytes key =
		        make_key(text, rng_below(&m->rng, KINDS), rng_next(&m->rng));
		const struct kvmap_entry *expected = kvmap_find(&m->flushed, key);
		struct engine_bytes value;
		const int rc = m->e->vt->get(m->e, key, &value, NULL);

		EXPECT(m, rc == (expected != NULL), "a get disagrees on whether a record exists");
		EXPECT(m, rc == 0 || engine_bytes_cmp(value, expected->value) == 0,
		       "a get returns another value");
	}
}

/* ---- steps ---- */

static void change_range(struct model *m, uint64_t kind, uint64_t first, uint64_t n,
                         unsigned deletions_permille)
{
	for (uint64_t i = first; i < first + n; i++) {
		char text[8];
		const struct engine_bytes key = make_key(text, kind, i),
		                          value = make_value(m, kind);

		if (rng_permille(&m->rng, deletions_permille)) {
			engine_del(m->e, key);
			kvmap_remove(&m->now, key);
		} else {
			engine_put(m->e, key, value);
			kvmap_put(&m->now, key, value);
		}
	}
	engine_commit(m->e);
}

static void toggle_view(struct model *m, struct open_view *v)
{
	if (v->reader == NULL) {
		*v = (struct open_view){engine_reader_open(m->e), kvmap_copy(&m->now)};
		return;
	}
	compare_records(m, v->reader, &v->expected);
	engine_reader_close(v->reader);
	kvmap_clear(&v->expected);
	v->reader = NULL;
}

static void toggle_some_view(struct model *m)
{
	toggle_view(m, &m->views[rng_below(&m->rng, VIEWS)]);
}

/* Write the unflushed records to RocksDB. With `with_views`, open and close read-only views in the middle of that, as a
 * node does while another thread flushes. */
static void flush_layers(struct model *m, bool with_views)
{
	struct engine_layers layers = engine_freeze(m->e);
	struct rfs_err err = {0};

	if (with_views)
		toggle_some_view(m);
	EXPECT(m, layers.n == 0 || m->e->vt->write(m->e, &layers, &err) == 0, err.msg);
	if (with_views)
		toggle_some_view(m);
	engine_release(m->e, &layers, true);
	kvmap_clear(&m->flushed);
	m->flushed = kvmap_copy(&m->now);
}

/* Erase overwritten values from the database's files. "Try again" is no failure, because RocksDB deletes files and
 * compacts in the background. */
static void scrub_database(struct model *m)
{
	struct rfs_err err = {0};
	const int rc = m->e->vt->scrub(m->e, ++m->scrubs, &err);

	EXPECT(m, rc == 0 || rc == -EAGAIN, err.msg);
}

static void open_engine(struct model *m)
{
	struct rfs_err err = {0};

	EXPECT(m, engine_rocks_open(&m->e, m->dir, false, &err) == 0, err.msg);
}

static void close_engine(struct model *m, bool crashes)
{
	struct kvmap *kept = crashes ? &m->flushed : &m->now,
	             *other = crashes ? &m->now : &m->flushed;

	for (unsigned i = 0; i < VIEWS; i++)
		if (m->views[i].reader != NULL)
			toggle_view(m, &m->views[i]);
	if (crashes)
		engine_drop_memory(m->e);
	engine_close(m->e);
	kvmap_clear(other);
	*other = kvmap_copy(kept);
}

static void take_step(struct model *m)
{
	const uint64_t choice = rng_below(&m->rng, 100);

	if (choice < 45) {
		change_range(m, rng_below(&m->rng, KINDS), rng_below(&m->rng, KEYS),
		             rng_between(&m->rng, 1, 80), choice < 10 ? 1000 : 100);
	} else if (choice < 75) {
		flush_layers(m, choice < 50);
	} else if (choice < 85) {
		toggle_some_view(m);
	} else if (choice < 89) {
		m->e->vt->reclaim(m->e);
	} else if (choice < 93) {
		scrub_database(m);
	} else if (choice < 97) {
		close_engine(m, choice < 95);
		open_engine(m);
	} else {
		compare_records(m, m->e, &m->now);
	}
	compare_gets(m);
}

/* ---- creating the initial database ---- */

static void ingest_kind(struct model *m, rocksdb_t *db, const rocksdb_options_t *options,
                        uint64_t kind)
{
	rocksdb_ingestexternalfileoptions_t *how = rocksdb_ingestexternalfileoptions_create();
	rocksdb_envoptions_t *env = rocksdb_envoptions_create();
	rocksdb_sstfilewriter_t *w = rocksdb_sstfilewriter_create(env, options);
	char path[300], text[8], *error = NULL;

	(void)snprintf(path, sizeof(path), "%s/flush-0.tmp", m->dir);
	rocksdb_sstfilewriter_open(w, path, &error);
	for (unsigned i = 0; i < KEYS / 4; i++) {
		const struct engine_bytes key = make_key(text, kind, i),
		                          value = make_value(m, kind);

		rocksdb_sstfilewriter_put(w, text, key.len, (const char *)value.p, value.len,
		                          &error);
		kvmap_put(&m->now, key, value);
	}
	rocksdb_sstfilewriter_finish(w, &error);
	rocksdb_ingest_external_file(db, (const char *const[]){path}, 1, how, &error);
	EXPECT(m, error == NULL, error);
	rocksdb_sstfilewriter_destroy(w);
	rocksdb_envoptions_destroy(env);
	rocksdb_ingestexternalfileoptions_destroy(how);
}

static void make_released_database(struct model *m)
{
	rocksdb_options_t *options = rocksdb_options_create();
	char *error = NULL;
	rocksdb_t *db;

	rocksdb_options_set_create_if_missing(options, 1);
	db = rocksdb_open(options, m->dir, &error);
	EXPECT(m, error == NULL, error);
	for (unsigned kind = 0; kind < KINDS; kind++)
		ingest_kind(m, db, options, kind);
	EXPECT(m, rocksdb_get_latest_sequence_number(db) == 0, "the sequence number is not 0");
	rocksdb_close(db);
	rocksdb_options_destroy(options);
	m->flushed = kvmap_copy(&m->now);
}

static void begin_database(struct model *m, enum beginning how)
{
	if (how == BEGIN_RELEASED)
		make_released_database(m);
	open_engine(m);
	if (how != BEGIN_IMPORTED)
		return;
	for (unsigned kind = 0; kind < KINDS; kind++) {
		change_range(m, kind, 0, KEYS / 4, 0);
		flush_layers(m, false);
	}
	close_engine(m, false);
	open_engine(m);
}

static void finish_model(struct model *m)
{
	close_engine(m, false);
	open_engine(m);
	compare_records(m, m->e, &m->now);
	engine_close(m->e);
	kvmap_clear(&m->now);
	kvmap_clear(&m->flushed);
	kit_remove_dir(m->dir);
}

START_TEST(test_a_compaction_beside_the_first_view_keeps_all_records)
{
	struct model m = {0};

	kit_temp_dir(m.dir);
	begin_database(&m, (enum beginning)_i);
	if (_i == BEGIN_EMPTY) {
		change_range(&m, 1, 0, KEYS, 0);
		flush_layers(&m, false);
	}
	toggle_view(&m, &m.views[0]);
	change_range(&m, 1, 10, 1, 0);
	flush_layers(&m, false);
	m.e->vt->reclaim(m.e);
	finish_model(&m);
}
END_TEST

START_TEST(test_an_iterator_reports_an_unreadable_table_instead_of_skipping_it)
{
	const struct engine_bytes all = {0};
	struct engine_bytes key, value;
	struct rfs_err err = {0};
	struct model m = {0};
	struct engine_iter it;
	char pattern[300];
	glob_t tables;
	int fd, rc;

	kit_temp_dir(m.dir);
	begin_database(&m, BEGIN_IMPORTED);
	(void)snprintf(pattern, sizeof(pattern), "%s/*.sst", m.dir);
	ck_assert(glob(pattern, 0, NULL, &tables) == 0 && tables.gl_pathc == KINDS);
	fd = open(tables.gl_pathv[2], O_WRONLY | O_CLOEXEC);
	ck_assert(pwrite(fd, "damage", 6, 20) == 6 && close(fd) == 0);
	globfree(&tables);

	engine_iter_open(m.e, &it, all, all);
	while ((rc = engine_iter_next(&it, &key, &value, &err)) > 0)
		;
	engine_iter_close(&it);
	ck_assert_int_eq(rc, RFS_ECORRUPT);
	close_engine(&m, true);
	kvmap_clear(&m.now);
	kvmap_clear(&m.flushed);
	kit_remove_dir(m.dir);
}
END_TEST

START_TEST(test_random_steps_agree_with_a_map)
{
	struct model m = {.seed = _i, .rng = {(uint64_t)_i}};

	kit_temp_dir(m.dir);
	begin_database(&m, (enum beginning)(_i % BEGINNINGS));
	if (rng_permille(&m.rng, 500))
		toggle_some_view(&m);
	for (; m.step < STEPS; m.step++)
		take_step(&m);
	finish_model(&m);
}
END_TEST

int main(void)
{
	const char *seeds = getenv("ENGINE_SEEDS"),
	           *dots = seeds != NULL ? strstr(seeds, "..") : NULL;
	const long first = seeds != NULL ? strtol(seeds, NULL, 10) : 1;
	const long last = dots != NULL    ? strtol(dots + 2, NULL, 10)
	                  : seeds != NULL ? first
	                                  : SEEDS_DEFAULT;
	Suite *s = suite_create("engine model");
	TCase *tc = tcase_create("engine model");

	tcase_set_timeout(tc, 120);
	tcase_add_loop_test(tc, test_a_compaction_beside_the_first_view_keeps_all_records, 0,
	                    BEGINNINGS);
	tcase_add_test(tc, test_an_iterator_reports_an_unreadable_table_instead_of_skipping_it);
	tcase_add_loop_test(tc, test_random_steps_agree_with_a_map, (int)first, (int)last + 1);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
