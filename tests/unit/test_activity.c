/* Tests the counting and merging behind `raftctl top`. */
#include <stdio.h>
#include <string.h>
#include "../../src/activity/summary.h"
#include "../../src/activity/tally.h"
#include "store_kit.h"

#define COUNTS(column, n) (&(struct activity_counts){.of[column] = (n)})
#define START_MS          1000u

static const struct activity_program cat = {.name = "cat", .pid = 7},
                                     tee = {.name = "tee", .pid = 8};

static struct tally *begin_tally(void)
{
	struct tally *t = NULL;

	ck_assert(!tally_renew(&t, START_MS));
	return t;
}

static void add_to_name(struct tally *t, const struct activity_program *p, const char *name,
                        const struct activity_counts *counts)
{
	tally_add(t, p, &(struct activity_file){.name = fs_str_of(name)}, counts);
}

/* End the period, and append its sample as that of the mount `id` on `host`. */
static void put_sample(struct buf *samples, struct tally *t, uint64_t id, const char *host,
                       uint32_t rows_max)
{
	struct activity_sample s;

	tally_end_period(t, START_MS + ACTIVITY_PERIOD_MS, rows_max);
	s = tally_sample(t);
	s.id = id;
	s.is_mount = true;
	(void)snprintf(s.host, sizeof(s.host), "%s", host);
	fields_put_item(samples, &activity_sample_fields, &s);
	tally_free(&t);
}

static void add_report(struct summary *s, const struct buf *samples, struct buf *report)
{
	fields_put(report, &activity_report_fields,
	           &(struct activity_report){.samples = samples->data,
	                                     .samples_len = (uint32_t)samples->len});
	ck_assert(summary_add_report(s, "node", report->data, report->len));
}

static void check_row(const struct summary_row *row, const char *program, const char *file,
                      enum activity_column column, uint64_t per_second)
{
	ck_assert_str_eq(row->program.name, program);
	ck_assert_uint_eq(row->file.name.len, strlen(file));
	ck_assert_mem_eq(row->file.name.p, file, strlen(file));
	ck_assert_uint_eq(row->rates.of[column], per_second * SUMMARY_RATE_S);
}

START_TEST(test_a_busy_file_is_found_among_many_more_than_the_table_holds)
{
	struct tally *t = begin_tally();
	struct buf samples = {0}, report = {0};
	struct summary s = {0};
	char name[32];

	for (unsigned i = 0; i < 20 * TALLY_ROWS_MAX; i++) {
		(void)snprintf(name, sizeof(name), "file%u", i);
		add_to_name(t, &cat, name, COUNTS(ACTIVITY_READS, 1));
		if (i >= 10 * TALLY_ROWS_MAX && i % 64 == 0)
			add_to_name(t, &cat, "busy", COUNTS(ACTIVITY_READS, 1));
	}
	put_sample(&samples, t, 1, "a", 10);
	add_report(&s, &samples, &report);
	summary_make(&s, SUMMARY_BY_RANK);
	ck_assert_uint_eq(s.files.n, 9);
	check_row(&s.files.at[0], "cat", "busy", ACTIVITY_READS, 10 * TALLY_ROWS_MAX / 64 / 2);
	check_row(&s.programs.at[0], "cat", "busy", ACTIVITY_READS,
	          10 * TALLY_ROWS_MAX + 10 * TALLY_ROWS_MAX / 64 / 2);
	summary_free(&s);
	buf_free(&samples);
	buf_free(&report);
}
END_TEST

START_TEST(test_a_slow_writer_is_not_hidden_by_many_fast_readers)
{
	struct tally *t = begin_tally();
	struct buf samples = {0}, report = {0};
	struct summary s = {0};

	for (uint32_t pid = 100; pid < 200; pid++)
		add_to_name(t, &(struct activity_program){.name = "reader", .pid = pid}, "config",
		            COUNTS(ACTIVITY_READS, 50000));
	add_to_name(t, &tee, "log", COUNTS(ACTIVITY_COMMITS, 10));
	put_sample(&samples, t, 1, "a", 6);
	add_report(&s, &samples, &report);
	summary_make(&s, SUMMARY_BY_RANK);
	check_row(&s.programs.at[0], "tee", "log", ACTIVITY_COMMITS, 5);
	ck_assert_uint_eq(s.total.of[ACTIVITY_READS], 100ull * 25000 * SUMMARY_RATE_S);
	summary_make(&s, SUMMARY_BY_READS);
	ck_assert_str_eq(s.programs.at[0].program.name, "reader");
	summary_free(&s);
	buf_free(&samples);
	buf_free(&report);
}
END_TEST

START_TEST(test_a_mount_counts_once_however_many_nodes_report_it)
{
	struct buf samples[2] = {0}, reports[2] = {0};
	struct summary s = {0};

	fields_put_item(&samples[0], &activity_sample_fields,
	                &(struct activity_sample){2, "b", .is_mount = true, .is_missing = true});
	for (size_t node = 0; node < 2; node++) {
		struct tally *a = begin_tally();

		add_to_name(a, &cat, "config", COUNTS(ACTIVITY_READS, 200));
		put_sample(&samples[node], a, 1, "a", 10);
	}
	{
		struct tally *b = begin_tally();

		add_to_name(b, &tee, "config", COUNTS(ACTIVITY_READS, 600));
		put_sample(&samples[1], b, 2, "b", 10);
	}
	add_report(&s, &samples[0], &reports[0]);
	summary_make(&s, SUMMARY_BY_RANK);
	ck_assert_str_eq((const char *)s.silent.data, "b");
	add_report(&s, &samples[1], &reports[1]);
	summary_make(&s, SUMMARY_BY_RANK);
	ck_assert(s.n_mounts == 2 && s.silent.len == 0 && s.files.n == 1 && s.programs.n == 2);
	check_row(&s.files.at[0], "tee", "config", ACTIVITY_READS, 400);
	ck_assert_str_eq(s.files.at[0].program.host, "b");
	summary_free(&s);
	for (size_t node = 0; node < 2; node++) {
		buf_free(&samples[node]);
		buf_free(&reports[node]);
	}
}
END_TEST

START_TEST(test_a_tally_ends_when_nobody_asks)
{
	struct tally *t = begin_tally();
	const uint64_t asked_ms = START_MS + TALLY_PERIOD_MS_MIN;

	ck_assert(!tally_renew(&t, asked_ms - 1));
	ck_assert(tally_renew(&t, asked_ms));
	ck_assert_uint_eq(tally_waited_ms(t, 0, asked_ms), TALLY_PERIOD_MS_MIN);
	tally_end_period(t, asked_ms, 1);
	ck_assert_uint_eq(tally_waited_ms(t, 0, asked_ms + 5), 5);
	ck_assert(tally_is_wanted(&t, asked_ms + TALLY_LIFE_MS));
	ck_assert(!tally_is_wanted(&t, asked_ms + TALLY_LIFE_MS + 1));
	ck_assert_ptr_null(t);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("activity");
	TCase *tc = tcase_create("top");

	tcase_add_test(tc, test_a_busy_file_is_found_among_many_more_than_the_table_holds);
	tcase_add_test(tc, test_a_slow_writer_is_not_hidden_by_many_fast_readers);
	tcase_add_test(tc, test_a_mount_counts_once_however_many_nodes_report_it);
	tcase_add_test(tc, test_a_tally_ends_when_nobody_asks);
	suite_add_tcase(suite, tc);
	return kit_run(suite);
}
