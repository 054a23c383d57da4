/* Tests reads of the history at times between two of its points, how later access rules restrict such reads, and what
 * `raftctl log` costs for one file. */
#include "../../src/model/exact.h"
#include "../../src/store/past/hidden.h"
#include "../../src/store/past/past_tree.h"
#include "../../src/store/places.h"
#include "past_kit.h"

static struct exact_search run_search(struct exact_search s)
{
	int rc;

	do {
		OK(run(&s.op));
		rc = exact_search_take(&s, &k.res);
	} while (rc == 1);
	OK(rc);
	return s;
}

static uint64_t find_at(uint64_t index, const char *key, bool is_prefix)
{
	const struct when w = {PAST_BY_INDEX, .value = index};

	return run_search(exact_search_key(&w, kit_str(key), is_prefix)).at;
}

static void drop_between(uint64_t from, uint64_t to)
{
	for (uint64_t i = from + 1; i < to; i++)
		drop(i);
}

static void remove_key(const char *path)
{
	wait_s(5);
	OK(RUN(FS_OP_DELETE, FS_F_RECURSIVE, .path = kit_str(path)));
}

static void move_key(const char *from, const char *name, const char *to)
{
	const uint64_t parent = ino_of(from), new_parent = ino_of(to);

	wait_s(5);
	OK(RUN(FS_OP_RENAME, .entry = {parent, kit_str(name), new_parent, kit_str(name)}));
}

/* ---- reading the history at a time between two points ---- */

START_TEST(test_only_the_changes_of_the_key_decide_which_point_is_exact)
{
	uint64_t before, then, after;

	(void)edit("late/f", "1");
	(void)edit("both/f", "1");
	before = edit("early/f", "1");
	(void)edit("early/new/f", "1");
	(void)edit("early/new/f", "2");
	then = edit("both/f", "2");
	(void)edit("both/f", "3");
	after = edit("late/f", "2");
	drop_between(before, after);

	ck_assert_uint_eq(find_at(then, "late", false), before);
	ck_assert_uint_eq(find_at(then, "la", true), before);
	ck_assert_uint_eq(find_at(then, "early", false), after);
	ck_assert_uint_eq(find_at(then, "both", false), 0);
	ck_assert_uint_eq(find_at(then, "both/f", false), 0);
	ck_assert_uint_eq(find_at(then, "bo", true), 0);
	ck_assert_uint_eq(find_at(then, "", false), 0);
	/* Just after the point `before`, the directory "early" differs from both points, so no point is found. Its file
	 * new/f was created after `before`, and changed again before `after`. */
	ck_assert_uint_eq(find_at(before + 1, "early", false), 0);

	ck_assert(was(EXACT_BETWEEN | then, "late/f", "1"));
	ck_assert(was(EXACT_BETWEEN | then, "early/new/f", "2"));
	ck_assert_int_eq(get_at(EXACT_BETWEEN | then, "both/f"), RFS_ENOTKEPT);
	ck_assert_int_eq(get_at(EXACT_BETWEEN | then, "both/none"), -ENOENT);
}
END_TEST

START_TEST(test_a_file_that_has_come_and_gone_does_not_look_absent)
{
	const uint64_t before = edit("app/stays", "1"), then = edit("app/passes", "1");

	remove_key("app/passes");
	drop_between(before, k.pos.index);
	ck_assert_uint_eq(find_at(then, "app", false), 0);
	ck_assert_uint_eq(find_at(then, "app/passes", false), 0);
	ck_assert_uint_eq(find_at(then, "app/stays", false), before);
	ck_assert_int_eq(get_at(EXACT_BETWEEN | then, "app/passes"), RFS_ENOTKEPT);
	ck_assert(was(EXACT_BETWEEN | then, "app/stays", "1"));
	ck_assert_int_eq(RUN(FS_OP_READDIR, .ino = ino_of("app"), .at = EXACT_BETWEEN | then,
	                     .list.bytes_max = 4096),
	                 RFS_ENOTKEPT);
}
END_TEST

START_TEST(test_a_name_from_a_time_without_history_does_not_appear_earlier)
{
	uint64_t before, then;

	(void)edit("d/old", "1");
	OK(set_history("d", PAST_OFF));
	before = edit("other", "1");
	then = edit("d/busy", "1");
	OK(kit_rename(&k, ino_of("d"), "old", ino_of("d"), "new", 0));
	OK(set_history("d", PAST_ON));
	remove_key("d/new");
	drop_between(before, k.pos.index);
	ck_assert_int_eq(get_at(EXACT_BETWEEN | then, "d/new"), RFS_ENOTKEPT);
}
END_TEST

