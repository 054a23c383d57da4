/* Tests etcd keys that do not map simply to files: keys that are no valid paths, keys with and without a leading slash,
 * and files that are no keys. test_store_keys_model.c mixes these at random. This file tests rights, quotas, limits,
 * and what a mount sees. */
#include "../../src/base/check.h"
#include "../../src/model/key_table.h"
#include "../../src/store/snapshot.h"
#include "rights_kit.h"

static struct buf steps, text;

static void close_kit(void)
{
	buf_free(&steps);
	buf_free(&text);
	kit_close(&k);
}

static int send_step(struct etcd_step step)
{
	buf_clear(&steps);
	etcd_step_put(&steps, &step);
	return RUN(step.kind == ETCD_RANGE ? FS_OP_ETCD_READ : FS_OP_ETCD_CHANGE, FS_F_ANY_KEY,
	           .etcd = {steps.data, (uint32_t)steps.len});
}

static struct etcd_range exact(const char *key, const char *end)
{
	return (struct etcd_range){kit_str(key), kit_str(end), ETCD_EXACT};
}

static int put_key(const char *key, const char *value)
{
	return send_step((struct etcd_step){ETCD_PUT, exact(key, ""), .value = kit_str(value)});
}

static int delete_keys(const char *key, const char *end)
{
	return send_step((struct etcd_step){ETCD_DELETE, .range = exact(key, end)});
}

/* Returns the keys of a range as one text, with "key=value " for each. */
static const char *list(const char *from, const char *end)
{
	const struct etcd_range range = exact(from, end);
	struct etcd_result result;
	struct etcd_key key;
	struct reader r;

	OK(send_step((struct etcd_step){ETCD_RANGE, .range = range}));
	r = reader_of(k.res.data, k.res.data_len);
	ck_assert(etcd_result_next(&r, &result));
	for (buf_clear(&text); etcd_key_next(&r, &key); buf_put_u8(&text, ' ')) {
		buf_put(&text, "/", etcd_range_shows(&range, key.path, key.spelling) == ETCD_SLASH);
		buf_put(&text, key.path.p, key.path.len);
		buf_put_u8(&text, '=');
		buf_put(&text, key.value.p, key.value.len);
	}
	buf_put_u8(&text, 0);
	return (const char *)text.data;
}

#define ALL_KEYS() list("\1", "\xff")

static uint64_t table(void)
{
	OK(RUN(FS_OP_LOOKUP, .entry = {FS_ROOT_INO, FS_STR(KEY_TABLE_NAME)}));
	return k.res.attr.ino;
}

static int read_dir(uint64_t ino)
{
	return RUN(FS_OP_READDIR, .ino = ino, .list.bytes_max = 4096);
}

static void write_file(uint64_t dir, const char *name, const char *value)
{
	OK(kit_write(&k, kit_file(&k, dir, name), 0, value, strlen(value)));
}

/* ---- in which file a key is stored ---- */

START_TEST(test_a_key_makes_room_for_a_directory_and_keeps_its_file)
{
	uint64_t ino;

	OK(put_key("/app", "1"));
	ino = ino_of("app");
	OK(put_key("/app/db", "2"));
	ck_assert_uint_eq(ino_of(".raft/keys/%2Fapp"), ino);
	ck_assert(get("app/db") == 0 && kit_data_is(&k, "2"));
	OK(put(".raft/keys/%2Fapp", "3"));
	ck_assert_str_eq(ALL_KEYS(), "/app=3 /app/db=2 ");
	ck_assert(read_dir(FS_ROOT_INO) == 0 && !result_contains("keys"));
	ck_assert(read_dir(table()) == 0 && result_contains("%2Fapp"));
}
END_TEST

START_TEST(test_a_prefix_does_not_include_the_other_spelling)
{
	OK(put_key("/registry/x", "1"));
	OK(put_key("region", "2"));
	OK(delete_keys("reg", "reh"));
	ck_assert_str_eq(ALL_KEYS(), "/registry/x=1 ");
}
END_TEST

