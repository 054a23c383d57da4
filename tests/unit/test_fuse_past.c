/* Tests how a mount shows the history: the inode numbers of old files, and that a time such as "2h-ago"
 * keeps meaning the same point while a thread walks its tree. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include "../../fuse/core/state/past_walks.h"
#include "../../fuse/core/open_files/past_inodes.h"

#define TID 7
#define DIR 42
#define NOW 1000000u

static struct past_walks walks;

static void begin_walk(pid_t tid, const char *time, uint64_t point)
{
	past_walks_note_found(&walks, tid, time, point, NOW);
	past_walks_note_use(&walks, tid, point, DIR + point, NOW);
}

START_TEST(test_a_time_moves_until_its_thread_lists_a_directory)
{
	past_walks_note_found(&walks, TID, "2h-ago", 5, NOW);
	past_walks_note_use(&walks, TID, 5, 0, NOW);
	past_walks_note_use(&walks, TID, 6, DIR, NOW);
	ck_assert_uint_eq(past_walks_find(&walks, TID, "2h-ago", NOW), 0);
	begin_walk(TID, "2h-ago", 5);
	begin_walk(TID, "now", 9);
	begin_walk(0, "now", 9);
	ck_assert_uint_eq(past_walks_find(&walks, TID, "2h-ago", NOW), 5);
	ck_assert_uint_eq(past_walks_find(&walks, TID, "now", NOW), 9);
	ck_assert_uint_eq(past_walks_find(&walks, TID + 1, "now", NOW), 0);
	ck_assert_uint_eq(past_walks_find(&walks, 0, "now", NOW), 0);
}
END_TEST

START_TEST(test_a_walk_lasts_while_its_thread_reads_the_point)
{
	uint64_t now = NOW;

	begin_walk(TID, "now", 5);
	for (int i = 0; i < 10; i++)
		past_walks_note_use(&walks, TID, 5, DIR, now += PAST_WALK_IDLE_MS - 1);
	ck_assert(!past_walks_end_at(&walks, TID, DIR));
	ck_assert_uint_eq(past_walks_find(&walks, TID, "now", now), 5);
	past_walks_note_use(&walks, TID, 5, DIR, now += PAST_WALK_IDLE_MS);
	ck_assert_uint_eq(past_walks_find(&walks, TID, "now", now), 0);
}
END_TEST

START_TEST(test_lookups_of_other_threads_do_not_displace_a_walk)
{
	begin_walk(TID, "now", 5);
	for (pid_t other = 100; other < 1000; other++)
		past_walks_note_found(&walks, other, "now", 6, NOW + 1);
	ck_assert_uint_eq(past_walks_find(&walks, TID, "now", NOW + 1), 5);
}
END_TEST

START_TEST(test_numbers_of_the_past_convert_back_and_differ_from_others)
{
	const uint64_t bases[] = {past_base_of(5, "5"), past_base_of(6, "s"), UINT64_MAX},
	               inos[] = {FS_ROOT_INO, 2, 1ull << 56};

	ck_assert_uint_ne(past_base_of(5, "s"), past_base_of(6, "s"));
	for (size_t i = 0; i < 9; i++) {
		const uint64_t shown = past_ino(bases[i / 3], inos[i % 3]);

		ck_assert_uint_eq(shown & (PAST_BIT | VIRTUAL_BIT), PAST_BIT);
		ck_assert_uint_eq(past_own_ino(bases[i / 3], shown), inos[i % 3]);
	}
}
END_TEST

static int compare_numbers(const void *a, const void *b)
{
	return (*(const uint64_t *)a > *(const uint64_t *)b) -
	       (*(const uint64_t *)a < *(const uint64_t *)b);
}

START_TEST(test_the_trees_of_neighbouring_points_have_numbers_far_apart)
{
	static uint64_t tops[20000];
	const size_t n = sizeof(tops) / sizeof(tops[0]);
	uint64_t least = UINT64_MAX;
	char name[24];

	for (size_t i = 0; i < n; i++) {
		(void)snprintf(name, sizeof(name), "%zu", i + 1);
		tops[i] = past_ino(past_base_of(i + 1, name), FS_ROOT_INO);
	}
	qsort(tops, n, sizeof(tops[0]), compare_numbers);
	for (size_t i = 1; i < n; i++)
		least = tops[i] - tops[i - 1] < least ? tops[i] - tops[i - 1] : least;
	ck_assert_uint_gt(least, 100000000);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_past");
	TCase *t = tcase_create("past");
	SRunner *r = srunner_create(s);
	int failed;

	tcase_add_test(t, test_a_time_moves_until_its_thread_lists_a_directory);
	tcase_add_test(t, test_a_walk_lasts_while_its_thread_reads_the_point);
	tcase_add_test(t, test_lookups_of_other_threads_do_not_displace_a_walk);
	tcase_add_test(t, test_numbers_of_the_past_convert_back_and_differ_from_others);
	tcase_add_test(t, test_the_trees_of_neighbouring_points_have_numbers_far_apart);
	suite_add_tcase(s, t);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