START_TEST(test_a_value_from_a_time_without_history_does_not_appear_earlier)
{
	struct when w = {.by = PAST_BY_DATE};
	uint64_t before, then;

	(void)edit("d/f", "1");
	OK(set_history("d", PAST_OFF));
	before = edit("other", "1");
	(void)edit("d/busy", "1");
	then = edit("other", "2");
	w.value = k.time_ns + SECOND_NS;
	(void)edit("d/f", "2");
	OK(set_history("d", PAST_ON));
	drop_between(before, edit("other", "3"));
	if (_i == 0)
		(void)get_at(run_search(exact_search_each(&w)).at, "d/f");
	else
		(void)RUN(FS_OP_GETATTR, .ino = ino_of("d/f"), .at = EXACT_BETWEEN | then);
	ck_assert_int_eq(k.res.err, RFS_ENOTKEPT);
}
END_TEST

START_TEST(test_the_times_in_the_error_are_exact)
{
	const uint64_t before = edit("f", "1");
	struct when w = {.by = PAST_BY_DATE};
	struct rfs_err why = {0};
	struct exact_search s;
	char times[2][64];
	uint64_t after;

	(void)edit("f", "2");
	w.value = k.time_ns + SECOND_NS;
	after = edit("f", "3");
	(void)edit("f", "4");
	drop_between(before, after);
	s = run_search(exact_search_key(&w, FS_STR("f"), false));
	ck_assert_uint_eq(s.at, 0);
	ck_assert_int_eq(exact_search_explain(&s, &why), RFS_ENOTKEPT);
	ck_assert_int_eq(sscanf(strstr(why.msg, " are "), " are %63s and %63s", times[0], times[1]),
	                 2);
	for (size_t i = 0; i < 2; i++) {
		ck_assert(when_parse(fs_str_of(times[i]), (int64_t)k.time_ns, &w));
		ck_assert_uint_eq(run_search(exact_search_key(&w, FS_STR("f"), false)).at,
		                  i == 0 ? before : after);
	}
}
END_TEST

static void set_mode(const char *path, uint32_t mode)
{
	OK(RUN(FS_OP_SETATTR, .ino = ino_of(path), .attr = {mode, .valid = FS_SET_MODE}));
}

START_TEST(test_a_busy_directory_shows_its_files_and_no_attributes_of_another_moment)
{
	static const struct {
		uint32_t later, shown;
	} modes[] = {{0, 0100}, {0755, 0111}, {0750, 0110}};
	const uint64_t before = edit("app/stays", "1");
	uint64_t then;

	set_mode("app", 0700);
	then = k.pos.index;
	if (modes[_i].later != 0)
		set_mode("app", modes[_i].later);
	drop_between(before, edit("app/new", "1"));
	ck_assert(was(EXACT_BETWEEN | then, "app/stays", "1"));
	OK(RUN(FS_OP_GETATTR, .ino = ino_of("app"), .at = EXACT_BETWEEN | then));
	ck_assert_uint_eq(k.res.attr.mode, S_IFDIR | modes[_i].shown);
	ck_assert_int_eq(k.res.attr.mtime_ns, 0);
}
END_TEST

/* ---- changes that no point shows ---- */

static uint64_t put_without_point(uint64_t job, uint32_t command, const char *path)
{
	const struct fs_op op = {FS_OP_PUT, .put = {kit_str(path), "x", 1}};
	const uint64_t seq = ++k.seq;

	OK(kit_apply(&k, &(struct store_cmd){k.session, seq, seq, k.time_ns, &op,
	                                     .steady_ns = k.time_ns,
	                                     .origin = {.source = {job, .command = command},
	                                                .point_policy.keep = PAST_KEEP_NOTHING}}));
	return k.pos.index;
}

static bool may_be_hidden(uint64_t job, uint32_t command, uint64_t first, uint64_t last)
{
	return store_hidden_find(k.s, &(struct past_activity){{job, command}, first, last});
}

START_TEST(test_only_jobs_that_lose_versions_have_hidden_changes_even_after_the_tags_are_lost)
{
	const uint64_t point = edit("busy", "1"), first = put_without_point(1, 1, "busy");
	uint64_t last;

	(void)put_without_point(2, 2, "calm");
	last = put_without_point(1, 3, "busy");
	ck_assert(may_be_hidden(1, 1, first, last) && !may_be_hidden(1, 0, first, last));
	(void)put_without_point(3, 4, "busy");
	last = put_without_point(1, 5, "busy");
	store_point_free_tags(k.s, store_point_at(k.s, point));
	k.s->points->lacks_tags = true;
	ck_assert(!store_past_tag_some(k.s, 100000));
	ck_assert(may_be_hidden(3, 4, first, last) && may_be_hidden(1, 0, first, last));
	ck_assert(!may_be_hidden(2, 2, first, last));
	wait_s(100);
	last = edit("later", "1");
	ck_assert(!may_be_hidden(3, 4, last, last));
}
END_TEST

/* ---- access rules that were set after a point of the history ---- */

static bool lists(uint64_t point, uint64_t dir, const char *name)
{
	OK(RUN(FS_OP_READDIR, .ino = dir, .at = point, .list.bytes_max = 4096));
	return result_contains(name);
}