START_TEST(test_a_mount_cannot_duplicate_a_key_or_add_names_to_the_table)
{
	const uint64_t dir = kit_mkdir(&k, FS_ROOT_INO, "new"), file = kit_file(&k, dir, "b");

	OK(put("a", ""));
	OK(put_key("a/b", "1"));
	OK(kit_unlink(&k, FS_ROOT_INO, "a"));
	ck_assert_int_eq(kit_rename(&k, FS_ROOT_INO, "new", FS_ROOT_INO, "a", 0), -EEXIST);
	ck_assert_int_eq(put("a/b", ""), -EEXIST);
	ck_assert_int_eq(kit_link(&k, file, kit_mkdir(&k, FS_ROOT_INO, "a"), "b"), -EEXIST);
	ck_assert_int_eq(kit_mknod(&k, ino_of("a"), "b", S_IFREG), -EEXIST);
	ck_assert_int_eq(kit_mknod(&k, table(), "x", S_IFREG), -EPERM);
	ck_assert_int_eq(kit_link(&k, file, table(), "x"), -EPERM);
	ck_assert_int_eq(kit_rename(&k, dir, "b", table(), "a%2Fb", 0), -EPERM);
	ck_assert_int_eq(kit_rename(&k, table(), "a%2Fb", dir, "c", 0), -EPERM);
	ck_assert_int_eq(put(".raft/keys/x", ""), -EPERM);
	ck_assert_int_eq(grant("x", ACCESS_READ, ".raft/keys/x"), -EPERM);
	ck_assert_str_eq(ALL_KEYS(), "a/b=1 new/b= ");
}
END_TEST

static void check_snapshot(void)
{
	struct store_import *import = store_import_begin_check();
	struct store_snapshot *snapshot;
	int is_complete = 0;

	OK(store_snapshot_open(k.s, 0, &snapshot, &k.err));
	while (is_complete == 0 && store_snapshot_next(snapshot, &text, &k.err) == 1)
		is_complete = store_import_chunk(import, text.data, text.len, &k.err);
	ck_assert_msg(is_complete == 1, "%s", k.err.msg);
	store_import_abandon(import);
	store_snapshot_close(snapshot);
}

START_TEST(test_keys_and_values_may_be_as_long_as_a_request)
{
	const uint32_t len = ETCD_REQUEST_BYTES_MAX - 100;
	char *bytes = memset(mem_zalloc(len + 1), 'k', len);

	k.s->limits.read_budget = STORE_READER_BUDGET;
	OK(put_key(bytes, "1"));
	bytes[len - 1] = 'l';
	OK(put_key(bytes, "2"));
	OK(put_key("value", bytes));
	ck_assert_uint_eq(strlen(ALL_KEYS()), 3 * len + strlen("=1 =2 value= "));
	ck_assert(strcmp(list(bytes, "") + len, "=2 ") == 0);
	ck_assert_int_eq(put_key(bytes, bytes), -EINVAL);
	ck_assert_int_eq(put_key("", ""), -EINVAL);
	check_snapshot();
	free(bytes);
}
END_TEST

START_TEST(test_a_dialect_needs_the_flag_of_its_protocol_version)
{
	ck_assert_int_eq(ETCD(FS_OP_ETCD_CHANGE, {ETCD_PUT, .range = exact("a/", "")}), -EINVAL);
	ck_assert_int_eq(ETCD(FS_OP_ETCD_CHANGE, {ETCD_PUT, .range.key = FS_STR("a/")}), -EINVAL);
	ck_assert_int_eq(kit_lookup(&k, FS_ROOT_INO, KEY_TABLE_NAME), -ENOENT);
}
END_TEST

START_TEST(test_a_large_tree_is_deleted_together_with_its_keys_in_the_table)
{
	char key[32];

	for (unsigned i = 0; i <= ETCD_DELETED_MAX; i++) {
		(void)snprintf(key, sizeof(key), "/many/%u", i);
		rfs_check(put_key(key, "") == 0);
	}
	OK(put_key("/many/", "1"));
	OK(put_key("/many", "2"));
	OK(delete_keys("/many/", "/many0"));
	ck_assert_str_eq(ALL_KEYS(), "/many=2 ");
}
END_TEST

