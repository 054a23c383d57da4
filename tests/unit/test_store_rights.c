/* Tests access rights in the state machine: how rules combine, which renames and links they forbid, what listings hide,
 * and to whom sessions and leases belong. test_rights_table.c tests the arguments of all operations. */
#include "rights_kit.h"

static void close_kit(void)
{
	kit_close(&k);
}

static enum access_level level_of(const char *who, const char *path)
{
	return access_level_of_path(store_view_of(k.s, (struct fs_caller){id_of(who), true}),
	                            kit_str(path));
}

#define HAS(who, level, path) ck_assert_int_eq(level_of(who, path), ACCESS_##level)

/* Create the files, groups and access rules of the example in docs/guide/access.md. */
static void restrict_as_in_manual(void)
{
	OK(put("web/index", "hello"));
	OK(put("service/pg/password", "secret"));
	OK(put("service/secret-name", "secret"));
	OK(put("secret-name", "secret"));
	OK(change_group(ACCESS_JOIN, "web", "web1"));
	OK(change_group(ACCESS_JOIN, "db", "patroni"));
	OK(grant("web", ACCESS_READ, "web"));
	OK(grant("db", ACCESS_WRITE, "service/pg"));
	OK(revoke_from("everyone", "/"));
}

static int lookup(uint64_t dir, const char *name)
{
	return RUN(FS_OP_LOOKUP, .entry = {dir, kit_str(name)});
}

static int read_ino(uint64_t ino)
{
	return RUN(FS_OP_READ, .ino = ino, .range.size = 100);
}

static int rename_path(const char *from_dir, const char *from, const char *to_dir, const char *to,
                       uint32_t flags)
{
	const uint64_t a = ino_of(from_dir), b = ino_of(to_dir);

	return RUN(FS_OP_RENAME, flags, .entry = {a, kit_str(from), b, kit_str(to)});
}

/* ---- rules ---- */

START_TEST(test_a_revocation_at_the_root_reaches_directories_with_other_rules)
{
	restrict_as_in_manual();
	HAS("web1", READ, "web/index");
	HAS("web1", NONE, "service/pg/password");
	HAS("web1", NONE, "service");
	HAS("patroni", WRITE, "/service//pg/new");
	HAS("patroni", PASS, "service");
	HAS("patroni", NONE, "service/pg2");
	HAS("patroni", NONE, "web/index");
	HAS("stranger", PASS, "/");
	HAS("stranger", NONE, "web");
}
END_TEST

START_TEST(test_a_closed_directory_stays_closed_when_rights_above_it_change)
{
	OK(revoke_from("everyone", "a/secrets"));
	HAS("x", WRITE, "a/b");
	HAS("x", STAT, "a/secrets");
	HAS("x", NONE, "a/secrets/key");
	OK(set_access(FS_ACCESS_REVOKE, "everyone", ACCESS_NONE, "/", FS_F_RECURSIVE));
	OK(grant("everyone", ACCESS_WRITE, "/"));
	HAS("x", NONE, "a/secrets/key");
	OK(grant("ops", ACCESS_READ, "/"));
	HAS("ops", READ, "a/secrets/key");
	HAS("ops", WRITE, "a/b");
	OK(reset("a/secrets"));
	ck_assert(!access_is_restricted(store_access_table(k.s)));
	ck_assert_uint_eq(store_access_table(k.s)->n_dirs, 1);
}
END_TEST

START_TEST(test_a_wider_grant_replaces_a_narrower_one_but_not_an_exception)
{
	OK(revoke_from("everyone", "/"));
	OK(grant("x", ACCESS_READ, "app/conf"));
	OK(grant("x", ACCESS_WRITE, "app"));
	HAS("x", WRITE, "app/conf/a");
	OK(grant("x", ACCESS_READ, "app/conf"));
	OK(grant("x", ACCESS_WRITE, "/"));
	HAS("x", READ, "app/conf/a");
	OK(revoke_from("x", "/"));
	HAS("x", WRITE, "app/a");
	OK(set_access(FS_ACCESS_REVOKE, "x", ACCESS_NONE, "/", FS_F_RECURSIVE));
	HAS("x", NONE, "app/conf/a");
	ck_assert_uint_eq(store_access_table(k.s)->n_dirs, 1);
}
END_TEST

