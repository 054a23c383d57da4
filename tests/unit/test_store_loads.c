/* Tests which versions the history discards when it is too large: only those of the files and directories that use more
 * than their fair share of its space. */
#include "past_kit.h"

#define LIMIT (256u << 10)

static uint64_t old_conf; /* a point of the history at which the file app/conf contained "old" */

static void begin_job(void)
{
	wait_s(5);
	as.source.job++;
	as.source.command = 1;
}

static const char *text_of_size(size_t size, char letter)
{
	static char text[1u << 16];

	memset(text, letter, size);
	text[size] = '\0';
	return text;
}

static const char *path_of(const char *dir, unsigned i)
{
	static char path[64];

	(void)snprintf(path, sizeof(path), "%s/%u", dir, i);
	return path;
}

static void trim(void)
{
	trim_to(PAST_KEEP_S_DEFAULT, LIMIT);
}

static size_t count_freed_at_once(void)
{
	return 3 + store_lingering(k.s) / 4 % 64;
}

static void note_lingering(void *inos, uint64_t ino, uint64_t, uint64_t)
{
	if (((struct buf *)inos)->len < 8 * count_freed_at_once())
		buf_put_u64(inos, ino);
}

/* Free the removed trees and files in small steps. Between the steps, trim the history as the leader does. */
static void finish_removals(void)
{
	struct buf inos = {0};

	for (unsigned i = 0; i < 50; i++) {
		OK(administer(&(struct fs_op){.kind = FS_OP_TRIM}));
		trim();
	}
	/* Free the removed files only after more than 30 s, as if a mount had kept them open. */
	wait_s(31);
	trim();
	for (; store_lingering(k.s) > 0; buf_clear(&inos)) {
		(void)store_each_lingering(k.s, 0, count_freed_at_once(), note_lingering, &inos);
		OK(administer(
		        &(struct fs_op){FS_OP_FREE, .linger = {.inos = inos.data,
		                                               .inos_len = (uint32_t)inos.len}}));
		trim();
	}
	buf_free(&inos);
	wait_s(60);
	trim();
}

/* Create `files` files of `size` bytes in `dir`. Returns a point of the history at which they all exist. */
static uint64_t fill(const char *dir, unsigned files, size_t size)
{
	begin_job();
	for (unsigned i = 0; i < files; i++)
		OK(put(path_of(dir, i), text_of_size(size, 'a')));
	return last_point();
}

enum way { BY_ONE_COMMAND, BY_LOOP, BY_DELETE_RECURSIVE, BY_OVERWRITING, WAYS };

static void replace_all(const char *dir, unsigned files, enum way way)
{
	begin_job();
	if (way == BY_DELETE_RECURSIVE)
		OK(RUN(FS_OP_DELETE, .flags = FS_F_RECURSIVE, .path = kit_str(dir)));
	for (unsigned i = 0; i < files && way != BY_DELETE_RECURSIVE; i++) {
		as.source.command += way == BY_LOOP;
		OK(way == BY_OVERWRITING ? put(path_of(dir, i), "x")
		                         : RUN(FS_OP_DELETE, .path = kit_str(path_of(dir, i))));
		/* Trim the history only now and then, because each trim() reads all its old records. */
		if (i < 200 || i % 200 == 0)
			trim();
	}
}

static void setup(void)
{
	open_with_history();
	OK(RUN(FS_OP_PAST_SET, .settings.bytes_max = LIMIT));
	begin_job();
	old_conf = edit("app/conf", "old");
	begin_job();
	(void)edit("app/conf", "new");
}

static void teardown(void)
{
	kit_verify(&k);
	kit_close(&k);
}

static const struct {
	unsigned files;
	size_t size;
} trees[] = {{30, 30000}, {200, 6000}, {200, 3000}, {2500, 10}};

