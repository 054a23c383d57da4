/* Tests transactions: if a condition is not met or one change is impossible, nothing is changed. */
#include "../../src/model/txn.h"
#include "store_kit.h"

static struct kit k;
static struct buf steps;

static void setup(void)
{
	kit_open_memory(&k);
	steps = (struct buf){0};
}

static void teardown(void)
{
	kit_close(&k);
	buf_free(&steps);
}

static void step(enum fs_txn_kind kind, const char *key, uint64_t version, const char *data)
{
	struct fs_txn_step t = {.kind = kind,
	                        .key = fs_str_of(key),
	                        .version = version,
	                        .data = data,
	                        .data_len = data != NULL ? (uint32_t)strlen(data) : 0};

	fs_txn_put(&steps, &t);
}

/* Execute one transaction with all steps that were added since the last transaction. Returns its
 * error. */
static int txn(void)
{
	int rc = kit_do(&k, &(struct fs_op){.kind = FS_OP_TXN,
	                                    .txn = {.steps = steps.data,
	                                            .steps_len = (uint32_t)steps.len}});

	buf_clear(&steps);
	return rc;
}

static bool is(const char *key, const char *text)
{
	return kit_get(&k, key) == 0 && kit_data_is(&k, text);
}

static uint64_t version_of(const char *key)
{
	ck_assert_int_eq(kit_get(&k, key), 0);
	return k.res.attr.version;
}

START_TEST(test_all_changes_are_made_in_one_entry)
{
	kit_put(&k, "old", "1");
	step(FS_TXN_IF_EXISTS, "old", 0, NULL);
	step(FS_TXN_IF_ABSENT, "a/b", 0, NULL);
	step(FS_TXN_SET, "a/b", 0, "blue");
	step(FS_TXN_SET, "/a/c", 0, "");
	step(FS_TXN_DELETE, "old", 0, NULL);
	ck_assert_int_eq(txn(), 0);
	ck_assert_uint_eq(k.res.value, 3);
	ck_assert(is("a/b", "blue"));
	ck_assert(is("a/c", ""));
	ck_assert_int_eq(kit_get(&k, "old"), -ENOENT);
	ck_assert_uint_eq(version_of("a/b"), version_of("a/c"));
}
END_TEST

START_TEST(test_a_false_condition_cancels_the_transaction)
{
	static const struct {
		enum fs_txn_kind kind;
		const char *key, *data;
		uint64_t version;
	} wrong[] = {
	        {FS_TXN_IF_VERSION, "key", NULL, 999}, {FS_TXN_IF_VERSION, "key", NULL, 0},
	        {FS_TXN_IF_VERSION, "none", NULL, 1},  {FS_TXN_IF_VALUE, "key", "valu", 0},
	        {FS_TXN_IF_VALUE, "key", "valuE", 0},  {FS_TXN_IF_VALUE, "none", "", 0},
	        {FS_TXN_IF_VALUE, "dir", "", 0},       {FS_TXN_IF_EXISTS, "none", NULL, 0},
	        {FS_TXN_IF_EXISTS, "key/x", NULL, 0},  {FS_TXN_IF_ABSENT, "key", NULL, 0},
	        {FS_TXN_IF_ABSENT, "dir", NULL, 0},
	};

	kit_put(&k, "key", "value");
	kit_mkdir(&k, FS_ROOT_INO, "dir");
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		step(FS_TXN_SET, "new", 0, "x");
		step(wrong[i].kind, wrong[i].key, wrong[i].version, wrong[i].data);
		ck_assert_msg(txn() == RFS_EPRECONDITION,
		              "the transaction with the false condition %zu was executed", i);
		ck_assert_uint_eq(k.res.value, 2);
		ck_assert(k.res.has_attr == (strncmp(wrong[i].key, "none", 4) != 0 &&
		                             strchr(wrong[i].key, '/') == NULL));
		ck_assert_int_eq(kit_get(&k, "new"), -ENOENT);
	}
}
END_TEST

START_TEST(test_true_conditions_let_the_transaction_proceed)
{
	kit_put(&k, "key", "value");
	step(FS_TXN_IF_VERSION, "key", version_of("key"), NULL);
	step(FS_TXN_IF_VERSION, "none", 0, NULL);
	step(FS_TXN_IF_VALUE, "key", 0, "value");
	step(FS_TXN_IF_ABSENT, "key/below", 0, NULL);
	/* all conditions are checked before the first change, so the condition after this change
	 * sees the old value */
	step(FS_TXN_SET, "key", 0, "other");
	step(FS_TXN_IF_VALUE, "key", 0, "value");
	ck_assert_int_eq(txn(), 0);
	ck_assert(is("key", "other"));
	step(FS_TXN_IF_EXISTS, "key", 0, NULL); /* a transaction without changes is allowed, too */
	ck_assert_int_eq(txn(), 0);
	ck_assert_uint_eq(k.res.value, 0);
}
END_TEST