START_TEST(test_a_repeated_change_of_rights_changes_nothing)
{
	for (uint64_t changed = 2; changed-- > 0;) {
		OK(grant("x", ACCESS_READ, "a"));
		ck_assert_uint_eq(k.res.value, changed);
		OK(revoke_from("everyone", "b"));
		ck_assert_uint_eq(k.res.value, changed);
		OK(change_group(ACCESS_JOIN, "g", "x"));
		ck_assert_uint_eq(k.res.value, changed);
	}
	OK(revoke_from("nobody", "c"));
	ck_assert_uint_eq(k.res.value, 0);
	ck_assert_int_eq(RUN(FS_OP_RESOLVE, .path = FS_STR("c")), -ENOENT);
}
END_TEST

START_TEST(test_a_forgotten_certificate_loses_its_groups_and_rules)
{
	restrict_as_in_manual();
	OK(grant("web1", ACCESS_WRITE, "upload"));
	OK(change_group(ACCESS_LEAVE, "db", "patroni"));
	HAS("patroni", NONE, "service/pg/a");
	OK(change_group(ACCESS_FORGET, "", "web1"));
	HAS("web1", NONE, "web/index");
	HAS("web1", NONE, "upload");
	OK(RUN(FS_OP_DELETE, .path = FS_STR("upload")));
}
END_TEST

START_TEST(test_invalid_changes_of_rights_are_refused)
{
	OK(put("file", ""));
	ck_assert_int_eq(grant("x", ACCESS_READ, "file"), -ENOTDIR);
	ck_assert_int_eq(grant("x", ACCESS_READ, "file/a"), -ENOTDIR);
	ck_assert_int_eq(grant("x", ACCESS_READ, "a/../b"), -EINVAL);
	ck_assert_int_eq(grant("x", ACCESS_READ, "//"), -EINVAL);
	ck_assert_int_eq(grant("x", ACCESS_PASS, "a"), -EINVAL);
	ck_assert_int_eq(grant("", ACCESS_READ, "a"), -EINVAL);
	ck_assert_int_eq(change_group(ACCESS_JOIN, "", "x"), -EINVAL);
	ck_assert_uint_eq(store_access_table(k.s)->n_rules, 1);
}
END_TEST

START_TEST(test_the_number_of_zones_is_limited)
{
	char path[16];

	for (unsigned i = 0; i < ACCESS_ZONES_MAX; i++) {
		(void)snprintf(path, sizeof(path), "d%u", i);
		OK(grant("x", ACCESS_READ, path));
	}
	ck_assert_int_eq(grant("x", ACCESS_READ, "more"), -EUSERS);
	ck_assert_int_eq(RUN(FS_OP_RESOLVE, .path = FS_STR("more")), -ENOENT);
	OK(reset("d7"));
	OK(grant("x", ACCESS_READ, "more"));
}
END_TEST

START_TEST(test_rights_and_the_owners_of_sessions_survive_a_restart)
{
	uint64_t session;

	kit_close(&k);
	kit_open_disk(&k);
	raise_version();
	become("admin");
	restrict_as_in_manual();
	become("web1");
	session = k.session;
	kit_commit(&k);
	kit_reopen_disk(&k);
	OK(get("web/index"));
	ck_assert_int_eq(read_ino(ino_of("service/pg/password")), -EACCES);
	ck_assert(
	        store_session_is_foreign(k.s, session, (struct fs_caller){id_of("patroni"), true}));
}
END_TEST

