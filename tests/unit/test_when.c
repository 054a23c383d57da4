/* The texts that name a point of the history. */
#include <check.h>
#include <stdlib.h>
#include <time.h>
#include "../../src/model/when.h"

#define NS    1000000000ull
#define NOW_S 1798279200ull /* 2026-12-26T10:00:00Z */

static bool parse(const char *text, struct when *w)
{
	return when_parse(fs_str_of(text), (int64_t)(NOW_S * NS), w);
}

START_TEST(test_dates_are_local_unless_they_end_with_z)
{
	static const struct {
		const char *text;
		uint64_t seconds;
	} dates[] = {
	        {"yesterday", NOW_S - 86400},       {"90s-ago", NOW_S - 90},
	        {"2w-ago", NOW_S - 14 * 86400ull},  {"9999999999w-ago", 0},
	        {"2026-12-26T10:00Z", NOW_S},       {"2026-12-26T11:00", NOW_S},
	        {"2026-12-26 11:00:07", NOW_S + 7}, {"2026-12-26", NOW_S - 11 * 3600ull},
	        {"2026-07-01T12:00", 1782900000}, /* summer time */
	        {"12-26 11:00:00", NOW_S},          {"12-31 11:00", NOW_S - 360 * 86400ull},
	        {"02-29 00:00Z", 1709164800},       {"1969-01-01", 0},
	};
	struct when w;

	ck_assert_int_eq(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
	tzset();
	for (size_t i = 0; i < sizeof(dates) / sizeof(dates[0]); i++)
		ck_assert_msg(parse(dates[i].text, &w) && w.by == PAST_BY_DATE &&
		                      w.value == dates[i].seconds * NS,
		              "%s", dates[i].text);
	ck_assert(parse("2026-12-26T10:00:00Z", &w));
	ck_assert_uint_eq(when_find_op(&w).past.from, NOW_S * NS + NS - 1);
	ck_assert(parse("9999-01-01", &w) && w.value > NOW_S * NS && w.value <= INT64_MAX);
}
END_TEST

START_TEST(test_a_text_has_one_meaning_or_none)
{
	static const char *const wrong[] = {"",
	                                    "2h",
	                                    "-5",
	                                    "1207x",
	                                    "2y-ago",
	                                    "12-24",
	                                    "today",
	                                    "a/b",
	                                    ".hidden",
	                                    "2026-02-30",
	                                    "2026-13-01",
	                                    "2026-12-24T24:00",
	                                    "2026-12-24T18:00:60",
	                                    "2026-12-24T18",
	                                    "2026-12-24ZZ",
	                                    "99999999999999999999"};
	struct when w;

	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		ck_assert_msg(!parse(wrong[i], &w), "%s", wrong[i]);
	ck_assert(parse("v1.2_old-x", &w) && w.by == PAST_BY_NAME && w.name.len == 10);
	ck_assert(parse("now", &w) && w.by == PAST_BY_INDEX && w.value == PAST_NOW);
	ck_assert(!when_is_name(FS_STR("now")) && !when_is_name(FS_STR("2h-ago")));
	ck_assert(parse("1207", &w) && w.by == PAST_BY_INDEX && w.value == 1207);
	ck_assert(when_is_exact(&w, &(struct past_point){.until_index = 1208}));
	ck_assert(!when_is_exact(&w, &(struct past_point){.until_index = 1207}));
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("when");
	TCase *tc = tcase_create("when");
	SRunner *runner = srunner_create(suite);
	int failed;

	tcase_add_test(tc, test_dates_are_local_unless_they_end_with_z);
	tcase_add_test(tc, test_a_text_has_one_meaning_or_none);
	suite_add_tcase(suite, tc);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed != 0;
}
