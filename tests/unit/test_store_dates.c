/* Tests that wrong dates in commands do no lasting harm to timestamps and times to live. */
#include "store_kit.h"
#include "../../src/store/records/versions.h"

#define SECOND 1000000000ull
#define HOUR   (3600 * SECOND)
#define TODAY  (1800000000 * SECOND)
#define OK(x)  ck_assert_int_eq((x), 0)

static struct kit k;
static uint64_t steady_ns;

static void raise_version(void)
{
	k.pos = (struct raft_pos){.index = k.pos.index + 1, .term = 1};
	OK(store_set_version(k.s, k.pos, FS_VERSION_0_2, &k.err));
}

static void set_up(void)
{
	kit_open_disk(&k);
	k.time_ns = steady_ns = TODAY;
}

static void tear_down(void)
{
	kit_close(&k);
}

static int apply(struct fs_op op)
{
	return kit_apply(
	        &k, &(struct store_cmd){.time_ns = k.time_ns, .op = &op, .steady_ns = steady_ns});
}

static uint64_t put(const char *path)
{
	OK(apply((struct fs_op){.kind = FS_OP_PUT, .put.path = fs_str_of(path)}));
	return k.res.attr.ino;
}

static struct fs_op set_ttl(uint64_t ino, const char *seconds)
{
	return (struct fs_op){.kind = FS_OP_SETXATTR,
	                      .ino = ino,
	                      .xattr = {FS_STR(FS_XATTR_TTL), seconds, (uint32_t)strlen(seconds)}};
}

static int expire(uint64_t ino)
{
	return apply((struct fs_op){.kind = FS_OP_REMOVE_EXPIRED, .ino = ino});
}

START_TEST(test_a_change_replaces_times_in_the_future)
{
	uint64_t ino;

	raise_version();
	k.time_ns = TODAY + HOUR;
	ino = put("f");
	k.time_ns = TODAY;
	(void)put("f");
	(void)put("other");
	ck_assert_int_eq(kit_attr(&k, ino).mtime_ns, TODAY);
	ck_assert_int_eq(kit_attr(&k, ino).ctime_ns, TODAY);
	ck_assert_int_eq(kit_attr(&k, FS_ROOT_INO).mtime_ns, TODAY);
}
END_TEST

START_TEST(test_changes_with_the_same_date_get_rising_times)
{
	raise_version();
	for (uint64_t i = 0; i < 4; i++)
		ck_assert_int_eq(kit_attr(&k, put("f")).mtime_ns, (int64_t)(TODAY + i));
}
END_TEST

START_TEST(test_a_time_to_live_ignores_the_date)
{
	uint64_t ino = put("f");

	raise_version();
	k.time_ns = _i == 0 ? TODAY + HOUR : TODAY - HOUR;
	OK(apply(set_ttl(ino, "10")));
	k.time_ns = TODAY + 2 * HOUR;
	steady_ns += 9 * SECOND;
	ck_assert_int_eq(expire(ino), -ENOENT);
	k.time_ns = TODAY - 2 * HOUR;
	steady_ns += SECOND;
	OK(expire(ino));
}
END_TEST

START_TEST(test_a_time_to_live_of_version_1_continues)
{
	const struct fs_op op = set_ttl(kit_file(&k, FS_ROOT_INO, "f"), "10");

	OK(kit_do(&k, &op));
	raise_version();
	steady_ns += 9 * SECOND;
	ck_assert_int_eq(expire(op.ino), -ENOENT);
	steady_ns += 2 * SECOND;
	OK(expire(op.ino));
}
END_TEST

START_TEST(test_a_restart_keeps_the_steady_clock_and_the_digest)
{
	struct kit twin;
	uint64_t ino;

	kit_open_memory(&twin);
	raise_version();
	OK(store_set_version(twin.s, k.pos, FS_VERSION_0_2, &k.err));
	k.twin = twin.s;
	ino = put("f");
	steady_ns += SECOND / 2;
	(void)put("f");
	kit_commit(&k);
	kit_reopen_disk(&k);
	ck_assert_uint_eq(store_steady_ns(k.s), TODAY);
	steady_ns = 0;
	k.time_ns = TODAY + HOUR;
	OK(apply(set_ttl(ino, "10")));
	steady_ns = TODAY + 10 * SECOND;
	OK(expire(ino));
	kit_close(&twin);
}
END_TEST

START_TEST(test_an_idle_leader_records_the_time_only_for_a_time_to_live)
{
	uint64_t ino;

	raise_version();
	ino = put("f");
	ck_assert(!store_steady_is_behind(k.s, TODAY + HOUR));
	OK(apply(set_ttl(ino, "600")));
	ck_assert(!store_steady_is_behind(k.s, TODAY + 9 * SECOND));
	ck_assert(store_steady_is_behind(k.s, TODAY + 10 * SECOND));
	OK(apply(set_ttl(ino, "30")));
	ck_assert(!store_steady_is_behind(k.s, TODAY + SECOND - 1));
	ck_assert(store_steady_is_behind(k.s, TODAY + SECOND));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_dates");
	TCase *t = tcase_create("dates");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_test(t, test_a_change_replaces_times_in_the_future);
	tcase_add_test(t, test_changes_with_the_same_date_get_rising_times);
	tcase_add_loop_test(t, test_a_time_to_live_ignores_the_date, 0, 2);
	tcase_add_test(t, test_a_time_to_live_of_version_1_continues);
	tcase_add_test(t, test_a_restart_keeps_the_steady_clock_and_the_digest);
	tcase_add_test(t, test_an_idle_leader_records_the_time_only_for_a_time_to_live);
	suite_add_tcase(s, t);
	return kit_run(s);
}
