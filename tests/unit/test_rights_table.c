/* Tests which access right each operation needs. Each argument that names files is tried for a caller with no right,
 * with the right to read, and with the right to write. The table `needs` is deliberately independent of the one in
 * op_table.c.
 *
 * The directories `own` and `other` have the same contents. The caller may write in `own`. One argument at a time
 * points into `other`. */
#include "../../src/model/file_step.h"
#include "../../src/model/restore.h"
#include "../support/any_op.h"
#include "rights_kit.h"

/* The access level that one argument of an operation requires. The test sets the argument to the inode or path of the
 * file `name`. */
struct need {
	enum fs_op_kind kind;
	const char *arg; /* the argument's name in op_table.c; NULL: the operation names no file */
	const char *name;
	enum access_level level;
	unsigned step; /* if the argument is a list of steps: the kind of step to put into it */
};

static enum etcd_dialect dialect; /* how the steps of etcd's API map keys to paths */

/* In the field need.name, this stands for the test directory ("own" or "other") instead of a file in it. */
#define TOP ""

static const struct need needs[] = {
        {FS_OP_SESSION_OPEN, .arg = NULL},
        {FS_OP_SESSION_CLOSE, .arg = NULL},
        {FS_OP_SESSION_EXPIRE, .arg = NULL},
        {FS_OP_RENEW, .arg = NULL},
        {FS_OP_LOOKUP, "entry.parent", TOP, .level = ACCESS_READ},
        {FS_OP_READDIR, "ino", TOP, .level = ACCESS_READ},
        {FS_OP_MKNOD, "create.parent", TOP, .level = ACCESS_WRITE},
        {FS_OP_LINK, "ino", "file", .level = ACCESS_WRITE},
        {FS_OP_LINK, "entry.parent", TOP, .level = ACCESS_WRITE},
        {FS_OP_UNLINK, "entry.parent", TOP, .level = ACCESS_WRITE},
        {FS_OP_UNLINK, "entry.keep_ino", "file", .level = ACCESS_NONE},
        {FS_OP_RMDIR, "entry.parent", TOP, .level = ACCESS_WRITE},
        {FS_OP_RENAME, "entry.parent", TOP, .level = ACCESS_WRITE},
        {FS_OP_RENAME, "entry.new_parent", TOP, .level = ACCESS_WRITE},
        {FS_OP_RENAME, "entry.keep_ino", "file", .level = ACCESS_NONE},
        {FS_OP_GETATTR, "ino", "file", .level = ACCESS_READ},
        {FS_OP_SETATTR, "ino", "file", .level = ACCESS_WRITE},
        {FS_OP_GETXATTR, "ino", "file", .level = ACCESS_READ},
        {FS_OP_LISTXATTR, "ino", "file", .level = ACCESS_READ},
        {FS_OP_SETXATTR, "ino", "file", .level = ACCESS_WRITE},
        {FS_OP_REMOVEXATTR, "ino", "file", .level = ACCESS_WRITE},
        {FS_OP_READ, "ino", "file", .level = ACCESS_READ},
        {FS_OP_READLINK, "ino", "link", .level = ACCESS_READ},
        {FS_OP_SEEK, "ino", "file", .level = ACCESS_READ},
        {FS_OP_WRITE, "ino", "file", .level = ACCESS_WRITE},
        {FS_OP_FALLOCATE, "ino", "file", .level = ACCESS_WRITE},
        {FS_OP_COPY, "ino", "file", .level = ACCESS_WRITE},
        {FS_OP_COPY, "range.from_ino", "source", .level = ACCESS_READ},
        {FS_OP_GET, "path", "file", .level = ACCESS_READ},
        {FS_OP_RESOLVE, "path", "file", .level = ACCESS_READ},
        {FS_OP_PUT, "put.path", "new/file", .level = ACCESS_WRITE},
        {FS_OP_DELETE, "path", "file", .level = ACCESS_WRITE},
        {FS_OP_TXN, "txn.steps", "file", ACCESS_READ, FS_TXN_IF_VERSION},
        {FS_OP_TXN, "txn.steps", "file", ACCESS_READ, FS_TXN_IF_VALUE},
        {FS_OP_TXN, "txn.steps", "file", ACCESS_READ, FS_TXN_IF_EXISTS},
        {FS_OP_TXN, "txn.steps", "missing", ACCESS_READ, FS_TXN_IF_ABSENT},
        {FS_OP_TXN, "txn.steps", "file", ACCESS_WRITE, FS_TXN_SET},
        {FS_OP_TXN, "txn.steps", "file", ACCESS_WRITE, FS_TXN_DELETE},
        {FS_OP_LOCK, "ino", "file", .level = ACCESS_WRITE},
        {FS_OP_UNLOCK, "ino", "file", .level = ACCESS_NONE},
        {FS_OP_LOCK_MAP, "ino", "file", .level = ACCESS_WRITE},
        {FS_OP_LOCK_CANCEL, "ino", "file", .level = ACCESS_NONE},
        {FS_OP_LOCK_BREAK, "path", "file", .level = ACCESS_WRITE},
        {FS_OP_LOCK_RESERVE, "ino", "file", .level = ACCESS_WRITE},
        {FS_OP_LOCK_TEST, "ino", "file", .level = ACCESS_READ},
        {FS_OP_LOCK_AWAIT, "ino", "file", .level = ACCESS_NONE},
        /* Needs no right, because the result omits forbidden files. */
        {FS_OP_LOCK_LIST, "ino", "file", .level = ACCESS_NONE},
        {FS_OP_REMOVE_OWNED, "ino", "file", .level = ACCESS_NONE},
        {FS_OP_REMOVE_EXPIRED, "ino", "file", .level = ACCESS_WRITE},
        {FS_OP_RELEASE, "ino", "file", .level = ACCESS_NONE},
        /* The leader ignores forbidden inodes. */
        {FS_OP_IN_USE, "linger.inos", "file", .level = ACCESS_NONE},
        /* Only the leader may send this operation. */
        {FS_OP_FREE, "linger.inos", "file", .level = ACCESS_NONE},
        {FS_OP_TRIM, .arg = NULL},
        {FS_OP_STATFS, .arg = NULL},
        {FS_OP_QUOTA_LIST, .arg = NULL},
        {FS_OP_QUOTA_SET, "quota.path", "dir", .level = ACCESS_WRITE},
        {FS_OP_ROSTER_SET, .arg = NULL},
        {FS_OP_ACCESS_GET, .arg = NULL},
        {FS_OP_ACCESS_SET, "access.path", "dir", .level = ACCESS_WRITE},
        {FS_OP_GROUPS_SET, .arg = NULL},
        {FS_OP_BACKUP_POLICY_SET, .arg = NULL},
        {FS_OP_BACKUP_POLICY_GET, .arg = NULL},
        {FS_OP_PAST_SET, .arg = NULL},
        {FS_OP_PAST_NAME, .arg = NULL},
        {FS_OP_PAST_UNNAME, .arg = NULL},
        {FS_OP_PAST_DROP, .arg = NULL},
        {FS_OP_PAST_DRAIN, .arg = NULL},
        {FS_OP_PAST_DESTROY, .arg = NULL},
        {FS_OP_SCRUB, .arg = NULL},
        {FS_OP_PAST_TRACE, .arg = NULL},
        {FS_OP_PAST_LIST, .arg = NULL},
        {FS_OP_PAST_FIND, "past.path", "dir", .level = ACCESS_READ},
        {FS_OP_PAST_USAGE, .arg = NULL},
        {FS_OP_PAST_CHANGES, "past.path", "dir", .level = ACCESS_READ},
        /* Two kinds of argument are missing here, because test_store_restore.c tests their rights: inodes of old files,
         * and the second path of a RESTORE step. */
        {FS_OP_PAST_COMPARE, .arg = NULL},
        {FS_OP_RESTORE, "txn.steps", "missing", ACCESS_WRITE, RESTORE_CREATE},
        {FS_OP_RESTORE, "txn.steps", "file", ACCESS_WRITE, RESTORE_UPDATE},
        {FS_OP_RESTORE, "txn.steps", "file", ACCESS_WRITE, RESTORE_REMOVE},
        {FS_OP_RESTORE, "txn.steps", "missing", ACCESS_WRITE, RESTORE_RENAME},
        {FS_OP_RESTORE, "txn.steps", "missing", ACCESS_WRITE, RESTORE_LINK},
        {FS_OP_RESTORE, "txn.steps", "dir", ACCESS_WRITE, RESTORE_MTIME},
        {FS_OP_IMPORT, "txn.steps", "file", ACCESS_WRITE, FILE_STEP_PUT},
        {FS_OP_STAGE, "txn.steps", "file", ACCESS_WRITE, FILE_STEP_PUT},
        /* test_store_deploy.c tests the rights for the single steps of a deployment. */
        {FS_OP_DEPLOY, "deploy.path", "dir", .level = ACCESS_WRITE},
        {FS_OP_DEPLOY, "ino", "file", .level = ACCESS_NONE},
        {FS_OP_CHECKSUM, "ino", "file", .level = ACCESS_READ},
        {FS_OP_ETCD_READ, "etcd.steps", "file", ACCESS_READ, ETCD_RANGE},
        {FS_OP_ETCD_READ, "etcd.steps", "file", ACCESS_READ, ETCD_COMPARE},
        {FS_OP_ETCD_CHANGE, "etcd.steps", "file", ACCESS_READ, ETCD_RANGE},
        {FS_OP_ETCD_CHANGE, "etcd.steps", "file", ACCESS_READ, ETCD_COMPARE},
        {FS_OP_ETCD_CHANGE, "etcd.steps", "file", ACCESS_WRITE, ETCD_PUT},
        {FS_OP_ETCD_CHANGE, "etcd.steps", "file", ACCESS_WRITE, ETCD_DELETE},
        {FS_OP_ETCD_COMPACT, .arg = NULL},
        /* Leases name no files. test_store_rights.c tests who may use a lease. */
        {FS_OP_ETCD_GRANT, .arg = NULL},
        {FS_OP_ETCD_REVOKE, .arg = NULL},
        {FS_OP_ETCD_LEASE, .arg = NULL},
        {FS_OP_ETCD_KEEP_ALIVE, .arg = NULL},
        {FS_OP_ETCD_LEASES, .arg = NULL},
};

