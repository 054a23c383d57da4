/* Tests what the reads behind `raftctl log`, `diff` and `history` cost. Set $PAST_COST_FILES to choose the number of
 * files in the smaller of the two test trees, and to print the figures. */
#include "../../src/history/reading/found.h"
#include "../../src/store/past/past_tree.h"
#include "../../src/store/places.h"
#include "past_kit.h"

static void add_files(unsigned from, unsigned to)
{
	char path[32];

	for (unsigned i = from; i < to; i++) {
		(void)snprintf(path, sizeof(path), "app/%u/%u", i % 10, i);
		OK(put(path, "first"));
	}
}

static void count_change(void *n, const struct past_change *)
{
	(*(size_t *)n)++;
}

/* Change five files, from number `first` on. Store the work of listing these changes as `raftctl log` does in work[0],
 * and as `raftctl diff` does in work[1]. */
static void measure_work(unsigned first, uint64_t work[2])
{
	const uint64_t from = edit("mark", "x");
	char path[32];

	for (unsigned i = first; i < first + 5; i++) {
		(void)snprintf(path, sizeof(path), "app/%u/%u", i % 10, i);
		(void)edit(path, "second");
	}
	for (size_t i = 0; i < 2; i++) {
		const uint64_t before = store_past_work(k.s);
		size_t n = 0;

		(void)list_changes(
		        (struct fs_op){
		                .flags = i == 0 ? FS_F_EACH : 0,
		                .past = {.path = FS_STR("app"), .from = from, .to = PAST_NOW}},
		        count_change, &n);
		ck_assert_uint_eq(n, 5);
		work[i] = store_past_work(k.s) - before;
	}
}

START_TEST(test_log_and_diff_cost_no_more_in_a_larger_tree)
{
	const char *given = getenv("PAST_COST_FILES");
	const unsigned files = given != NULL ? (unsigned)strtoul(given, NULL, 10) : 300;
	uint64_t small[2], large[2];

	add_files(0, files);
	measure_work(100, small);
	add_files(files, 10 * files);
	measure_work(200, large);
	for (size_t i = 0; i < 2; i++) {
		if (given != NULL)
			(void)fprintf(stderr, "work of %s: %u files %llu, %u files %llu\n",
			              i == 0 ? "log" : "diff", files, (unsigned long long)small[i],
			              10 * files, (unsigned long long)large[i]);
		ck_assert_uint_gt(small[i], 0);
		ck_assert_uint_le(large[i], 2 * small[i]);
	}
}
END_TEST

/* ---- searches beside other commands ---- */

enum { OWN_JOBS, ONE_JOB, RESTARTED, LIMITED_USER, N_VARIANTS };

static void run_command(uint64_t job, const char *path)
{
	as.source = (struct change_source){job, .command = as.source.command + 1};
	OK(put(path, "x"));
}

static void read_counted(void *count, const struct fs_op *op, struct fs_result *res)
{
	++*(uint64_t *)count;
	(void)run(op);
	*res = k.res;
}

/* Find the last command at `key` as `raftctl undo` does, and compare as `raftctl diff --from` does. Stores the number
 * of requests in cost[0], and the store's work in cost[1]. */
static void measure_search(const char *key, uint64_t cost[2])
{
	struct cluster cluster = cluster_of_answers(read_counted, cost);
	struct history_spans *spans = history_spans_new(&cluster, NULL);
	const uint64_t before = store_past_work(k.s);
	struct history_found found = {0};
	struct history_choice job;
	size_t n = 0;

	cost[0] = 0;
	OK(history_find_newest(&cluster, &(struct history_query){key, .to = PAST_NOW}, &found,
	                       NULL));
	OK(history_find_number(&cluster, spans, found.number, &found, NULL));
	ck_assert_uint_eq(found.n, 1);
	ck_assert_int_ge(history_spans_find_neighbours(spans, &found.stamp, &found.span, &job,
	                                               &(struct history_span){0}),
	                 0);
	(void)list_changes(
	        (struct fs_op){.past = {.path = kit_str(key), .from = found.from, .to = PAST_NOW}},
	        count_change, &n);
	ck_assert_uint_eq(n, 1);
	cost[1] = store_past_work(k.s) - before;
	free(job.commands);
	history_found_free(&found);
	history_spans_free(spans);
	cluster_drop_replies(&cluster);
}

