/* Tests the types of raftctl's options, and the tables of all commands. */
#include <check.h>
#include <string.h>
#include "../../src/raftctl/core/command.h"

#define REFUSED UINT64_MAX

static const struct ctl_option number = OPTION_NUMBER(OPT_COUNT, "N", 1, 500, ""),
                               amount = OPTION_AMOUNT(OPT_BYTES, "N", 1 << 16, 1ull << 40, ""),
                               time_ms = OPTION_TIME(OPT_WAIT, "TIME", 1, OPTION_DAY_MS, ""),
                               seconds = OPTION_SECONDS(OPT_TTL, "TIME", 10, 86400, ""),
                               period = OPTION_PERIOD(OPT_KEEP, "TIME", 1, 86400, ""),
                               days = OPTION_DAYS(OPT_DAYS, "N", 1, 400, "");

START_TEST(test_each_type_accepts_its_forms_within_its_range)
{
	static const struct {
		const struct ctl_option *option;
		const char *text;
		uint64_t value;
	} cases[] = {
	        {&number, "1", 1},           {&number, "500", 500},
	        {&number, "0", REFUSED},     {&number, "501", REFUSED},
	        {&number, "1K", REFUSED},    {&number, "", REFUSED},
	        {&amount, "64K", 65536},     {&amount, "1T", 1ull << 40},
	        {&amount, "64k", 65536},     {&amount, "1.5 GiB", 3u << 29},
	        {&amount, "2MB", 2u << 20},  {&amount, "70000B", 70000},
	        {&amount, "1Gi", 1u << 30},  {&amount, "70000.5", REFUSED},
	        {&amount, "1.G", REFUSED},   {&amount, "70000 ", REFUSED},
	        {&amount, "1GG", REFUSED},   {&amount, "1,5G", REFUSED},
	        {&amount, "63K", REFUSED},   {&time_ms, "1.5", 1500},
	        {&time_ms, "500ms", 500},    {&time_ms, "25h", REFUSED},
	        {&time_ms, "1e30", REFUSED}, {&time_ms, "nan", REFUSED},
	        {&seconds, "90", 90},        {&seconds, "2h", 7200},
	        {&seconds, "9", REFUSED},    {&period, "2h", 7200},
	        {&period, "90", REFUSED},    {&days, "30", 30},
	        {&days, "1y", 365},          {&days, "36h", REFUSED},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		uint64_t value = REFUSED;
		const bool is_accepted = option_parse(cases[i].option, cases[i].text, &value);

		ck_assert_msg(is_accepted == (cases[i].value != REFUSED) && value == cases[i].value,
		              "--%s %s", option_name(cases[i].option->id), cases[i].text);
	}
}
END_TEST

START_TEST(test_an_error_states_the_range)
{
	const struct option_rule rules[] = {option_describe(&number), option_describe(&amount),
	                                    option_describe(&time_ms)};

	ck_assert_str_eq(rules[0].text, "must be a whole number from 1 to 500");
	ck_assert_ptr_nonnull(strstr(rules[1].text, " from 64K to 1T"));
	ck_assert_ptr_nonnull(strstr(rules[2].text, " from 1 ms to 1 day"));
}
END_TEST

START_TEST(test_no_command_lists_an_option_twice)
{
	const struct ctl_command *c;

	for (size_t i = 0; (c = ctl_command_at(i)) != NULL; i++)
		for (const struct ctl_option *o = c->options; o != NULL && o->id != OPTIONS_END;
		     o++)
			ck_assert_msg(option_find(c->options, o->id) == o, "%s --%s", c->name,
			              option_name(o->id));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("raftctl_options");
	TCase *tc = tcase_create("options");
	SRunner *r = srunner_create(s);
	int failed;

	suite_add_tcase(s, tc);
	tcase_add_test(tc, test_each_type_accepts_its_forms_within_its_range);
	tcase_add_test(tc, test_an_error_states_the_range);
	tcase_add_test(tc, test_no_command_lists_an_option_twice);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
