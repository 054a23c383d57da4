/* Tests that after `raftctl restore` or `recover`, log indexes and inode numbers continue above all earlier ones (a new
 * *epoch*). */
#include "../../src/model/etcd.h"
#include "../../src/store/names/names.h"
#include "../../src/store/records/versions.h"
#include "../../src/store/records/steady.h"
#include "store_kit.h"

#define DATE_US 1800000000000000ull
#define EPOCH   10000000000000ull /* the first log index after a restore on the date DATE_US */
#define DAY_US  86400000000ull
#define LUA_END 100000000000000ull

static uint64_t put_file(struct kit *k, const char *path)
{
	ck_assert_int_eq(kit_do(k, &(struct fs_op){FS_OP_PUT, .put.path = kit_str(path)}), 0);
	return k->res.attr.ino;
}

static uint64_t open_session(struct kit *k)
{
	ck_assert_int_eq(kit_do(k, &(struct fs_op){FS_OP_SESSION_OPEN, .timeout_ms = 1000}), 0);
	return k->res.value;
}

static void begin_epoch_at(struct kit *k, uint64_t epoch)
{
	const struct raft_pos start = {epoch, 5};

	ck_assert_int_eq(store_begin_epoch(k->s, start, "members", 7, DATE_US * 1000, &k->err), 0);
	k->pos = store_applied(k->s);
}

static uint64_t choose(struct kit *k, uint64_t date_us)
{
	return store_choose_epoch(k->s, date_us * 1000, 7);
}

static void begin_epoch(struct kit *k, uint64_t date_us)
{
	begin_epoch_at(k, choose(k, date_us));
}

START_TEST(test_an_epoch_keeps_the_files_ends_the_sessions_and_skips_the_numbers)
{
	uint64_t old_ino, old_session;
	struct kit k;

	kit_open_memory(&k);
	old_ino = put_file(&k, "old");
	old_session = open_session(&k);
	ck_assert_uint_eq(store_epoch(k.s), 0);
	begin_epoch(&k, DATE_US);
	ck_assert_uint_eq(store_epoch(k.s), EPOCH);
	ck_assert_uint_eq(store_installed(k.s).index, store_applied(k.s).index);
	ck_assert(!store_session_known(k.s, old_session));
	ck_assert_uint_eq(put_file(&k, "old"), old_ino);
	ck_assert_uint_gt(put_file(&k, "new"), EPOCH);
	ck_assert_uint_gt(open_session(&k), EPOCH);
	ck_assert_int_eq(store_commit(k.s, &k.err), 0);
	ck_assert_msg(store_verify(k.s, NULL, NULL, &k.err) == 0, "%s", k.err.msg);
	kit_close(&k);
}
END_TEST

START_TEST(test_hard_links_work_with_the_large_indexes_of_an_epoch)
{
	struct store_inode n = {.parent = FS_ROOT_INO};
	struct kit k;

	kit_open_memory(&k);
	begin_epoch(&k, DATE_US);
	n.attr.ino = put_file(&k, "file");
	ck_assert_int_eq(kit_link(&k, n.attr.ino, FS_ROOT_INO, "link"), 0);
	ck_assert_int_eq(store_commit(k.s, &k.err), 0);
	ck_assert_msg(store_verify(k.s, NULL, NULL, &k.err) == 0, "%s", k.err.msg);
	/* Add as many names in one entry as the largest undo can create. */
	for (uint64_t i = 0; i < STORE_NEW_NAMES_MAX; i++)
		store_name_link(
		        k.s, &n,
		        &(struct store_name){.dir = FS_ROOT_INO, .cookie = i, .since = EPOCH + 9});
	ck_assert_msg(k.s->fail.code == 0, "%s", k.s->fail.msg);
	/* kit_close() would verify the store, and find no directory entries for these names. */
	store_close(k.s);
}
END_TEST

START_TEST(test_a_wrong_date_gives_a_random_epoch_far_above_the_used_numbers)
{
	const uint64_t wrong_ns[] = {0, 60000000000ull, (DATE_US - 1) * 1000, UINT64_MAX};
	struct kit k;

	kit_open_memory(&k);
	ck_assert_uint_gt(store_choose_epoch(k.s, wrong_ns[1], 0), 1ull << 37);
	begin_epoch(&k, DATE_US);
	for (size_t i = 0; i < sizeof(wrong_ns) / sizeof(wrong_ns[0]); i++) {
		uint64_t epoch = store_choose_epoch(k.s, wrong_ns[i], UINT64_MAX);

		ck_assert_uint_gt(epoch, EPOCH + (1ull << 37));
		ck_assert_uint_lt(epoch, LUA_END);
		ck_assert_uint_ne(epoch, store_choose_epoch(k.s, wrong_ns[i], 1));
	}
	kit_close(&k);
}
END_TEST

/* Three cases: the previous restore had the right date, had a date in the future, or was made by release 0.2.0, which
 * chose indexes of 16 digits. */
START_TEST(test_a_later_restore_gets_a_higher_epoch)
{
	const uint64_t last[] = {EPOCH, 5 * EPOCH, DATE_US};
	uint64_t before = last[_i];
	struct kit k;

	kit_open_memory(&k);
	begin_epoch_at(&k, last[_i]);
	k.pos.index++;
	ck_assert_int_eq(store_set_version(k.s, k.pos, FS_VERSION_0_2, &k.err), 0);
	store_steady_advance(k.s, DATE_US * 1000);
	for (uint64_t days = 1; days < 5000; days *= 2) {
		const uint64_t epoch = choose(&k, DATE_US + days * DAY_US);

		ck_assert_uint_ge(epoch, before + DAY_US / 10);
		ck_assert(last[_i] == DATE_US ? epoch == DATE_US + days * DAY_US : epoch < LUA_END);
		before = epoch;
	}
	ck_assert_uint_gt(choose(&k, 0), last[_i] + (1ull << 37));
	kit_close(&k);
}
END_TEST

START_TEST(test_no_lease_gets_the_id_of_a_session_of_the_new_epoch)
{
	const struct fs_op grant = {FS_OP_ETCD_GRANT,
	                            .lease = {ETCD_SESSION_LEASES + EPOCH + 100, 10}};
	struct kit k;

	kit_open_memory(&k);
	begin_epoch(&k, DATE_US);
	k.pos.index++;
	ck_assert_int_eq(store_set_version(k.s, k.pos, FS_VERSION_0_2, &k.err), 0);
	ck_assert_int_eq(kit_do(&k, &grant), -EEXIST);
	kit_close(&k);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_epoch");
	TCase *t = tcase_create("store_epoch");

	tcase_add_test(t, test_an_epoch_keeps_the_files_ends_the_sessions_and_skips_the_numbers);
	tcase_add_test(t, test_hard_links_work_with_the_large_indexes_of_an_epoch);
	tcase_add_test(t, test_a_wrong_date_gives_a_random_epoch_far_above_the_used_numbers);
	tcase_add_test(t, test_no_lease_gets_the_id_of_a_session_of_the_new_epoch);
	tcase_add_loop_test(t, test_a_later_restore_gets_a_higher_epoch, 0, 3);
	suite_add_tcase(s, t);
	return kit_run(s);
}