#define N_NEEDS (sizeof(needs) / sizeof(needs[0]))

static const enum access_level levels[] = {ACCESS_NONE, ACCESS_READ, ACCESS_WRITE};

static bool names_files(const struct fs_arg *a)
{
	return a->role == FS_ARG_INODE || a->role == FS_ARG_DIR || a->role == FS_ARG_PATH ||
	       a->role == FS_ARG_INODES || a->role == FS_ARG_TXN_STEPS ||
	       a->role == FS_ARG_ETCD_STEPS;
}

/* Find the first row of `needs` for an argument of an operation. If `arg` is NULL, any row of the operation
 * matches. */
static const struct need *find_need(enum fs_op_kind kind, const char *arg)
{
	for (size_t i = 0; i < N_NEEDS; i++)
		if (needs[i].kind == kind &&
		    (arg == NULL || (needs[i].arg != NULL && strcmp(needs[i].arg, arg) == 0)))
			return &needs[i];
	return NULL;
}

START_TEST(test_the_table_has_every_operation_and_every_argument_that_names_files)
{
	for (enum fs_op_kind kind = 0; kind < FS_OP_KINDS_END; kind++) {
		ck_assert_msg(fs_op_is_known(kind) == (find_need(kind, NULL) != NULL),
		              "%s has no row", fs_op_name(kind));
		for (const struct fs_arg *a = fs_op_row(kind)->args; a->role != FS_ARG_END; a++)
			ck_assert_msg(!names_files(a) || find_need(kind, a->name) != NULL,
			              "%s has no row for %s", fs_op_name(kind), a->name);
	}
}
END_TEST

