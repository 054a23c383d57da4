/* Tests which changes `raftctl log` joins into one line of its output. test_history_log.py tries real programs; these
 * tests cover the pauses, sessions and omitted versions that those cannot produce reliably. */
#include <check.h>
#include <stdlib.h>
#include "../../src/history/reading/groups.h"

#define MS 1000000ll

/* One change in the test's input. A path of one letter stands for a directory. `before` and `after` are the file's
 * sizes, or -1 if it does not exist. */
struct row {
	uint64_t from, index;
	/* Who made the change. A value below 100 is a client's session. A higher one is 100 * job + command: 203 is
	 * command 3 of job 2. */
	uint64_t session;
	/* A row can sum up several changes of the file after the log index `from`. `ms` is the time of the last one.
	 * begin_ms is the time of the first one, or 0 if there was only one. */
	int64_t begin_ms, ms;
	const char *path;
	int before, after;
	bool is_sampled;
};

static int note_group(const struct history_group *g, void *text)
{
	buf_printf(text, "%d", (int)g->stamp.index);
	for (size_t i = 0; i < g->n_lines; i++)
		buf_printf(text, " %s %s@%d", history_verb_name(g->lines[i].verb), g->lines[i].path,
		           (int)g->lines[i].from);
	buf_printf(text, ";");
	return 0;
}

static struct fs_attr attr_of(const char *path, int size)
{
	const size_t len = fs_str_of(path).len;

	return size < 0 ? (struct fs_attr){0}
	                : (struct fs_attr){.ino = (uint8_t)path[len - 1],
	                                   .size = (uint64_t)size,
	                                   .mode = len == 1 ? S_IFDIR | 0755 : S_IFREG | 0644};
}

static void check_groups(const struct row *rows, size_t n, const char *wanted)
{
	struct buf text = {0};
	struct history_grouper *g = history_grouper_new("", false, NULL, note_group, &text);

	for (const struct row *r = rows + n; r-- > rows;) {
		const struct past_change c = {r->from,
		                              r->index,
		                              fs_str_of(r->path),
		                              fs_str_of(r->path),
		                              attr_of(r->path, r->before),
		                              attr_of(r->path, r->after),
		                              {r->index, r->ms * MS, r->session,
		                               .author = FS_STR("web1"), .job = r->session / 100,
		                               .command = (uint32_t)r->session % 100},
		                              .is_sampled = r->is_sampled,
		                              .is_written = r->before >= 0 && r->after >= 0};
		const struct history_step step = {(r->begin_ms != 0 ? r->begin_ms : r->ms) * MS,
		                                  r->ms * MS, r->begin_ms == 0};

		ck_assert_int_eq(history_grouper_add(g, &c, &step), 0);
	}
	ck_assert_int_eq(history_grouper_flush(g), 0);
	history_grouper_free(g);
	buf_put_u8(&text, 0);
	ck_assert_str_eq((const char *)text.data, wanted);
	buf_free(&text);
}

#define CHECK_GROUPS(wanted, ...)                                                                  \
	do {                                                                                       \
		static const struct row rows[] = {__VA_ARGS__};                                    \
		check_groups(rows, sizeof(rows) / sizeof(rows[0]), wanted);                        \
	} while (0)

START_TEST(test_a_pause_or_another_session_ends_a_group)
{
	CHECK_GROUPS("3 created d/f@1;", {1, 2, 7, 0, 10, "d/f", -1, 0, false},
	             {2, 3, 7, 0, 20, "d/f", 0, 5, false});
	CHECK_GROUPS("3 changed d/f@2;2 created d/f@1;", {1, 2, 7, 0, 10, "d/f", -1, 0, false},
	             {2, 3, 8, 0, 20, "d/f", 0, 5, false});
	CHECK_GROUPS("3 changed d/f@2;2 created d/f@1;", {1, 2, 0, 0, 10, "d/f", -1, 0, false},
	             {2, 3, 0, 0, 20, "d/f", 0, 5, false});
	CHECK_GROUPS("4 changed d/f@3;3 changed d/g@2;2 created d/f@1;",
	             {1, 2, 7, 0, 10, "d/f", -1, 0, false}, {2, 3, 8, 0, 1500, "d/g", 1, 2, false},
	             {3, 4, 7, 0, 3000, "d/f", 0, 5, false});
}
END_TEST

