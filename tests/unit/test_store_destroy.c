/* Tests that `raftctl destroy` erases every old value of a key from the store, and keeps all other values. */
#include "../../src/history/destroy/destroy_priv.h"
#include "../../src/store/watch_backlog.h"
#include "../../src/store/past/past_tree.h"
#include "../../src/store/scrub.h"
#include "past_kit.h"

#define MARKER "marker-5f1c9e"

static char large[40000]; /* file contents of three chunks, with the text MARKER in the last one */
static struct destruction f;
static struct cluster cluster;
static unsigned requests;
static bool has_leader;         /* removed files are freed while destroy waits */
static uint64_t now_ms;         /* at the last request */
static void (*meanwhile)(void); /* if set, called before each request that destroy sends */

static void add_lingering(void *inos, uint64_t ino, uint64_t, uint64_t)
{
	buf_put_u64(inos, ino);
}

static void free_like_the_leader(void)
{
	struct buf inos = {0};

	(void)store_each_lingering(k.s, 0, 100, add_lingering, &inos);
	OK(administer(&(struct fs_op){
	        FS_OP_FREE, .linger = {.inos = inos.data, .inos_len = (uint32_t)inos.len}}));
	OK(administer(&(struct fs_op){.kind = FS_OP_TRIM}));
	buf_free(&inos);
}

static void answer_op(void *, const struct fs_op *op, struct fs_result *res)
{
	ck_assert_uint_lt(++requests, 100000);
	if (meanwhile != NULL)
		meanwhile();
	if (has_leader && cluster_now_ms(&cluster) != now_ms)
		free_like_the_leader();
	now_ms = cluster_now_ms(&cluster);
	(void)run(op);
	*res = k.res;
}

/* Flush the store, and return how many of its records contain the text MARKER. */
static unsigned count_marked(void)
{
	struct store_flush *flush = store_flush_begin(k.s);
	struct engine_bytes key = {0}, value;
	struct engine_iter it;
	struct raft_pos durable;
	unsigned n = 0;

	if (flush != NULL) {
		store_flush_work(flush);
		OK(store_flush_end(flush, &durable, &k.err));
	}
	engine_iter_open(k.s->e, &it, key, key);
	while (engine_iter_next(&it, &key, &value, &k.err) == 1)
		n += value.len > 0 && memmem(value.p, value.len, MARKER, strlen(MARKER)) != NULL;
	engine_iter_close(&it);
	return n;
}

static void find_and_destroy(struct destruction how)
{
	ck_assert_uint_gt(count_marked(), 0);
	destroy_free(&f);
	f = how;
	f.cluster = &cluster;
	OK(destroy_find(&f));
	OK(destroy_execute(&f));
	ck_assert_uint_eq(store_scrub_wanted(k.s), f.scrub_index);
	kit_verify(&k);
}

/* Destroy a key, and check that no record contains MARKER any more, not even after the store has freed its removed
 * files. */
static void destroy(struct destruction how)
{
	how.deletes_key = true;
	find_and_destroy(how);
	ck_assert_uint_eq(count_marked(), 0);
	free_like_the_leader();
	ck_assert_uint_eq(count_marked(), 0);
}

static void setup(void)
{
	cluster = cluster_of_answers(answer_op, NULL);
	has_leader = false;
	open_with_history();
	k.s->limits.past_steps = 3;
	k.s->limits.read_budget = 6;
	memset(large, 'x', sizeof(large) - 1);
	memcpy(large + sizeof(large) - 100, MARKER, sizeof(MARKER) - 1);
	meanwhile = NULL;
}

static void teardown(void)
{
	cluster_drop_replies(&cluster);
	destroy_free(&f);
	kit_close(&k);
}

static void move(const char *from_dir, const char *from, const char *to_dir, const char *to)
{
	const uint64_t a = from_dir[0] != '\0' ? ino_of(from_dir) : FS_ROOT_INO,
	               b = to_dir[0] != '\0' ? ino_of(to_dir) : FS_ROOT_INO;

	wait_s(5);
	OK(RUN(FS_OP_RENAME, .entry = {a, kit_str(from), b, kit_str(to)}));
}

