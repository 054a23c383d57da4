/* Tests when a mount tries to share the processor of a program. */
#include <check.h>
#include <stdlib.h>
#include "../../fuse/streak.h"

#define STEP_NS 10000u
#define TID     7

static struct streak streak;
static uint64_t now_ns;

static void send_requests(pid_t tid, unsigned n)
{
	for (unsigned i = 0; i < n; i++) {
		now_ns += STEP_NS;
		streak_note_request(&streak, tid, now_ns);
	}
}

/* Returns how many requests it took. */
static unsigned send_until_sharing(void)
{
	unsigned n = 0;

	do {
		send_requests(TID, 1);
		n++;
	} while (!streak_begin_sharing(&streak));
	return n;
}

static void reset(void)
{
	streak = (struct streak){0};
	now_ns = 1000000000u;
}

START_TEST(test_threads_that_take_turns_make_no_streak)
{
	for (pid_t tid = 1; tid < 10; tid++) {
		send_requests(tid, STREAK_REQUESTS_MIN - 1);
		ck_assert(!streak_begin_sharing(&streak));
	}
	ck_assert_uint_eq(send_until_sharing(), STREAK_REQUESTS_MIN);
	send_requests(TID + 1, 1);
	ck_assert(!streak_is_sharing(&streak));
}
END_TEST

START_TEST(test_requests_of_the_kernel_neither_count_nor_end_a_streak)
{
	send_requests(0, STREAK_REQUESTS_MIN);
	ck_assert(!streak_begin_sharing(&streak));
	(void)send_until_sharing();
	send_requests(0, 2);
	ck_assert(streak_is_sharing(&streak));
}
END_TEST

START_TEST(test_a_gap_ends_a_streak)
{
	(void)send_until_sharing();
	now_ns += STREAK_GAP_NS - STEP_NS;
	send_requests(TID, 1);
	ck_assert(streak_is_sharing(&streak));
	now_ns += STREAK_GAP_NS;
	send_requests(TID, 1);
	ck_assert(!streak_is_sharing(&streak));
}
END_TEST

START_TEST(test_short_attempts_double_the_pause_and_a_long_one_resets_it)
{
	uint64_t pause_ns = STREAK_PAUSE_MIN_NS;

	(void)send_until_sharing();
	for (int i = 0; i < 12; i++) {
		send_requests(TID, STREAK_SHORT - 1);
		streak_end(&streak);
		ck_assert_uint_eq(send_until_sharing(), pause_ns / STEP_NS);
		pause_ns = pause_ns < STREAK_PAUSE_MAX_NS ? 2 * pause_ns : STREAK_PAUSE_MAX_NS;
	}
	send_requests(TID, STREAK_SHORT);
	streak_end(&streak);
	ck_assert_uint_eq(send_until_sharing(), STREAK_PAUSE_MIN_NS / STEP_NS);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_streak");
	TCase *t = tcase_create("all");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(t, reset, NULL);
	tcase_add_test(t, test_threads_that_take_turns_make_no_streak);
	tcase_add_test(t, test_requests_of_the_kernel_neither_count_nor_end_a_streak);
	tcase_add_test(t, test_a_gap_ends_a_streak);
	tcase_add_test(t, test_short_attempts_double_the_pause_and_a_long_one_resets_it);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