START_TEST(test_one_entry_can_remove_a_name_and_create_it_again)
{
	CHECK_GROUPS("2 changed d/f@1;", {1, 2, 101, 0, 10, "d/f", 1, -1, false},
	             {1, 2, 101, 0, 10, "d/f", -1, 2, false});
	CHECK_GROUPS("2 changed d/f@1;", {1, 2, 101, 0, 10, "d/f", -1, 2, false},
	             {1, 2, 101, 0, 10, "d/f", 1, -1, false});
}
END_TEST

START_TEST(test_a_long_removal_is_one_group_without_the_changes_of_others)
{
	CHECK_GROUPS("900 removed d@1;800 changed e/b@3;700 created e/c@3;3 changed e/o@2;",
	             {1, 2, 7, 0, 10, "d/f", 1, -1, false}, {2, 3, 8, 0, 20, "e/o", 1, 2, false},
	             {3, 700, 0, 30, 50000, "e/c", -1, 1, false},
	             {3, 800, 0, 30, 50000, "e/b", 1, 1, true},
	             {3, 900, 7, 30, 50000, "d", 0, -1, false},
	             {3, 900, 7, 30, 50000, "d", 0, -1, false});
}
END_TEST

START_TEST(test_an_overwrite_ends_the_group_of_a_new_directory)
{
	CHECK_GROUPS("5 created d/g@4;4 changed d/f@3;3 created d@1;",
	             {1, 2, 7, 0, 10, "d", -1, 0, false}, {2, 3, 7, 0, 20, "d/f", -1, 2, false},
	             {3, 4, 7, 0, 30, "d/f", 2, 3, false}, {4, 5, 7, 0, 40, "d/g", -1, 2, false});
}
END_TEST

START_TEST(test_a_removal_does_not_join_a_later_directory_of_the_same_name)
{
	CHECK_GROUPS("4 removed d@3;3 created d@2;2 removed d/f@1;",
	             {1, 2, 7, 0, 10, "d/f", 1, -1, false}, {2, 3, 8, 0, 20, "d", -1, 0, false},
	             {3, 4, 7, 0, 30, "d", 0, -1, false});
}
END_TEST

START_TEST(test_changes_with_a_job_are_grouped_by_their_command)
{
	CHECK_GROUPS("3 changed d/f@2;2 created d/f@1;", {1, 2, 101, 0, 10, "d/f", -1, 0, false},
	             {2, 3, 102, 0, 20, "d/f", 0, 5, false});
	CHECK_GROUPS("5 changed d/f@1 removed e/h@4;4 changed d/i@3;3 changed d/g@2;",
	             {1, 2, 101, 0, 10, "d/f", 1, 2, false},
	             {2, 3, 8, 0, 20000, "d/g", 1, 2, false},
	             {3, 4, 201, 0, 40000, "d/i", 1, 2, false},
	             {4, 5, 101, 0, 59000, "e/h", 1, -1, false});
	CHECK_GROUPS("3 changed d/f@2;2 changed d/f@1;", {1, 2, 101, 0, 10, "d/f", 1, 2, false},
	             {2, 3, 101, 0, 100000, "d/f", 2, 3, false});
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("history_groups");
	TCase *tc = tcase_create("groups");
	SRunner *runner = srunner_create(suite);
	int failed;

	tcase_add_test(tc, test_a_pause_or_another_session_ends_a_group);
	tcase_add_test(tc, test_one_entry_can_remove_a_name_and_create_it_again);
	tcase_add_test(tc, test_a_long_removal_is_one_group_without_the_changes_of_others);
	tcase_add_test(tc, test_an_overwrite_ends_the_group_of_a_new_directory);
	tcase_add_test(tc, test_a_removal_does_not_join_a_later_directory_of_the_same_name);
	tcase_add_test(tc, test_changes_with_a_job_are_grouped_by_their_command);
	suite_add_tcase(suite, tc);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed != 0;
}
