/* Tests when the leader decides that a temporary (ephemeral) host is gone for good. */
#include <check.h>
#include "../../src/roster/absences.h"

#define DAY_MS 86400000u

static struct roster_host hosts[] = {
        {.key = "1", .ephemeral_s = 10}, {.key = "2", .ephemeral_s = 10}, {.key = "lasting"}};
static struct roster r;
static struct absences leader;
static uint64_t now_ms;

static void pass_seconds(unsigned seconds, uint64_t term)
{
	for (unsigned i = 0; i < 10 * seconds; i++) {
		now_ms += 100;
		(void)absences_count(&leader, &r, term, now_ms);
	}
}

static bool is_gone(size_t i)
{
	return absences_is_gone(&leader, &hosts[i]);
}

static void setup(void)
{
	r = (struct roster){.hosts = hosts, .n_hosts = 3};
	now_ms = DAY_MS;
	ck_assert(absences_count(&leader, &r, 1, now_ms));
}

static void teardown(void)
{
	absences_free(&leader);
}

START_TEST(test_a_host_is_gone_after_its_whole_time_without_contact)
{
	pass_seconds(9, 1);
	ck_assert(!is_gone(0));
	absences_note_contact(&leader, "2");
	pass_seconds(1, 1);
	ck_assert(is_gone(0) && !is_gone(1));
	pass_seconds(9, 1);
	ck_assert(!is_gone(1));
	pass_seconds(1, 1);
	ck_assert(is_gone(1) && !is_gone(2));
	r.n_hosts = 0;
	pass_seconds(1, 1);
	ck_assert_uint_eq(leader.n_hosts, 0);
}
END_TEST

START_TEST(test_only_the_time_of_one_leader_counts)
{
	pass_seconds(10, 1);
	ck_assert(absences_count(&leader, &r, 2, now_ms) && !is_gone(0));
	pass_seconds(100, 0);
	ck_assert(!is_gone(0));
	pass_seconds(10, 3);
	ck_assert(!is_gone(0));
	pass_seconds(1, 3);
	ck_assert(is_gone(0));
}
END_TEST

START_TEST(test_a_jump_of_the_clock_removes_no_host)
{
	now_ms = _i == 0 ? now_ms + DAY_MS : 0;
	pass_seconds(7, 1);
	ck_assert(!is_gone(0));
	pass_seconds(3, 1);
	ck_assert(is_gone(0));
}
END_TEST

START_TEST(test_a_follower_reports_each_contact_once)
{
	struct absences follower = {0};
	struct buf report = {0};

	ck_assert(absences_count(&follower, &r, 0, now_ms));
	absences_note_contact(&follower, "2");
	pass_seconds(10, 1);
	ck_assert(absences_count(&follower, &r, 0, now_ms));
	absences_put_report(&follower, &report);
	absences_put_report(&follower, &report);
	ck_assert_uint_eq(report.len, 8);
	absences_take_report(&leader, report.data, report.len - 1);
	ck_assert(is_gone(1));
	absences_take_report(&leader, report.data, report.len);
	ck_assert(is_gone(0) && !is_gone(1));
	buf_free(&report);
	absences_free(&follower);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("absences");
	TCase *t = tcase_create("absences");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_a_host_is_gone_after_its_whole_time_without_contact);
	tcase_add_test(t, test_only_the_time_of_one_leader_counts);
	tcase_add_loop_test(t, test_a_jump_of_the_clock_removes_no_host, 0, 2);
	tcase_add_test(t, test_a_follower_reports_each_contact_once);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