static void run_others(unsigned n, int variant)
{
	char path[32];

	become("admin");
	as.source.command = (uint32_t)k.pos.index;
	for (unsigned i = 0; i < n; i++) {
		(void)snprintf(path, sizeof(path), "other/%u/%u", n, i / 10);
		run_command(variant == ONE_JOB ? 1 : k.pos.index / 10 + 10, path);
	}
	run_command(2, "newer/conf");
	OK(store_commit(k.s, NULL));
	if (variant == RESTARTED)
		kit_reopen_disk(&k);
	while (store_past_tag_some(k.s, 100))
		continue;
	if (variant == LIMITED_USER)
		become("web1");
}

START_TEST(test_a_search_costs_no_more_beside_more_commands)
{
	static const char *const keys[] = {"older", "older/conf", "newer", ""};
	uint64_t few[4][2], many[2];

	if (_i == RESTARTED) {
		kit_close(&k);
		kit_open_disk(&k);
		raise_version();
		become("admin");
		OK(RUN(FS_OP_PAST_SET, .settings.mode = PAST_ON));
	}
	OK(revoke_from("everyone", "closed"));
	run_command(3, "newer/conf");
	run_command(3, "older/conf");
	run_command(1, "older/conf");
	run_others(100, _i);
	for (size_t i = 0; i < 4; i++)
		measure_search(keys[i], few[i]);
	run_others(1200, _i);
	for (size_t i = 0; i < 4; i++) {
		measure_search(keys[i], many);
		ck_assert_uint_le(many[0], few[i][0] + 4);
		ck_assert_uint_le(many[1], 2 * few[i][1]);
	}
}
END_TEST

START_TEST(test_a_diff_finds_what_has_changed_while_its_directory_was_elsewhere)
{
	const uint64_t from = edit("app/sub/file", "old");
	uint64_t app;
	size_t n = 0;

	OK(RUN(FS_OP_RESOLVE, .path = FS_STR("app")));
	app = k.res.attr.ino;
	OK(RUN(FS_OP_RENAME, .entry = {app, FS_STR("sub"), FS_ROOT_INO, FS_STR("away")}));
	(void)edit("away/file", "new");
	OK(RUN(FS_OP_RENAME, .entry = {FS_ROOT_INO, FS_STR("away"), app, FS_STR("sub")}));
	(void)list_changes(
	        (struct fs_op){.past = {.path = FS_STR("app"), .from = from, .to = PAST_NOW}},
	        count_change, &n);
	ck_assert_uint_eq(n, 1);
}
END_TEST

/* ---- the usage ---- */

/* Returns the bytes of history that FS_OP_PAST_USAGE attributes to files below `dir`. */
static uint64_t usage_of(const char *dir, size_t *pages)
{
	struct fs_op op = {.kind = FS_OP_PAST_USAGE};
	uint64_t bytes = 0;

	*pages = 0;
	do {
		struct fs_quota q;
		struct reader r;

		OK(run(&op));
		r = reader_of(k.res.data, k.res.data_len);
		op.past.cursor = past_cursor_get(&r);
		while (fs_quota_next(&r, &q))
			bytes += access_path_is_below(q.path, fs_str_of(dir)) ? q.bytes : 0;
		ck_assert_uint_lt(++*pages, 10000);
	} while (k.res.value == 0);
	return bytes;
}

START_TEST(test_the_usage_is_paged_and_omits_closed_directories)
{
	uint64_t total, counted;
	size_t pages;

	add_files(0, 2000);
	OK(RUN(FS_OP_PAST_NAME, .past.name = FS_STR("full")));
	add_files(0, 2000);
	total = store_past_status(k.s).bytes;
	counted = usage_of("app", &pages);
	ck_assert_uint_gt(pages, 1);
	ck_assert(counted > total / 10 * 8 && counted <= total);
	OK(revoke_from("everyone", "app"));
	become("web1");
	ck_assert_uint_eq(usage_of("app", &pages), 0);
}
END_TEST