/* ---- files that are no keys ---- */

START_TEST(test_a_stray_file_among_the_keys_of_kubernetes_is_no_key)
{
	uint64_t dir;

	(void)kit_mkdir(&k, FS_ROOT_INO, "registry");
	OK(put_key("/registry/pods/a", "1"));
	dir = ino_of("registry/pods");
	write_file(dir, "notes.txt", "x");
	write_file(ino_of("registry"), "notes.txt", "x");
	write_file(kit_mkdir(&k, dir, "old"), "a", "x");
	OK(kit_link(&k, ino_of("registry/pods/a"), dir, "a.bak"));
	OK(put("registry/pods/b", "2"));
	ck_assert_str_eq(ALL_KEYS(), "/registry/pods/a=1 /registry/pods/b=2 ");
	OK(put_key("/registry/pods/notes.txt", "3"));
	OK(delete_keys("/registry/", "/registry0"));
	ck_assert(get("registry/pods/notes.txt") == 0 && kit_data_is(&k, "x"));
}
END_TEST

START_TEST(test_a_key_survives_both_ways_in_which_editors_replace_a_file)
{
	uint64_t dir;

	OK(put_key("/registry/pods/a", "1"));
	dir = ino_of("registry/pods");
	write_file(dir, "a.tmp", "2");
	OK(kit_rename(&k, dir, "a.tmp", dir, "a", 0));
	ck_assert_str_eq(ALL_KEYS(), "/registry/pods/a=2 ");
	OK(kit_rename(&k, dir, "a", dir, "a~", 0));
	write_file(dir, ".a.swp", "x");
	OK(kit_unlink(&k, dir, ".a.swp"));
	write_file(dir, "a", "3");
	ck_assert_str_eq(ALL_KEYS(), "/registry/pods/a=3 ");
	ck_assert_str_eq(list("registry/pods/a", ""), "");
}
END_TEST

START_TEST(test_elsewhere_a_new_file_is_a_key)
{
	OK(put_key("/skydns/org/www", "1"));
	write_file(ino_of("skydns/org"), "mail", "2");
	write_file(FS_ROOT_INO, "color", "3");
	ck_assert_str_eq(ALL_KEYS(), "/skydns/org/mail=2 /skydns/org/www=1 color=3 ");
	ck_assert_str_eq(list("/", "0"), "/color=3 /skydns/org/mail=2 /skydns/org/www=1 ");
}
END_TEST

/* ---- rights and quotas ---- */

START_TEST(test_a_key_of_the_table_has_the_rights_of_its_prefix)
{
	uint64_t ino;

	OK(put_key("/app/db/user", "secret"));
	OK(put_key("/app/db/", "secret"));
	OK(put_key("/app/db", "1"));
	OK(put_key("/app//db/x", "2"));
	ino = ino_of(".raft/keys/%2Fapp%2Fdb%2F");
	OK(revoke_from("everyone", "app/db"));
	OK(grant("db", ACCESS_WRITE, "app/db"));
	OK(grant("db", ACCESS_READ, "app"));
	OK(revoke_from("everyone", "/"));
	OK(grant("app", ACCESS_WRITE, "app"));
	OK(revoke_from("app", "app/db"));
	become("app");
	ck_assert_str_eq(list("/app/", "/app0"), "/app//db/x=2 /app/db=1 ");
	OK(put_key("/app/db", "3"));
	ck_assert_int_eq(put_key("/app/db/", ""), -EACCES);
	ck_assert_int_eq(RUN(FS_OP_READ, .ino = ino, .range.size = 10), -EACCES);
	ck_assert_int_eq(get(".raft/keys/%2Fapp%2Fdb%2F"), -EACCES);
	ck_assert_int_eq(RUN(FS_OP_UNLINK, .entry = {table(), FS_STR("%2Fapp%2Fdb%2F")}), -EACCES);
	ck_assert(read_dir(table()) == 0 && result_contains("%2Fx") &&
	          !result_contains("p%2Fdb%2F"));
	become("db");
	OK(RUN(FS_OP_READ, .ino = ino, .range.size = 10));
	ck_assert_int_eq(put_key("/app/db", ""), -EACCES);
	ck_assert_int_eq(delete_keys("/app/db", ""), -EACCES);
	ck_assert_int_eq(delete_keys("/app//db/", "/app//db0"), -EACCES);
	ck_assert_int_eq(send_step((struct etcd_step){
	                         ETCD_DELETE, .range = {FS_STR("/app/db"), .dialect = ETCD_LOOSE}}),
	                 -EACCES);
	OK(RUN(FS_OP_UNLINK, .entry = {table(), FS_STR("%2Fapp%2Fdb%2F")}));
}
END_TEST

