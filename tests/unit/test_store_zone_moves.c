/* Tests that an administrator can rename and remove directories with access rules. Their files must stay unreadable for
 * users without the right: in the present, in the history, and at the old revisions of etcd's API. */
#include "../../src/model/restore.h"
#include "../../src/store/footprint.h"
#include "../../src/store/records/versions.h"
#include "../../src/store/watch_backlog.h"
#include "past_kit.h"

#define FAILS(call, code) ck_assert_int_eq((call), code)

static uint64_t before_rules, after_rules; /* points */
/* Two inodes in app/keys: one created before that directory got its access rule, and one after. */
static uint64_t early, late;

/* Create the test's files and rules. The user "web" may read everything except app/keys, and "db" may write
 * everything. */
static void fill_store(void)
{
	before_rules = edit("app/keys/early", "secret");
	OK(grant("web", ACCESS_READ, "/"));
	OK(grant("db", ACCESS_WRITE, "/"));
	OK(revoke_from("everyone", "/"));
	OK(revoke_from("web", "app/keys"));
	(void)edit("app/conf", "open");
	after_rules = edit("app/keys/late", "secret");
	early = ino_of("app/keys/early");
	late = ino_of("app/keys/late");
	wait_s(5);
}

static void open_kit(void)
{
	open_with_history();
	fill_store();
}

static void close_kit(void)
{
	kit_verify(&k);
	kit_close(&k);
}

static int move(const char *from_dir, const char *from, const char *to_dir, const char *to,
                uint32_t flags)
{
	const uint64_t a = ino_of(from_dir), b = ino_of(to_dir);

	return RUN(FS_OP_RENAME, flags, .entry = {a, kit_str(from), b, kit_str(to)});
}

static int remove_tree(const char *path)
{
	return RUN(FS_OP_DELETE, FS_F_RECURSIVE, .path = kit_str(path));
}

static int range_at(uint64_t revision)
{
	return ETCD(FS_OP_ETCD_READ, {ETCD_RANGE, .range = {FS_STR("app/"), FS_STR("app0")},
	                              .revision = (int64_t)revision});
}

static int read_at(uint64_t point, uint64_t ino)
{
	return RUN(FS_OP_READ, .at = point, .ino = ino, .range.size = 100);
}

static void check_history_is_closed(void)
{
	become("web");
	FAILS(get_at(before_rules, "app/keys/early"), -EACCES);
	FAILS(get_at(after_rules, "app/keys/late"), -EACCES);
	FAILS(get_at(after_rules, "app/keys/missing"), -EACCES);
	FAILS(read_at(before_rules, early), -EACCES);
	FAILS(read_at(after_rules, late), -EACCES);
}

static void check_past_is_closed(void)
{
	check_history_is_closed();
	(void)range_at(before_rules);
	ck_assert(!result_contains("secret"));
	OK(range_at(after_rules));
	ck_assert(result_contains("open") && !result_contains("secret") &&
	          !result_contains("keys"));
	become("db");
	ck_assert(was(before_rules, "app/keys/early", "secret"));
	ck_assert(was(after_rules, "app/keys/late", "secret"));
	OK(range_at(after_rules));
	ck_assert(result_contains("secret"));
}

static void check_closed(const char *path)
{
	become("web");
	FAILS(get(path), -EACCES);
	become("db");
	OK(get(path));
	become("admin");
}

static int restore(enum restore_kind kind, const char *key, uint64_t old_ino)
{
	struct buf b = {0};
	int rc;

	restore_step_put(&b, &(struct restore_step){kind, kit_str(key), .version = UINT64_MAX,
	                                            .point = after_rules, .old_ino = old_ino});
	rc = RUN(FS_OP_RESTORE, .txn = {b.data, (uint32_t)b.len});
	buf_free(&b);
	return rc;
}