START_TEST(test_only_an_admin_sets_the_policy_for_backups)
{
	static const char large[FS_BACKUP_POLICY_BYTES_MAX + 1];

	OK(RUN(FS_OP_BACKUP_POLICY_SET, .write = {0, large, sizeof(large) - 1}));
	ck_assert_int_eq(RUN(FS_OP_BACKUP_POLICY_SET, .write = {0, large, sizeof(large)}), -E2BIG);
	OK(RUN(.kind = FS_OP_BACKUP_POLICY_GET));
	ck_assert_uint_eq(k.res.data_len, FS_BACKUP_POLICY_BYTES_MAX);
	/* Only an admin may set the policy. The replica enforces that with fs_op_right(), before it proposes the
	 * change. The state machine does not check roles. */
	ck_assert_int_eq(fs_op_right(FS_OP_BACKUP_POLICY_SET), FS_RIGHT_ADMIN);
}
END_TEST

START_TEST(test_a_damaged_table_is_refused_or_usable)
{
	struct buf b = {0};
	unsigned refused = 0;

	restrict_as_in_manual();
	OK(RUN(.kind = FS_OP_ACCESS_GET));
	buf_put(&b, k.res.data, k.res.data_len);
	for (size_t i = 0; i < 8 * b.len; i++) {
		struct access_table *t;

		ck_assert_ptr_null(access_decode(b.data, 1 + i / 8 % (b.len - 1)));
		b.data[i / 8] ^= (uint8_t)(1u << i % 8);
		t = access_decode(b.data, b.len);
		refused += t == NULL;
		if (t != NULL)
			free(access_view_new(t, id_of("patroni")));
		access_free(t);
		b.data[i / 8] ^= (uint8_t)(1u << i % 8);
	}
	ck_assert_uint_gt(refused, 100);
	buf_free(&b);
}
END_TEST

/* ---- moving and removing files across directories with different rules (zones) ---- */

START_TEST(test_a_file_gets_no_name_in_another_zone)
{
	OK(put("a/f", ""));
	OK(put("b/g", ""));
	OK(grant("x", ACCESS_READ, "a"));
	ck_assert_int_eq(kit_link(&k, ino_of("a/f"), ino_of("b"), "f"), -EXDEV);
	ck_assert_int_eq(rename_path("a", "f", "b", "f", 0), -EXDEV);
	ck_assert_int_eq(rename_path("b", "g", "a", "f", FS_F_EXCHANGE), -EXDEV);
	OK(reset("a"));
	OK(kit_link(&k, ino_of("a/f"), ino_of("b"), "f"));
	ck_assert_int_eq(grant("x", ACCESS_READ, "a"), -EXDEV);
}
END_TEST

START_TEST(test_a_zone_and_the_directories_above_it_cannot_be_replaced)
{
	OK(ETCD(FS_OP_ETCD_CHANGE, {ETCD_PUT, .range = {.key = FS_STR("a/b/key")}}));
	(void)kit_mkdir(&k, ino_of("a"), "empty");
	OK(grant("x", ACCESS_READ, "a/b"));
	/* Without its access rule, the directory a/b would vanish with its last key. */
	OK(RUN(FS_OP_DELETE, .path = FS_STR("a/b/key")));
	/* Continue as an ordinary user. test_store_zone_moves.c tests what administrators may do. */
	become("x");
	ck_assert_int_eq(RUN(FS_OP_RMDIR, .entry = {ino_of("a"), FS_STR("b")}), -EBUSY);
	ck_assert_int_eq(RUN(FS_OP_DELETE, FS_F_RECURSIVE, .path = FS_STR("a")), -EBUSY);
	ck_assert_int_eq(rename_path("/", "a", "/", "c", 0), -EBUSY);
	ck_assert_int_eq(rename_path("a", "empty", "a", "b", 0), -EBUSY);
	ck_assert_int_eq(rename_path("a", "empty", "a", "b", FS_F_EXCHANGE), -EBUSY);
	ck_assert_int_eq(ETCD(FS_OP_ETCD_CHANGE, {ETCD_PUT, .range = {.key = FS_STR("a/b")}}),
	                 -EISDIR);
	OK(reset("a/b"));
	OK(kit_delete(&k, "a", FS_F_RECURSIVE));
}
END_TEST

