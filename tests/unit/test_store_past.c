/* Tests the history in the state machine: at which points it keeps the tree, what it keeps, and which points the leader
 * drops. */
#include "past_kit.h"

#define HOUR_S 3600ull
#define DAY_S  (24 * HOUR_S)

static uint64_t n_points(void)
{
	return store_past_status(k.s).n_points;
}

struct listed {
	size_t n;
	struct past_change last;
	char authors[200];
};

static void note_listed(void *listed, const struct past_change *c)
{
	struct listed *l = listed;
	struct buf b = {0};

	past_put_author(&b, &c->stamp);
	(void)snprintf(l->authors + strlen(l->authors), sizeof(l->authors) - strlen(l->authors),
	               "%.*s;", (int)b.len, b.len > 0 ? (const char *)b.data : "");
	buf_free(&b);
	l->n++;
	l->last = *c;
}

static struct listed log_of(const char *path)
{
	struct listed l = {0};

	(void)list_changes(
	        (struct fs_op){.flags = FS_F_EACH, .past = {.path = kit_str(path), .to = PAST_NOW}},
	        note_listed, &l);
	return l;
}

static void teardown(void)
{
	kit_close(&k);
}

/* ---- when the history makes a point ---- */

START_TEST(test_each_change_at_human_pace_is_kept_with_its_author)
{
	uint64_t first, second;

	(void)strcpy(as.author, "web1");
	first = edit("app/conf", "one");
	(void)strcpy(as.author, "db2");
	as.has_uid = true;
	as.uid = 1000;
	second = edit("app/conf", "two");
	OK(RUN(FS_OP_GETXATTR, .ino = ino_of("app/conf"), .xattr.name = FS_STR(FS_XATTR_AUTHOR)));
	ck_assert(kit_data_is(&k, "db2 (uid 1000)"));
	(void)strcpy(as.author, "web3");
	OK(RUN(FS_OP_DELETE, FS_F_RECURSIVE, .path = FS_STR("app")));
	ck_assert(was(first, "app/conf", "one") && was(second, "app/conf", "two"));
	ck_assert_int_eq(get_at(last_point(), "app/conf"), -ENOENT);
	ck_assert_str_eq(log_of("app/conf").authors, "web3 (uid 1000);db2 (uid 1000);web1;");
}
END_TEST

START_TEST(test_a_busy_file_is_sampled_and_hides_no_other_change)
{
	uint64_t edited = 0;

	for (int i = 0; i < 6000; i++) {
		k.time_ns += SECOND_NS / 10;
		OK(put("heartbeat", i % 2 == 0 ? "tick" : "tock"));
		if (i != 3000)
			continue;
		OK(put("conf", "mine"));
		edited = k.pos.index;
	}
	ck_assert(was(edited, "conf", "mine"));
	/* The first 128 changes of "heartbeat" get a history point each. The file then counts as constantly changing,
	 * but the job (terminal or script) that writes it has an allowance of 32 more points. After that, the history
	 * keeps one version a minute. */
	ck_assert_uint_lt(n_points(), 128 + 32 + 20);
	ck_assert_uint_gt(log_of("heartbeat").n, 128 + 8);
	ck_assert_uint_eq(log_of("conf").n, 1);
	ck_assert_uint_eq(log_of("conf").last.stamp.index, edited);
}
END_TEST

START_TEST(test_a_state_that_has_lasted_a_minute_is_kept)
{
	uint64_t lasting;

	for (int i = 0; i < 300; i++) {
		wait_s(2);
		OK(put("state", "busy"));
	}
	OK(put("state", "lasting"));
	lasting = k.pos.index;
	wait_s(61);
	OK(put("state", "busy"));
	ck_assert(was(lasting, "state", "lasting"));
}
END_TEST

START_TEST(test_the_tree_before_a_series_of_removals_is_kept)
{
	char name[16];
	uint64_t full;

	for (int i = 0; i < 500; i++) {
		(void)snprintf(name, sizeof(name), "app/%d", i);
		OK(put(name, name));
	}
	full = k.pos.index;
	for (int i = 0; i < 500; i++) {
		(void)snprintf(name, sizeof(name), "%d", i);
		OK(RUN(FS_OP_UNLINK, .entry = {ino_of("app"), kit_str(name)}));
	}
	kit_linger_over(&k);
	ck_assert(was(full, "app/0", "app/0") && was(full, "app/499", "app/499"));
	ck_assert_uint_lt(n_points(), 140);
}
END_TEST

