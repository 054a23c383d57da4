/* Tests the cluster's protocol version in the state machine. A log entry raises it, and snapshots
 * contain it. A node that does not support the version must not open the store. */
#include "store_kit.h"
#include "../../src/store/records/record.h"
#include "../../src/store/snapshot.h"

static int raise_to(struct kit *k, uint32_t version)
{
	k->pos.index++;
	if (k->pos.term == 0)
		k->pos.term = 1;
	return store_set_version(k->s, k->pos, version, &k->err);
}

/* Options for a program that also supports the next protocol version, which does not exist yet. */
static const struct store_opts newer = {.version_max = FS_VERSION_TEST};

static void open_memory(struct kit *k)
{
	struct store_opts opts = newer;

	*k = (struct kit){.time_ns = 1000};
	opts.open_engine = engine_mem_open;
	kit_open_opts(k, &opts);
}

START_TEST(test_a_new_store_has_version_1_and_an_entry_raises_it)
{
	uint64_t before;
	struct kit k;

	open_memory(&k);
	ck_assert_uint_eq(store_version(k.s), 1);
	before = kit_digest(&k);
	ck_assert_int_eq(raise_to(&k, 1), 0);
	ck_assert_uint_eq(kit_digest(&k), before);
	ck_assert_int_eq(raise_to(&k, FS_VERSION_TEST), 0);
	ck_assert_uint_eq(store_version(k.s), FS_VERSION_TEST);
	ck_assert_uint_eq(store_applied(k.s).index, 2);
	ck_assert_msg(kit_digest(&k) != before,
	              "a new protocol version must change the digest of the store");
	kit_close(&k);
}
END_TEST

START_TEST(test_a_flag_of_a_later_version_is_refused_until_the_cluster_has_that_version)
{
	const struct fs_op put = {FS_OP_PUT, FS_F_TEST, .put.path = FS_STR("a")};
	struct kit k;

	open_memory(&k);
	ck_assert_int_eq(raise_to(&k, FS_VERSION_MAX), 0);
	ck_assert_int_eq(kit_do(&k, &put), -EINVAL);
	ck_assert_int_eq(raise_to(&k, FS_VERSION_TEST), 0);
	ck_assert_int_eq(kit_do(&k, &put), 0);
	kit_close(&k);
}
END_TEST

START_TEST(test_the_version_never_falls)
{
	uint64_t digest;
	struct kit k;

	open_memory(&k);
	ck_assert_int_eq(raise_to(&k, FS_VERSION_TEST), 0);
	digest = kit_digest(&k);
	for (uint32_t version = 2; version > 0; version--) {
		ck_assert_int_eq(raise_to(&k, version), 0);
		ck_assert_uint_eq(store_version(k.s), FS_VERSION_TEST);
		ck_assert_uint_eq(kit_digest(&k), digest);
	}
	kit_close(&k);
}
END_TEST

/* A newer program opens a store of protocol version 1. This must not change the store. Only a log
 * entry raises the version. */
START_TEST(test_a_reopened_store_keeps_its_raised_version)
{
	struct kit k;

	kit_open_disk(&k);
	ck_assert_int_eq(kit_mknod(&k, FS_ROOT_INO, "old", S_IFREG | 0644), 0);
	kit_commit(&k);
	store_close(k.s);
	kit_open_opts(&k, &newer);
	ck_assert_uint_eq(store_version(k.s), 1);
	ck_assert_int_eq(raise_to(&k, FS_VERSION_TEST), 0);
	kit_commit(&k);
	store_close(k.s);
	kit_open_opts(&k, &newer);
	ck_assert_uint_eq(store_version(k.s), FS_VERSION_TEST);
	ck_assert_int_eq(kit_read(&k, &(struct fs_op){.kind = FS_OP_LOOKUP,
	                                              .entry = {.parent = FS_ROOT_INO,
	                                                        .name = kit_str("old")}}),
	                 0);
	kit_close(&k);
}
END_TEST