/* ---- the directories "own" and "other" ---- */

static void fill_dir(const char *name)
{
	const uint64_t dir = kit_mkdir(&k, FS_ROOT_INO, name), file = kit_file(&k, dir, "file");

	OK(kit_write(&k, file, 0, "secret", 6));
	OK(RUN(FS_OP_SETXATTR, .ino = file, .xattr = {FS_STR("user.a"), "secret", 6}));
	OK(kit_write(&k, kit_file(&k, dir, "source"), 0, "secret", 6));
	OK(RUN(FS_OP_MKNOD,
	       .create = {dir, FS_STR("link"), S_IFLNK | 0777, .target = FS_STR("secret")}));
	(void)kit_mkdir(&k, dir, "dir");
	if (dialect != ETCD_PATHS) {
		char key[32];
		struct buf step = {0};

		(void)snprintf(key, sizeof(key), "%s/file/", name);
		etcd_step_put(&step, &(struct etcd_step){ETCD_PUT,
		                                         {kit_str(key), .dialect = dialect},
		                                         .value = FS_STR("secret")});
		OK(RUN(FS_OP_ETCD_CHANGE, FS_F_ANY_KEY, .etcd = {step.data, (uint32_t)step.len}));
		buf_free(&step);
	}
}

static void set_up(enum access_level level_in_other)
{
	open_as_admin();
	fill_dir("own");
	fill_dir("other");
	OK(grant("caller", ACCESS_WRITE, "own"));
	OK(grant("somebody", ACCESS_WRITE, "other"));
	if (level_in_other != ACCESS_NONE)
		OK(grant("caller", level_in_other, "other"));
	OK(revoke_from("everyone", "/"));
}