/* ---- what is kept ---- */

START_TEST(test_the_content_of_a_large_file_is_an_error_once_it_has_changed)
{
	uint64_t ino, point;

	(void)edit("large", "x");
	ino = ino_of("large");
	OK(RUN(FS_OP_WRITE, .ino = ino, .write = {PAST_CONTENT_BYTES_MAX, "y", 1}));
	point = k.pos.index;
	(void)edit("other", "");
	OK(RUN(FS_OP_READ, .ino = ino, .at = point, .range.size = 1));
	ck_assert(kit_data_is(&k, "x"));
	OK(RUN(FS_OP_WRITE, .ino = ino, .write = {PAST_CONTENT_BYTES_MAX, "z", 1}));
	ck_assert_int_eq(RUN(FS_OP_READ, .ino = ino, .at = point, .range.size = 1), RFS_ENOTKEPT);
	OK(RUN(FS_OP_GETATTR, .ino = ino, .at = point));
	ck_assert_uint_eq(k.res.attr.size, PAST_CONTENT_BYTES_MAX + 1);
}
END_TEST

START_TEST(test_a_directory_may_keep_only_metadata_or_nothing)
{
	uint64_t before, point;

	(void)edit("meta/key", "old");
	before = edit("off/key", "older");
	(void)edit("off/key", "old");
	OK(set_history("meta", PAST_METADATA));
	OK(set_history("off", PAST_OFF));
	(void)edit("off/key", "first");
	point = edit("meta/key", "first");
	(void)edit("meta/key", "second!");
	(void)edit("off/key", "second!");
	ck_assert_int_eq(get_at(point, "meta/key"), RFS_ENOTKEPT);
	OK(RUN(FS_OP_RESOLVE, .at = point, .path = FS_STR("meta/key")));
	ck_assert_uint_eq(k.res.attr.size, 5);
	ck_assert_int_eq(RUN(FS_OP_RESOLVE, .at = point, .path = FS_STR("off/key")), RFS_ENOTKEPT);
	ck_assert(was(before, "off/key", "older"));
	ck_assert_int_eq(get_at(before + 1, "off/key"), RFS_ENOTKEPT);
	OK(set_history("off", PAST_INHERIT));
	before = edit("off/key", "third");
	(void)edit("off/key", "fourth");
	ck_assert(was(before, "off/key", "third"));
	ck_assert_int_eq(get_at(point, "off/key"), RFS_ENOTKEPT);
}
END_TEST

START_TEST(test_the_past_follows_the_present_rights)
{
	uint64_t point, secret;

	(void)edit("web/page", "hello");
	point = edit("db/password", "marker");
	secret = ino_of("db/password");
	OK(RUN(FS_OP_DELETE, FS_F_RECURSIVE, .path = FS_STR("db")));
	OK(grant("web", ACCESS_READ, "web"));
	OK(revoke_from("everyone", "/"));
	(void)edit("web/page", "second");
	become("web");
	ck_assert_int_eq(get_at(point, "db/password"), -EACCES);
	ck_assert_int_eq(RUN(FS_OP_READ, .ino = secret, .at = point, .range.size = 9), -EACCES);
	OK(RUN(FS_OP_READDIR, .ino = FS_ROOT_INO, .at = point, .list.bytes_max = 4096));
	ck_assert(!result_contains("db"));
	ck_assert(was(last_point(), "web/page", "second"));
	ck_assert_uint_eq(log_of("").n, log_of("web").n);
}
END_TEST

/* ---- dropping old points ---- */

START_TEST(test_a_point_is_too_old_when_its_successor_is)
{
	const uint64_t first = edit("a", "1"), second = edit("a", "2");

	wait_s(40 * DAY_S);
	(void)edit("a", "3");
	trim_to(30 * DAY_S, UINT64_MAX);
	ck_assert_int_eq(get_at(first, "a"), -ESTALE);
	ck_assert(was(second, "a", "2"));
}
END_TEST