static int remove_by_staged_step(const char *key)
{
	struct buf step = {0}, b = {0};
	int rc;

	restore_step_put(
	        &step, &(struct restore_step){RESTORE_REMOVE, kit_str(key), .version = UINT64_MAX});
	file_step_put(&b,
	              &(struct file_step){FILE_STEP_PUT, FS_STR("own/plan"), .mode = S_IFREG,
	                                  .data = {(const char *)step.data, (uint32_t)step.len}});
	OK(RUN(FS_OP_STAGE, .txn = {b.data, (uint32_t)b.len}));
	buf_clear(&b);
	restore_step_put(&b,
	                 &(struct restore_step){RESTORE_STAGED, FS_STR(""), .ino = k.res.attr.ino});
	rc = RUN(FS_OP_RESTORE, .txn = {b.data, (uint32_t)b.len});
	buf_free(&step);
	buf_free(&b);
	return rc;
}

START_TEST(test_staged_steps_of_a_restore_need_the_same_rights)
{
	OK(put("own/file", ""));
	OK(grant("web", ACCESS_WRITE, "own"));
	become("web");
	FAILS(remove_by_staged_step("app/conf"), -EACCES);
	OK(remove_by_staged_step("own/file"));
	FAILS(get("own/file"), -ENOENT);
	OK(get("app/conf"));
}
END_TEST

START_TEST(test_the_rules_follow_a_rename)
{
	OK(move("app", "keys", "app", "private", 0));
	check_closed("app/private/late");
	OK(put("other/deep/x", ""));
	OK(move("/", "app", "other/deep", "moved", 0));
	check_closed("other/deep/moved/private/early");
	kit_verify(&k);
	OK(move("other/deep/moved", "private", "/", "top", 0));
	check_closed("top/early");
	become("db");
	/* Allowed now, because no directory with rules is left below it. */
	OK(remove_tree("other"));
	check_past_is_closed();
}
END_TEST

START_TEST(test_an_exchange_moves_the_rules_of_both_directories)
{
	OK(put("app/next/x", ""));
	OK(move("app", "next", "app", "keys", FS_F_EXCHANGE));
	check_closed("app/next/late");
	OK(grant("x", ACCESS_READ, "app/keys"));
	OK(move("app", "next", "app", "keys", FS_F_EXCHANGE));
	check_closed("app/keys/late");
	become("x");
	OK(get("app/next/x"));
	FAILS(get("app/keys/late"), -EACCES);
}
END_TEST

START_TEST(test_no_move_gives_a_right_or_invites_a_copy)
{
	OK(grant("x", ACCESS_READ, "wider"));
	OK(revoke_from("web", "narrower"));
	OK(put("plain/x", ""));
	FAILS(move("app", "keys", "wider", "keys", 0), -EBUSY);
	FAILS(move("/", "app", "narrower", "app", 0), -EBUSY);
	FAILS(move("/", "plain", "/", "narrower", 0), -EBUSY);
	(void)kit_mkdir(&k, ino_of("wider"), "sub");
	FAILS(move("wider", "sub", "/", "narrower", 0), -EBUSY);
	OK(RUN(FS_OP_QUOTA_SET, .quota = {.path = FS_STR("plain"), .bytes_max = 1000}));
	FAILS(move("app", "keys", "plain", "keys", 0), -EBUSY);
	OK(set_history("unkept", PAST_OFF));
	FAILS(move("app", "keys", "unkept", "keys", 0), -EBUSY);
	OK(move("app", "keys", "narrower", "keys", 0));
	check_closed("narrower/keys/late");
	check_past_is_closed();
}
END_TEST

START_TEST(test_a_zone_that_has_left_its_parent_still_closes_the_older_past)
{
	OK(grant("x", ACCESS_READ, "a"));
	OK(grant("x", ACCESS_READ, "b"));
	before_rules = edit("a/keys/f", "secret");
	OK(revoke_from("x", "a/keys"));
	OK(move("a", "keys", "b", "keys", 0));
	become("x");
	FAILS(get_at(before_rules, "a/keys/f"), -EACCES);
}
END_TEST