START_TEST(test_each_file_that_had_the_name_is_destroyed)
{
	const uint64_t small = edit("db/key", MARKER), chunked = edit("db/key", large);
	uint64_t other, link;

	OK(RUN(FS_OP_PAST_NAME, .past.name = FS_STR("release")));
	OK(RUN(FS_OP_SETXATTR, .ino = ino_of("db/key"),
	       .xattr = {FS_STR("user.a"), MARKER, sizeof(MARKER)}));
	(void)edit("db/key.tmp", MARKER "2");
	move("db", "key.tmp", "db", "key");
	large[0] = 'o';
	memset(large + sizeof(large) - 100, 'o', 20);
	other = edit("db/other", large);
	(void)edit("db/other", "new");
	move("", "db", "", "old");
	OK(RUN(FS_OP_DELETE, FS_F_RECURSIVE, .path = FS_STR("old")));
	(void)edit("db/third", "");
	OK(RUN(FS_OP_MKNOD,
	       .create = {ino_of("db"), FS_STR("key"), S_IFLNK | 0777, .target = FS_STR(MARKER)}));
	link = k.pos.index;
	destroy((struct destruction){.key = "db/key"});
	ck_assert_uint_eq(f.inodes.n, 3);
	ck_assert_uint_eq(f.former.n, 2);
	ck_assert_str_eq(f.former.at[0], "db/key.tmp");
	ck_assert_str_eq(f.former.at[1], "old/key");
	ck_assert_int_eq(get_at(small, "db/key"), RFS_EDESTROYED);
	ck_assert_int_eq(get_at(chunked, "db/key"), RFS_EDESTROYED);
	OK(RUN(FS_OP_RESOLVE, .at = chunked, .path = FS_STR("db/key")));
	ck_assert_uint_eq(k.res.attr.size, sizeof(large) - 1);
	OK(RUN(FS_OP_RESOLVE, .at = link, .path = FS_STR("db/key")));
	ck_assert_int_eq(RUN(FS_OP_READLINK, .at = link, .ino = k.res.attr.ino), RFS_EDESTROYED);
	ck_assert(was(other, "db/other", large));
}
END_TEST

START_TEST(test_history_forget_keeps_the_present_value_and_its_future)
{
	const uint64_t old = edit("key", large), kept = edit("key", "present");

	find_and_destroy((struct destruction){.key = "key"});
	ck_assert_uint_eq(count_marked(), 0);
	(void)edit("key", "later");
	ck_assert_int_eq(get_at(old, "key"), RFS_EDESTROYED);
	ck_assert(was(kept, "key", "present"));
}
END_TEST

START_TEST(test_a_hard_link_keeps_its_value_and_is_listed)
{
	(void)edit("key", MARKER);
	OK(RUN(FS_OP_LINK, .ino = ino_of("key"), .entry = {FS_ROOT_INO, FS_STR("link")}));
	(void)edit("key", "present");
	destroy((struct destruction){.key = "key"});
	ck_assert(f.kept.n == 1 && f.former.n == 0 && was(0, "link", "present"));
	ck_assert_str_eq(f.kept.at[0], "link");
}
END_TEST

START_TEST(test_an_open_file_and_queued_chunks_do_not_return)
{
	uint64_t ino;

	k.s->limits.freed_at_once = k.s->limits.freed_beside = 0;
	(void)edit("key", large);
	(void)edit("key", "");
	/* The file's old chunks are not freed yet. Its new chunks therefore get other database keys (a new content
	 * number), and destroy must find both. */
	(void)edit("key", large);
	(void)edit("key", "");
	(void)edit("key", large);
	ino = ino_of("key");
	OK(RUN(FS_OP_UNLINK, .entry = {FS_ROOT_INO, FS_STR("key"), .keep_ino = ino}));
	destroy((struct destruction){.key = "key"});
	ck_assert_int_ne(RUN(FS_OP_GETATTR, .ino = ino), 0);
	OK(RUN(FS_OP_SESSION_CLOSE, .flags = 0));
	kit_verify(&k);
}
END_TEST

START_TEST(test_other_files_keep_chunks_under_new_content_numbers)
{
	char text[6000] = {0};
	uint64_t point;

	k.s->limits.freed_at_once = k.s->limits.freed_beside = 0;
	memset(text, 'o', sizeof(text) - 1);
	(void)edit("other", text);
	(void)edit("other", "");
	point = edit("other", text);
	(void)edit("other", "");
	(void)edit("key", MARKER);
	destroy((struct destruction){.key = "key"});
	ck_assert(was(point, "other", text));
}
END_TEST

