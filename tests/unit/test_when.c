/* Tests the parsing of texts such as "2h-ago" that name a moment in the history. */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include "../../src/model/when.h"

#define NS    1000000000ull
#define NOW_S 1798279200ull /* 2026-12-26T10:00:00Z */

static bool parse(const char *text, struct when *w)
{
	return when_parse(fs_str_of(text), (int64_t)(NOW_S * NS), w);
}

static void set_zone(const char *zone)
{
	ck_assert_int_eq(setenv("TZ", zone, 1), 0);
	tzset();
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
	        {"2026-07-01T12:00", 1782900000}, /* a date in daylight saving time */
	        {"12-26 11:00:00", NOW_S},          {"12-31 11:00", NOW_S - 360 * 86400ull},
	        {"02-29 00:00Z", 1709164800},       {"1969-01-01", 0},
	};
	struct when w;

	set_zone("CET-1CEST,M3.5.0,M10.5.0/3");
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
	                                    "2x-ago",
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

START_TEST(test_the_outputs_of_date_are_times)
{
	static const char *const now[] = {"2026-12-26T11:00:00+01:00",
	                                  "2026-12-26T11:00+01:00",
	                                  "2026-12-26T11+01:00",
	                                  "2026-12-26 05:00:00-05:00",
	                                  "2026-12-26T15:30:00+0530",
	                                  "2026-12-26 11:00:00 +0100",
	                                  "2026-12-26 11:00:00+01",
	                                  "2026-12-26 10:00:00 UTC",
	                                  "2026-12-26t10:00:00z",
	                                  "12-26 11:00:00+01:00",
	                                  "2026-12-26T10:00:08+00:00:08",
	                                  "@1798279200",
	                                  "0 seconds ago"};
	static const char *const wrong[] = {"2026-12-24-10:00",
	                                    "2026-12-24T18:00+1",
	                                    "2026-12-24T18:00+01:",
	                                    "2026-12-24T18:00+24:00",
	                                    "2026-12-24T18:00+01:60",
	                                    "2026-12-24T18:00 CET",
	                                    "2026-12-24T18:00:00.",
	                                    "2026-12-24T18:00.5",
	                                    "2026-12-24T18:00 ",
	                                    "2026-12-24T18-30",
	                                    "@",
	                                    "@1798279200000",
	                                    "@5s"};
	struct when w;

	set_zone("EST5EDT,M3.2.0,M11.1.0");
	for (size_t i = 0; i < sizeof(now) / sizeof(now[0]); i++)
		ck_assert_msg(parse(now[i], &w) && w.value == NOW_S * NS && !w.is_future, "%s",
		              now[i]);
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		ck_assert_msg(!parse(wrong[i], &w), "%s", wrong[i]);
	ck_assert(parse("2026-12-26T11:00:00,123456789+01:00", &w));
	ck_assert_uint_eq(when_find_op(&w).past.from, NOW_S * NS + 123456789);
	ck_assert(parse("@1798279200.5", &w) && w.value == NOW_S * NS + NS / 2);
	ck_assert(parse("1y-ago", &w) && w.value == (NOW_S - 365 * 86400ull) * NS);
}
END_TEST

START_TEST(test_a_time_is_ahead_only_if_no_change_is_as_late)
{
	const int64_t date_ns = (int64_t)((NOW_S + 60) * NS);
	struct when w;

	ck_assert(parse("2026-12-26T10:01:00Z", &w) && w.is_future);
	ck_assert(when_is_ahead(&w, &(struct past_point){.stamp.date_ns = date_ns - 1}));
	ck_assert(!when_is_ahead(&w, &(struct past_point){.stamp.date_ns = date_ns}));
	ck_assert(!when_is_ahead(&w, &(struct past_point){.until_index = 7}));
}
END_TEST

static void expect_clock_change(const char *text, const char *message)
{
	struct rfs_err why = {0};
	struct when w;

	ck_assert_msg(!parse(text, &w), "%s", text);
	ck_assert(when_explain_local_time(fs_str_of(text), (int64_t)(NOW_S * NS), &why));
	ck_assert_msg(strstr(why.msg, message) != NULL, "%s", why.msg);
}