START_TEST(test_zones_nest_in_any_order)
{
	OK(put("a/b/c/f", ""));
	OK(put("a/g", ""));
	OK(revoke_from("everyone", "a/b/c"));
	OK(grant("everyone", ACCESS_READ, "a"));
	OK(grant("y", ACCESS_WRITE, "a/b"));
	kit_verify(&k);
	OK(reset("a/b"));
	kit_verify(&k);
	become("x");
	OK(read_ino(ino_of("a/g")));
	ck_assert_int_eq(read_ino(ino_of("a/b/c/f")), -EACCES);
}
END_TEST

START_TEST(test_a_removed_file_stays_closed)
{
	uint64_t early, late, open;

	OK(put("db/early", "secret"));
	OK(put("db/late", "secret"));
	OK(put("open", "public"));
	early = ino_of("db/early");
	late = ino_of("db/late");
	open = ino_of("open");
	OK(kit_delete(&k, "db/early", 0));
	OK(revoke_from("everyone", "db"));
	OK(kit_delete(&k, "db/late", 0));
	OK(kit_delete(&k, "open", 0));
	become("x");
	ck_assert_int_eq(read_ino(early), -EACCES);
	ck_assert_int_eq(read_ino(late), -EACCES);
	OK(read_ino(open));
	OK(grant("x", ACCESS_READ, "db"));
	OK(read_ino(early));
	OK(read_ino(late));
}
END_TEST

START_TEST(test_a_zone_waits_for_a_large_removal)
{
	char path[32];

	for (unsigned i = 0; i < 1000; i++) {
		(void)snprintf(path, sizeof(path), "db/old/%u", i);
		OK(put(path, "secret"));
	}
	OK(kit_delete(&k, "db/old", FS_F_RECURSIVE));
	ck_assert_int_eq(revoke_from("everyone", "db"), RFS_EBUSYLIMIT);
	while (revoke_from("everyone", "db") == RFS_EBUSYLIMIT)
		;
	OK(k.res.err);
	become("x");
	for (uint64_t ino = ino_of("db") + 1; ino < k.s->m.next_ino; ino++)
		ck_assert_int_ne(read_ino(ino), 0);
}
END_TEST

/* ---- what a caller sees ---- */

static unsigned count_listed(uint64_t dir)
{
	struct fs_dirent d = {0};
	unsigned n = 0;

	for (;; n++) { /* each READDIR returns one name */
		struct reader r;

		OK(RUN(FS_OP_READDIR, .ino = dir, .list = {d.cookie, 1}));
		ck_assert(!result_contains("secret"));
		r = reader_of(k.res.data, k.res.data_len);
		if (!fs_dirent_next(&r, &d))
			return n;
	}
}

START_TEST(test_a_caller_sees_the_way_to_its_directories_and_no_other_names)
{
	restrict_as_in_manual();
	OK(grant("db", ACCESS_READ, "service/ca"));
	OK(grant("web", ACCESS_READ, "service/secret-zone"));
	become("patroni");
	ck_assert_uint_eq(count_listed(FS_ROOT_INO), 1);
	ck_assert_uint_eq(count_listed(ino_of("service")), 2);
	OK(lookup(FS_ROOT_INO, "service"));
	OK(lookup(k.res.attr.ino, "pg"));
	OK(lookup(k.res.attr.ino, ".."));
	ck_assert_int_eq(lookup(FS_ROOT_INO, "secret-name"), -EACCES);
	ck_assert_int_eq(lookup(FS_ROOT_INO, "missing"), -EACCES);
	ck_assert_int_eq(lookup(FS_ROOT_INO, "web"), -EACCES);
	ck_assert_int_eq(lookup(ino_of("web"), ".."), -EACCES);
	ck_assert_int_eq(get("secret-name/a"), -EACCES);
	ck_assert_int_eq(put("service/new", ""), -EACCES);
	OK(RUN(.kind = FS_OP_ACCESS_GET));
	ck_assert(result_contains("service/pg") && !result_contains("web") &&
	          !result_contains("secret"));
}
END_TEST

