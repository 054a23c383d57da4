/* Tests that a backup with correct checksums but an invalid tree is refused before any of its files is read. */
#include "store_kit.h"
#include "../../src/datadir/backup_view.h"
#include "../../src/store/names/dentry.h"
#include "../../src/store/snapshot.h"

/* Each case changes or adds one name in the directory "top". */
static const struct {
	const char *name;
	bool is_parent; /* the name refers to the backup's root directory, and so makes a cycle */
	/* 1: add the name as a duplicate, next to the original entry. 0: replace the original entry. */
	uint64_t ordinal;
	const char *error;
} cases[] = {
        {"inner", false, 0, NULL},
        {"..", false, 0, "not a name"},
        {".", false, 0, "not a name"},
        {"../../escaped", false, 0, "not a name"},
        {"/etc/escaped", false, 0, "not a name"},
        {"inner", true, 0, "the root directory has a name"},
        {"inner", false, 1, "the number of names"},
};

static void forge_name(struct kit *k, int i)
{
	const uint64_t top = kit_mkdir(k, FS_ROOT_INO, "top"), inner = kit_mkdir(k, top, "inner");
	const struct record_dentry d = {cases[i].is_parent ? FS_ROOT_INO : inner, S_IFDIR >> 12,
	                                kit_str(cases[i].name), .since = k->pos.index};
	const struct record_key old =
	        record_key(RECORD_DENTRY, top, store_dir_cookie(k->s, kit_str("inner")));
	const struct record_key key =
	        record_key(RECORD_DENTRY, top, store_dir_cookie(k->s, d.name) + cases[i].ordinal);
	struct buf value = {0};

	if (cases[i].ordinal == 0)
		store_state_del(k->s, &old);
	record_put_dentry(&value, &d);
	store_state_put(k->s, &key, value.data, value.len);
	buf_free(&value);
	ck_assert_int_eq(kit_apply(k, NULL), 0);
}

static FILE *write_backup(struct kit *k)
{
	struct store_snapshot *snapshot;
	struct buf chunk = {0};
	FILE *f = tmpfile();

	ck_assert_int_eq(store_snapshot_open(k->s, 0, &snapshot, &k->err), 0);
	while (store_snapshot_next(snapshot, &chunk, &k->err) == 1)
		ck_assert_uint_eq(fwrite(chunk.data, 1, chunk.len, f), chunk.len);
	store_snapshot_close(snapshot);
	buf_free(&chunk);
	ck_assert_int_eq(fseek(f, 0, SEEK_SET), 0);
	return f;
}

START_TEST(test_only_a_tree_with_valid_names_is_opened)
{
	const struct fs_op op = {.kind = FS_OP_RESOLVE, .path = kit_str("top/inner")};
	struct backup_view *view = NULL;
	struct kit k;
	FILE *f;
	int rc;

	kit_open_memory(&k);
	forge_name(&k, _i);
	f = write_backup(&k);
	store_close(k.s);
	rc = backup_view_open(&view, f, "forged", false, &k.err);
	(void)fclose(f);
	if (cases[_i].error != NULL) {
		ck_assert_int_eq(rc, RFS_ECORRUPT);
		ck_assert_msg(strstr(k.err.msg, cases[_i].error) != NULL, "%s", k.err.msg);
		return;
	}
	ck_assert_msg(rc == 0, "%s", k.err.msg);
	ck_assert_int_eq(backup_view_read(view, &op, &k.res, &k.err), 0);
	ck_assert(k.res.err == 0 && S_ISDIR(k.res.attr.mode));
	backup_view_close(view);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("backup_view");
	TCase *t = tcase_create("backup_view");

	tcase_set_timeout(t, 60);
	tcase_add_loop_test(t, test_only_a_tree_with_valid_names_is_opened, 0,
	                    (int)(sizeof(cases) / sizeof(cases[0])));
	suite_add_tcase(s, t);
	return kit_run(s);
}
