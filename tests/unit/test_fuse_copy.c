/* Tests the saved copy of read=available: in memory, and in its file. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>
#include "../../fuse/available/copy_file.h"
#include "../../src/base/fsdir.h"
#include "../../src/base/mem.h"

#define BYTES_MAX (1u << 20)

static const struct copy_origin ours = {"demo", "", "a:1 b:1 "};
static char *dir, *path;
static struct copy copy;
static struct copy_file *file;
static struct rfs_err err;

static void set_up(void)
{
	dir = mem_strdup("/tmp/raftfs-copy-XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	path = mem_printf("%s/copy", dir);
	ck_assert_int_eq(copy_file_open(&file, &copy_disk_posix, dir, &ours, false, &err), 0);
}

static void tear_down(void)
{
	copy_file_close(file);
	copy_clear(&copy);
	ck_assert_int_eq(fsdir_remove_tree(dir), 0);
	free(dir);
	free(path);
}

/* Store an update in which a new file `ino` gets the name "color". The root also lists "lacking",
 * whose inode is not in the copy, and "loop", which is the root itself.
 * Returns the size of the file on disk that holds the whole copy. */
static off_t store_color(uint64_t ino, size_t size)
{
	struct copy_inode *root = mem_zalloc(sizeof(*root)), *color = mem_zalloc(sizeof(*color));
	const uint64_t changed[] = {FS_ROOT_INO, ino};
	struct stat st;

	root->attr = (struct fs_attr){.ino = FS_ROOT_INO, .mode = S_IFDIR};
	fs_dirent_put(&root->content, &(struct fs_dirent){3, {.ino = ino}, FS_STR("color")});
	fs_dirent_put(&root->content, &(struct fs_dirent){4, {.ino = 999}, FS_STR("lacking")});
	fs_dirent_put(&root->content, &(struct fs_dirent){5, root->attr, FS_STR("loop")});
	color->attr = (struct fs_attr){.ino = ino, .mode = S_IFREG, .size = size};
	while (color->content.len < size)
		buf_put_u8(&color->content, 'x');
	copy_put(&copy, root);
	copy_put(&copy, color);
	copy.root = FS_ROOT_INO;
	copy_prune(&copy);
	ck_assert_int_eq(copy_file_store(file, &copy, changed, 2, &err), 0);
	ck_assert_int_eq(stat(path, &st), 0);
	return st.st_size;
}

/* Returns the inode with this name, or the error. */
static int look_up(const char *name)
{
	const struct fs_op op = {.kind = FS_OP_LOOKUP,
	                         .entry = {.parent = FS_ROOT_INO, .name = fs_str_of(name)}};
	struct fs_result res;

	copy_read(&copy, &op, &res);
	return res.err != 0 ? res.err : (int)res.attr.ino;
}

static int load_again(void)
{
	copy_clear(&copy);
	return copy_file_load(file, &copy, BYTES_MAX, &err);
}

static int load_for(struct copy_origin origin)
{
	copy_file_close(file);
	ck_assert_int_eq(copy_file_open(&file, &copy_disk_posix, dir, &origin, false, &err), 0);
	return load_again();
}

START_TEST(test_only_a_saved_listing_can_say_that_a_name_is_missing)
{
	ck_assert_int_eq(look_up("missing"), RFS_ENOQUORUM);
	(void)store_color(2, 4);
	ck_assert_int_eq(look_up("color"), 2);
	ck_assert_int_eq(look_up("missing"), -ENOENT);
	ck_assert_int_eq(look_up("lacking"), RFS_ENOQUORUM);
	ck_assert_uint_eq(copy.lacking, 1);
}
END_TEST

START_TEST(test_the_copy_does_not_answer_for_the_past)
{
	struct fs_result res;

	(void)store_color(2, 4);
	copy_read(&copy, &(struct fs_op){FS_OP_GETATTR, .ino = 2, .at = 1}, &res);
	ck_assert_int_eq(res.err, RFS_ENOQUORUM);
}
END_TEST

START_TEST(test_damage_at_any_byte_keeps_the_updates_before_it)
{
	off_t first = store_color(2, 4), second = store_color(3, 4);
	int fd = open(path, O_RDWR);

	ck_assert_int_eq(load_again(), 0);
	ck_assert_int_eq(look_up("color"), 3);
	for (off_t at = second - 1; at >= 0; at--) {
		uint8_t byte, damaged;

		ck_assert_int_eq(pread(fd, &byte, 1, at), 1);
		damaged = byte ^ 0x80u;
		ck_assert_int_eq(pwrite(fd, &damaged, 1, at), 1);
		ck_assert_int_eq(load_again(), RFS_ECORRUPT);
		ck_assert_int_eq(look_up("color"), at >= first ? 2 : RFS_ENOQUORUM);
		ck_assert_int_eq(pwrite(fd, &byte, 1, at), 1);
	}
	for (off_t size = second - 1; size >= 0; size--) {
		ck_assert_int_eq(ftruncate(fd, size), 0);
		(void)load_again();
		ck_assert_int_eq(look_up("color"), size >= first ? 2 : RFS_ENOQUORUM);
	}
	(void)close(fd);
}
END_TEST

START_TEST(test_the_file_does_not_grow_without_limit)
{
	for (uint64_t ino = 2; ino <= 20; ino++)
		ck_assert_int_lt(store_color(ino, 200000), 2000000);
	ck_assert_int_eq(load_again(), 0);
	ck_assert_int_eq(look_up("color"), 20);
}
END_TEST

START_TEST(test_the_copy_of_another_cluster_is_not_loaded)
{
	(void)store_color(2, 4);
	ck_assert_int_eq(load_for((struct copy_origin){"other", "", "a:1 b:1 "}), RFS_EIDENTITY);
	ck_assert_int_eq(load_for((struct copy_origin){"demo", "app", "a:1 b:1 "}), RFS_EIDENTITY);
	ck_assert_int_eq(load_for((struct copy_origin){"demo", "", "a:11 c:1 "}), RFS_EIDENTITY);
	ck_assert_int_eq(look_up("color"), RFS_ENOQUORUM);
	ck_assert_int_eq(load_for((struct copy_origin){"demo", "", "c:1 b:1 "}), 0);
	ck_assert_int_eq(look_up("color"), 2);
}
END_TEST

START_TEST(test_the_directory_is_private_and_for_one_mount)
{
	char *other = mem_printf("%s/other", dir);
	struct stat st;

	ck_assert_int_eq(copy_file_open(&file, &copy_disk_posix, dir, &ours, false, &err), -EBUSY);
	copy_file_close(file);
	ck_assert(chmod(dir, 0755) == 0 && mkdir(other, 0755) == 0);
	ck_assert_int_eq(copy_file_open(&file, &copy_disk_posix, dir, &ours, false, &err), -EPERM);
	ck_assert_int_eq(copy_file_open(&file, &copy_disk_posix, other, &ours, false, &err), 0);
	ck_assert(stat(other, &st) == 0 && (st.st_mode & 0777) == 0700);
	free(other);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_copy");
	TCase *t = tcase_create("copy");
	SRunner *r;
	int failed;

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_test(t, test_only_a_saved_listing_can_say_that_a_name_is_missing);
	tcase_add_test(t, test_the_copy_does_not_answer_for_the_past);
	tcase_add_test(t, test_damage_at_any_byte_keeps_the_updates_before_it);
	tcase_add_test(t, test_the_file_does_not_grow_without_limit);
	tcase_add_test(t, test_the_copy_of_another_cluster_is_not_loaded);
	tcase_add_test(t, test_the_directory_is_private_and_for_one_mount);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