START_TEST(test_a_shortened_name_does_not_open_a_closed_directory)
{
	char dir[256] = "", key[260], path[KEY_TABLE_PATH_BYTES_MAX + 1] = "";

	memset(dir, 'd', 255);
	(void)snprintf(key, sizeof(key), "%s/", dir);
	(void)key_table_path(kit_str(key), ETCD_BARE, path);
	OK(put_key(key, "secret"));
	OK(revoke_from("everyone", dir));
	OK(get(path));
	become("x");
	ck_assert_int_eq(get(path), -EACCES);
	ck_assert_int_eq(RUN(FS_OP_DELETE, .path = kit_str(path)), -EACCES);
}
END_TEST

START_TEST(test_a_key_of_the_table_counts_for_the_quota_of_its_prefix)
{
	uint64_t digest;

	OK(put_key("app/a", "12"));
	OK(put_key("app/a/", "345"));
	OK(put_key("app", "not counted"));
	OK(RUN(FS_OP_QUOTA_SET, .quota = {FS_STR("app"), 6, 0}));
	ck_assert_int_eq(put_key("app//", "67"), -EDQUOT);
	OK(put_key("app//", "6"));
	/* Without a session, no reply is stored, so a refused change alters nothing. */
	k.session = 0;
	digest = kit_digest(&k);
	ck_assert_int_eq(put_key("app/a/b", "7"), -EDQUOT);
	ck_assert_uint_eq(kit_digest(&k), digest);
	OK(kit_rename(&k, FS_ROOT_INO, "app", FS_ROOT_INO, "other", 0));
	OK(RUN(FS_OP_QUOTA_SET, .quota.path = FS_STR("other")));
	OK(RUN(FS_OP_QUOTA_SET, .quota = {FS_STR("other"), 3, 0}));
	OK(put_key("other/b", "8"));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_key_table");
	TCase *t = tcase_create("store_key_table");

	tcase_add_checked_fixture(t, open_as_admin, close_kit);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_a_key_makes_room_for_a_directory_and_keeps_its_file);
	tcase_add_test(t, test_a_prefix_does_not_include_the_other_spelling);
	tcase_add_test(t, test_a_mount_cannot_duplicate_a_key_or_add_names_to_the_table);
	tcase_add_test(t, test_keys_and_values_may_be_as_long_as_a_request);
	tcase_add_test(t, test_a_dialect_needs_the_flag_of_its_protocol_version);
	tcase_add_test(t, test_a_large_tree_is_deleted_together_with_its_keys_in_the_table);
	tcase_add_test(t, test_a_stray_file_among_the_keys_of_kubernetes_is_no_key);
	tcase_add_test(t, test_a_key_survives_both_ways_in_which_editors_replace_a_file);
	tcase_add_test(t, test_elsewhere_a_new_file_is_a_key);
	tcase_add_test(t, test_a_key_of_the_table_has_the_rights_of_its_prefix);
	tcase_add_test(t, test_a_shortened_name_does_not_open_a_closed_directory);
	tcase_add_test(t, test_a_key_of_the_table_counts_for_the_quota_of_its_prefix);
	suite_add_tcase(s, t);
	return kit_run(s);
}
