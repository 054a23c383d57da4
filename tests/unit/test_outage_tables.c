/* Tests what a mount records for an outage: its length, the states of files, and the locked ranges. */
#include <check.h>
#include <stdlib.h>
#include "../../src/model/lock_ranges.h"
#include "../../fuse/core/state/seen_files.h"
#include "../../src/client/links/silence.h"
#include "../../src/model/object.h"

START_TEST(test_an_outage_begins_with_the_first_request_that_gets_no_answer)
{
	struct silence s = {0};

	ck_assert_uint_eq(silence_ms(&s, 5), UINT64_MAX);
	silence_note_answer(&s);
	ck_assert_uint_eq(silence_ms(&s, 90000), 0);
	silence_note_request(&s, 100000);
	silence_note_request(&s, 120000);
	ck_assert_uint_eq(silence_ms(&s, 130000), 30000);
	silence_note_answer(&s);
	ck_assert_uint_eq(silence_ms(&s, 141000), 0);
}
END_TEST

START_TEST(test_the_time_of_a_frozen_process_does_not_count)
{
	struct silence s = {0};

	silence_note_answer(&s);
	silence_note_request(&s, 1000);
	silence_note_turn(&s, 1000, 1100);
	ck_assert_uint_eq(silence_ms(&s, 61000), 0);
	silence_note_turn(&s, 61000, 61100);
	ck_assert_uint_eq(silence_ms(&s, 61050), 50);
}
END_TEST

static void note_read(struct seen_files *t, uint64_t ino, uint64_t version)
{
	seen_files_note(t, &(struct fs_op){FS_OP_READ, .ino = ino},
	                &(struct fs_result){.index = version,
	                                    .has_attr = true,
	                                    .attr = {.ino = ino, .version = version}});
}

START_TEST(test_no_version_is_forgotten_by_an_eviction_or_a_handover)
{
	const uint64_t n = (uint64_t)SEEN_FILES_MAX * 2;
	static struct seen_files old, new;
	struct buf saved = {0};
	struct reader in;

	for (uint64_t ino = 1; ino <= n; ino++)
		note_read(&old, ino, ino);
	note_read(&old, n, 1);
	ck_assert_ptr_null(seen_files_find(&old, object_of_inode(1)));
	ck_assert_uint_eq(seen_files_version(&old, object_of_inode(n)), n);
	seen_files_save(&old, &saved);
	in = reader_of(saved.data, saved.len);
	seen_files_load(&new, &in);
	for (uint64_t ino = 1; ino <= n; ino++) {
		ck_assert(seen_files_version(&old, object_of_inode(ino)) >= ino);
		ck_assert(seen_files_version(&new, object_of_inode(ino)) >= ino);
	}
	seen_files_clear(&old);
	buf_free(&saved);
}
END_TEST

START_TEST(test_ranges_merge_and_split)
{
	struct buf ranges = {0};

	lock_ranges_add(&ranges, 0, 10);
	lock_ranges_add(&ranges, 20, 30);
	lock_ranges_add(&ranges, 10, 20);
	ck_assert_uint_eq(ranges.len, LOCK_RANGE_BYTES);
	lock_ranges_remove(&ranges, 1, 29);
	ck_assert_uint_eq(ranges.len / LOCK_RANGE_BYTES, 2);
	lock_ranges_remove(&ranges, 0, 1);
	ck_assert_uint_eq(ranges.len, LOCK_RANGE_BYTES);
	lock_ranges_remove(&ranges, 29, UINT64_MAX);
	ck_assert_uint_eq(ranges.len, 0);
	buf_free(&ranges);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("outage tables");
	TCase *tc = tcase_create("tables");
	SRunner *r = srunner_create(s);
	int failed;

	tcase_set_timeout(tc, 60);
	tcase_add_test(tc, test_an_outage_begins_with_the_first_request_that_gets_no_answer);
	tcase_add_test(tc, test_the_time_of_a_frozen_process_does_not_count);
	tcase_add_test(tc, test_no_version_is_forgotten_by_an_eviction_or_a_handover);
	tcase_add_test(tc, test_ranges_merge_and_split);
	suite_add_tcase(s, tc);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
