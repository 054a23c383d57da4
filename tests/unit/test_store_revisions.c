/* Tests etcd's reads at a past revision, and its Compact call. The expected answer is the one that the store itself
 * gave when that revision was the present one. */
#include "../../src/base/check.h"
#include "../../src/store/watch_backlog.h"
#include "../support/any_op.h"
#include "../support/rng.h"
#include "rights_kit.h"

#define ALL            .range = {FS_STR("\0"), FS_STR("\0")}
#define KEY(text)      .range.key = kit_str(text)
#define PUT(key, text) ETCD(FS_OP_ETCD_CHANGE, {ETCD_PUT, KEY(key), .value = kit_str(text)})
#define READ(...)      ETCD(FS_OP_ETCD_READ, __VA_ARGS__)
#define COMPACT(rev)   RUN(FS_OP_ETCD_COMPACT, .etcd.revision = (uint64_t)(rev))
#define EVENTS_BYTES   (32u << 20)

static struct store_engine *engine;
static char large[ETCD_VALUE_BYTES_MAX / 2];

static void open_store(void)
{
	kit_open_opts(&k, &(struct store_opts){.engine = engine, .events_bytes = EVENTS_BYTES});
}

static void setup(void)
{
	k = (struct kit){.time_ns = 1000};
	engine = engine_mem_open();
	open_store();
	raise_version();
	become("admin");
	memset(large, 'x', sizeof(large) - 1);
}

static void teardown(void)
{
	kit_close(&k);
	engine_close(engine);
}

static int64_t now(void)
{
	return (int64_t)k.pos.index;
}

static struct etcd_result first_result(void)
{
	struct reader r = reader_of(k.res.data, k.res.data_len);
	struct etcd_result result;

	rfs_check(etcd_result_next(&r, &result));
	return result;
}

static struct fs_op encode_read(struct buf *b, const struct etcd_step *step)
{
	buf_clear(b);
	etcd_step_put(b, step);
	return (struct fs_op){FS_OP_ETCD_READ, FS_F_ANY_KEY, .etcd = {b->data, (uint32_t)b->len}};
}

static void put_many(const char *dir, unsigned count)
{
	char path[32];

	for (unsigned i = 0; i < count; i++) {
		(void)snprintf(path, sizeof(path), "%s/%u", dir, i);
		rfs_check(PUT(path, "many") == 0);
	}
}

/* ---- recording answers, and asking again later ---- */

#define QUESTIONS 64u

/* A range request, and the answer that it got when step.revision was the present revision. */
struct question {
	struct etcd_step step;
	char bounds[2][6];
	struct buf answer;
};

static void choose_question(struct question *q, struct rng *rng)
{
	struct etcd_step *step = &q->step;

	memset(q->bounds, 0, sizeof(q->bounds));
	for (size_t i = rng_below(rng, 4); i-- > 0;) {
		q->bounds[0][i] = "aabb///0."[rng_below(rng, 9)];
		q->bounds[1][i] = "abcz/0"[rng_below(rng, 6)];
	}
	*step = (struct etcd_step){
	        ETCD_RANGE, .range = {.key = kit_str(q->bounds[0]), .end = kit_str(q->bounds[1])}};
	if (step->range.key.len == 0)
		step->range.key = FS_STR("\0");
	if (rng_permille(rng, 700))
		step->range.end = FS_STR("\0");
	step->range.dialect = rng_permille(rng, 500) ? ETCD_LOOSE : ETCD_EXACT;
	step->limit = (int64_t)rng_below(rng, 5);
	step->target = rng_permille(rng, 600) ? ETCD_KEY : rng_below(rng, ETCD_LEASE);
	step->descending = rng_permille(rng, 300);
	step->keys_only = rng_permille(rng, 200);
	step->count_only = rng_permille(rng, 100);
	step->mod_min = rng_permille(rng, 150) ? now() - (int64_t)rng_below(rng, 200) : 0;
	step->create_max = rng_permille(rng, 150) ? now() - (int64_t)rng_below(rng, 200) : 0;
}

static int ask(struct store *s, const struct etcd_step *step)
{
	static struct buf steps;
	const struct fs_op op = encode_read(&steps, step);

	rfs_check(store_read_as(s, as.caller, &op, &k.res, &k.err) == 0);
	return k.res.err;
}

