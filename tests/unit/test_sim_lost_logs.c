/* Tests which log the simulator remembers when a node loses its disk (watch_find_lost() in tests/sim/watch.h). A leader
 * may still count the entries of that log, so a wrong answer makes the simulator reject a correct commit. */
#include "store_kit.h"
#include "../sim/node.h"
#include "../sim/watch.h"

static const struct watch_entry empty_log = {.pos = {0, 0}};
static const struct watch_entry shorter_log = {.pos = {1, 1}, .before = &empty_log};
static const struct watch_entry longer_log = {.pos = {2, 1}, .before = &shorter_log};
/* A takeover or recovery begins a log that does not contain entry 0. */
static const struct watch_entry log_of_later_epoch = {.pos = {7, 4000001}};

static const struct watch_entry *lose_disk(const struct watch_entry *durable,
                                           const struct watch_entry *lost_before)
{
	return watch_find_lost(&(struct sim_seen){.durable = durable, .lost = lost_before});
}

START_TEST(test_the_longer_of_two_lost_logs_is_remembered)
{
	ck_assert_ptr_eq(lose_disk(&shorter_log, NULL), &shorter_log);
	ck_assert_ptr_eq(lose_disk(&shorter_log, &longer_log), &longer_log);
	ck_assert_ptr_eq(lose_disk(&longer_log, &shorter_log), &longer_log);
}
END_TEST

START_TEST(test_an_empty_disk_does_not_replace_the_lost_log_of_a_later_epoch)
{
	ck_assert_ptr_eq(lose_disk(&empty_log, &log_of_later_epoch), &log_of_later_epoch);
	ck_assert_ptr_eq(lose_disk(NULL, &log_of_later_epoch), &log_of_later_epoch);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("sim_lost_logs");
	TCase *t = tcase_create("sim_lost_logs");

	tcase_add_test(t, test_the_longer_of_two_lost_logs_is_remembered);
	tcase_add_test(t, test_an_empty_disk_does_not_replace_the_lost_log_of_a_later_epoch);
	suite_add_tcase(s, t);
	return kit_run(s);
}
