/* With read=available, a mount saves a copy of the files for outages. Tests that files which the mount may no longer
 * read are removed from that copy, in memory and on disk. */
#include <check.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>
#include "../../fuse/available/copy_file.h"
#include "../../fuse/available/copy_rights.h"
#include "../../src/base/fsdir.h"
#include "../../src/base/mem.h"

/* The tree: web/index, web/private/key and db/password. */
enum { ROOT = FS_ROOT_INO, WEB, INDEX, PRIVATE, KEY, DB, PASSWORD };

static char dir[PATH_MAX], *path;
static struct copy copy;
static struct copy_rights rights;
static struct copy_file *file;
static struct rfs_err err;

static void put_dir(uint64_t ino, const char *name, uint64_t child, const char *name2,
                    uint64_t child2)
{
	struct copy_inode *n = mem_zalloc(sizeof(*n));

	n->attr = (struct fs_attr){.ino = ino, .mode = S_IFDIR};
	fs_dirent_put(&n->content, &(struct fs_dirent){3, {.ino = child}, fs_str_of(name)});
	if (name2 != NULL)
		fs_dirent_put(&n->content,
		              &(struct fs_dirent){4, {.ino = child2}, fs_str_of(name2)});
	copy_put(&copy, n);
}

static void put_file(uint64_t ino, const char *text)
{
	struct copy_inode *n = mem_zalloc(sizeof(*n));

	n->attr = (struct fs_attr){.ino = ino, .mode = S_IFREG, .size = strlen(text)};
	buf_put(&n->content, text, strlen(text));
	copy_put(&copy, n);
}

static void set_up(void)
{
	ck_assert_int_eq(fsdir_make_temporary("raftfs-copy", dir, &err), 0);
	path = mem_printf("%s/copy", dir);
	ck_assert_int_eq(copy_file_open(&file, &copy_disk_posix, dir,
	                                &(struct copy_origin){"demo", "", "a:1 "}, false, &err),
	                 0);
	put_dir(ROOT, "web", WEB, "db", DB);
	put_dir(WEB, "index", INDEX, "private", PRIVATE);
	put_dir(PRIVATE, "key", KEY, NULL, 0);
	put_dir(DB, "password", PASSWORD, NULL, 0);
	put_file(INDEX, "PUBLIC");
	put_file(KEY, "SECRET");
	put_file(PASSWORD, "SECRET");
	copy.root = ROOT;
	copy_prune(&copy);
	ck_assert_int_eq(copy_file_store(file, &copy, NULL, 0, &err), 0);
}

static void tear_down(void)
{
	copy_file_close(file);
	copy_clear(&copy);
	copy_rights_clear(&rights);
	ck_assert_int_eq(fsdir_remove_tree(dir), 0);
	free(path);
}

/* Give everyone these access levels for the three directories. Returns whether that changes what the mount's saved copy
 * of the files may contain. */
static bool set_levels(enum access_level root, enum access_level web, enum access_level private)
{
	const struct fs_str name = FS_STR(ACCESS_EVERYONE);
	const uint64_t everyone = access_id_of_name(name);
	struct access_dir dirs[] = {{FS_STR(""), ROOT, .zone = 0},
	                            {FS_STR("web"), WEB, .zone = 1},
	                            {FS_STR("web/private"), PRIVATE, .zone = 2}};
	struct access_rule rules[] = {{dirs[0].path, everyone, name, .level = root},
	                              {dirs[1].path, everyone, name, .level = web},
	                              {dirs[2].path, everyone, name, .level = private}};
	struct access_table draft = {2, dirs, rules, .n_dirs = 3, .n_rules = 3}, *t;
	struct access_view *view;
	struct buf bytes = {0};
	bool has_changed;

	access_encode(&draft, &bytes);
	t = access_decode(bytes.data, bytes.len);
	ck_assert_ptr_nonnull(t);
	view = access_view_new(t, 1);
	has_changed = copy_rights_set(&rights, t, view);
	free(view);
	access_free(t);
	buf_free(&bytes);
	return has_changed;
}

static int read_error(struct fs_op op)
{
	struct fs_result res;

	copy_read(&copy, &op, &res);
	return res.err;
}

static int look_up(uint64_t parent, const char *name)
{
	return read_error((struct fs_op){.kind = FS_OP_LOOKUP,
	                                 .entry = {.parent = parent, .name = fs_str_of(name)}});
}