START_TEST(test_later_rules_close_only_what_they_cover)
{
	uint64_t point, app, secret;

	(void)edit("app/sub/removed", "mine");
	(void)edit("app/moved", "now secret");
	(void)edit("app/closed/removed", "secret");
	point = edit("other/f", "theirs");
	app = ino_of("app");
	secret = ino_of("app/closed/removed");
	OK(grant("web1", ACCESS_WRITE, "app"));
	remove_key("app/sub");
	remove_key("app/closed/removed");
	move_key("app", "moved", "app/closed");
	OK(revoke_from("everyone", ""));
	OK(revoke_from("web1", "app/closed"));
	become("web1");

	ck_assert(was(point, "app/sub/removed", "mine"));
	ck_assert(lists(point, app, "sub") && lists(point, app, "moved"));
	ck_assert_int_eq(get_at(point, "app/moved"), -EACCES);
	ck_assert_int_eq(get_at(point, "other/f"), -EACCES);
	ck_assert_int_eq(RUN(FS_OP_READ, .ino = secret, .at = point, .range.size = 9), -EACCES);
	ck_assert_int_eq(RUN(FS_OP_GETATTR, .ino = secret, .at = point), -EACCES);
}
END_TEST

START_TEST(test_a_grant_on_a_new_directory_does_not_open_the_one_that_had_its_name)
{
	uint64_t point, old;

	(void)edit("app/removed", "secret");
	(void)edit("app/kept", "secret");
	point = edit("archive/f", "x");
	old = ino_of("app");
	remove_key("app/removed");
	OK(kit_rename(&k, FS_ROOT_INO, "app", ino_of("archive"), "app", 0));
	(void)edit("app/new", "mine");
	OK(grant("web1", ACCESS_WRITE, "app"));
	OK(revoke_from("everyone", ""));
	become("web1");

	ck_assert_int_eq(get_at(point, "app/kept"), -EACCES);
	ck_assert_int_eq(get_at(point, "app/removed"), -EACCES);
	ck_assert_int_eq(RUN(FS_OP_READDIR, .ino = old, .at = point, .list.bytes_max = 4096),
	                 -EACCES);
}
END_TEST

/* ---- cost ---- */

static void count_change(void *n, const struct past_change *)
{
	(*(size_t *)n)++;
}

/* Returns the work of listing the changes of one file. The file has four changes, and each is followed by `others`
 * changes of other files. */
static uint64_t measure_log(const char *path, unsigned others)
{
	const struct fs_op op = {.flags = FS_F_EACH,
	                         .past = {.path = kit_str(path), .to = PAST_NOW}};
	uint64_t work;
	char other[32];
	size_t n = 0;

	for (unsigned i = 0; i < 4; i++) {
		if (i == 2)
			remove_key(path);
		else
			(void)edit(path, "x");
		for (unsigned j = 0; j < others; j++) {
			(void)snprintf(other, sizeof(other), "app/%u-%u-%u", others, i, j);
			(void)edit(other, "x");
		}
	}
	work = store_past_work(k.s);
	(void)list_changes(op, count_change, &n);
	ck_assert_uint_eq(n, 4);
	return store_past_work(k.s) - work;
}

START_TEST(test_the_log_of_a_file_costs_what_the_file_has_changed)
{
	const uint64_t few = measure_log("app/a", 2), many = measure_log("app/b", 20);

	ck_assert_uint_gt(store_past_status(k.s).n_points, 80);
	ck_assert_uint_le(many, 2 * few);
}
END_TEST

static void teardown(void)
{
	kit_close(&k);
}

int main(void)
{
	Suite *suite = suite_create("store_times");
	TCase *tc = tcase_create("times");

	tcase_add_checked_fixture(tc, open_with_history, teardown);
	tcase_add_test(tc, test_only_the_changes_of_the_key_decide_which_point_is_exact);
	tcase_add_test(tc, test_a_file_that_has_come_and_gone_does_not_look_absent);
	tcase_add_test(tc, test_a_name_from_a_time_without_history_does_not_appear_earlier);
	tcase_add_loop_test(tc, test_a_value_from_a_time_without_history_does_not_appear_earlier, 0,
	                    2);
	tcase_add_test(tc, test_the_times_in_the_error_are_exact);
	tcase_add_test(tc, test_later_rules_close_only_what_they_cover);
	tcase_add_test(tc, test_a_grant_on_a_new_directory_does_not_open_the_one_that_had_its_name);
	tcase_add_test(tc, test_the_log_of_a_file_costs_what_the_file_has_changed);
	tcase_add_loop_test(
	        tc, test_a_busy_directory_shows_its_files_and_no_attributes_of_another_moment, 0,
	        3);
	tcase_add_test(
	        tc,
	        test_only_jobs_that_lose_versions_have_hidden_changes_even_after_the_tags_are_lost);
	suite_add_tcase(suite, tc);
	return kit_run(suite);
}