/* Returns a number that changes whenever a file changes: the sum of the versions of all files, plus their count. */
static uint64_t sum_up_files(void)
{
	struct store_counts counts;
	uint64_t sum = 0;

	store_get_counts(k.s, &counts);
	for (uint64_t ino = FS_ROOT_INO; ino < k.s->m.next_ino; ino++)
		sum += kit_getattr(&k, ino) == 0 ? k.res.attr.version : 0;
	return sum + counts.inodes;
}

/* ---- operations ---- */

/* Returns an operation of this kind with valid arguments. The caller fills in those that name files. */
static struct fs_op plausible_op(enum fs_op_kind kind)
{
	const char *name = kind == FS_OP_LINK ? "new" : kind == FS_OP_RMDIR ? "dir" : "file";

	return (struct fs_op){
	        kind,
	        dialect != ETCD_PATHS ? FS_F_ANY_KEY : 0,
	        .timeout_ms = 10000,
	        .lock_session = k.session,
	        .entry = {.name = kit_str(name), .new_name = FS_STR("new")},
	        .create = {.name = FS_STR("new"), .mode = S_IFREG | 0644},
	        .attr = {.valid = FS_SET_SIZE},
	        .write = {.data = "x", .data_len = 1},
	        .range = {.size = 100},
	        .xattr = {.name = FS_STR("user.a")},
	        .quota = {.bytes_max = 1000},
	        .list = {.bytes_max = 4096},
	        .access = {.how = FS_ACCESS_RESET},
	        .past = {.to = PAST_NOW},
	};
}

/* Encode an etcd request with one step for `key`. Nest the step in two transactions, so that the test fails if only the
 * top level is checked. */
static void put_etcd_steps(struct buf *b, enum etcd_step_kind kind, struct fs_str key)
{
	etcd_step_put(b, &(struct etcd_step){ETCD_TXN, .n_success = 1});
	etcd_step_put(b, &(struct etcd_step){ETCD_TXN, .n_compare = kind == ETCD_COMPARE,
	                                     .n_success = kind != ETCD_COMPARE});
	etcd_step_put(b, &(struct etcd_step){kind, {key, .dialect = dialect}, .prev_kv = true});
}

/* Set the argument `arg` of `op` to the file need->name in the directory `dir`. If the argument is a string, `bytes`
 * holds it. */
