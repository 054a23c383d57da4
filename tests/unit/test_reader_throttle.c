/* Tests how long a mount with the role reader can delay the changes of others, and for how long it then
 * gets no cache lease. */
#include <check.h>
#include "../../src/replica/leases/reader_throttle.h"

#define LEASE_MS 1000u
#define HOUR_MS  3600000u

static struct reader_throttle throttle;
static uint64_t now_ms = 1;

static bool is_paused(void)
{
	return now_ms < throttle.pause_until_ms;
}

/* Simulate a change that a read-only mount delays by `delay_ms`. */
static void delay_change(uint64_t delay_ms)
{
	now_ms += delay_ms;
	(void)reader_throttle_add(&throttle, LEASE_MS, delay_ms * 1000000, delay_ms, now_ms);
}

static void pass_time(uint64_t ms)
{
	now_ms += ms;
	ck_assert(!reader_throttle_add(&throttle, LEASE_MS, 0, 0, now_ms));
}

/* Let a read-only mount stall a change. Returns for how long that mount then gets no cache lease. */
static uint64_t stall_change_and_wait(void)
{
	uint64_t pause_ms;

	delay_change(800);
	pause_ms = throttle.pause_until_ms - now_ms;
	/* The mount has delayed a second change at the same time. */
	delay_change(800);
	pass_time(throttle.pause_until_ms - now_ms);
	return pause_ms;
}

START_TEST(test_the_delays_before_the_last_renewal_and_a_readers_lease_fit_into_one_lease)
{
	static const uint64_t delays_ms[] = {1, 7, 100, 249, 251, 800};
	uint64_t renewed_after_ms = 0;

	for (uint64_t sum_ms = 0; !is_paused(); sum_ms += delays_ms[_i]) {
		renewed_after_ms = sum_ms;
		ck_assert_uint_lt(sum_ms, LEASE_MS);
		delay_change(delays_ms[_i]);
	}
	ck_assert_uint_le(renewed_after_ms + reader_lease_ms(LEASE_MS) * 11 / 10,
	                  LEASE_MS * 11 / 10);
}
END_TEST

START_TEST(test_a_reader_that_rarely_delays_changes_keeps_its_lease)
{
	for (unsigned i = 0; i < 10000; i++) {
		delay_change(30);
		pass_time(600);
		ck_assert(!is_paused());
	}
}
END_TEST

START_TEST(test_many_short_delays_never_make_the_pause_longer)
{
	for (unsigned i = 0; i < 10; i++) {
		while (!is_paused())
			delay_change(30);
		ck_assert_uint_eq(throttle.pause_until_ms - now_ms, 10 * LEASE_MS);
		pass_time(10 * LEASE_MS);
	}
}
END_TEST

START_TEST(test_each_stall_doubles_the_pause_until_the_reader_has_behaved_for_an_hour)
{
	static const uint64_t pauses_s[] = {10, 20, 40, 80, 160, 320, 640, 640};

	for (size_t i = 0; i < sizeof(pauses_s) / sizeof(pauses_s[0]); i++)
		ck_assert_uint_eq(stall_change_and_wait(), pauses_s[i] * 1000);
	pass_time(HOUR_MS);
	ck_assert_uint_eq(stall_change_and_wait(), 10000);
}
END_TEST

static void reset_throttle(void)
{
	throttle = (struct reader_throttle){0};
}

int main(void)
{
	Suite *s = suite_create("reader_throttle");
	TCase *t = tcase_create("reader_throttle");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_checked_fixture(t, reset_throttle, NULL);
	tcase_add_loop_test(
	        t, test_the_delays_before_the_last_renewal_and_a_readers_lease_fit_into_one_lease,
	        0, 6);
	tcase_add_test(t, test_a_reader_that_rarely_delays_changes_keeps_its_lease);
	tcase_add_test(t, test_many_short_delays_never_make_the_pause_longer);
	tcase_add_test(t,
	               test_each_stall_doubles_the_pause_until_the_reader_has_behaved_for_an_hour);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