static struct store *open_reader(const struct etcd_step *step)
{
	struct buf steps = {0};
	const struct fs_op op = encode_read(&steps, step);
	struct store *reader;

	kit_commit(&k);
	reader = store_reader_open(k.s);
	store_reader_borrow_history(reader, k.s, &op);
	buf_free(&steps);
	return reader;
}

static bool has_answer(const struct question *q)
{
	return k.res.data_len == q->answer.len &&
	       memcmp(k.res.data, q->answer.data, q->answer.len) == 0;
}

static bool lacks_values_since(int64_t revision)
{
	struct history_event e;

	for (uint64_t i = store_history_find(k.s, (raft_index)revision + 1);
	     store_history_get(k.s, i, &e); i++)
		if (e.lacks_prev_value)
			return true;
	return false;
}

/* Repeat an earlier range request at its revision, and check that it gets the same answer. Returns whether that answer
 * differs from the present one. */
static bool repeat_question(const struct question *q, bool in_reader)
{
	struct store *s = in_reader ? open_reader(&q->step) : k.s;
	struct etcd_step present = q->step;
	const int rc = ask(s, &q->step);

	rfs_check(rc == 0 ? has_answer(q) : rc == -ESTALE && lacks_values_since(q->step.revision));
	if (in_reader)
		store_reader_close(s);
	present.revision = 0;
	return rc == 0 && ask(k.s, &present) == 0 && !has_answer(q);
}

static void change_randomly(struct any_known *known, struct rng *rng)
{
	const struct fs_op op = any_random_op(known, any_random_change(rng), rng);

	if (!store_session_known(k.s, k.session))
		become("admin");
	/* Skip QUOTA_SET, because hardly any change would fit afterwards. Skip SCRUB and COMPACT, because
	 * they make old revisions unreadable. */
	if (op.kind == FS_OP_QUOTA_SET || op.kind == FS_OP_SCRUB || op.kind == FS_OP_ETCD_COMPACT)
		return;
	(void)kit_do(&k, &op);
	any_note_result(known, op.kind, &k.res);
	(void)kit_lookup(&k, FS_ROOT_INO, rng_permille(rng, 500) ? "a" : "b");
	any_note_result(known, FS_OP_LOOKUP, &k.res);
}

START_TEST(test_a_past_revision_gives_the_answer_of_its_time)
{
	static struct question questions[QUESTIONS];
	struct any_known known = {.dirs = {FS_ROOT_INO}};
	struct rng rng = {(uint64_t)_i};
	unsigned n_different = 0;

	store_history_enlarge(k.s);
	for (unsigned turn = 1; turn <= 1200; turn++) {
		struct question *q = &questions[rng_below(&rng, QUESTIONS)];

		change_randomly(&known, &rng);
		if (turn == 600) {
			kit_close(&k);
			open_store();
		}
		if (q->step.revision != 0)
			n_different += repeat_question(q, turn % 4 == 0);
		choose_question(q, &rng);
		if (ask(k.s, &q->step) != 0)
			continue;
		q->step.revision = now();
		buf_clear(&q->answer);
		buf_put(&q->answer, k.res.data, k.res.data_len);
	}
	ck_assert_uint_gt(n_different, 100);
	buf_free(&known.data);
}
END_TEST

/* ---- what cannot be read ---- */

START_TEST(test_a_change_never_reads_the_past_but_a_reading_transaction_does)
{
	OK(PUT("a", "first"));
	OK(PUT("a", "second"));
	OK(READ({ETCD_TXN, .n_success = 2}, {ETCD_RANGE, KEY("a"), .revision = now() - 1},
	        {ETCD_RANGE, KEY("a")}));
	ck_assert(result_contains("first") && result_contains("second"));
	ck_assert_int_eq(READ({ETCD_RANGE, KEY("a"), .revision = now() + 1}), -ERANGE);
	ck_assert_int_eq(ETCD(FS_OP_ETCD_CHANGE, {ETCD_RANGE, KEY("a"), .revision = now() - 1}),
	                 -ESTALE);
}
END_TEST