START_TEST(test_a_large_tree_is_destroyed_with_or_without_a_history)
{
	char path[32];

	if (_i == 1)
		OK(RUN(FS_OP_PAST_SET, .settings.mode = PAST_OFF));
	for (int i = 0; i < 600; i++) {
		(void)snprintf(path, sizeof(path), "top/%d/%d", i % 7, i);
		OK(put(path, i % 100 == 0 ? large : MARKER));
	}
	(void)edit("other", "");
	destroy((struct destruction){"top", .is_recursive = true});
	ck_assert_uint_eq(f.inodes.n, 608);
}
END_TEST

/* Destroy must erase a file that no point of the history contains. The file is created and removed between two points,
 * but its chunks are freed only after the second point. */
START_TEST(test_a_file_that_no_point_shows_is_destroyed)
{
	for (int i = 0; i < 200; i++) {
		OK(put("dir/key", "busy"));
		OK(RUN(FS_OP_DELETE, .path = FS_STR("dir/key")));
	}
	OK(put("dir/key", large));
	OK(RUN(FS_OP_DELETE, .path = FS_STR("dir/key")));
	(void)edit("other", "");
	find_and_destroy((struct destruction){.key = "dir/key"});
	ck_assert(count_marked() > 0 && f.open_files > 0);
	has_leader = true;
	destroy((struct destruction){.key = "dir/key"});
	ck_assert_uint_eq(f.open_files, 0);
}
END_TEST

/* Destroy a tree of `n_files` files. Returns the store's count of work for that, and sets *seeks to the number of
 * database seeks. */
static uint64_t measure_tree(unsigned n_files, uint64_t *seeks)
{
	uint64_t work;
	char path[32];

	teardown();
	open_with_history();
	for (unsigned i = 0; i < n_files; i++) {
		(void)snprintf(path, sizeof(path), "top/%u", i);
		OK(put(path, MARKER));
	}
	OK(RUN(FS_OP_PAST_NAME, .past.name = FS_STR("all")));
	work = store_past_work(k.s);
	*seeks = k.s->e->seeks;
	f = (struct destruction){"top", true, .deletes_key = true, &cluster};
	OK(destroy_find(&f));
	OK(destroy_execute(&f));
	*seeks = k.s->e->seeks - *seeks;
	work = store_past_work(k.s) - work;
	ck_assert_uint_eq(count_marked(), 0);
	return work;
}

/* Seeks get slower as the database grows. With a seek for each file, the time would grow faster than the
 * tree. */
START_TEST(test_the_work_is_linear_and_has_few_seeks)
{
	uint64_t seeks;
	const uint64_t small = measure_tree(2000, &seeks), big = measure_tree(16000, &seeks);

	ck_assert_uint_le(big, 9 * small);
	ck_assert_uint_le(seeks, 16000 / 4);
}
END_TEST

/* ---- copies of a destroyed file under other names ---- */

static void begin_command(void)
{
	wait_s(5);
	as.source = (struct change_source){7, .command = as.source.command + 1};
}

static void remove_key(const char *path)
{
	OK(RUN(FS_OP_DELETE, .path = kit_str(path)));
}

static uint64_t keep_point(void)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "s%llu", (unsigned long long)k.pos.index);
	OK(RUN(FS_OP_PAST_NAME, .past.name = kit_str(name)));
	return last_point();
}

static void check_paths(const struct text_list *paths, const char *expected)
{
	struct buf text = {0};

	for (size_t i = 0; i < paths->n; i++)
		buf_printf(&text, "%s ", paths->at[i]);
	buf_put_u8(&text, 0);
	ck_assert_str_eq((const char *)text.data, expected);
	buf_free(&text);
}

/* One program replaces db/key and db/other again and again, each by renaming a temporary file. The history has points
 * at which both temporary files exist. Destroying db/key must erase its temporary file, and keep the other. */
