/* Tests that names in messages and logs cannot send commands to a terminal. */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/log.h"
#include "../../src/base/text.h"

static const char name[] = "\x1b[2J\n\xc2\x9b\xff \xc3\xbc\\";

START_TEST(test_a_message_keeps_only_its_own_newlines)
{
	char *text = NULL;
	size_t len;
	FILE *f = open_memstream(&text, &len);

	text_print(f, "\n%s: %d %%\n\nsee %.*s\n", name, 7, 5, name);
	ck_assert_int_eq(fclose(f), 0);
	ck_assert_str_eq(text, "\n\\x1b[2J\\n\\xc2\\x9b\\xff \xc3\xbc\\: 7 %\n\nsee \\x1b[2J\\n\n");
	free(text);
}
END_TEST

static char logged[2000];

static void keep_logged(enum log_level, const char *text)
{
	(void)snprintf(logged, sizeof(logged), "%s", text);
}

START_TEST(test_a_log_line_has_no_control_characters)
{
	char escapes[1000] = "";

	log_set_tap(keep_logged);
	log_info("file %s", name);
	ck_assert_str_eq(logged, "file \\x1b[2J \\xc2\\x9b\\xff \xc3\xbc\\");
	memset(escapes, '\x1b', sizeof(escapes) - 1);
	log_info("%s", escapes);
	ck_assert_uint_gt(strlen(logged), 1000);
	ck_assert(text_is_printable(logged));
	ck_assert(!text_is_printable(escapes));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("messages");
	TCase *t = tcase_create("messages");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_test(t, test_a_message_keeps_only_its_own_newlines);
	tcase_add_test(t, test_a_log_line_has_no_control_characters);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