START_TEST(test_a_repeated_or_skipped_time_needs_an_offset)
{
	struct when w;

	set_zone("CET-1CEST,M3.5.0,M10.5.0/3");
	expect_clock_change("2026-10-25T02:30",
	                    "2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00");
	expect_clock_change("10-25 02:00:00", "occurs twice");
	expect_clock_change("2026-03-29T02:59:59", "does not exist");
	ck_assert(parse("2026-10-25T01:59:59", &w) && parse("2026-10-25T03:00", &w));
	ck_assert(parse("2026-03-29T01:59:59", &w) && parse("2026-03-29T03:00", &w));
	set_zone("CST5CDT,M3.2.0/0,M11.1.0/1"); /* Havana changes its clocks at midnight */
	expect_clock_change("2026-11-01T00:00", "00:00:00-04:00 or 2026-11-01T00:00:00-05:00");
	ck_assert(parse("2026-11-01", &w) && w.value == 1793505600 * NS); /* 04:00Z */
	ck_assert(parse("2026-03-08", &w) && w.value == 1772946000 * NS); /* 05:00Z */
}
END_TEST

START_TEST(test_every_printed_time_is_read_back)
{
	static const char *const zones[] = {"CET-1CEST,M3.5.0,M10.5.0/3",
	                                    "NST3:30NDT,M3.2.0,M11.1.0",
	                                    "AAA-10:30BBB-11,M10.1.0,M4.1.0"};
	char text[WHEN_TEXT_BYTES];
	struct when w;

	set_zone(zones[_i]);
	for (uint64_t s = NOW_S - 300 * 86400ull; s < NOW_S; s += 1799)
		if (!parse(when_format_local((int64_t)(s * NS), text), &w) || w.value != s * NS ||
		    !parse(text + strlen("2026-"), &w) || w.value != s * NS)
			ck_abort_msg("%s", text);
	ck_assert_uint_eq(strlen(text), strlen("2026-12-24 18:03:11"));
}
END_TEST

START_TEST(test_durations_have_units_and_fractions)
{
	static const struct {
		const char *text;
		uint64_t ms;
	} good[] = {{"30", 30000},
	            {"0.001", 1},
	            {"1.1", 1100},
	            {".5", 500},
	            {"1e2", 100000},
	            {"0.0001", 1},
	            {"500ms", 500},
	            {"30s", 30000},
	            {"6m", 360000},
	            {"1.5h", 5400000},
	            {"1h30m", 5400000},
	            {"1 hour 5 mins", 3900000},
	            {"0.1d", 8640000},
	            {"6mo", 180 * 86400000ull},
	            {"6 months", 180 * 86400000ull},
	            {"1y", 365 * 86400000ull}};
	static const char *const wrong[] = {
	        "",     "0",    "-1",  "-1s", "nan",  "inf",    "s",  "6M",
	        "1h30", "1,5h", "1.h", "5ss", "5mss", "2h-ago", "2y", "999999999999999y"};
	char text[WHEN_TEXT_BYTES];
	uint64_t n;

	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
		ck_assert_msg(when_parse_ms(good[i].text, 1, 365 * 86400000ull, &n) &&
		                      n == good[i].ms,
		              "%s", good[i].text);
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		ck_assert_msg(!when_parse_ms(wrong[i], 1, 365 * 86400000ull, &n), "%s", wrong[i]);
	ck_assert(when_parse_duration(FS_STR("1.5m"), &n) && n == 90);
	ck_assert(!when_parse_duration(FS_STR("90"), &n) &&
	          !when_parse_duration(FS_STR("1.5s"), &n));
	ck_assert_str_eq(when_format_duration(360, text), "6 minutes");
	ck_assert_str_eq(when_format_duration(86400, text), "1 day");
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
	tcase_add_test(tc, test_the_outputs_of_date_are_times);
	tcase_add_test(tc, test_a_time_is_ahead_only_if_no_change_is_as_late);
	tcase_add_test(tc, test_a_repeated_or_skipped_time_needs_an_offset);
	tcase_add_loop_test(tc, test_every_printed_time_is_read_back, 0, 3);
	tcase_add_test(tc, test_durations_have_units_and_fractions);
	suite_add_tcase(suite, tc);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed != 0;
}