START_TEST(test_a_node_that_does_not_support_the_version_neither_raises_nor_opens_it)
{
	struct store_opts held = {.version_max = 1};
	struct kit k = {.time_ns = 1};

	held.engine = engine_mem_open();
	kit_open_opts(&k, &held);
	ck_assert_int_eq(raise_to(&k, FS_VERSION_TEST), RFS_EVERSION);
	ck_assert_ptr_nonnull(
	        strstr(k.err.msg, "protocol version 11, but this node supports at most 1"));
	ck_assert_int_eq(store_apply(k.s, k.pos, NULL, &k.res, &k.err), RFS_EVERSION);
	store_abandon(k.s);

	kit_open_opts(&k,
	              &(struct store_opts){.engine = held.engine, .version_max = FS_VERSION_TEST});
	ck_assert_uint_eq(store_version(k.s), 1);
	ck_assert_int_eq(raise_to(&k, FS_VERSION_TEST), 0);
	kit_commit(&k);
	store_abandon(k.s);
	ck_assert_int_eq(store_open(&k.s, k.dir, &held, &k.err), RFS_EVERSION);
	ck_assert_ptr_nonnull(
	        strstr(k.err.msg, "protocol version 11, but this node supports at most 1"));
	engine_close(held.engine);
}
END_TEST

START_TEST(test_an_unknown_operation_or_flag_is_answered_and_changes_nothing)
{
	uint64_t before;
	struct kit k;

	open_memory(&k);
	before = kit_digest(&k);
	ck_assert_int_eq(kit_do(&k, &(struct fs_op){.kind = FS_OP_PUT,
	                                            .put = {.path = kit_str("a")},
	                                            .flags = 1u << 31}),
	                 -EINVAL);
	ck_assert_int_eq(kit_do(&k, &(struct fs_op){.kind = (enum fs_op_kind)60000}), -EINVAL);
	ck_assert_uint_eq(kit_digest(&k), before);
	kit_close(&k);
}
END_TEST

/* ---- snapshots ---- */

static int carry(struct kit *from, const struct store_opts *to, struct rfs_err *err)
{
	struct store_snapshot *sn;
	struct store_import *im;
	struct buf b = {0};
	int rc;

	ck_assert_int_eq(store_snapshot_open(from->s, 0, &sn, err), 0);
	ck_assert_int_eq(store_import_begin(&im, "", to, err), 0);
	do {
		ck_assert_int_eq(store_snapshot_next(sn, &b, err), 1);
		rc = store_import_chunk(im, b.data, b.len, err);
	} while (rc == 0);
	store_snapshot_close(sn);
	buf_free(&b);
	if (rc == 1)
		return store_import_finish(im, err);
	store_import_abandon(im);
	return rc;
}

START_TEST(test_a_snapshot_carries_the_version)
{
	struct store_opts opts = newer;
	struct kit k, copy = {.time_ns = 1};

	open_memory(&k);
	if (_i > 0)
		ck_assert_int_eq(raise_to(&k, FS_VERSION_TEST), 0);
	else
		ck_assert_int_eq(kit_mknod(&k, FS_ROOT_INO, "a", S_IFREG | 0644), 0);
	kit_commit(&k);
	opts.engine = engine_mem_open();
	ck_assert_msg(carry(&k, &opts, &k.err) == 0, "%s", k.err.msg);
	kit_open_opts(&copy, &opts);
	ck_assert_uint_eq(store_version(copy.s), _i > 0 ? FS_VERSION_TEST : 1);
	ck_assert_uint_eq(kit_digest(&copy), kit_digest(&k));
	kit_close(&copy);
	engine_close(opts.engine);
	kit_close(&k);
}
END_TEST

START_TEST(test_a_snapshot_of_a_newer_cluster_is_refused)
{
	struct store_opts held = {.version_max = 1};
	struct kit k;

	open_memory(&k);
	ck_assert_int_eq(raise_to(&k, FS_VERSION_TEST), 0);
	kit_commit(&k);
	held.engine = engine_mem_open();
	ck_assert_int_eq(carry(&k, &held, &k.err), RFS_EVERSION);
	ck_assert_ptr_nonnull(
	        strstr(k.err.msg, "protocol version 11, but this node supports at most 1"));
	engine_close(held.engine);
	kit_close(&k);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_version");
	TCase *t = tcase_create("store_version");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_test(t, test_a_new_store_has_version_1_and_an_entry_raises_it);
	tcase_add_test(
	        t, test_a_flag_of_a_later_version_is_refused_until_the_cluster_has_that_version);
	tcase_add_test(t, test_the_version_never_falls);
	tcase_add_test(t, test_a_reopened_store_keeps_its_raised_version);
	tcase_add_test(t,
	               test_a_node_that_does_not_support_the_version_neither_raises_nor_opens_it);
	tcase_add_test(t, test_an_unknown_operation_or_flag_is_answered_and_changes_nothing);
	tcase_add_loop_test(t, test_a_snapshot_carries_the_version, 0, 2);
	tcase_add_test(t, test_a_snapshot_of_a_newer_cluster_is_refused);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