START_TEST(test_an_impossible_change_cancels_the_transaction)
{
	kit_put(&k, "dir/key", "1");
	static const struct {
		enum fs_txn_kind kind;
		const char *key;
		int rc;
	} wrong[] = {
	        {FS_TXN_DELETE, "none", -ENOENT},
	        {FS_TXN_DELETE, "dir", -ENOTEMPTY},
	        {FS_TXN_SET, "dir", -EISDIR},
	        {FS_TXN_SET, "dir/key/below", -ENOTDIR},
	        {FS_TXN_SET, "", -EINVAL},
	        {FS_TXN_SET, "a//b", -EINVAL},
	        {(enum fs_txn_kind)99, "key", -EINVAL},
	        {(enum fs_txn_kind)0, "key", -EINVAL},
	};

	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		step(FS_TXN_SET, "new/x", 0, "x");
		step(wrong[i].kind, wrong[i].key, 0, NULL);
		step(FS_TXN_SET, "new/y", 0, "y");
		ck_assert_msg(txn() == wrong[i].rc, "the impossible change %zu returned error %d",
		              i, k.res.err);
		ck_assert_int_eq(kit_get(&k, "new"), -ENOENT);
	}
	ck_assert(is("dir/key", "1"));
}
END_TEST

START_TEST(test_changes_are_made_in_their_order)
{
	step(FS_TXN_SET, "a/b", 0, "1");
	step(FS_TXN_SET, "a/b", 0, "2");
	step(FS_TXN_DELETE, "a/b", 0, NULL);
	step(FS_TXN_SET, "a/b", 0, "3");
	ck_assert_int_eq(txn(), 0);
	ck_assert(is("a/b", "3"));
	step(FS_TXN_SET, "a/c", 0, "1");
	step(FS_TXN_SET, "x", 0, "1");
	step(FS_TXN_SET, "x/y", 0, "2");
	ck_assert_int_eq(txn(), -ENOTDIR);
	ck_assert_uint_eq(k.res.value, 3);
	ck_assert_int_eq(kit_get(&k, "x"), -ENOENT);
	ck_assert_int_eq(kit_get(&k, "a/c"), -ENOENT);
}
END_TEST

/* A transaction that fails must leave nothing behind, neither in the records nor in memory. */
START_TEST(test_a_failed_transaction_is_undone_completely)
{
	static char large[200000];
	uint64_t digest, lingering;
	struct store_counts before, after;
	char path[32];

	memset(large, 'x', sizeof(large) - 1);
	kit_put(&k, "large", large);
	for (int i = 0; i < 100; i++) {
		(void)snprintf(path, sizeof(path), "dir/%d", i);
		kit_put(&k, path, "1");
	}
	kit_put(&k, "old", "1");
	kit_delete(&k, "old", 0);
	digest = kit_digest(&k);
	lingering = store_lingering(k.s);
	store_get_counts(k.s, &before);
	step(FS_TXN_SET, "large", 0, "small");
	step(FS_TXN_SET, "new/a", 0, "1");
	step(FS_TXN_DELETE, "dir/1", 0, NULL);
	step(FS_TXN_DELETE, "large", 0, NULL);
	step(FS_TXN_DELETE, "none", 0, NULL);
	ck_assert_int_eq(txn(), -ENOENT);
	ck_assert_uint_eq(k.res.value, 5);
	ck_assert_uint_eq(kit_digest(&k), digest);
	ck_assert_uint_eq(store_lingering(k.s), lingering);
	store_get_counts(k.s, &after);
	ck_assert_mem_eq(&before, &after, sizeof(before));
	kit_verify(&k);
	ck_assert(is("dir/1", "1"));
}
END_TEST

static void quota(const char *path, uint64_t bytes, uint64_t inodes)
{
	ck_assert_int_eq(kit_do(&k, &(struct fs_op){.kind = FS_OP_QUOTA_SET,
	                                            .quota = {.path = kit_str(path),
	                                                      .bytes_max = bytes,
	                                                      .inodes_max = inodes}}),
	                 0);
}

START_TEST(test_all_steps_together_must_fit_into_the_quotas)
{
	static const struct {
		const char *path;
		uint64_t bytes, inodes;
		int rc;
	} quotas[] = {{"d", 0, 3, -EDQUOT},
	              {"d", 5, 0, -EDQUOT},
	              {"", 5, 0, -ENOSPC},
	              {"", 0, 4, -ENOSPC}};

	kit_mkdir(&k, FS_ROOT_INO, "d");
	for (size_t i = 0; i < sizeof(quotas) / sizeof(quotas[0]); i++) {
		quota(quotas[i].path, quotas[i].bytes, quotas[i].inodes);
		step(FS_TXN_SET, "d/a", 0, "12");
		step(FS_TXN_IF_EXISTS, "d", 0, NULL);
		step(FS_TXN_SET, "d/b", 0, "34");
		step(FS_TXN_SET, "d/c", 0, "56");
		ck_assert_msg(txn() == quotas[i].rc,
		              "the transaction with quota %zu returned error %d", i, k.res.err);
		ck_assert_uint_eq(k.res.value, 4); /* the step that does not fit */
		ck_assert_int_eq(kit_get(&k, "d/a"), -ENOENT);
		quota(quotas[i].path, 0, 0);
	}
	quota("d", 6, 4);
	quota("", 6, 5);
	step(FS_TXN_SET, "d/a", 0, "12");
	step(FS_TXN_SET, "d/b", 0, "34");
	step(FS_TXN_SET, "d/c", 0, "56");
	ck_assert_int_eq(txn(), 0);
}
END_TEST

