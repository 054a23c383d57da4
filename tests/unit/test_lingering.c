/* Tests files that linger after their last name is removed, in case a mount has them open: how the store keeps and
 * frees them, and when the leader may free them. */
#include "store_kit.h"

#include "../../src/replica/expiry/linger_table.h"
#include "../../src/store/records/versions.h"

#define START_MS 1000000u
#define LARGE    (STORE_LINGER_BYTES_MAX + 1)

static struct kit k;
static struct linger_table t;
static struct buf inos;
static uint64_t now_ms;

static void setup(void)
{
	kit_open_memory(&k);
	k.pos = (struct raft_pos){.index = 1, .term = 1};
	ck_assert_int_eq(store_set_version(k.s, k.pos, FS_VERSION_0_2, &k.err), 0);
	now_ms = START_MS;
}

static void teardown(void)
{
	kit_close(&k);
	linger_table_clear(&t);
	buf_free(&inos);
}

/* Make an operation for the single inode `ino`, or for no inode if `ino` is 0. The operation borrows the global buffer
 * `inos` until the next call. */
static struct fs_op op_with(enum fs_op_kind kind, uint64_t ino)
{
	buf_clear(&inos);
	if (ino != 0)
		buf_put_u64(&inos, ino);
	return (struct fs_op){.kind = kind,
	                      .linger = {.inos = inos.data, .inos_len = (uint32_t)inos.len}};
}

/* ---- the store ---- */

static int free_in_store(uint64_t ino)
{
	const struct fs_op op = op_with(FS_OP_FREE, ino);

	return kit_do(&k, &op);
}

START_TEST(test_neither_time_nor_size_frees_a_file_but_the_leader_does)
{
	uint64_t ino = kit_file(&k, FS_ROOT_INO, "f");

	ck_assert_int_eq(kit_resize(&k, ino, LARGE), 0);
	ck_assert_int_eq(kit_unlink(&k, FS_ROOT_INO, "f"), 0);
	kit_linger_over(&k);
	ck_assert_int_eq(kit_do(&k, &(struct fs_op){.kind = FS_OP_TRIM}), 0);
	ck_assert_uint_eq(kit_attr(&k, ino).size, LARGE);
	ck_assert(!store_has_to_free(k.s, UINT64_MAX));
	kit_verify(&k);
	ck_assert_int_eq(free_in_store(ino), 0);
	ck_assert_int_eq(kit_getattr(&k, ino), -ESTALE);
	ck_assert_uint_eq(store_lingering(k.s), 0);
}
END_TEST

START_TEST(test_a_removed_symbolic_link_can_be_read_until_it_is_freed)
{
	const struct fs_op create = {.kind = FS_OP_MKNOD,
	                             .create = {.parent = FS_ROOT_INO,
	                                        .name = FS_STR("l"),
	                                        .mode = S_IFLNK | 0777,
	                                        .target = FS_STR("target")}};
	struct fs_op read = {.kind = FS_OP_READLINK};

	ck_assert_int_eq(kit_do(&k, &create), 0);
	read.ino = k.res.attr.ino;
	ck_assert_int_eq(kit_unlink(&k, FS_ROOT_INO, "l"), 0);
	kit_verify(&k);
	ck_assert_int_eq(kit_read(&k, &read), 0);
	ck_assert(kit_data_is(&k, "target"));
	ck_assert_int_eq(free_in_store(read.ino), 0);
	ck_assert_int_eq(kit_read(&k, &read), -ESTALE);
}
END_TEST

