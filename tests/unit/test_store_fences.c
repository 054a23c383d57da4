/* Tests how the state machine refuses the changes of a mount that has missed the loss of a lock (model/fence.h). */
#include "lock_kit.h"
#include "../support/engine_mem.h"
#include "../../src/model/fence.h"
#include "../../src/store/records/record.h"

enum { HOLDER, OTHER };

static uint64_t file, data;

static void setup(void)
{
	k = (struct kit){.time_ns = 1000};
	kit_open_opts(&k,
	              &(struct store_opts){.open_engine = engine_mem_open, .on_lock = note_news});
	k.pos = (struct raft_pos){.index = k.pos.index + 1, .term = 1};
	ck_assert_int_eq(store_set_version(k.s, k.pos, FS_VERSION_2_0, &k.err), 0);
	open_sessions();
	file = kit_file(&k, FS_ROOT_INO, "f");
	data = kit_file(&k, FS_ROOT_INO, "data");
}

static void teardown(void)
{
	kit_verify(&k);
	kit_close(&k);
}

static void lock_byte(size_t who, uint64_t ino, uint64_t owner, uint64_t offset)
{
	const struct fs_op op = {FS_OP_LOCK, FS_F_LOCK_BYTES, ino, .lock_owner = owner,
	                         .lock = {offset, 1}};

	ck_assert_int_eq(as(who, &op), 0);
}

/* Returns the index of the entry. */
static uint64_t break_locks(const char *path)
{
	ck_assert_int_eq(kit_do(&k, &(struct fs_op){FS_OP_LOCK_BREAK, .path = kit_str(path)}), 0);
	return k.pos.index;
}

/* `shared` is left out if its inode is 0. */
static int write_data(size_t who, uint64_t known_break, struct fence_mark shared)
{
	struct fs_op op = {FS_OP_WRITE, FS_F_APPEND, data, .write = {.data = "x", .data_len = 1}};
	struct buf fence = {};
	int rc;

	fence_mark_put(&fence, (struct fence_mark){.index = known_break});
	if (shared.ino != 0)
		fence_mark_put(&fence, shared);
	op.fence = fs_str_of_buf(&fence);
	rc = as(who, &op);
	buf_free(&fence);
	return rc;
}

static void expect_breaks(const struct fence_mark *expected, size_t n)
{
	struct reader marks = reader_of(k.res.data, k.res.data_len);
	struct fence_mark mark;

	for (size_t i = 0; i < n; i++) {
		ck_assert(fence_mark_next(&marks, &mark));
		ck_assert_uint_eq(mark.ino, expected[i].ino);
		ck_assert_uint_eq(mark.index, expected[i].index);
	}
	ck_assert_uint_eq(reader_left(&marks), 0);
}

START_TEST(test_a_session_changes_no_file_until_it_knows_of_a_break)
{
	uint64_t index;

	lock_byte(HOLDER, file, 1, 0);
	index = break_locks("f");
	ck_assert_int_eq(write_data(OTHER, 0, (struct fence_mark){}), 0);
	/* The result of a read must not get into the stored reply, because it differs between the nodes. */
	ck_assert_int_eq(kit_read(&k, &(struct fs_op){FS_OP_READ, .ino = data, .range.size = 1}),
	                 0);
	ck_assert_int_eq(write_data(HOLDER, 0, (struct fence_mark){}), RFS_ELOCKLOST);
	expect_breaks(&(struct fence_mark){file, index}, 1);
	ck_assert_uint_eq(kit_attr(&k, data).size, 1);
	ck_assert_int_eq(write_data(HOLDER, index, (struct fence_mark){}), 0);
}
END_TEST

START_TEST(test_a_session_that_has_missed_too_many_breaks_loses_all_older_locks)
{
	struct fence_mark expected[RECORD_BREAKS_MAX + 1];

	for (size_t i = RECORD_BREAKS_MAX + 1; i-- > 0;) {
		const char name[] = {'A' + (char)i, '\0'};

		expected[i].ino = kit_file(&k, FS_ROOT_INO, name);
		lock_byte(HOLDER, expected[i].ino, 1, 0);
		expected[i].index = break_locks(name);
	}
	expected[RECORD_BREAKS_MAX - 1].ino = 0;
	ck_assert_int_eq(write_data(HOLDER, 0, (struct fence_mark){}), RFS_ELOCKLOST);
	expect_breaks(expected, RECORD_BREAKS_MAX);
	ck_assert_int_eq(write_data(HOLDER, expected[2].index, (struct fence_mark){}),
	                 RFS_ELOCKLOST);
	expect_breaks(expected, 2);
}
END_TEST

START_TEST(test_a_change_is_refused_if_a_writer_has_overtaken_an_unclaimed_shared_lock)
{
	const struct fence_mark shared = {file, k.pos.index};

	ck_assert_int_eq(write_data(HOLDER, 0, shared), 0);
	lock_byte(OTHER, file, 1, 0);
	ck_assert_int_eq(write_data(HOLDER, 0, shared), RFS_ELOCKLOST);
	expect_breaks(NULL, 0);
}
END_TEST

START_TEST(test_only_a_conflicting_lock_takes_the_lock_of_a_suspended_session)
{
	const struct fs_op write = {FS_OP_WRITE, .ino = file,
	                            .write = {.data = "x", .data_len = 1}};
	struct reader locks;
	struct fs_lock kept;

	lock_byte(HOLDER, file, 1, 0);
	lock_byte(HOLDER, file, 1, 9);
	lock_byte(HOLDER, file, 2, 5);
	ck_assert_int_eq(kit_do(&k, &(struct fs_op){FS_OP_SESSION_EXPIRE, FS_F_SUSPEND,
	                                            .session = sessions[HOLDER]}),
	                 0);
	lock_byte(OTHER, file, 1, 0);
	ck_assert_int_eq(as(OTHER, &write), 0);
	ck_assert_int_eq(
	        kit_do(&k, &(struct fs_op){FS_OP_SESSION_OPEN, FS_F_SUSPEND,
	                                   .lock_session = sessions[HOLDER], .timeout_ms = 10000}),
	        0);
	locks = reader_of(k.res.data, k.res.data_len);
	ck_assert(fs_lock_next(&locks, &kept));
	ck_assert_uint_eq(kept.owner, 2);
	ck_assert_uint_eq(reader_left(&locks), 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store fences");
	TCase *tc = tcase_create("fences");

	tcase_set_timeout(tc, 60);
	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_a_session_changes_no_file_until_it_knows_of_a_break);
	tcase_add_test(tc, test_a_session_that_has_missed_too_many_breaks_loses_all_older_locks);
	tcase_add_test(tc,
	               test_a_change_is_refused_if_a_writer_has_overtaken_an_unclaimed_shared_lock);
	tcase_add_test(tc, test_only_a_conflicting_lock_takes_the_lock_of_a_suspended_session);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
