/* Tests directories that also index their names in sorted order, for etcd's ranges: what a range costs, and how a
 * directory of release 0.2.0 gets that index. test_store_keys_model.c compares the results of ranges with a
 * dictionary. */
#include "../../src/base/check.h"
#include "../../src/model/key_table.h"
#include "../../src/store/names/sorted.h"
#include "../../src/store/records/versions.h"
#include "../../src/store/snapshot.h"
#include "rights_kit.h"

#define KEYS 6000u
/* The most that a small range may cost, in the unit of store_work(). Listing all keys would cost more than KEYS. */
#define NARROW_WORK 400u
#define BATCH       100u

static struct buf steps;

static void close_kit(void)
{
	buf_free(&steps);
	kit_close(&k);
}

static void open_as_released(void)
{
	kit_open_disk(&k);
	k.pos = (struct raft_pos){1, 1};
	OK(store_set_version(k.s, k.pos, FS_VERSION_0_2, &k.err));
	become("admin");
}

static int send_steps(enum fs_op_kind kind)
{
	const int rc = RUN(kind, FS_F_ANY_KEY, .etcd = {steps.data, (uint32_t)steps.len});

	buf_clear(&steps);
	return rc;
}

static void add_step(struct etcd_step step, const char *key, const char *end)
{
	step.range = (struct etcd_range){kit_str(key), kit_str(end), ETCD_EXACT};
	etcd_step_put(&steps, &step);
}

/* Put `n` keys, numbered from `first`. Each consists of the text `before`, five digits, and the text `after`. */
static void put_keys(const char *before, unsigned first, unsigned n, const char *after)
{
	for (unsigned i = 0; i < n; i++) {
		char *key = mem_printf("%s%05u%s", before, first + i, after);

		if (i % BATCH == 0)
			etcd_step_put(&steps, &(struct etcd_step){
			                              ETCD_TXN,
			                              .n_success = n - i < BATCH ? n - i : BATCH});
		add_step((struct etcd_step){.kind = ETCD_PUT}, key, "");
		if (i % BATCH == BATCH - 1 || i == n - 1)
			rfs_check(send_steps(FS_OP_ETCD_CHANGE) == 0);
		free(key);
	}
	kit_commit(&k);
}

/* Run the etcd request `step` on a range of numbered keys, from `first` up to but not including `end`. Each key is the
 * text `before` and five digits. Returns how many keys the result counts, or an error. */
static int64_t count_keys(enum fs_op_kind kind, struct etcd_step step, const char *before,
                          unsigned first, unsigned end)
{
	char *from = mem_printf("%s%05u", before, first), *to = mem_printf("%s%05u", before, end);
	struct etcd_result result;
	struct reader r;

	add_step(step, from, to);
	free(from);
	free(to);
	if (send_steps(kind) != 0)
		return k.res.err;
	r = reader_of(k.res.data, k.res.data_len);
	rfs_check(etcd_result_next(&r, &result));
	return (int64_t)result.count;
}

static int64_t delete_keys(const char *before, unsigned first, unsigned end)
{
	return count_keys(FS_OP_ETCD_CHANGE, (struct etcd_step){.kind = ETCD_DELETE}, before, first,
	                  end);
}

static int64_t count_in_change(const char *before, unsigned first, unsigned end)
{
	return count_keys(FS_OP_ETCD_CHANGE, (struct etcd_step){ETCD_RANGE, .count_only = true},
	                  before, first, end);
}

static void trim(void)
{
	rfs_check(administer(&(struct fs_op){FS_OP_TRIM, .age_ms = UINT64_MAX}) == 0);
}

static void finish_sorting(void)
{
	while (store_has_to_sort(k.s))
		trim();
}

static uint64_t table(void)
{
	OK(kit_lookup(&k, FS_ROOT_INO, KEY_TABLE_NAME));
	return k.res.attr.ino;
}

/* Returns how much store_work() has grown since the last call. */
static uint64_t take_work(void)
{
	static uint64_t before;
	const uint64_t work = store_work(k.s) - before;

	before += work;
	return work;
}

/* ---- costs ---- */