START_TEST(test_truncating_a_removed_file_does_not_fill_the_quota)
{
	const uint64_t named = kit_file(&k, FS_ROOT_INO, "a"),
	               removed = kit_file(&k, FS_ROOT_INO, "b");
	struct store_counts counts;

	k.pos.index++;
	ck_assert_int_eq(store_set_version(k.s, k.pos, FS_VERSION_1_1, &k.err), 0);
	ck_assert_int_eq(
	        kit_do(&k, &(struct fs_op){FS_OP_QUOTA_SET, .quota = {FS_STR("/"), 1u << 20}}), 0);
	ck_assert_int_eq(kit_resize(&k, removed, 30000) | kit_unlink(&k, FS_ROOT_INO, "b"), 0);
	ck_assert_int_eq(kit_resize(&k, removed, 10), 0);
	ck_assert_int_eq(kit_resize(&k, named, 7), 0);
	kit_verify(&k);
	store_get_counts(k.s, &counts);
	ck_assert_uint_eq(counts.bytes, 7);
	ck_assert_int_eq(free_in_store(removed), 0);
	store_get_counts(k.s, &counts);
	ck_assert_uint_eq(counts.bytes, 7);
}
END_TEST

START_TEST(test_only_lingering_files_are_freed_and_only_by_the_leader)
{
	uint64_t named = kit_file(&k, FS_ROOT_INO, "a"), removed = kit_file(&k, FS_ROOT_INO, "b");
	struct fs_op cut_short;

	ck_assert_int_eq(kit_unlink(&k, FS_ROOT_INO, "b"), 0);
	ck_assert_int_eq(free_in_store(named), 0);
	ck_assert_int_eq(free_in_store(removed + 1), 0);
	cut_short = op_with(FS_OP_FREE, removed);
	cut_short.linger.inos_len--;
	ck_assert_int_eq(kit_do(&k, &cut_short), -EINVAL);
	kit_open_session(&k);
	ck_assert_int_eq(free_in_store(removed), -EINVAL);
	ck_assert_int_eq(kit_getattr(&k, named), 0);
	ck_assert_int_eq(kit_getattr(&k, removed), 0);
}
END_TEST

static void count_file(void *ctx, uint64_t, uint64_t, uint64_t)
{
	++*(unsigned *)ctx;
}

/* List one page of the removed files that the store still keeps (lingering files), and return their number. The page
 * has the files of one log entry: the first after *index that has any. *index advances to that entry. */
static unsigned list_page(uint64_t *index)
{
	unsigned n = 0;

	*index = store_each_lingering(k.s, *index, 1, count_file, &n);
	return n;
}

START_TEST(test_pages_of_lingering_files_end_with_a_log_entry)
{
	uint64_t index = 0;

	ck_assert_int_eq(kit_put(&k, "d/a", "") | kit_put(&k, "d/b", "") | kit_put(&k, "c", ""), 0);
	ck_assert_uint_eq(list_page(&index), 0);
	ck_assert_int_eq(kit_delete(&k, "d", FS_F_RECURSIVE), 0);
	ck_assert_int_eq(kit_delete(&k, "c", 0), 0);
	ck_assert_uint_eq(list_page(&index), 2);
	ck_assert_uint_eq(list_page(&index), 1);
	ck_assert_uint_eq(list_page(&index), 0);
	ck_assert_uint_eq(index, k.pos.index);
}
END_TEST

/* ---- the leader's table of lingering files; in these tests, inode N has lost its name at log index N ---- */

static void add_file(uint64_t ino, uint64_t bytes)
{
	linger_table_add(&t, ino, ino, bytes, now_ms);
}

static void report(uint64_t mount, uint64_t seen, uint64_t used_ino)
{
	struct fs_op op = op_with(FS_OP_IN_USE, used_ino);

	op.linger.mount = mount;
	op.linger.seen = seen;
	linger_table_report(&t, &op, now_ms);
}

/* Let `ms` pass. Returns the number of removed files that the leader may then free. */
static size_t due_after(uint64_t ms, bool disks_full)
{
	now_ms += ms;
	buf_clear(&inos);
	linger_table_get_due(&t, now_ms, disks_full, &inos);
	return inos.len / 8;
}

START_TEST(test_an_unused_file_lingers_long_unless_disks_are_full)
{
	add_file(5, 1);
	ck_assert_uint_eq(due_after(LINGER_SHORT_MS - 1, true), 0);
	ck_assert_uint_eq(due_after(1, true), 1);
	ck_assert_uint_eq(due_after(LINGER_LONG_MS - LINGER_SHORT_MS - 1, false), 0);
	ck_assert_uint_eq(due_after(1, false), 1);
	ck_assert_uint_eq(get_le64(inos.data), 5);
	linger_table_remove(&t, 5);
	ck_assert_uint_eq(due_after(1, true), 0);
}
END_TEST

