/* Tests how raftctl's JSON output handles text that is not UTF-8. */
#include <check.h>
#include "../../src/raftctl/core/confirm.h"
#include "../../src/raftctl/core/json_text.h"
#include "../../src/raftctl/core/output.h"

static int print_bad_name(struct ctl *)
{
	ctl_json_print(json_pack("{s:s}", "name", "caf\xe9"));
	return CTL_DONE;
}

START_TEST(test_a_command_that_cannot_print_its_json_fails)
{
	static const struct ctl_command command = {
	        .name = "bad", .operands = "", .offline = true, .run = print_bad_name};
	static struct ctl ctl = {.args = {.command = &command, .json = true}};

	ctl_init(&ctl);
	ck_assert_int_eq(ctl_run(&ctl), CTL_NO);
	/* The failure is cleared, so it does not affect the next command in `raftctl shell`. */
	ck_assert(!ctl_json_take_failure());
}
END_TEST

START_TEST(test_a_message_is_escaped_only_if_it_is_not_utf8)
{
	json_t *good = ctl_json_message("\xc3\xa9\n", 3), *cut = ctl_json_message("caf\xc3", 4);

	ck_assert_str_eq(json_string_value(good), "\xc3\xa9\n");
	ck_assert_str_eq(json_string_value(cut), "caf\\xc3");
	json_decref(good);
	json_decref(cut);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("raftctl_json");
	TCase *t = tcase_create("text");
	SRunner *r;
	int failed;

	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_a_command_that_cannot_print_its_json_fails);
	tcase_add_test(t, test_a_message_is_escaped_only_if_it_is_not_utf8);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