static bool is_stored(const char *text)
{
	char bytes[4096];
	FILE *f = fopen(path, "re");
	size_t n = f != NULL ? fread(bytes, 1, sizeof(bytes), f) : 0;

	ck_assert(n < sizeof(bytes) && (f == NULL || fclose(f) == 0));
	return memmem(bytes, n, text, strlen(text)) != NULL;
}

static void expect_only_web(void)
{
	ck_assert_int_eq(look_up(ROOT, "web"), 0);
	ck_assert_int_eq(look_up(ROOT, "db"), -EACCES);
	ck_assert_int_eq(look_up(ROOT, "missing"), -EACCES);
	ck_assert_int_eq(look_up(WEB, "missing"), -ENOENT);
	ck_assert_int_eq(look_up(WEB, "private"), 0);
	ck_assert_int_eq(look_up(PRIVATE, "key"), -EACCES);
	ck_assert_int_eq(look_up(PRIVATE, ".."), 0);
	ck_assert_int_eq(read_error((struct fs_op){.kind = FS_OP_READDIR, .ino = PRIVATE}),
	                 -EACCES);
	ck_assert(copy_find(&copy, KEY) == NULL && copy_find(&copy, PASSWORD) == NULL);
	ck_assert_uint_eq(copy.lacking, 0);
}

START_TEST(test_closed_names_are_refused_and_leave_the_file)
{
	ck_assert(set_levels(ACCESS_NONE, ACCESS_READ, ACCESS_NONE));
	ck_assert(copy_rights_restrict(&rights, &copy));
	ck_assert(!copy_rights_restrict(&rights, &copy));
	expect_only_web();
	ck_assert(is_stored("SECRET"));
	ck_assert_int_eq(copy_file_replace(file, &copy, &err), 0);
	ck_assert(is_stored("PUBLIC") && !is_stored("SECRET") && !is_stored("password"));
	copy_clear(&copy);
	ck_assert_int_eq(copy_file_load(file, &copy, 1u << 20, &err), 0);
	expect_only_web();
}
END_TEST

START_TEST(test_a_way_loses_a_name_that_leads_nowhere_any_more)
{
	ck_assert(set_levels(ACCESS_NONE, ACCESS_NONE, ACCESS_READ));
	ck_assert(copy_rights_restrict(&rights, &copy));
	ck_assert_int_eq(look_up(WEB, "index"), -EACCES);
	ck_assert_int_eq(look_up(PRIVATE, "key"), 0);
	ck_assert(set_levels(ACCESS_NONE, ACCESS_NONE, ACCESS_NONE));
	ck_assert(copy_rights_restrict(&rights, &copy));
	ck_assert_uint_eq(HASH_COUNT(copy.inodes), 1);
}
END_TEST

START_TEST(test_the_right_to_write_makes_no_difference)
{
	ck_assert(!set_levels(ACCESS_READ, ACCESS_WRITE, ACCESS_READ));
	ck_assert(set_levels(ACCESS_NONE, ACCESS_WRITE, ACCESS_READ));
	ck_assert(!set_levels(ACCESS_NONE, ACCESS_READ, ACCESS_WRITE));
}
END_TEST

START_TEST(test_a_full_disk_does_not_keep_the_old_file)
{
	struct rlimit before;
	int rc;

	ck_assert(getrlimit(RLIMIT_FSIZE, &before) == 0 && signal(SIGXFSZ, SIG_IGN) != SIG_ERR);
	/* No assertion may run while RLIMIT_FSIZE is lowered, because the Check library writes to a file at each
	 * one. */
	(void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){1, before.rlim_max});
	rc = copy_file_replace(file, &copy, &err);
	(void)setrlimit(RLIMIT_FSIZE, &before);
	ck_assert_int_eq(rc, -EFBIG);
	ck_assert(!is_stored("SECRET"));
	ck_assert_int_eq(copy_file_store(file, &copy, NULL, 0, &err), 0);
	ck_assert(is_stored("PUBLIC"));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_copy_rights");
	TCase *t = tcase_create("rights");
	SRunner *r;
	int failed;

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_test(t, test_closed_names_are_refused_and_leave_the_file);
	tcase_add_test(t, test_a_way_loses_a_name_that_leads_nowhere_any_more);
	tcase_add_test(t, test_the_right_to_write_makes_no_difference);
	tcase_add_test(t, test_a_full_disk_does_not_keep_the_old_file);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