START_TEST(test_too_many_files_or_bytes_are_freed_early_down_to_the_limit)
{
	for (uint64_t ino = 1; ino <= STORE_LINGER_INODES_MAX + 3; ino++)
		add_file(ino, 0);
	ck_assert_uint_eq(due_after(LINGER_SHORT_MS, false), 3);
	add_file(STORE_LINGER_INODES_MAX + 4, LARGE);
	ck_assert_uint_eq(due_after(0, false), FS_FREE_MAX);
}
END_TEST

START_TEST(test_a_used_file_stays_for_hours_and_holds_back_no_other_file)
{
	add_file(5, LARGE);
	add_file(6, LARGE);
	for (unsigned s = 0; s < 7200; s++) {
		report(1, 6, 5);
		now_ms += 500;
		report(2, 6, 0);
		ck_assert_uint_eq(due_after(500, _i), s == 1);
		if (s == 1)
			linger_table_remove(&t, get_le64(inos.data));
	}
	report(1, 6, 0);
	ck_assert_uint_eq(due_after(LINGER_SHORT_MS, _i), 1);
	ck_assert_uint_eq(get_le64(inos.data), 5);
}
END_TEST

START_TEST(test_pressure_frees_no_file_before_every_living_mount_has_checked_it)
{
	report(1, 4, 0);
	add_file(5, LARGE);
	report(2, 5, 0);
	ck_assert_uint_eq(due_after(LINGER_SILENT_MS - 1, true), 0);
	if (_i == 1)
		report(1, 5, 0);
	ck_assert_uint_eq(due_after(1, false), 1);
}
END_TEST

START_TEST(test_the_file_of_a_silent_mount_is_freed_late_unless_disks_are_full)
{
	add_file(5, LARGE);
	report(1, 5, 5);
	ck_assert_uint_eq(due_after((_i ? LINGER_SILENT_MS : LINGER_OUTAGE_MS) - 1, _i), 0);
	ck_assert_uint_eq(due_after(1, _i), 1);
}
END_TEST

START_TEST(test_after_an_outage_the_mounts_get_the_full_time_again)
{
	add_file(5, 1);
	report(1, 5, 5);
	now_ms += 3600000;
	linger_table_wait_for_mounts(&t, now_ms);
	add_file(6, 1);
	ck_assert_uint_eq(due_after((_i ? LINGER_SILENT_MS : LINGER_OUTAGE_MS) - 1, _i), 0);
	ck_assert_uint_eq(due_after(1, _i), 2);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("lingering");
	TCase *c = tcase_create("lingering");

	tcase_add_checked_fixture(c, setup, teardown);
	tcase_set_timeout(c, 60);
	tcase_add_test(c, test_neither_time_nor_size_frees_a_file_but_the_leader_does);
	tcase_add_test(c, test_a_removed_symbolic_link_can_be_read_until_it_is_freed);
	tcase_add_test(c, test_truncating_a_removed_file_does_not_fill_the_quota);
	tcase_add_test(c, test_only_lingering_files_are_freed_and_only_by_the_leader);
	tcase_add_test(c, test_pages_of_lingering_files_end_with_a_log_entry);
	tcase_add_test(c, test_an_unused_file_lingers_long_unless_disks_are_full);
	tcase_add_test(c, test_too_many_files_or_bytes_are_freed_early_down_to_the_limit);
	tcase_add_loop_test(c, test_a_used_file_stays_for_hours_and_holds_back_no_other_file, 0, 2);
	tcase_add_loop_test(c, test_pressure_frees_no_file_before_every_living_mount_has_checked_it,
	                    0, 2);
	tcase_add_loop_test(c, test_the_file_of_a_silent_mount_is_freed_late_unless_disks_are_full,
	                    0, 2);
	tcase_add_loop_test(c, test_after_an_outage_the_mounts_get_the_full_time_again, 0, 2);
	suite_add_tcase(s, c);
	return kit_run(s);
}