START_TEST(test_keys_that_are_no_paths_keep_their_directory_in_place)
{
	struct buf b = {0};

	etcd_step_put(&b, &(struct etcd_step){ETCD_PUT, .range = {.key = FS_STR("app/keys//odd"),
	                                                          .dialect = ETCD_EXACT}});
	OK(RUN(FS_OP_ETCD_CHANGE, FS_F_ANY_KEY, .etcd = {b.data, (uint32_t)b.len}));
	buf_free(&b);
	FAILS(move("app", "keys", "app", "private", 0), -EBUSY);
	FAILS(remove_tree("app"), -EBUSY);
}
END_TEST

START_TEST(test_the_past_of_a_removed_directory_stays_closed)
{
	if (_i == 1) {
		OK(remove_tree("app/keys/early"));
		OK(remove_tree("app/keys/late"));
		OK(RUN(FS_OP_RMDIR, .entry = {ino_of("app"), FS_STR("keys")}));
	} else {
		OK(remove_tree(_i == 0 ? "app/keys" : "app"));
	}
	ck_assert_uint_eq(store_access_table(k.s)->n_dirs, 1);
	OK(put("app/keys/late", "new"));
	check_past_is_closed();
	OK(reset("/")); /* even with all rules gone, the removed files must stay unreadable */
	check_history_is_closed();
	FAILS(range_at(after_rules), -ESTALE);
}
END_TEST

START_TEST(test_clients_get_the_table_without_former_zones)
{
	struct access_table *t;

	OK(remove_tree("app"));
	OK(RUN(.kind = FS_OP_ACCESS_GET));
	t = access_decode(k.res.data, k.res.data_len);
	ck_assert(t != NULL && t->n_formers == 0 && t->n_rules == 2);
	access_free(t);
}
END_TEST

START_TEST(test_the_past_stays_closed_when_the_list_of_former_zones_overflows)
{
	char name[16];

	OK(remove_tree("app"));
	for (unsigned i = 0; i < 300; i++) {
		(void)snprintf(name, sizeof(name), "g%u", i);
		OK(grant(name, ACCESS_READ, "/"));
	}
	for (unsigned i = 0; i < 120; i++) {
		OK(grant("x", ACCESS_READ, "temporary"));
		OK(remove_tree("temporary"));
	}
	ck_assert_uint_lt(store_access_table(k.s)->n_formers, 100);
	become("web");
	FAILS(read_at(before_rules, early), -EACCES);
	FAILS(read_at(after_rules, late), -EACCES);
}
END_TEST

START_TEST(test_a_restore_does_not_bring_files_back_without_their_rules)
{
	const uint64_t dir = ino_of("app/keys");

	OK(_i == 0 ? remove_tree("app/keys") : move("app", "keys", "app", "private", 0));
	FAILS(restore(RESTORE_CREATE, "app/keys", dir), -EBUSY);
	OK(put("app/keys/early", "new"));
	FAILS(restore(RESTORE_CREATE, "app/keys/late", late), -EBUSY);
	FAILS(restore(RESTORE_UPDATE, "app/keys/early", early), -EBUSY);
	OK(revoke_from("web", "app/keys"));
	OK(restore(RESTORE_CREATE, "app/keys/late", late));
	check_closed("app/keys/late");
}
END_TEST

START_TEST(test_old_revisions_stay_closed_after_a_reset_and_a_rename)
{
	if (_i == 1) {
		kit_close(&k);
		kit_open_disk(&k);
		raise_version();
		become("admin");
		fill_store();
	}
	OK(reset("app/keys"));
	OK(move("app", "keys", "app", "private", 0));
	OK(revoke_from("web", "app/private"));
	kit_commit(&k);
	if (_i == 1)
		kit_reopen_disk(&k);
	OK(range_at(after_rules));
	become("web");
	FAILS(range_at(after_rules), -ESTALE);
}
END_TEST

START_TEST(test_old_revisions_stay_closed_for_a_file_that_moved_before_the_rules)
{
	const uint64_t then = edit("app/loose", "secret");

	OK(put("app/box/x", ""));
	OK(move("app", "loose", "app/box", "f", 0));
	OK(revoke_from("web", "app/box"));
	become("web");
	FAILS(range_at(then), -ESTALE);
}
END_TEST