static void aim_arg(struct fs_op *op, const struct fs_arg *arg, const struct need *need,
                    const char *dir, struct buf *bytes)
{
	char path[64];

	(void)snprintf(path, sizeof(path), "%s%s%s", dir, need->name[0] != '\0' ? "/" : "",
	               need->name);
	if (arg->size != 0) {
		any_set_number(op, arg, ino_of(path));
		return;
	}
	if (op->kind == FS_OP_RESTORE)
		restore_step_put(bytes, &(struct restore_step){(enum restore_kind)need->step,
		                                               kit_str(path), FS_STR("own/file"),
		                                               .version = UINT64_MAX});
	else if (arg->role == FS_ARG_TXN_STEPS)
		fs_txn_put(bytes, &(struct fs_txn_step){(enum fs_txn_kind)need->step, kit_str(path),
		                                        .version = 0});
	else if (arg->role == FS_ARG_ETCD_STEPS)
		put_etcd_steps(bytes, (enum etcd_step_kind)need->step, kit_str(path));
	else if (arg->role == FS_ARG_INODES)
		buf_put_u64(bytes, ino_of(path));
	else
		buf_put(bytes, path, strlen(path));
	any_set_string(op, arg, (struct fs_str){(const char *)bytes->data, (uint32_t)bytes->len});
}

/* Run the operation of `need` in a new store, with the tested argument in the directory "other", for which the caller
 * has `level_in_other`. Returns the result. */
static int try_need(const struct need *need, const char *caller, enum access_level level_in_other)
{
	struct buf bytes = {0};
	uint64_t before;
	struct fs_op op;
	int rc;

	set_up(level_in_other);
	become(caller);
	op = plausible_op(need->kind);
	for (const struct fs_arg *a = fs_op_row(op.kind)->args; a->role != FS_ARG_END; a++) {
		if (names_files(a) && strcmp(a->name, need->arg) == 0)
			aim_arg(&op, a, need, "other", &bytes);
		else if (names_files(a))
			aim_arg(&op, a, find_need(op.kind, a->name), "own", &bytes);
	}
	before = sum_up_files();
	rc = run(&op);
	if (level_in_other == ACCESS_NONE && as.caller.is_limited && need->level != ACCESS_NONE)
		ck_assert(!k.res.has_attr && !result_contains("secret"));
	if (rc == -EACCES) {
		struct access_refusal why;

		ck_assert(access_refusal_get(k.res.data, k.res.data_len, &why));
		ck_assert_int_eq(why.needed == ACCESS_WRITE, need->level == ACCESS_WRITE);
		ck_assert_uint_eq(sum_up_files(), before);
	}
	buf_free(&bytes);
	kit_close(&k);
	return rc;
}

/* Try one row of `needs` with each access level. Below the needed level, the result must be EACCES, and otherwise the
 * same as for an administrator. */
static void check_need(const struct need *need)
{
	const int unlimited = try_need(need, "admin", ACCESS_NONE);

	ck_assert_int_ne(unlimited, -EACCES);
	for (size_t i = 0; i < sizeof(levels) / sizeof(levels[0]); i++) {
		const int expected = levels[i] < need->level ? -EACCES : unlimited;
		const int rc = try_need(need, "caller", levels[i]);

		ck_assert_msg(rc == expected,
		              "%s, %s, step %u, with the right %s: %d instead of %d",
		              fs_op_name(need->kind), need->arg, need->step,
		              access_level_name(levels[i]), rc, expected);
	}
}

START_TEST(test_an_argument_needs_its_right_and_no_more)
{
	dialect = ETCD_PATHS;
	check_need(&needs[_i]);
}
END_TEST

/* The second and third key are no valid paths, so they are stored in the hidden directory .raft/keys. */
START_TEST(test_any_key_needs_the_right_for_its_directory)
{
	static const char *const keys[] = {"file", "file/", "/dir/../file"};

	dialect = (enum etcd_dialect)_i;
	for (size_t i = 0; i < N_NEEDS * 3; i++) {
		struct need need = needs[i / 3];

		need.name = keys[i % 3];
		if (need.arg != NULL && strcmp(need.arg, "etcd.steps") == 0)
			check_need(&need);
	}
}
END_TEST

int main(void)
{
	Suite *s = suite_create("rights_table");
	TCase *t = tcase_create("rights_table");

	tcase_add_test(t, test_the_table_has_every_operation_and_every_argument_that_names_files);
	tcase_add_loop_test(t, test_an_argument_needs_its_right_and_no_more, 0, (int)N_NEEDS);
	tcase_add_loop_test(t, test_any_key_needs_the_right_for_its_directory, ETCD_LOOSE,
	                    ETCD_EXACT + 1);
	suite_add_tcase(s, t);
	return kit_run(s);
}