START_TEST(test_a_directory_made_by_several_steps_counts_once)
{
	kit_mkdir(&k, FS_ROOT_INO, "d");
	/* a quota of 7 inodes, as many as the first transaction needs: d, d/x, d/x/y, d/z and three
	 * files */
	quota("d", 0, 7);
	for (unsigned more = 0; more < 2; more++) {
		step(FS_TXN_SET, "d/x/y/a", 0, "");
		step(FS_TXN_SET, "d/z/a", 0, "");
		step(FS_TXN_SET, more == 0 ? "d/x/b" : "d/x/new/b", 0, "");
		ck_assert_int_eq(txn(), more == 0 ? 0 : -EDQUOT);
		ck_assert_int_eq(kit_delete(&k, "d/x", FS_F_RECURSIVE), more == 0 ? 0 : -ENOENT);
		ck_assert_int_eq(kit_delete(&k, "d/z", FS_F_RECURSIVE), more == 0 ? 0 : -ENOENT);
		kit_linger_over(&k);
	}
}
END_TEST

START_TEST(test_later_steps_can_use_the_space_that_earlier_ones_free)
{
	kit_put(&k, "d/old", "123456");
	kit_put(&k, "d/long", "123456");
	quota("d", 12, 0);
	step(FS_TXN_SET, "d/new", 0, "1");
	step(FS_TXN_DELETE, "d/old", 0, NULL);
	ck_assert_int_eq(txn(), -EDQUOT);
	ck_assert_uint_eq(k.res.value, 1);
	step(FS_TXN_DELETE, "d/old", 0, NULL);
	step(FS_TXN_SET, "d/new", 0, "123456");
	ck_assert_int_eq(txn(), 0);
	step(FS_TXN_SET, "d/long", 0, "");
	step(FS_TXN_SET, "d/new", 0, "123456789012");
	ck_assert_int_eq(txn(), 0);
}
END_TEST

START_TEST(test_truncated_and_oversized_transactions_are_refused)
{
	struct buf whole;
	size_t first;

	step(FS_TXN_SET, "a", 0, "1");
	first = steps.len;
	step(FS_TXN_IF_VALUE, "a", 0, "1");
	whole = (struct buf){0};
	buf_put(&whole, steps.data, steps.len);
	for (size_t n = 0; n < whole.len; n++) {
		buf_clear(&steps);
		buf_put(&steps, whole.data, n);
		ck_assert_int_eq(txn(), n == first ? 0 : -EINVAL);
	}
	buf_free(&whole);
	for (size_t i = 0; i <= FS_TXN_STEPS_MAX; i++)
		step(FS_TXN_IF_ABSENT, "x", 0, NULL);
	ck_assert_int_eq(txn(), -EINVAL);
	for (size_t i = 0; i < FS_TXN_STEPS_MAX; i++)
		step(FS_TXN_IF_ABSENT, "x", 0, NULL);
	ck_assert_int_eq(txn(), 0);
}
END_TEST

START_TEST(test_a_duplicate_gets_the_same_answer)
{
	struct fs_op op = {.kind = FS_OP_TXN};

	kit_open_session(&k);
	step(FS_TXN_IF_ABSENT, "lock", 0, NULL);
	step(FS_TXN_SET, "lock", 0, "me");
	op.txn.steps = steps.data;
	op.txn.steps_len = (uint32_t)steps.len;
	for (int i = 0; i < 2; i++) {
		struct store_cmd cmd = {.session = k.session,
		                        .seq = 1,
		                        .lowest = 1,
		                        .time_ns = k.time_ns,
		                        .op = &op};

		ck_assert_int_eq(kit_apply(&k, &cmd), 0);
	}
	ck_assert(is("lock", "me"));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_txn");
	TCase *t = tcase_create("transactions");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_all_changes_are_made_in_one_entry);
	tcase_add_test(t, test_a_false_condition_cancels_the_transaction);
	tcase_add_test(t, test_true_conditions_let_the_transaction_proceed);
	tcase_add_test(t, test_an_impossible_change_cancels_the_transaction);
	tcase_add_test(t, test_changes_are_made_in_their_order);
	tcase_add_test(t, test_a_failed_transaction_is_undone_completely);
	tcase_add_test(t, test_all_steps_together_must_fit_into_the_quotas);
	tcase_add_test(t, test_a_directory_made_by_several_steps_counts_once);
	tcase_add_test(t, test_later_steps_can_use_the_space_that_earlier_ones_free);
	tcase_add_test(t, test_truncated_and_oversized_transactions_are_refused);
	tcase_add_test(t, test_a_duplicate_gets_the_same_answer);
	suite_add_tcase(s, t);
	return kit_run(s);
}