START_TEST(test_a_closed_directory_shows_only_its_attributes)
{
	static const uint8_t acl[] = {2, 0,   0,   0,   1,   0,  7, 0, 255, 255, 255, 255, 4,  0, 5,
	                              0, 255, 255, 255, 255, 32, 0, 5, 0,   255, 255, 255, 255};
	uint64_t dir;

	OK(revoke_from("everyone", "db"));
	dir = ino_of("db");
	OK(RUN(FS_OP_SETXATTR, .ino = dir, .xattr = {FS_STR("user.secret"), "secret", 6}));
	OK(RUN(FS_OP_SETXATTR, .ino = dir,
	       .xattr = {FS_STR("system.posix_acl_default"), acl, sizeof(acl)}));
	become("x");
	OK(lookup(FS_ROOT_INO, "db"));
	ck_assert_int_eq(RUN(FS_OP_READDIR, .ino = dir), -EACCES);
	ck_assert_int_eq(RUN(FS_OP_GETXATTR, .ino = dir, .xattr.name = FS_STR("user.secret")),
	                 -ENODATA);
	OK(RUN(FS_OP_LISTXATTR, .ino = dir));
	ck_assert_str_eq(k.res.data, "system.posix_acl_default");
	ck_assert(!result_contains("secret"));
	ck_assert_int_eq(RUN(FS_OP_SETATTR, .ino = dir, .attr.valid = FS_SET_MODE), -EACCES);
}
END_TEST

START_TEST(test_lists_of_locks_and_quotas_leave_out_closed_files)
{
	restrict_as_in_manual();
	OK(RUN(FS_OP_LOCK, .ino = ino_of("web/index")));
	OK(RUN(FS_OP_LOCK, .ino = ino_of("service/pg/password")));
	OK(RUN(FS_OP_QUOTA_SET, .quota = {FS_STR("web"), 1000, 0}));
	OK(RUN(FS_OP_QUOTA_SET, .quota = {FS_STR("service/pg"), 1000, 0}));
	become("web1");
	OK(RUN(FS_OP_LOCK_LIST, .list.bytes_max = 4096));
	ck_assert_uint_eq(k.res.data_len, FS_LOCK_BYTES);
	OK(RUN(.kind = FS_OP_QUOTA_LIST));
	ck_assert(result_contains("web") && !result_contains("service"));
}
END_TEST

START_TEST(test_a_range_skips_closed_keys_and_a_delete_or_comparison_fails)
{
	const struct etcd_range all = {FS_STR("/app/"), .end = FS_STR("/app0")};
	struct etcd_result result;
	struct store *reader;
	struct reader r;
	struct buf b = {0};

	OK(put("app/a", "1"));
	OK(put("app/db/secret", "secret"));
	OK(put("app/db/open/b", "2"));
	OK(revoke_from("everyone", "app/db"));
	OK(grant("everyone", ACCESS_READ, "app/db/open"));
	become("x");
	kit_commit(&k);
	reader = store_reader_open(k.s);
	etcd_step_put(&b, &(struct etcd_step){ETCD_RANGE, .range = all});
	OK(store_read_as(reader, as.caller,
	                 &(struct fs_op){FS_OP_ETCD_READ, .etcd = {b.data, (uint32_t)b.len}},
	                 &k.res, &k.err));
	r = reader_of(k.res.data, k.res.data_len);
	ck_assert(etcd_result_next(&r, &result) && result.count == 2 && !result_contains("secret"));
	store_reader_close(reader);
	buf_free(&b);
	ck_assert_int_eq(
	        ETCD(FS_OP_ETCD_READ, {ETCD_RANGE, .range = {FS_STR("app/db/"), FS_STR("\0")}}),
	        -EACCES);
	ck_assert_int_eq(ETCD(FS_OP_ETCD_CHANGE, {ETCD_DELETE, .range = all}), -EACCES);
	ck_assert_int_eq(
	        ETCD(FS_OP_ETCD_READ, {ETCD_TXN, .n_compare = 1}, {ETCD_COMPARE, .range = all}),
	        -EACCES);
	ck_assert_uint_eq(k.res.value, 2);
	OK(ETCD(FS_OP_ETCD_CHANGE, {ETCD_DELETE, .range = {FS_STR("/app/a"), FS_STR("/app/db/")}}));
	ck_assert_int_eq(get("app/a"), -ENOENT);
}
END_TEST