START_TEST(test_a_large_job_loses_only_its_own_contents)
{
	const unsigned files = trees[_i / WAYS].files;
	const uint64_t other = fill("other", 1, 20000),
	               before = fill("data", files, trees[_i / WAYS].size);

	replace_all("data", files, (enum way)(_i % WAYS));
	replace_all("other", 1, BY_ONE_COMMAND);
	finish_removals();
	ck_assert(was(old_conf, "app/conf", "old"));
	ck_assert(was(other, "other/0", text_of_size(20000, 'a')));
	for (unsigned i = 0; i < files; i++)
		ck_assert(
		        was(before, path_of("data", i), text_of_size(trees[_i / WAYS].size, 'a')) ||
		        k.res.err == RFS_ENOTKEPT);
	ck_assert(files > 1000 || store_past_status(k.s).bytes <= LIMIT);
	ck_assert(!store_past_status(k.s).is_full);
	ck_assert_int_eq(store_past_status(k.s).lost_ns != 0, files < 1000);
	OK(RUN(FS_OP_PAST_SET, .settings.bytes_max = 2 * LIMIT));
	ck_assert_int_eq(store_past_status(k.s).lost_ns, 0);
}
END_TEST

/* Two jobs (terminals or scripts) each remove a tree. The first tree has tiny files, and the second is large. The store
 * frees both in later log entries, and the history must still keep the tiny files. With _i == 1, the first removal does
 * not say which job it comes from. */
START_TEST(test_a_large_job_does_not_lose_the_tree_of_another)
{
	const uint64_t other = fill("other/below", 200, 1);
	uint64_t job;

	(void)fill("data", 30, 30000);
	begin_job();
	job = as.source.job;
	if (_i == 1)
		as.source = (struct change_source){0};
	OK(RUN(FS_OP_DELETE, .flags = FS_F_RECURSIVE, .path = kit_str("other")));
	as.source.job = job;
	replace_all("data", 30, BY_DELETE_RECURSIVE);
	finish_removals();
	for (unsigned i = 0; i < 200; i++)
		ck_assert(was(other, path_of("other/below", i), "a"));
}
END_TEST

/* Fill the history up to its size limit with versions of one file. Returns a point in the middle: the versions that are
 * newer than this point take a little less than half of the limit. */
static uint64_t fill_history(void)
{
	uint64_t middle = 0;

	for (unsigned i = 0; i < 100; i++) {
		begin_job();
		(void)edit("notes", text_of_size(3000, 'n'));
		middle = i == 68 ? k.pos.index : middle;
		trim();
	}
	ck_assert_uint_gt(store_past_status(k.s).bytes, LIMIT - 10000);
	return middle;
}

/* ---- a program that changes its files constantly ---- */

enum mix { ONE_JOB, CONNECTIONS, NEW_JOBS, OLD_SESSIONS, RENAMES, MIXES };

static void run_program(const char *name)
{
	(void)snprintf(as.source.program, sizeof(as.source.program), "%s", name);
}

static void overwrite_busily(enum mix mix, unsigned count, size_t size)
{
	static uint32_t n;
	const struct store_origin before = as;

	for (unsigned i = 0; i < count; i++, n++) {
		const uint64_t jobs[MIXES] = {1000, 1000 + n % 16, 1000 + n, 0, 1000};

		if (mix == OLD_SESSIONS && n % 10 == 0)
			become("admin");
		as.source = (struct change_source){jobs[mix], n + 1, .program = "busy"};
		k.time_ns += SECOND_NS / 100;
		if (mix == RENAMES)
			(void)RUN(FS_OP_DELETE, .path = kit_str(path_of("busy", n * 7 % 25)));
		OK(put(path_of("busy", n * 7 % 25), text_of_size(size, 'b')));
	}
	as = before;
}

/* Each edit of "notes" adds a point to the history. After each point, a busy program overwrites all its files, so the
 * history must save another version of each. That must not displace the versions of "notes". */
