/* Tests what a store can still tell an etcd watch about events that are too old for its in-memory backlog. */
#include "../../src/store/records/versions.h"
#include "../../src/store/watch_backlog/backlog.h"
#include "../../src/store/snapshot.h"
#include "store_kit.h"

#define OK(call) ck_assert_int_eq(call, 0)

enum loss { EVICTION, CRASH, SNAPSHOT, LOSSES };

static struct kit k;
static struct store_engine *engine;
static struct history_event put;

static void open_store(void)
{
	kit_open_opts(&k, &(struct store_opts){.engine = engine, .events_bytes = 512u << 10});
}

static void setup(void)
{
	k = (struct kit){.time_ns = 1000};
	engine = engine_mem_open();
	open_store();
	k.pos = (struct raft_pos){1, 1};
	OK(store_set_version(k.s, k.pos, FS_VERSION_0_3, &k.err));
}

static void teardown(void)
{
	kit_close(&k);
	engine_close(engine);
}

static raft_index change(enum etcd_step_kind kind, const char *key)
{
	struct buf steps = {0};

	etcd_step_put(&steps, &(struct etcd_step){kind, .range.key = kit_str(key),
	                                          .value = kit_str(kind == ETCD_PUT ? key : "")});
	OK(kit_do(&k,
	          &(struct fs_op){FS_OP_ETCD_CHANGE, .etcd = {steps.data, (uint32_t)steps.len}}));
	buf_free(&steps);
	return k.pos.index;
}

static void replace_by_snapshot(void)
{
	struct store_engine *copy = engine_mem_open();
	struct store_snapshot *sn;
	struct store_import *im;
	struct buf chunk = {0};

	store_save_events(k.s);
	OK(store_snapshot_open(k.s, 0, &sn, &k.err));
	store_snapshot_add_events(sn);
	OK(store_import_begin(&im, "", &(struct store_opts){.engine = copy}, &k.err));
	while (store_snapshot_next(sn, &chunk, &k.err) == 1)
		ck_assert_int_ge(store_import_chunk(im, chunk.data, chunk.len, &k.err), 0);
	OK(store_import_finish(im, &k.err));
	store_snapshot_close(sn);
	buf_free(&chunk);
	teardown();
	engine = copy;
	open_store();
}

/* Change so many keys in busy/ that the earlier events drop out of the in-memory backlog for watches. The store's
 * summary of the dropped events then no longer names single keys in busy/. */
static void lose_events(enum loss how)
{
	const raft_index before = k.pos.index;
	char key[32];

	for (unsigned i = 0; i < 8000; i++) {
		(void)snprintf(key, sizeof(key), "busy/%u", i);
		(void)change(ETCD_PUT, key);
		(void)change(ETCD_DELETE, key);
	}
	if (how == CRASH) {
		OK(flush_store(k.s, &(struct raft_pos){0}, NULL));
		store_abandon(k.s);
		open_store();
	} else if (how == SNAPSHOT) {
		replace_by_snapshot();
	}
	ck_assert_uint_gt(store_history_start(k.s), before + 1);
}

static enum history_missed missed(const char *key, const char *end, raft_index from)
{
	return store_history_missed(k.s, &(struct etcd_range){.key = kit_str(key), kit_str(end)},
	                            NULL, from, &put);
}

START_TEST(test_only_changes_of_its_own_keys_count_for_a_watch)
{
	const raft_index first = change(ETCD_PUT, "busy/1000x");
	raft_index from;

	(void)change(ETCD_PUT, "busy/1000y");
	(void)change(ETCD_PUT, "quiet/a");
	(void)change(ETCD_PUT, "deleted/a");
	from = change(ETCD_PUT, "own/a");
	(void)change(ETCD_DELETE, "deleted/a");
	(void)change(ETCD_PUT, "changed/a");
	(void)change(ETCD_PUT, "brief/a");
	(void)change(ETCD_DELETE, "brief/a");
	lose_events((enum loss)_i);
	/* The events of the next three changes are still in the backlog for watches. */
	(void)change(ETCD_DELETE, "busy/1000y");
	(void)change(ETCD_DELETE, "quiet/a");
	(void)change(ETCD_PUT, "changed/a");

	ck_assert_int_eq(missed("never", "", from), HISTORY_MISSED_NOTHING);
	ck_assert_int_eq(missed("quiet/", "quiet0", from), HISTORY_MISSED_NOTHING);
	ck_assert_int_eq(missed("busy/1000x", "", first + 1), HISTORY_MISSED_NOTHING);
	ck_assert_int_eq(missed("busy/1000y", "", from), HISTORY_MISSED_NOTHING);
	ck_assert_int_eq(missed("own/", "own0", from), HISTORY_MISSED_PUT);
	ck_assert(fs_str_cmp(put.key.value, FS_STR("own/a")) == 0 && put.key.mod_revision == from);
	ck_assert_int_eq(missed("deleted/a", "", from), HISTORY_MISSED_UNKNOWN);
	ck_assert_int_eq(missed("changed/a", "", from), HISTORY_MISSED_UNKNOWN);
	ck_assert_int_eq(missed("brief/", "brief0", from), HISTORY_MISSED_UNKNOWN);
	ck_assert_int_eq(missed("busy/7", "", from), HISTORY_MISSED_UNKNOWN);
}
END_TEST

START_TEST(test_a_watch_from_before_a_restore_has_missed_something)
{
	const raft_index from = change(ETCD_PUT, "a") + 1;

	OK(store_begin_epoch(k.s, (struct raft_pos){1000, 5}, "members", 7, 1, &k.err));
	ck_assert_int_eq(missed("a", "", from), HISTORY_MISSED_UNKNOWN);
}
END_TEST

START_TEST(test_a_summary_is_bounded_and_omits_no_change)
{
	enum { N = 10000 };
	static char paths[N][2 * SUMMARY_PATH_BYTES];
	struct summary sum = {0};
	uint64_t x = 1;

	for (raft_index i = 1; i < N; i++) {
		for (size_t at = 0; at == 0 || at < i % (i % 7 == 0 ? sizeof(paths[0]) : 12);
		     at++) {
			x = x * 6364136223846793005u + 1;
			paths[i][at] = "ab\377-/"[(x >> 33) % (at == 0 ? 4 : 5)];
		}
		summary_add(&sum, kit_str(paths[i]), i % 100 == 0, (struct summary_indexes){i, i});
	}
	summary_shrink(&sum);
	ck_assert_uint_le(sum.n, SUMMARY_ENTRIES_MAX);
	for (raft_index i = 1; i < N; i++)
		ck_assert_uint_ge(
		        summary_find(&sum, &(struct etcd_range){.key = kit_str(paths[i])}).deleted,
		        i);
	ck_assert_uint_eq(summary_find(&sum, &(struct etcd_range){.key = FS_STR("c")}).changed, 0);
	summary_forget(&sum, N);
	ck_assert(sum.n == 0 &&
	          summary_find(&sum, &(struct etcd_range){.key = FS_STR("c")}).deleted == N);
	free(sum.at);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_missed");
	TCase *t = tcase_create("store_missed");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_loop_test(t, test_only_changes_of_its_own_keys_count_for_a_watch, 0, LOSSES);
	tcase_add_test(t, test_a_watch_from_before_a_restore_has_missed_something);
	tcase_add_test(t, test_a_summary_is_bounded_and_omits_no_change);
	suite_add_tcase(s, t);
	return kit_run(s);
}