/* ---- sessions, locks and leases ---- */

START_TEST(test_a_session_belongs_to_its_certificate)
{
	become("x");
	OK(put("a", "1"));
	k.seq--; /* reuse the last sequence number, to try to get the reply stored for "x" */
	as.caller = (struct fs_caller){id_of("admin"), false};
	ck_assert_int_eq(put("a", "1"), RFS_ESESSION);
	ck_assert_int_eq(RUN(.kind = FS_OP_SESSION_CLOSE), RFS_ESESSION);
	ck_assert_int_eq(RUN(FS_OP_LOCK_AWAIT, .lock_session = k.session), RFS_ESESSION);
	as.via = id_of("x");
	OK(put("a", "2"));
}
END_TEST

START_TEST(test_a_session_from_before_the_upgrade_belongs_to_its_next_user)
{
	kit_open_session(&k);
	as.caller = (struct fs_caller){id_of("x"), true};
	OK(put("a", "1"));
	as.caller.id = id_of("y");
	ck_assert_int_eq(put("a", "2"), RFS_ESESSION);
}
END_TEST

START_TEST(test_a_repeated_change_gets_its_first_answer_after_a_revocation)
{
	become("x");
	OK(put("a", "1"));
	OK(revoke_from("everyone", "/"));
	k.seq--;
	as.is_refused = true;
	OK(put("", ""));
	OK(grant("x", ACCESS_WRITE, "/"));
	ck_assert_int_eq(put("a", "2"), -EACCES);
}
END_TEST

START_TEST(test_a_lock_that_stays_with_a_mount_cannot_be_used_by_another)
{
	const uint64_t ino = kit_file(&k, FS_ROOT_INO, "f");
	uint64_t token;

	OK(RUN(FS_OP_LOCK, .ino = ino));
	OK(RUN(FS_OP_UNLOCK, FS_F_LEASED, .ino = ino));
	token = k.res.index;
	OK(RUN(FS_OP_WRITE, FS_F_FENCED, ino, .lock_token = token));
	become("x");
	ck_assert_int_eq(RUN(FS_OP_WRITE, FS_F_FENCED, ino, .lock_token = token), -ESTALE);
	ck_assert_int_eq(RUN(FS_OP_LOCK, FS_F_LEASED, ino, .lock_token = token), -ESTALE);
}
END_TEST