START_TEST(test_a_later_grant_opens_only_later_revisions)
{
	uint64_t granted;

	(void)edit("app/conf", "newer");
	OK(grant("x", ACCESS_READ, "app"));
	granted = edit("other", "");
	(void)edit("app/conf", "newest");
	become("x");
	FAILS(range_at(after_rules), -ESTALE);
	OK(range_at(granted));
	ck_assert(result_contains("newer"));
}
END_TEST

START_TEST(test_saved_events_keep_their_zones)
{
	kit_close(&k);
	kit_open_disk(&k);
	raise_version();
	become("admin");
	fill_store();
	OK(remove_tree("app/keys"));
	kit_commit(&k);
	kit_reopen_disk(&k);
	become("web");
	OK(range_at(after_rules));
	ck_assert(result_contains("open") && !result_contains("secret"));
}
END_TEST

START_TEST(test_a_move_of_rules_revokes_all_caches_unless_it_will_be_refused)
{
	const struct fs_op ops[] = {
	        {FS_OP_RENAME, .entry = {FS_ROOT_INO, FS_STR("app"), FS_ROOT_INO, FS_STR("x")}},
	        {FS_OP_RMDIR, .entry = {FS_ROOT_INO, FS_STR("app")}},
	        {FS_OP_DELETE, FS_F_RECURSIVE, .path = FS_STR("/app/keys")}};

	for (size_t i = 0; i < 6; i++) {
		struct footprint f = {.is_by_limited_caller = i >= 3};
		bool has_all = false;

		store_add_footprint(k.s, 0, &ops[i % 3], &f);
		while (f.n > 0)
			has_all |= f.items[--f.n].object == OBJECT_ALL;
		ck_assert(has_all == (i < 3));
		free(f.items);
	}
}
END_TEST

START_TEST(test_limited_callers_and_protocol_version_3_move_no_rules)
{
	if (_i == 1) {
		kit_close(&k);
		kit_open_memory(&k);
		k.pos = (struct raft_pos){k.pos.index + 1, 1};
		OK(store_set_version(k.s, k.pos, FS_VERSION_0_2, &k.err));
		become("admin");
		fill_store();
	} else {
		become("db");
	}
	FAILS(move("app", "keys", "app", "private", 0), -EBUSY);
	FAILS(remove_tree("app"), -EBUSY);
	FAILS(RUN(FS_OP_RMDIR, .entry = {ino_of("app"), FS_STR("keys")}), -EBUSY);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_zone_moves");
	TCase *t = tcase_create("store_zone_moves");

	tcase_add_checked_fixture(t, open_kit, close_kit);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_staged_steps_of_a_restore_need_the_same_rights);
	tcase_add_test(t, test_the_rules_follow_a_rename);
	tcase_add_test(t, test_an_exchange_moves_the_rules_of_both_directories);
	tcase_add_test(t, test_no_move_gives_a_right_or_invites_a_copy);
	tcase_add_test(t, test_a_zone_that_has_left_its_parent_still_closes_the_older_past);
	tcase_add_test(t, test_keys_that_are_no_paths_keep_their_directory_in_place);
	tcase_add_loop_test(t, test_the_past_of_a_removed_directory_stays_closed, 0, 3);
	tcase_add_test(t, test_clients_get_the_table_without_former_zones);
	tcase_add_test(t, test_the_past_stays_closed_when_the_list_of_former_zones_overflows);
	tcase_add_loop_test(t, test_a_restore_does_not_bring_files_back_without_their_rules, 0, 2);
	tcase_add_loop_test(t, test_old_revisions_stay_closed_after_a_reset_and_a_rename, 0, 2);
	tcase_add_test(t, test_old_revisions_stay_closed_for_a_file_that_moved_before_the_rules);
	tcase_add_test(t, test_saved_events_keep_their_zones);
	tcase_add_test(t, test_a_move_of_rules_revokes_all_caches_unless_it_will_be_refused);
	tcase_add_loop_test(t, test_limited_callers_and_protocol_version_3_move_no_rules, 0, 2);
	tcase_add_test(t, test_a_later_grant_opens_only_later_revisions);
	suite_add_tcase(s, t);
	return kit_run(s);
}
