/* Tests how a node and the expiry of its backups cope with a system clock that is behind. */
#include <check.h>
#include "../../src/backup/backup_dir.h"
#include "../../src/roster/known_date.h"

#define SAVED_S 1800000000
#define OLD_S   (SAVED_S - 86400)
#define UP_MS   5000000u

START_TEST(test_an_old_clock_is_accepted_only_after_the_wait_of_a_boot)
{
	struct known_date d = {.date_s = SAVED_S};

	ck_assert_int_eq(known_date_update(&d, OLD_S, UP_MS), SAVED_S);
	ck_assert_int_eq(known_date_update(&d, OLD_S + 599, UP_MS + 599000), SAVED_S + 599);
	ck_assert_int_eq(known_date_update(&d, OLD_S + 600, UP_MS + 600000), OLD_S + 600);
}
END_TEST

START_TEST(test_1970_is_never_accepted)
{
	struct known_date d = {.date_s = SAVED_S};

	ck_assert_int_eq(known_date_update(&d, 0, UP_MS), SAVED_S);
	ck_assert_int_eq(known_date_update(&d, 9000, UP_MS + 9000000), SAVED_S + 9000);
}
END_TEST

START_TEST(test_a_node_that_doubts_its_clock_takes_the_date_of_one_peer)
{
	struct known_date d = {.date_s = OLD_S};

	ck_assert_int_eq(known_date_update(&d, 0, UP_MS), OLD_S);
	ck_assert_int_eq(known_date_of_clock(&d), OLD_S);
	ck_assert_int_eq(known_date_update(&d, OLD_S - 86400, UP_MS), OLD_S);
	ck_assert_int_eq(known_date_of_clock(&d), 0);
	known_date_hear(&d, 2, SAVED_S, UP_MS);
	known_date_hear(&d, 2, 0, UP_MS);
	known_date_hear(&d, 3, INT64_MAX, UP_MS);
	ck_assert_int_eq(known_date_update(&d, 9000, UP_MS + 9000000), SAVED_S + 9000);
}
END_TEST

START_TEST(test_a_plausible_clock_yields_only_to_a_majority)
{
	struct known_date d = {.date_s = OLD_S};

	known_date_hear(&d, 2, SAVED_S + 5000, UP_MS);
	known_date_hear(&d, 2, SAVED_S + 5000, UP_MS);
	ck_assert_int_eq(known_date_update(&d, OLD_S, UP_MS), OLD_S);
	known_date_hear(&d, 3, SAVED_S, UP_MS);
	ck_assert_int_eq(known_date_update(&d, OLD_S + 1, UP_MS + 1000), SAVED_S + 1);
	ck_assert_int_eq(known_date_of_clock(&d), OLD_S + 1);
	known_date_hear(&d, 3, OLD_S, UP_MS + 1000);
	ck_assert_int_eq(known_date_update(&d, OLD_S + 11, UP_MS + 11000), OLD_S + 11);
}
END_TEST

START_TEST(test_a_told_date_steps_back_only_if_it_stays_behind)
{
	struct known_date d = {0};

	known_date_hear(&d, 2, SAVED_S, UP_MS);
	known_date_hear(&d, 2, OLD_S, UP_MS);
	ck_assert_int_eq(known_date_update(&d, 0, UP_MS), SAVED_S);
	known_date_hear(&d, 2, OLD_S + 9, UP_MS + 9000);
	ck_assert_int_eq(known_date_update(&d, 9, UP_MS + 9000), SAVED_S + 9);
	ck_assert_int_eq(known_date_update(&d, 10, UP_MS + KNOWN_DATE_STEP_MS), OLD_S + 10);
}
END_TEST

START_TEST(test_the_newest_backups_stay_although_they_seem_to_be_from_the_future)
{
	struct backup_name names[] = {{.text = "2"},
	                              {.text = "1"},
	                              {.text = "5", .is_future = true},
	                              {.text = "4", .is_future = true},
	                              {.text = "3", .is_future = true}};
	struct backup_list list = {.at = names, .n = 5};

	backup_list_select_expired(&list, &(struct backup_name){.text = "2"}, 2);
	ck_assert_uint_eq(list.n, 1);
	ck_assert_str_eq(list.at[0].text, "3");
}
END_TEST

int main(void)
{
	Suite *s = suite_create("known_date");
	TCase *t = tcase_create("all");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_test(t, test_an_old_clock_is_accepted_only_after_the_wait_of_a_boot);
	tcase_add_test(t, test_1970_is_never_accepted);
	tcase_add_test(t, test_a_node_that_doubts_its_clock_takes_the_date_of_one_peer);
	tcase_add_test(t, test_a_plausible_clock_yields_only_to_a_majority);
	tcase_add_test(t, test_a_told_date_steps_back_only_if_it_stays_behind);
	tcase_add_test(t, test_the_newest_backups_stay_although_they_seem_to_be_from_the_future);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