START_TEST(test_a_busy_program_displaces_no_small_change)
{
	uint64_t edits[30];

	for (unsigned i = 0; i < 30; i++) {
		overwrite_busily((enum mix)(_i % MIXES), 200, _i < MIXES ? 9000 : 20);
		begin_job();
		run_program("busy");
		edits[i] = edit("notes", text_of_size(1000, (char)('A' + i)));
		finish_removals();
	}
	ck_assert(was(old_conf, "app/conf", "old"));
	for (unsigned i = 0; i < 30; i++)
		ck_assert_msg(was(edits[i], "notes", text_of_size(1000, (char)('A' + i))),
		              "edit %u", i);
	ck_assert_uint_le(store_past_status(k.s).bytes, 2 * LIMIT);
}
END_TEST

START_TEST(test_busy_connections_displace_no_earlier_change_of_their_program)
{
	uint64_t good;

	begin_job();
	run_program("busy");
	good = edit("port", text_of_size(1000, 'g'));
	(void)edit("port", "wrong");
	overwrite_busily(CONNECTIONS, 3000, 9000);
	trim();
	ck_assert(was(good, "port", text_of_size(1000, 'g')));
	ck_assert_uint_le(store_past_status(k.s).bytes, LIMIT);
}
END_TEST

START_TEST(test_many_slow_programs_lose_their_points_first)
{
	uint64_t edited = 0;

	OK(RUN(FS_OP_PAST_SET, .settings.bytes_max = PAST_BYTES_DEFAULT));
	for (unsigned i = 0; i < PAST_POINTS_MAX + 500; i++) {
		as.source =
		        (struct change_source){i + 1000, 1, .program = {'c', (char)('0' + i % 5)}};
		edited = i == 100 ? (run_program("vim"), edit("notes", "mine")) : edited;
		(void)edit(path_of("cron", i % 5000), "x");
	}
	trim_to(PAST_KEEP_S_DEFAULT, PAST_BYTES_DEFAULT);
	ck_assert_uint_le(store_past_status(k.s).n_points, PAST_POINTS_MAX);
	ck_assert(was(old_conf, "app/conf", "old") && was(edited, "notes", "mine"));
}
END_TEST

/* One program both edits srv/mine now and then, and floods the same directory with changes. All versions of srv/mine
 * must stay. */
START_TEST(test_a_flood_costs_its_neighbour_no_version)
{
	uint64_t edits[5];
	char path[64];

	for (unsigned i = 0; i < 500; i++) {
		begin_job();
		if (i % 100 == 0)
			edits[i / 100] =
			        edit("srv/mine", text_of_size(1000, (char)('A' + i / 100)));
		(void)snprintf(path, sizeof(path), "srv/%s%u%s", _i == 0 ? "" : "queue/",
		               _i == 0 ? i % 5 : i, _i == 2 ? "/file" : "");
		begin_job();
		OK(put(path, text_of_size(3000, 'x')));
		begin_job();
		OK(put(path, "done"));
		trim();
	}
	ck_assert(was(old_conf, "app/conf", "old"));
	for (unsigned i = 0; i < 5; i++)
		ck_assert(was(edits[i], "srv/mine", text_of_size(1000, (char)('A' + i))));
	ck_assert_uint_le(store_past_status(k.s).bytes, _i == 0 ? LIMIT : 4 * LIMIT);
}
END_TEST

/* ---- a script that replaces many files while the history is full ---- */

START_TEST(test_a_job_that_fits_is_kept_if_another_place_uses_more)
{
	uint64_t before;

	(void)fill_history();
	before = fill("data", 10, 10000);
	replace_all("data", 10, (enum way)_i);
	finish_removals();
	for (unsigned i = 0; i < 10; i++)
		ck_assert(was(before, path_of("data", i), text_of_size(10000, 'a')));
	ck_assert_uint_le(store_past_status(k.s).bytes, LIMIT);
	ck_assert_int_eq(store_past_status(k.s).lost_ns, 0);
}
END_TEST

START_TEST(test_a_job_that_is_too_large_leaves_another_place_its_share)
{
	const uint64_t middle = fill_history();

	(void)fill("data", 40, 10000);
	replace_all("data", 40, (enum way)_i);
	finish_removals();
	ck_assert(was(middle, "notes", text_of_size(3000, 'n')));
}
END_TEST