START_TEST(test_an_image_that_has_not_moved_yet_is_not_saved_again)
{
	uint64_t first, last;

	(void)edit("off/a", "1");
	first = edit("off/b", "1");
	last = edit("other", "");
	OK(set_history("off", PAST_OFF));
	(void)edit("off/a", "22");
	(void)edit("off/b", "22");
	k.s->limits.past_steps = 1;
	drop_some(last);
	(void)edit("off/b", "333");
	drop(0);
	OK(RUN(FS_OP_RESOLVE, .at = first, .path = FS_STR("off/b")));
	ck_assert_uint_eq(k.res.attr.size, 1);
}
END_TEST

START_TEST(test_a_chunk_that_is_freed_after_the_history_went_off_stays_in_older_points)
{
	static char text[STORE_INLINE_BYTES + 100];
	uint64_t point;

	memset(text, 'x', sizeof(text) - 1);
	point = edit("off/f", text);
	k.s->limits.freed_at_once = k.s->limits.freed_beside = 0;
	OK(RUN(FS_OP_SETATTR, .ino = ino_of("off/f"), .attr = {.valid = FS_SET_SIZE}));
	OK(set_history("off", PAST_OFF));
	(void)edit("other", "");
	OK(RUN(.kind = FS_OP_TRIM));
	ck_assert(was(point, "off/f", text));
	OK(RUN(FS_OP_WRITE, .ino = ino_of("off/f"), .write = {STORE_INLINE_BYTES, "new", 3}));
	ck_assert(was(point, "off/f", text));
}
END_TEST

START_TEST(test_the_clock_is_stored_at_least_each_hour)
{
	(void)edit("a", "1");
	ck_assert(!store_steady_is_behind(k.s, k.time_ns + HOUR_S / 2 * SECOND_NS));
	ck_assert(store_steady_is_behind(k.s, k.time_ns + 2 * HOUR_S * SECOND_NS));
}
END_TEST

START_TEST(test_a_busy_file_loses_first_and_names_stay)
{
	static char large[8000];
	const uint64_t named = edit("conf", "named"), edited = edit("other", "mine");

	OK(RUN(FS_OP_PAST_NAME, .past.name = FS_STR("release")));
	ck_assert_uint_eq(k.res.value, edited);
	(void)edit("conf", "later");
	for (int i = 0; i < 3000; i++) {
		k.time_ns += SECOND_NS / 2;
		memset(large, 'a' + i % 26, i < 100 ? 1 : sizeof(large) - 1);
		OK(put("busy", large));
	}
	ck_assert_uint_gt(store_past_status(k.s).bytes, 100000);
	trim_to(30 * DAY_S, 40000);
	ck_assert_uint_le(store_past_status(k.s).bytes, 40000);
	ck_assert(was(named, "conf", "named"));
	/* Wait, because the history protects the last version of a file for a day. */
	wait_s(2 * DAY_S);
	trim_to(30 * DAY_S, 0);
	ck_assert_int_eq(get_at(named, "conf"), -ESTALE);
	ck_assert(was(edited, "conf", "named") && was(edited, "other", "mine"));
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("store_past");
	TCase *tc = tcase_create("past");

	tcase_add_checked_fixture(tc, open_with_history, teardown);
	tcase_add_test(tc, test_each_change_at_human_pace_is_kept_with_its_author);
	tcase_add_test(tc, test_a_busy_file_is_sampled_and_hides_no_other_change);
	tcase_add_test(tc, test_a_state_that_has_lasted_a_minute_is_kept);
	tcase_add_test(tc, test_the_tree_before_a_series_of_removals_is_kept);
	tcase_add_test(tc, test_the_content_of_a_large_file_is_an_error_once_it_has_changed);
	tcase_add_test(tc, test_a_directory_may_keep_only_metadata_or_nothing);
	tcase_add_test(tc, test_the_past_follows_the_present_rights);
	tcase_add_test(tc, test_a_point_is_too_old_when_its_successor_is);
	tcase_add_test(tc, test_an_image_that_has_not_moved_yet_is_not_saved_again);
	tcase_add_test(tc,
	               test_a_chunk_that_is_freed_after_the_history_went_off_stays_in_older_points);
	tcase_add_test(tc, test_the_clock_is_stored_at_least_each_hour);
	tcase_add_test(tc, test_a_busy_file_loses_first_and_names_stay);
	suite_add_tcase(suite, tc);
	return kit_run(suite);
}