static void expect_cheap_ranges(const char *before)
{
	const struct etcd_step reads[] = {{.kind = ETCD_RANGE},
	                                  {ETCD_RANGE, .count_only = true},
	                                  {ETCD_RANGE, .limit = 2},
	                                  {ETCD_RANGE, .target = ETCD_CREATE, .descending = true}};
	char *from = mem_printf("%s04321", before), *to = mem_printf("%s04326", before);

	(void)take_work();
	for (size_t i = 0; i < sizeof(reads) / sizeof(reads[0]); i++) {
		ck_assert_int_eq(count_keys(FS_OP_ETCD_READ, reads[i], before, 2998, 3003), 5);
		ck_assert_uint_lt(take_work(), NARROW_WORK);
	}
	etcd_step_put(&steps, &(struct etcd_step){ETCD_TXN, .n_compare = 1});
	add_step((struct etcd_step){ETCD_COMPARE, .target = ETCD_VERSION, .number = 1}, from, to);
	OK(send_steps(FS_OP_ETCD_CHANGE));
	ck_assert_uint_lt(take_work(), NARROW_WORK);
	ck_assert_int_eq(delete_keys(before, 4321, 4326), 5);
	ck_assert_uint_lt(take_work(), 2 * NARROW_WORK);
	ck_assert_int_eq(delete_keys("/other/", 0, 99999), 0);
	ck_assert_uint_lt(take_work(), NARROW_WORK);
	free(from);
	free(to);
}

START_TEST(test_a_range_in_the_table_costs_only_its_keys)
{
	static const unsigned prefix_bytes[] = {0, 1, 7, 5000};
	char before[5001] = "";

	memset(before, 'p', prefix_bytes[_i]);
	put_keys(before, 0, KEYS, "//");
	ck_assert(!store_has_to_sort(k.s));
	expect_cheap_ranges(before);
}
END_TEST

START_TEST(test_a_change_sorts_the_large_directory_of_which_it_searches_a_part)
{
	static const char *const shapes[][2] = {
	        {"k", ""}, {"/k", ""}, {"/d/", ""}, {"d/k", "/file"}};

	put_keys(shapes[_i][0], 0, KEYS, shapes[_i][1]);
	ck_assert_int_eq(count_keys(FS_OP_ETCD_READ, (struct etcd_step){.kind = ETCD_RANGE},
	                            shapes[_i][0], 7, 9),
	                 2);
	ck_assert(!store_has_to_sort(k.s));
	ck_assert_int_eq(delete_keys(shapes[_i][0], 7, 9), 2);
	finish_sorting();
	expect_cheap_ranges(shapes[_i][0]);
}
END_TEST

START_TEST(test_a_reader_and_a_rename_pass_no_other_keys_of_the_table)
{
	struct store *const own = k.s;

	put_keys("t", 0, KEYS, "//");
	OK(put("from/file", ""));
	(void)take_work();
	OK(kit_rename(&k, FS_ROOT_INO, "from", FS_ROOT_INO, "to", 0));
	ck_assert_uint_lt(take_work(), NARROW_WORK);
	kit_commit(&k);
	k.s = store_reader_open(own);
	ck_assert_int_eq(
	        count_keys(FS_OP_ETCD_READ, (struct etcd_step){.kind = ETCD_RANGE}, "t", 7, 9), 2);
	ck_assert_uint_lt(store_work(k.s), NARROW_WORK);
	store_reader_close(k.s);
	k.s = own;
}
END_TEST

/* The transaction deletes 65 ranges. Until the directory has a sorted index, each deletion searches all its names.
 * Together they exceed the limit ETCD_SEARCHED_MAX, so the store refuses the transaction. */