START_TEST(test_the_past_has_the_rights_of_the_present)
{
	int64_t then;

	OK(put("open/a", "public"));
	OK(put("shut/a", "secret"));
	then = now();
	OK(ETCD(FS_OP_ETCD_CHANGE, {ETCD_DELETE, ALL}));
	OK(revoke_from("everyone", "shut"));
	become("x");
	OK(READ({ETCD_RANGE, ALL, .revision = then}));
	ck_assert(first_result().count == 1 && result_contains("public"));
	ck_assert(!result_contains("shut"));
	ck_assert_int_eq(READ({ETCD_RANGE, KEY("shut/a"), .revision = then}), -EACCES);
}
END_TEST

START_TEST(test_a_gap_hides_only_its_directory)
{
	int64_t then;

	put_many("many", 5000);
	OK(PUT("other", "old"));
	then = now();
	OK(kit_rename(&k, FS_ROOT_INO, "many", FS_ROOT_INO, "moved", 0));
	OK(PUT("other", "new"));
	ck_assert_int_eq(READ({ETCD_RANGE, KEY("many/1"), .revision = then}), -ESTALE);
	ck_assert_int_eq(READ({ETCD_RANGE, KEY("moved/1"), .revision = then}), -ESTALE);
	OK(READ({ETCD_RANGE, KEY("other"), .revision = then}));
	ck_assert(result_contains("old"));
}
END_TEST

START_TEST(test_an_evicted_value_fails_only_the_reads_that_need_it)
{
	int64_t then;

	OK(PUT("a", "small"));
	OK(PUT("b", large));
	then = now();
	for (size_t bytes = 0; bytes < EVENTS_BYTES; bytes += sizeof(large))
		OK(PUT("b", large));
	ck_assert_uint_le(store_history_reach(k.s).bytes, EVENTS_BYTES);
	ck_assert_int_eq(READ({ETCD_RANGE, ALL, .revision = then}), -ESTALE);
	OK(READ({ETCD_RANGE, ALL, .revision = then, .keys_only = true}));
	OK(READ({ETCD_RANGE, ALL, .revision = then, .limit = 1}));
	ck_assert(first_result().more && first_result().count == 2);
}
END_TEST

/* To save memory, a watch event points to the value of an earlier event as its previous value. Here one transaction
 * gives "a" and "b" different values of the same length. The next event of "b" must not point to the value of "a". */
START_TEST(test_an_event_shares_its_previous_value_only_with_an_equal_one)
{
	const uint32_t len = _i == 0 ? 2000 : 8000;
	const struct fs_str x = {large, len}, y = {large + 1, len};
	struct history_event e[4];
	uint64_t first;

	large[len] = 'y';
	OK(ETCD(FS_OP_ETCD_CHANGE, {ETCD_TXN, .n_success = 2}, {ETCD_PUT, KEY("a"), .value = x},
	        {ETCD_PUT, KEY("b"), .value = y}));
	first = store_history_find(k.s, k.pos.index);
	OK(PUT("a", "new"));
	OK(PUT("b", "new"));
	for (unsigned i = 0; i < 4; i++)
		ck_assert(store_history_get(k.s, first + i, &e[i]));
	ck_assert(e[2].prev.value.p == e[0].key.value.p && e[2].prev.value.len == len);
	ck_assert_mem_eq(e[2].prev.value.p, x.p, len);
	ck_assert_mem_eq(e[3].prev.value.p, y.p, len);
}
END_TEST

START_TEST(test_a_scrub_hides_the_past_at_once)
{
	const struct etcd_step step = {ETCD_RANGE, KEY("a"), .revision = now() + 1};
	struct store *reader;

	OK(PUT("a", "destroyed"));
	OK(PUT("a", "new"));
	OK(ask(k.s, &step));
	OK(RUN(FS_OP_SCRUB, .flags = 0));
	ck_assert_int_eq(ask(k.s, &step), -ESTALE);
	reader = open_reader(&step);
	ck_assert_int_eq(ask(reader, &step), -ESTALE);
	store_reader_close(reader);
}
END_TEST

/* ---- memory ---- */