START_TEST(test_a_temporary_file_that_no_point_shows_as_the_key_is_destroyed)
{
	uint64_t point = 0;

	OK(put("tmp/stays", ""));
	OK(put("db/stays", ""));
	if (_i == 1)
		begin_command();
	for (int i = 0; i < 200; i++) {
		OK(put("tmp/tmp-a", i % 2 == 0 ? large : MARKER));
		OK(put("tmp/tmp-b", "unrelated"));
		if (i == 150 || i == 171)
			point = keep_point();
		OK(RUN(FS_OP_RENAME,
		       .entry = {ino_of("tmp"), FS_STR("tmp-a"), ino_of("db"), FS_STR("key")}));
		OK(RUN(FS_OP_RENAME,
		       .entry = {ino_of("tmp"), FS_STR("tmp-b"), ino_of("db"), FS_STR("other")}));
	}
	has_leader = true;
	destroy((struct destruction){.key = "db/key"});
	check_paths(&f.copy_names, "tmp/tmp-a ");
	ck_assert(was(point, "tmp/tmp-b", "unrelated"));
}
END_TEST

START_TEST(test_removed_copies_are_destroyed_and_others_are_named)
{
	static const char *const copies[] = {"db/.key.swp", "db/#key#", "db/key~", "db/key.tmp"},
	                         *const others[] = {"db/key.pub", "db/.keys.swp", "db/key.old",
	                                            "db/.key.stage2", "elsewhere/key~"};
	uint64_t point;

	begin_command();
	OK(put("db/key", MARKER));
	OK(put("db/key.bak", "present"));
	OK(put("db/scratch", "perhaps"));
	for (size_t i = 0; i < 4; i++)
		OK(put(copies[i], i == 0 ? large : MARKER));
	for (size_t i = 0; i < 5; i++)
		OK(put(others[i], "unrelated"));
	point = keep_point();
	remove_key("db/scratch");
	as.source.job++;
	for (size_t i = 0; i < 4; i++)
		remove_key(copies[i]);
	for (size_t i = 0; i < 5; i++)
		remove_key(others[i]);
	destroy((struct destruction){.key = "db/key"});
	check_paths(&f.copy_names, "db/#key# db/.key.swp db/key.tmp db/key~ ");
	check_paths(&f.suspects, "db/.key.stage2 db/key.bak db/key.old db/scratch ");
	for (size_t i = 0; i < 5; i++)
		ck_assert(was(point, others[i], "unrelated"));
	ck_assert(was(0, "db/key.bak", "present") && was(point, "db/scratch", "perhaps"));
}
END_TEST