START_TEST(test_a_change_that_searches_too_much_is_repeated_until_the_directory_is_sorted)
{
	struct store_cmd cmd = {.session = k.session};
	struct fs_op op = {FS_OP_ETCD_CHANGE, FS_F_ANY_KEY, .etcd.mode = 0};
	unsigned refusals = 0;

	put_keys("k", 0, KEYS, "");
	etcd_step_put(&steps, &(struct etcd_step){ETCD_TXN, .n_success = 65});
	for (unsigned i = 0; i < 65; i++)
		add_step((struct etcd_step){.kind = ETCD_DELETE}, "k00010", "k00020");
	op.etcd.steps = steps.data;
	op.etcd.steps_len = (uint32_t)steps.len;
	cmd.op = &op;
	cmd.lowest = cmd.seq = ++k.seq;
	while (kit_apply(&k, &cmd) == RFS_EBUSYLIMIT) {
		const uint64_t work = take_work();

		ck_assert(refusals == 0 || work < 16 * STORE_SORT_STEPS);
		ck_assert_uint_le(++refusals, KEYS / STORE_SORT_STEPS + 1);
	}
	OK(k.res.err);
	ck_assert_uint_gt(refusals, 1);
	buf_clear(&steps);
	ck_assert_int_eq(count_in_change("k", 0, KEYS), KEYS - 10);
}
END_TEST

START_TEST(test_a_sorted_tree_vanishes_only_if_the_range_has_all_its_names)
{
	put_keys("d/k", 0, ETCD_DELETED_MAX + 2, "");
	ck_assert_int_eq(count_in_change("d/k", 0, 1), 1);
	finish_sorting();
	ck_assert_int_eq(delete_keys("d/k", 1, 99999), -E2BIG);
	ck_assert_int_eq(delete_keys("d/k", 0, 99999), ETCD_DELETED_MAX + 2);
	while (store_has_to_free(k.s, 0))
		trim();
}
END_TEST

static unsigned count_sorted_records(void)
{
	const struct record_key prefix = record_prefix(RECORD_SORTED);
	struct store_walk w;
	unsigned n = 0;

	store_walk_open(k.s, &w, &prefix, NULL);
	while (store_walk_next(k.s, &w) > 0)
		n++;
	store_walk_close(&w);
	return n;
}

/* Put one key of 1 MiB, and then ever longer prefixes of it as keys. Each prefix splits a node of the trie (the sorted
 * index) that holds the long key. */
START_TEST(test_short_keys_rewrite_little_of_a_long_key)
{
	const size_t long_bytes = 1u << 20;
	char *key = memset(mem_zalloc(long_bytes + 1), 'p', long_bytes);
	size_t written = 0;

	put_keys(key, 0, 1, "//");
	for (unsigned digits = 40; digits < 90; digits++) {
		add_step((struct etcd_step){.kind = ETCD_PUT},
		         key + long_bytes - (size_t)7 * digits, "");
		OK(send_steps(FS_OP_ETCD_CHANGE));
	}
	add_step((struct etcd_step){.kind = ETCD_DELETE}, "p", "q");
	OK(send_steps(FS_OP_ETCD_CHANGE));
	for (size_t i = 0; i < k.s->e->n_batch; i++)
		written += k.s->e->batch[i].record->value_len;
	ck_assert_uint_lt(written, long_bytes);
	/* The sorted index is empty again. One record remains, with the progress of sorting the directory
	 * .raft/keys. */
	ck_assert_uint_eq(count_sorted_records(), 1);
	free(key);
}
END_TEST

/* ---- sorting the directory .raft/keys of release 0.2.0 ---- */

static struct store *copy_by_snapshot(const struct store_opts *opts)
{
	struct store_snapshot *snapshot;
	struct store_import *import;
	struct buf chunk = {0};
	struct store *copy;

	OK(store_snapshot_open(k.s, 0, &snapshot, &k.err));
	OK(store_import_begin(&import, NULL, opts, &k.err));
	while (store_snapshot_next(snapshot, &chunk, &k.err) == 1)
		ck_assert_int_ge(store_import_chunk(import, chunk.data, chunk.len, &k.err), 0);
	store_snapshot_close(snapshot);
	buf_free(&chunk);
	OK(store_import_finish(import, &k.err));
	OK(store_open(&copy, NULL, opts, &k.err));
	return copy;
}