START_TEST(test_the_events_of_a_reader_stay_until_it_returns_them)
{
	const struct etcd_step step = {ETCD_RANGE, KEY("a"), .revision = now() + 1};
	struct store *reader;

	OK(PUT("a", large));
	OK(PUT("a", "new"));
	reader = open_reader(&step);
	for (size_t bytes = 0; bytes < EVENTS_BYTES; bytes += sizeof(large))
		OK(PUT("b", large));
	store_history_forget(k.s, (raft_index)step.revision + 1);
	OK(ask(reader, &step));
	ck_assert(result_contains(large));
	store_reader_return_history(reader);
	ck_assert_uint_le(store_history_reach(k.s).bytes, EVENTS_BYTES);
	ck_assert_int_eq(ask(k.s, &step), -ESTALE);
	store_reader_close(reader);
}
END_TEST

START_TEST(test_the_history_stays_small_until_a_client_uses_keys)
{
	large[STORE_INLINE_BYTES] = '\0';
	/* An empty transaction, as health checks send it, does not count as using keys. */
	OK(READ({.kind = ETCD_TXN}));
	for (int i = 0; i < 1500; i++)
		rfs_check(put("a", large) == 0);
	ck_assert_uint_le(store_history_reach(k.s).bytes, 8u << 20);
	OK(READ({ETCD_RANGE, KEY("a")}));
	for (int i = 0; i < 1500; i++)
		rfs_check(put("a", large) == 0);
	ck_assert_uint_gt(store_history_reach(k.s).bytes, 16u << 20);
	ck_assert_uint_le(store_history_reach(k.s).bytes, EVENTS_BYTES);
}
END_TEST

START_TEST(test_a_clean_stop_keeps_more_than_a_flush)
{
	const struct etcd_step step = {ETCD_RANGE, KEY("a"), .revision = now() + 1};

	for (int i = 0; i < 5; i++)
		OK(PUT("a", large));
	OK(flush_store(k.s, &(struct raft_pos){0}, NULL));
	kit_close(&k);
	open_store();
	OK(ask(k.s, &step));
	ck_assert(result_contains(large));
}
END_TEST

/* ---- Compact ---- */

static int read_at(int64_t revision)
{
	return READ({ETCD_RANGE, KEY("a"), .revision = revision});
}

START_TEST(test_compact_hides_earlier_revisions_also_after_a_restart)
{
	const int64_t second = now() + 2;

	for (int i = 0; i < 3; i++)
		OK(PUT("a", ""));
	ck_assert_int_eq(COMPACT(now() + 1), -ERANGE);
	OK(COMPACT(second));
	kit_close(&k);
	open_store();
	ck_assert_int_eq(read_at(second - 1), -ESTALE);
	OK(read_at(second));
	ck_assert_int_eq(COMPACT(second), -ESTALE);
	ck_assert_int_eq(COMPACT(second - 1), -ESTALE);
	become("x");
	ck_assert_int_eq(read_at(second - 1), -ESTALE);
}
END_TEST

START_TEST(test_a_client_compacts_only_for_itself)
{
	const int64_t first = now() + 1;

	OK(PUT("a", ""));
	become("kubernetes");
	OK(COMPACT(now()));
	ck_assert_int_eq(read_at(first), -ESTALE);
	become("vault");
	OK(read_at(first));
	OK(COMPACT(first));
	become("admin");
	OK(read_at(first - 1));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store revisions");
	TCase *tc = tcase_create("revisions");

	tcase_set_timeout(tc, 60);
	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_loop_test(tc, test_a_past_revision_gives_the_answer_of_its_time, 0, 4);
	tcase_add_test(tc, test_a_change_never_reads_the_past_but_a_reading_transaction_does);
	tcase_add_test(tc, test_the_past_has_the_rights_of_the_present);
	tcase_add_test(tc, test_a_gap_hides_only_its_directory);
	tcase_add_test(tc, test_an_evicted_value_fails_only_the_reads_that_need_it);
	tcase_add_loop_test(tc, test_an_event_shares_its_previous_value_only_with_an_equal_one, 0,
	                    2);
	tcase_add_test(tc, test_a_scrub_hides_the_past_at_once);
	tcase_add_test(tc, test_the_events_of_a_reader_stay_until_it_returns_them);
	tcase_add_test(tc, test_the_history_stays_small_until_a_client_uses_keys);
	tcase_add_test(tc, test_a_clean_stop_keeps_more_than_a_flush);
	tcase_add_test(tc, test_compact_hides_earlier_revisions_also_after_a_restart);
	tcase_add_test(tc, test_a_client_compacts_only_for_itself);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