START_TEST(test_a_lease_belongs_to_its_certificate_once_the_cluster_is_restricted)
{
	const struct etcd_step attach = {ETCD_PUT, .range = {.key = FS_STR("open/key")},
	                                 .lease = 7};

	become("x");
	OK(RUN(FS_OP_ETCD_GRANT, .lease = {7, 60}));
	OK(ETCD(FS_OP_ETCD_CHANGE, {ETCD_PUT, .range = {.key = FS_STR("db/secret")}, .lease = 7}));
	become("y");
	OK(ETCD(FS_OP_ETCD_CHANGE, attach));
	OK(revoke_from("everyone", "db"));
	ck_assert_int_eq(ETCD(FS_OP_ETCD_CHANGE, attach), -EACCES);
	ck_assert_int_eq(RUN(FS_OP_ETCD_LEASE, .lease.id = 7), -EACCES);
	ck_assert_int_eq(RUN(FS_OP_ETCD_KEEP_ALIVE, .lease.id = 7), -EACCES);
	ck_assert_int_eq(RUN(FS_OP_ETCD_REVOKE, .lease.id = 7), -EACCES);
	ck_assert_int_eq(RUN(FS_OP_ETCD_LEASE, .lease.id = ETCD_SESSION_LEASES + 2), -EACCES);
	OK(RUN(.kind = FS_OP_ETCD_LEASES));
	ck_assert_uint_eq(k.res.data_len, 0);
	become("x");
	OK(RUN(FS_OP_ETCD_LEASE, FS_F_NAMES, .lease.id = 7));
	ck_assert(result_contains("open/key") && !result_contains("secret"));
	OK(RUN(FS_OP_ETCD_REVOKE, .lease.id = 7));
}
END_TEST

START_TEST(test_a_lease_from_before_the_upgrade_can_be_kept_but_not_revoked)
{
	OK(administer(&(struct fs_op){FS_OP_ETCD_GRANT, .lease = {7, 60}}));
	OK(revoke_from("everyone", "db"));
	become("x");
	OK(RUN(FS_OP_ETCD_KEEP_ALIVE, .lease.id = 7));
	ck_assert_int_eq(RUN(FS_OP_ETCD_REVOKE, .lease.id = 7), -EACCES);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_rights");
	TCase *t = tcase_create("store_rights");

	tcase_add_checked_fixture(t, open_as_admin, close_kit);
	tcase_add_test(t, test_a_revocation_at_the_root_reaches_directories_with_other_rules);
	tcase_add_test(t, test_a_closed_directory_stays_closed_when_rights_above_it_change);
	tcase_add_test(t, test_a_wider_grant_replaces_a_narrower_one_but_not_an_exception);
	tcase_add_test(t, test_a_repeated_change_of_rights_changes_nothing);
	tcase_add_test(t, test_a_forgotten_certificate_loses_its_groups_and_rules);
	tcase_add_test(t, test_invalid_changes_of_rights_are_refused);
	tcase_add_test(t, test_the_number_of_zones_is_limited);
	tcase_add_test(t, test_rights_and_the_owners_of_sessions_survive_a_restart);
	tcase_add_test(t, test_only_an_admin_sets_the_policy_for_backups);
	tcase_add_test(t, test_a_damaged_table_is_refused_or_usable);
	tcase_add_test(t, test_a_file_gets_no_name_in_another_zone);
	tcase_add_test(t, test_a_zone_and_the_directories_above_it_cannot_be_replaced);
	tcase_add_test(t, test_zones_nest_in_any_order);
	tcase_add_test(t, test_a_removed_file_stays_closed);
	tcase_add_test(t, test_a_zone_waits_for_a_large_removal);
	tcase_add_test(t, test_a_caller_sees_the_way_to_its_directories_and_no_other_names);
	tcase_add_test(t, test_a_closed_directory_shows_only_its_attributes);
	tcase_add_test(t, test_lists_of_locks_and_quotas_leave_out_closed_files);
	tcase_add_test(t, test_a_range_skips_closed_keys_and_a_delete_or_comparison_fails);
	tcase_add_test(t, test_a_session_belongs_to_its_certificate);
	tcase_add_test(t, test_a_session_from_before_the_upgrade_belongs_to_its_next_user);
	tcase_add_test(t, test_a_repeated_change_gets_its_first_answer_after_a_revocation);
	tcase_add_test(t, test_a_lock_that_stays_with_a_mount_cannot_be_used_by_another);
	tcase_add_test(t, test_a_lease_belongs_to_its_certificate_once_the_cluster_is_restricted);
	tcase_add_test(t, test_a_lease_from_before_the_upgrade_can_be_kept_but_not_revoked);
	suite_add_tcase(s, t);
	return kit_run(s);
}