static void note_lingering(void *inos, uint64_t ino, uint64_t, uint64_t)
{
	buf_put_u64(inos, ino);
}

static void put_large(const char *path)
{
	static char text[100000];

	memset(text, 'x', sizeof(text) - 1);
	OK(put(path, text));
}

/* Free the removed files after some other commands. Returns which percentage of the history is then charged to
 * `dir`. */
static uint64_t free_late_and_measure(const char *dir)
{
	struct buf inos = {0};
	size_t pages;

	for (uint64_t job = 2; job < 6; job++)
		run_command(job, "other");
	(void)store_each_lingering(k.s, 0, 60, note_lingering, &inos);
	ck_assert_uint_gt(inos.len, 0);
	OK(administer(&(struct fs_op){
	        FS_OP_FREE, .linger = {.inos = inos.data, .inos_len = (uint32_t)inos.len}}));
	buf_free(&inos);
	return 100 * usage_of(dir, &pages) / store_past_status(k.s).bytes;
}

/* With one command for all, most files have a name at no point. */
START_TEST(test_the_usage_includes_files_that_were_freed_late)
{
	for (uint32_t i = 0; i < 60; i++) {
		as.source = (struct change_source){1, .command = _i == 0 ? 1 : i + 1};
		put_large("app/queue/job");
		OK(RUN(FS_OP_DELETE, .path = FS_STR("app/queue/job")));
	}
	ck_assert_uint_gt(free_late_and_measure("app"), 90);
}
END_TEST

START_TEST(test_files_that_no_point_shows_are_not_charged_to_a_neighbour)
{
	run_command(1, "app/calm/dir/file");
	run_command(1, "app/queue/file");
	for (uint32_t i = 0; i < 40; i++) {
		put_large("app/queue/job");
		OK(RUN(FS_OP_DELETE, .path = FS_STR("app/queue/job")));
	}
	OK(RUN(FS_OP_DELETE, .path = FS_STR("app/calm/dir/file")));
	ck_assert_uint_lt(free_late_and_measure("app/calm"), 5);
}
END_TEST

START_TEST(test_a_removed_file_is_charged_to_its_last_directory)
{
	uint64_t from, to;

	run_command(1, "upload/dir/file");
	put_large("upload/dir/file");
	run_command(1, "app/dir/other");
	OK(RUN(FS_OP_RESOLVE, .path = FS_STR("upload/dir")));
	from = k.res.attr.ino;
	OK(RUN(FS_OP_RESOLVE, .path = FS_STR("app/dir")));
	to = k.res.attr.ino;
	OK(RUN(FS_OP_RENAME, .entry = {from, FS_STR("file"), to, FS_STR("file")}));
	run_command(1, "other");
	OK(RUN(FS_OP_DELETE, .path = FS_STR("app/dir/file")));
	ck_assert_uint_gt(free_late_and_measure("app"), 80);
}
END_TEST

static void teardown(void)
{
	kit_close(&k);
}

int main(void)
{
	Suite *suite = suite_create("store_past_cost");
	TCase *tc = tcase_create("cost");

	tcase_add_checked_fixture(tc, open_with_history, teardown);
	tcase_add_test(tc, test_log_and_diff_cost_no_more_in_a_larger_tree);
	tcase_add_test(tc, test_the_usage_is_paged_and_omits_closed_directories);
	tcase_add_loop_test(tc, test_a_search_costs_no_more_beside_more_commands, 0, N_VARIANTS);
	tcase_add_loop_test(tc, test_the_usage_includes_files_that_were_freed_late, 0, 2);
	tcase_add_test(tc, test_files_that_no_point_shows_are_not_charged_to_a_neighbour);
	tcase_add_test(tc, test_a_removed_file_is_charged_to_its_last_directory);
	tcase_add_test(tc, test_a_diff_finds_what_has_changed_while_its_directory_was_elsewhere);
	suite_add_tcase(suite, tc);
	return kit_run(suite);
}