START_TEST(test_the_released_table_is_sorted_in_steps_across_restarts_and_snapshots)
{
	const struct store_opts opts = {.engine = engine_mem_open()};
	unsigned round = 0;

	put_keys("t", 0, KEYS, "//");
	put_keys("k", 0, KEYS, "");
	ck_assert_int_eq(delete_keys("k", 0, 1), 1);
	trim();
	/* Nothing is sorted before the protocol version rises, because nodes of 0.2.0 may still be members. */
	ck_assert_uint_eq(count_sorted_records(), 0);
	raise_version();
	k.twin = copy_by_snapshot(&opts);
	for (; !store_sorted_is_ready(k.s, table()); round++) {
		ck_assert(store_has_to_sort(k.s) && store_has_to_sort(k.twin));
		put_keys("t", KEYS + 20 * round, 20, "//");
		for (unsigned i = 20 * round; i < 20 * round + 20; i++) {
			char *key = mem_printf("t%05u//", i);

			add_step((struct etcd_step){.kind = ETCD_DELETE}, key, "");
			OK(send_steps(FS_OP_ETCD_CHANGE));
			free(key);
		}
		k.s->limits.read_budget = STORE_READER_BUDGET;
		ck_assert_int_eq(count_keys(FS_OP_ETCD_READ, (struct etcd_step){.kind = ETCD_RANGE},
		                            "t", 0, 99999),
		                 KEYS);
		(void)take_work();
		trim();
		ck_assert_uint_lt(take_work(), 16 * STORE_SORT_STEPS);
		kit_verify(&k);
		kit_commit(&k);
		kit_reopen_disk(&k);
	}
	ck_assert_uint_gt(round, 2);
	/* The store refuses this request until the root directory has a sorted index. Each attempt builds another part
	 * of that index. */
	while (count_in_change("t", 0, 99999) != KEYS)
		ck_assert_int_eq(k.res.err, RFS_EBUSYLIMIT);
	finish_sorting();
	expect_cheap_ranges("t");
	ck_assert_int_eq(delete_keys("t", 0, 99999), KEYS - 5);
	store_close(k.twin);
	k.twin = NULL;
	engine_close(opts.engine);
}
END_TEST

/* ---- detecting a damaged index ---- */

START_TEST(test_the_check_finds_a_trie_that_differs_from_its_directory)
{
	const struct record_dentry other = {9, S_IFREG >> 12, FS_STR("long name 00001//x"), 1,
	                                    .spelling = ETCD_BARE};
	static const char *const found[] = {"sorted names", "sorted index", "too short"};
	struct record_key link;

	open_as_admin();
	put_keys("long name ", 0, 3, "//");
	kit_verify(&k);
	link = record_key(RECORD_SORTED, table(), get_be64("long na\7"));
	if (_i == 0)
		store_trie_add(k.s, table(), &other);
	else if (_i == 1)
		store_trie_remove(k.s, table(), FS_STR("long name 00001//"));
	else
		store_state_put(k.s, &link, "", 0);
	ck_assert_int_eq(store_verify(k.s, NULL, NULL, &k.err), RFS_ECORRUPT);
	ck_assert_ptr_nonnull(strstr(k.err.msg, found[_i]));
	store_close(k.s);
	buf_free(&steps);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_sorted");
	TCase *t = tcase_create("costs"), *released = tcase_create("released"),
	      *damage = tcase_create("damage");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, open_as_admin, close_kit);
	tcase_add_loop_test(t, test_a_range_in_the_table_costs_only_its_keys, 0, 4);
	tcase_add_loop_test(t, test_a_change_sorts_the_large_directory_of_which_it_searches_a_part,
	                    0, 4);
	tcase_add_test(t, test_a_reader_and_a_rename_pass_no_other_keys_of_the_table);
	tcase_add_test(
	        t, test_a_change_that_searches_too_much_is_repeated_until_the_directory_is_sorted);
	tcase_add_test(t, test_a_sorted_tree_vanishes_only_if_the_range_has_all_its_names);
	tcase_add_test(t, test_short_keys_rewrite_little_of_a_long_key);
	suite_add_tcase(s, t);
	tcase_set_timeout(released, 60);
	tcase_add_checked_fixture(released, open_as_released, close_kit);
	tcase_add_test(released,
	               test_the_released_table_is_sorted_in_steps_across_restarts_and_snapshots);
	suite_add_tcase(s, released);
	tcase_add_loop_test(damage, test_the_check_finds_a_trie_that_differs_from_its_directory, 0,
	                    3);
	suite_add_tcase(s, damage);
	return kit_run(s);
}
