/* Tests how raftctl fits text and tables into a terminal. */
#include <check.h>
#include <string.h>
#include "../../src/raftctl/core/layout.h"

#define RED(text) "\033[31m" text "\033[0m"

static struct buf out;

static void free_output(void)
{
	buf_free(&out);
}

static const char *clip(const char *text, size_t width)
{
	buf_clear(&out);
	layout_put_clipped(&out, text, width);
	return (const char *)out.data;
}

static const char *wrap(const char *text, size_t width)
{
	buf_clear(&out);
	layout_put_wrapped(&out, "> ", "| ", text, width);
	return (const char *)out.data;
}

static const char *tabulate(const char *cells, size_t width)
{
	static const struct column columns[] = {{"HOST", COLUMN_NAME, false},
	                                        {"LAG", COLUMN_NUMBER, false},
	                                        {"VERSION", COLUMN_WORD, true},
	                                        {"NOTE", COLUMN_TEXT, false},
	                                        {0}};

	buf_clear(&out);
	layout_put_table(&out, &(struct terminal){.columns = width}, columns, cells);
	return (const char *)out.data;
}

START_TEST(test_width_counts_columns_of_the_screen)
{
	ck_assert_uint_eq(layout_width("größe"), 5);
	ck_assert_uint_eq(layout_width("東京🙂"), 6);
	ck_assert_uint_eq(layout_width("e\xcc\x81"), 1);
	ck_assert_uint_eq(layout_width(RED("down")), 4);
	ck_assert_uint_eq(layout_width("\x80\xff"), 2);
}
END_TEST

START_TEST(test_clipping_keeps_both_ends_and_leaves_a_mark)
{
	ck_assert_str_eq(clip("web-01", 6), "web-01");
	ck_assert_str_eq(clip("web-production-01", 9), "web...-01");
	ck_assert_str_eq(clip("東京東京東京大阪", 10), "東...大阪");
	ck_assert_str_eq(clip("abcde\xcc\x81"
	                      "fghij",
	                      7),
	                 "ab...ij");
	ck_assert_str_eq(clip("a" RED("bcdefgh") "ij", 7), "a" RED("b...") "ij");
	for (size_t width = 0; width < 20; width++)
		ck_assert_uint_le(layout_width(clip("a東京b東京🙂c東京", width)), width);
}
END_TEST

START_TEST(test_lines_break_at_spaces_or_inside_a_long_word)
{
	ck_assert_str_eq(wrap("", 12), "> \n");
	ck_assert_str_eq(wrap("one  two three four", 12), "> one  two\n| three four\n");
	ck_assert_str_eq(wrap("東京東京東京", 11), "> 東京東京\n| 東京\n");
	ck_assert_str_eq(wrap("123456789\\;x", 12), "> 123456789\n| \\;x\n");
	ck_assert_str_eq(wrap(RED("cut off") " now", 6),
	                 "> " RED("cut") "\n| " RED("off") "\n| now\n");
}
END_TEST

START_TEST(test_a_command_stays_on_one_line)
{
	ck_assert_str_eq(wrap("To see it, run: raftctl rollout status nginx. Then wait", 26),
	                 "> To see it, run:\n| raftctl rollout status nginx.\n| Then wait\n");
	ck_assert_str_eq(wrap("see also 'raftctl history', please", 22),
	                 "> see also\n| 'raftctl history',\n| please\n");
}
END_TEST

START_TEST(test_a_table_omits_optional_columns_and_then_shortens_cells)
{
	const char *cells = "東京\t5\t1.2.0\tok\n"
	                    "web-production-01\t1200\t1.2.0\tthe disk is nearly full\n"
	                    "db\tdoes not answer at its address\n";

	ck_assert_str_eq(tabulate(cells, 80),
	                 "HOST                LAG  VERSION  NOTE\n"
	                 "東京                  5  1.2.0    ok\n"
	                 "web-production-01  1200  1.2.0    the disk is nearly full\n"
	                 "db                 does not answer at its address\n");
	ck_assert_str_eq(tabulate(cells, 32), "HOST           LAG  NOTE\n"
	                                      "東京             5  ok\n"
	                                      "web-...on-01  1200  the disk is\n"
	                                      "                    nearly full\n"
	                                      "db            does not answer at\n"
	                                      "              its address\n");
}
END_TEST

int main(void)
{
	Suite *s = suite_create("raftctl_layout");
	TCase *tc = tcase_create("layout");
	SRunner *r = srunner_create(s);
	int failed;

	suite_add_tcase(s, tc);
	tcase_add_checked_fixture(tc, NULL, free_output);
	tcase_add_test(tc, test_width_counts_columns_of_the_screen);
	tcase_add_test(tc, test_clipping_keeps_both_ends_and_leaves_a_mark);
	tcase_add_test(tc, test_lines_break_at_spaces_or_inside_a_long_word);
	tcase_add_test(tc, test_a_command_stays_on_one_line);
	tcase_add_test(tc, test_a_table_omits_optional_columns_and_then_shortens_cells);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
