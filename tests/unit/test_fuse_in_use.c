/* Tests how a mount tracks the inodes that the kernel holds, which removed files it reports as still in use, and what
 * it answers for removed directories. */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include "../../fuse/core/open_files/handle.h"
#include "../../fuse/core/state/removed_files.h"

#define INO 7u

static struct kernel_inodes held;
static struct inode_table open_inodes;
static struct removed_files removed;
static struct buf report;

static void teardown(void)
{
	kernel_inodes_free(&held);
	inode_table_free(&open_inodes);
	removed_files_free(&removed);
	buf_free(&report);
}

static void look_up(uint64_t ino, uint32_t type)
{
	kernel_inodes_add(&held, &(struct fs_attr){.ino = ino, .mode = type | 0750, .nlink = 2});
}

static void receive_removal(uint64_t ino, uint64_t bytes, bool disks_full)
{
	struct buf b = {0};
	struct fs_result res = {0};

	buf_put_u8(&b, disks_full);
	buf_put_u64(&b, ino);
	buf_put_u64(&b, bytes);
	res.data = b.data;
	res.data_len = (uint32_t)b.len;
	ck_assert_uint_eq(removed_files_add(&removed, &res), 1);
	buf_free(&b);
}

static size_t count_reported(bool is_pruned)
{
	buf_clear(&report);
	removed_files_report(&removed, &held, &open_inodes, is_pruned, &report);
	return report.len / 8;
}

START_TEST(test_a_file_is_reported_until_the_kernel_has_forgotten_every_lookup)
{
	for (int i = 0; i < 3; i++)
		look_up(INO, S_IFREG);
	receive_removal(INO, UINT64_MAX, true);
	receive_removal(INO + 1, 0, true);
	kernel_inodes_forget(&held, INO, 2);
	for (int i = 0; i < 2; i++) {
		ck_assert_uint_eq(count_reported(true), 1);
		ck_assert_uint_eq(get_le64(report.data), INO);
	}
	kernel_inodes_forget(&held, INO, 1);
	ck_assert_uint_eq(count_reported(true), 0);
	ck_assert_uint_eq(removed.n, 0);
}
END_TEST

START_TEST(test_with_an_old_kernel_only_the_newest_doubtful_files_are_reported)
{
	for (uint64_t ino = INO; ino <= INO + DOUBTFUL_FILES_MAX; ino++) {
		look_up(ino, S_IFREG);
		receive_removal(ino, 1, false);
	}
	ck_assert_uint_eq(count_reported(false), DOUBTFUL_FILES_MAX);
	ck_assert_uint_eq(removed.at[0].ino, INO + 1);
	look_up(2, S_IFREG);
	receive_removal(2, DOUBTFUL_BYTES_MAX - 1, false);
	ck_assert_uint_eq(count_reported(false), 2);
}
END_TEST

START_TEST(test_with_an_old_kernel_and_full_disks_only_opened_files_are_reported)
{
	struct inode *i = inode_find_or_add(&open_inodes, INO);
	struct file f = {0};

	for (uint64_t ino = INO; ino < INO + 3; ino++) {
		look_up(ino, S_IFREG);
		receive_removal(ino, 1, true);
	}
	i->files = &f;
	kernel_inodes_find(&held, INO + 1)->opened_without_name = true;
	ck_assert_uint_eq(count_reported(false), 2);
	ck_assert_uint_eq(removed.at[0].ino, INO);
	ck_assert_uint_eq(removed.at[1].ino, INO + 1);
	i->files = NULL;
}
END_TEST

static struct fs_result answer(const struct fs_op *op, int err)
{
	struct fs_result res = {.err = err};

	kernel_inodes_answer_removed(&held, op, 99, &res);
	return res;
}

START_TEST(test_a_removed_directory_has_attributes_until_the_kernel_forgets_it)
{
	const struct fs_op get = {.kind = FS_OP_GETATTR, .ino = INO},
	                   set = {.kind = FS_OP_SETATTR,
	                          .ino = INO,
	                          .attr = {.valid = FS_SET_UID | FS_SET_MTIME_NOW, .uid = 5}};
	struct fs_attr attr;

	look_up(INO, S_IFDIR);
	ck_assert_int_eq(answer(&get, -EIO).err, -EIO);
	ck_assert_int_eq(answer(&set, -ESTALE).err, 0);
	attr = answer(&get, -ESTALE).attr;
	ck_assert(attr.nlink == 0 && attr.mode == (S_IFDIR | 0750));
	ck_assert(attr.uid == 5 && attr.mtime_ns == 99 && attr.atime_ns == 0);
	kernel_inodes_forget(&held, INO, 1);
	ck_assert_int_eq(answer(&get, -ESTALE).err, -ESTALE);
	look_up(INO, S_IFREG);
	ck_assert_int_eq(answer(&get, -ESTALE).err, -ESTALE);
}
END_TEST

START_TEST(test_a_lost_inode_keeps_its_number_from_the_file_that_has_it_now)
{
	uint64_t alias;

	look_up(INO, S_IFREG);
	ck_assert_uint_eq(kernel_inodes_number(&held, INO), INO);
	kernel_inodes_lose_all(&held);
	kernel_inodes_find_again(&held, INO, INO);
	ck_assert(kernel_inodes_find(&held, INO)->is_lost);
	alias = kernel_inodes_number(&held, INO);
	ck_assert_uint_ne(alias, INO);
	ck_assert_uint_eq(without_alias(alias), INO);
	receive_removal(INO, 1, false);
	ck_assert_uint_eq(count_reported(true), 0);
	look_up(alias, S_IFREG);
	receive_removal(INO, 1, false);
	ck_assert_uint_eq(count_reported(true), 1);
	ck_assert_uint_eq(get_le64(report.data), INO);
	kernel_inodes_forget(&held, INO, 1);
	ck_assert_uint_eq(kernel_inodes_number(&held, INO), alias);
	kernel_inodes_lose_all(&held);
	ck_assert_uint_ne(kernel_inodes_number(&held, INO), alias);
}
END_TEST

START_TEST(test_a_lost_directory_returns_only_with_its_own_number)
{
	look_up(INO, S_IFDIR);
	kernel_inodes_lose_all(&held);
	kernel_inodes_find_again(&held, INO, INO + 1);
	ck_assert(!kernel_inodes_has_dir(&held, INO));
	kernel_inodes_find_again(&held, INO, INO);
	ck_assert(kernel_inodes_has_dir(&held, INO));
	ck_assert_uint_eq(kernel_inodes_number(&held, INO), INO);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_in_use");
	TCase *c = tcase_create("fuse_in_use");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(c, NULL, teardown);
	tcase_add_test(c, test_a_file_is_reported_until_the_kernel_has_forgotten_every_lookup);
	tcase_add_test(c, test_with_an_old_kernel_only_the_newest_doubtful_files_are_reported);
	tcase_add_test(c, test_with_an_old_kernel_and_full_disks_only_opened_files_are_reported);
	tcase_add_test(c, test_a_removed_directory_has_attributes_until_the_kernel_forgets_it);
	tcase_add_test(c, test_a_lost_inode_keeps_its_number_from_the_file_that_has_it_now);
	tcase_add_test(c, test_a_lost_directory_returns_only_with_its_own_number);
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