START_TEST(test_the_names_of_copies)
{
	static const struct {
		const char *name, *original;
		enum copy_sign sign;
	} rows[] = {
	        {".env.swp", ".env", COPY_CERTAIN}, {"a.~3~", "a", COPY_CERTAIN},
	        {".a.stage2", "a", COPY_LIKELY},    {".a.svg", ".a", COPY_CONTAINS},
	        {"a.tmp.4711", "a", COPY_CERTAIN},  {"a*.bak", "a*", COPY_CERTAIN},
	        {"a.1", "a", COPY_LIKELY},          {".a.config", "a", COPY_LIKELY},
	        {"a.template", "a", COPY_CONTAINS}, {".env.local", ".env", COPY_CONTAINS},
	        {".a.pub.swp", "a", COPY_CONTAINS}, {"ab.bak", "a*", COPY_NO_SIGN},
	        {"data~", "a", COPY_NO_SIGN},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		ck_assert_msg(copy_sign_of(rows[i].name, rows[i].original) == rows[i].sign, "%s",
		              rows[i].name);
}
END_TEST

static uint64_t points[40];

static void drop_a_point(void)
{
	drop_some(points[requests % 40]);
}

START_TEST(test_points_may_be_dropped_meanwhile)
{
	for (int i = 0; i < 40; i += 2) {
		points[i] = edit("key", MARKER);
		points[i + 1] = edit("other", "");
		if (i % 4 == 0)
			OK(RUN(FS_OP_PAST_NAME,
			       .past.name = (struct fs_str){large, (uint32_t)i + 1}));
	}
	requests = (unsigned)_i;
	meanwhile = drop_a_point;
	destroy((struct destruction){.key = "key"});
}
END_TEST

START_TEST(test_a_page_returns_to_images_that_have_moved_behind_its_cursor)
{
	uint8_t number[8];
	struct fs_op op = {FS_OP_PAST_DESTROY,
	                   .destroy = {PAST_OLD_INODES, number, 8, .upto = PAST_NOW}};
	struct reader r;

	for (int i = 0; i < 10; i++) {
		(void)edit("key", MARKER);
		(void)edit("other", "");
	}
	(void)edit("key", "");
	put_le64(number, ino_of("key"));
	for (; run(&op) == 0 && k.res.value == 0; drop(op.destroy.cursor.point)) {
		r = reader_of(k.res.data, k.res.data_len);
		op.destroy.cursor = past_cursor_get(&r);
	}
	ck_assert_uint_ne(op.destroy.cursor.point, 0);
	OK(RUN(FS_OP_SCRUB, .flags = 0));
	ck_assert_uint_eq(count_marked(), 0);
}
END_TEST

/* The images of dropped points move in later steps. Until then, each page repeats those before its cursor. */
START_TEST(test_a_trace_passes_the_images_of_dropped_points)
{
	uint8_t number[8];
	struct fs_op op = {FS_OP_PAST_TRACE, .destroy = {PAST_OLD_INODES, number, 8}};
	struct reader r;

	for (int i = 0; i < 5; i++) {
		(void)edit("key", MARKER);
		(void)edit("other", "");
	}
	put_le64(number, ino_of("key"));
	k.s->limits.past_steps = 0;
	for (int pages = 0; run(&op) == 0 && k.res.value == 0; pages++) {
		ck_assert_int_lt(pages, 20);
		r = reader_of(k.res.data, k.res.data_len);
		op.destroy.cursor = past_cursor_get(&r);
		for (uint64_t back = 0; pages == 0 && back < 2; back++)
			drop_some(op.destroy.cursor.point - back);
	}
	OK(k.res.err);
	ck_assert(store_past_status(k.s).is_dropping);
}
END_TEST

START_TEST(test_stored_replies_and_events_lose_the_value)
{
	struct buf steps = {0};
	struct history_event e;

	(void)edit("key", MARKER);
	etcd_step_put(&steps, &(struct etcd_step){ETCD_RANGE, .range.key = FS_STR("key")});
	for (int i = 0; i < 9; i++) {
		become("admin");
		OK(RUN(FS_OP_ETCD_CHANGE, .etcd = {steps.data, (uint32_t)steps.len}));
		ck_assert_ptr_nonnull(memmem(k.res.data, k.res.data_len, MARKER, strlen(MARKER)));
	}
	buf_free(&steps);
	destroy((struct destruction){.key = "key"});
	store_scrub_begin(k.s, f.scrub_index);
	ck_assert(!store_history_get(k.s, store_history_find(k.s, 0), &e));
	ck_assert_uint_eq(store_history_start(k.s), f.scrub_index + 1);
}
END_TEST

START_TEST(test_a_scrub_waits_only_for_older_readers)
{
	struct store *old, *newer;

	kit_commit(&k);
	old = store_reader_open(k.s);
	store_scrub_begin(k.s, k.pos.index);
	newer = store_reader_open(k.s);
	ck_assert(store_scrub_must_wait(k.s));
	store_reader_close(old);
	ck_assert(!store_scrub_must_wait(k.s));
	store_reader_close(newer);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("store_destroy");
	TCase *tc = tcase_create("destroy");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_each_file_that_had_the_name_is_destroyed);
	tcase_add_test(tc, test_history_forget_keeps_the_present_value_and_its_future);
	tcase_add_test(tc, test_a_hard_link_keeps_its_value_and_is_listed);
	tcase_add_test(tc, test_an_open_file_and_queued_chunks_do_not_return);
	tcase_add_test(tc, test_other_files_keep_chunks_under_new_content_numbers);
	tcase_add_loop_test(tc, test_a_large_tree_is_destroyed_with_or_without_a_history, 0, 2);
	tcase_add_test(tc, test_a_file_that_no_point_shows_is_destroyed);
	tcase_add_test(tc, test_the_work_is_linear_and_has_few_seeks);
	tcase_add_loop_test(tc, test_a_temporary_file_that_no_point_shows_as_the_key_is_destroyed,
	                    0, 2);
	tcase_add_test(tc, test_removed_copies_are_destroyed_and_others_are_named);
	tcase_add_test(tc, test_the_names_of_copies);
	tcase_add_loop_test(tc, test_points_may_be_dropped_meanwhile, 0, 3);
	tcase_add_test(tc, test_a_page_returns_to_images_that_have_moved_behind_its_cursor);
	tcase_add_test(tc, test_a_trace_passes_the_images_of_dropped_points);
	tcase_add_test(tc, test_stored_replies_and_events_lose_the_value);
	tcase_add_test(tc, test_a_scrub_waits_only_for_older_readers);
	suite_add_tcase(suite, tc);
	return kit_run(suite);
}