START_TEST(test_a_directory_above_its_share_loses_whole_files)
{
	const uint64_t before = fill("data", 6, 60000);
	unsigned kept = 0;

	replace_all("data", 6, BY_DELETE_RECURSIVE);
	finish_removals();
	for (unsigned i = 0; i < 6; i++)
		kept += was(before, path_of("data", i), text_of_size(60000, 'a'));
	ck_assert_uint_eq(kept, LIMIT / 60000);
}
END_TEST

START_TEST(test_a_snapshot_keeps_the_contents_of_a_large_job)
{
	const uint64_t before = fill("data", 30, 30000);

	OK(administer(&(struct fs_op){FS_OP_PAST_NAME, .past.name = kit_str("safe")}));
	replace_all("data", 30, (enum way)_i);
	finish_removals();
	for (unsigned i = 0; i < 30; i++)
		ck_assert(was(before, path_of("data", i), text_of_size(30000, 'a')));
	ck_assert(was(old_conf, "app/conf", "old"));
}
END_TEST

/* Let 8 files, or directories with a file, pass through app. */
static void pass_jobs(unsigned batch, bool are_dirs)
{
	char path[64];

	begin_job();
	for (unsigned i = 8 * batch; i < 8 * batch + 8; i++) {
		(void)snprintf(path, sizeof(path), "app/%u%s", i, are_dirs ? "/job" : "");
		OK(put(path, text_of_size(4000, 'j')));
	}
	begin_job();
	for (unsigned i = 8 * batch; i < 8 * batch + 8; i++)
		OK(RUN(FS_OP_DELETE, FS_F_RECURSIVE, .path = kit_str(path_of("app", i))));
	finish_removals();
}

/* The neighbour is overwritten, removed while it is young, or removed when it is old. */
START_TEST(test_a_queue_costs_its_neighbour_no_version)
{
	const uint64_t point = fill("app/etc", 6, 4000);

	wait_s(_i / 2 == 2 ? 2 * 86400 : 0);
	for (unsigned batch = 0; batch < 16; batch++) {
		if (batch == 4)
			replace_all("app/etc", 6,
			            _i / 2 == 0 ? BY_OVERWRITING : BY_DELETE_RECURSIVE);
		pass_jobs(batch, _i % 2 != 0);
	}
	ck_assert_uint_le(store_past_status(k.s).bytes, LIMIT);
	for (unsigned i = 0; i < 6; i++)
		ck_assert(was(point, path_of("app/etc", i), text_of_size(4000, 'a')));
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("store_loads");
	TCase *tc = tcase_create("loads");

	tcase_set_timeout(tc, 300);
	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_loop_test(tc, test_a_large_job_loses_only_its_own_contents, 0,
	                    WAYS * sizeof(trees) / sizeof(trees[0]));
	tcase_add_loop_test(tc, test_a_busy_program_displaces_no_small_change, 0, 2 * MIXES);
	tcase_add_test(tc, test_busy_connections_displace_no_earlier_change_of_their_program);
	tcase_add_loop_test(tc, test_a_flood_costs_its_neighbour_no_version, 0, 3);
	tcase_add_test(tc, test_a_directory_above_its_share_loses_whole_files);
	tcase_add_test(tc, test_many_slow_programs_lose_their_points_first);
	tcase_add_loop_test(tc, test_a_job_that_fits_is_kept_if_another_place_uses_more, 0, WAYS);
	tcase_add_loop_test(tc, test_a_job_that_is_too_large_leaves_another_place_its_share, 0,
	                    WAYS);
	tcase_add_loop_test(tc, test_a_snapshot_keeps_the_contents_of_a_large_job, 0, WAYS);
	tcase_add_loop_test(tc, test_a_large_job_does_not_lose_the_tree_of_another, 0, 2);
	tcase_add_loop_test(tc, test_a_queue_costs_its_neighbour_no_version, 0, 6);
	suite_add_tcase(suite, tc);
	return kit_run(suite);
}
