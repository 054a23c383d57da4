/* Tests the text formats of a host's sync report and of a shortlist. Both are read from disks and from other hosts. */
#include <check.h>
#include <string.h>
#include "../../src/base/text.h"
#include "../../src/model/past.h"
#include "../../src/sync/report.h"
#include "../../src/sync/shortlist.h"

/* Hosts of later releases must still read this. */
static const char stored[] =
        "raftfs sync report\ninstance 18446744073709551615\nturns 2\ncommands 3\n"
        "good 5 6 7\ngood_copy 8\nsettled 9 10 11\nsettled_copy 12\nhas_erased 1\n"
        "testing 13 14 15\ntest_index 16\ntest_session 17\n"
        "failure 19 20 the check has ended with 1\nproblem no room\nend\n";

START_TEST(test_a_stored_report_is_read_whole)
{
	struct sync_report r;
	struct buf again = {0};

	ck_assert(sync_report_parse(FS_STR(stored), &r));
	ck_assert(r.instance == UINT64_MAX && r.good.id == 5 && r.good.number == 6 &&
	          r.good.seen == 7);
	ck_assert_str_eq(sync_report_failure(&r, 19)->message, "the check has ended with 1");
	sync_report_put(&again, &r);
	ck_assert_int_eq(fs_str_cmp(fs_str_of_buf(&again), FS_STR(stored)), 0);
	buf_free(&again);
}
END_TEST

START_TEST(test_a_cut_or_damaged_report_is_refused)
{
	struct sync_report r;

	for (uint32_t len = 0; len < sizeof(stored) - 1; len++)
		ck_assert(!sync_report_parse((struct fs_str){stored, len}, &r));
	ck_assert(!sync_report_parse(FS_STR("raftfs sync report\ngood 1 2\nend\n"), &r));
	ck_assert_uint_eq(r.good.id, 0);
	ck_assert(!sync_report_parse(
	        FS_STR("raftfs sync report\nturns 18446744073709551616\nend\n"), &r));
	ck_assert(!sync_report_parse(FS_STR("raftfs sync report\n\0\nend\n"), &r));
	ck_assert(sync_report_parse(FS_STR("raftfs sync report\nlater x\nend\n"), &r));
}
END_TEST

START_TEST(test_long_messages_fit_and_add_no_lines)
{
	char message[2 * SYNC_MESSAGE_BYTES] = "xy\nturns 7\n";
	struct sync_report r = {0};
	struct buf text = {0};

	for (size_t at = strlen(message); at + sizeof("ü") < sizeof(message); at += strlen("ü"))
		memcpy(message + at, "ü", sizeof("ü"));
	for (uint64_t id = 1; id <= SYNC_FAILURES_MAX + 1; id++)
		sync_report_add_failure(&r, id, UINT64_MAX, message);
	sync_set_message(r.problem, message);
	sync_report_put(&text, &r);
	ck_assert(text_is_utf8(text.data, text.len));
	ck_assert(sync_report_parse(fs_str_of_buf(&text), &r));
	ck_assert(r.turns == 0 && r.n_failures == SYNC_FAILURES_MAX && r.failures[0].id == 2);
	ck_assert_str_eq(r.problem + strlen(r.problem) - 3, "...");
	buf_free(&text);
}
END_TEST

START_TEST(test_a_symptom_that_an_old_report_repeats_is_no_problem)
{
	struct sync_report r = {
	        .health = SYNC_BROKEN, .symptom = "ssh has failed", .problem = "ssh has failed"};
	struct buf text = {0};

	sync_report_put(&text, &r);
	ck_assert(sync_report_parse(fs_str_of_buf(&text), &r));
	ck_assert(r.health == SYNC_BROKEN && r.problem[0] == '\0' && r.symptom[0] == 's');
	buf_free(&text);
}
END_TEST

START_TEST(test_a_damaged_shortlist_means_the_whole_board)
{
	static const char *const texts[] = {
	        "", "x\n", "9 1 2", "9 1 2\n+ a", "9 1 2\n+ ../a\n", "9 1 2\n+ \n", "9 1 2\n? a\n"};
	struct sync_shortlist l = {0};

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		sync_shortlist_update(&l, &(struct fs_attr){.ino = 5}, fs_str_of(texts[i]));
		ck_assert_msg(l.running == 0, "%s", texts[i]);
	}
	sync_shortlist_free(&l);
}
END_TEST

START_TEST(test_needed_hosts_outlive_a_deleted_shortlist_but_not_a_rewritten_one)
{
	struct sync_shortlist l = {0};

	sync_shortlist_update(&l, &(struct fs_attr){.ino = 5}, FS_STR("9 1 2\n+ a\n+ b\n"));
	sync_shortlist_update(&l, &(struct fs_attr){.ino = 5}, FS_STR("9 1 2\n+ b\n- c\n"));
	ck_assert(l.running == 9 && l.n == 2 && !l.is_amended);
	sync_shortlist_update(&l, &(struct fs_attr){0}, FS_STR(""));
	sync_shortlist_update(&l, &(struct fs_attr){.ino = 6}, FS_STR("0 0 0\n"));
	ck_assert(l.n == 1 && l.is_amended && strcmp(l.at[0].name, "b") == 0);
	sync_shortlist_free(&l);
}
END_TEST

/* The nodes of all releases name the author of a report in these forms. */
START_TEST(test_the_author_of_a_report_is_the_host_without_the_uid)
{
	ck_assert(fs_str_cmp(past_get_author(FS_STR("web1 (uid 1000)")), FS_STR("web1")) == 0);
	ck_assert(fs_str_cmp(past_get_author(FS_STR("node/3")), FS_STR("node/3")) == 0);
	ck_assert(fs_str_cmp(past_get_author(FS_STR("(uid 0)")), FS_STR("(uid 0)")) == 0);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("sync_report");
	TCase *tc = tcase_create("sync_report");
	SRunner *runner = srunner_create(suite);
	int failed;

	tcase_add_test(tc, test_a_stored_report_is_read_whole);
	tcase_add_test(tc, test_a_cut_or_damaged_report_is_refused);
	tcase_add_test(tc, test_long_messages_fit_and_add_no_lines);
	tcase_add_test(tc, test_a_symptom_that_an_old_report_repeats_is_no_problem);
	tcase_add_test(tc, test_a_damaged_shortlist_means_the_whole_board);
	tcase_add_test(tc, test_needed_hosts_outlive_a_deleted_shortlist_but_not_a_rewritten_one);
	tcase_add_test(tc, test_the_author_of_a_report_is_the_host_without_the_uid);
	suite_add_tcase(suite, tc);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed != 0;
}
