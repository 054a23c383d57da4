/* With read=available, a mount saves a copy of the files for outages. Tests that patching a directory in that copy
 * gives the same result as saving its whole new listing, in memory and on disk. */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include "../../fuse/available/copy_file.h"
#include "../../src/base/fsdir.h"
#include "../../src/base/mem.h"

#define GROUPS    600u
#define ORDINALS  3u
#define FILES     900u /* the number of test files; their inode numbers begin at FIRST_INO */
#define FIRST_INO 10u

static char dir[] = "/tmp/raftfs-patches-XXXXXX";
static struct copy copy;
static struct copy_file *file;
static struct rfs_err err;
/* The inode that each entry of the root must have; 0: no entry. */
static uint64_t model[GROUPS][ORDINALS];

static void set_up(void)
{
	ck_assert_ptr_nonnull(mkdtemp(dir));
	ck_assert_int_eq(copy_file_open(&file, &copy_disk_posix, dir,
	                                &(struct copy_origin){"a", "", "a:1 "}, false, &err),
	                 0);
}

static void tear_down(void)
{
	copy_file_close(file);
	copy_clear(&copy);
	ck_assert_int_eq(fsdir_remove_tree(dir), 0);
}

static uint64_t cookie_of(unsigned group, unsigned ordinal)
{
	return (group + 1ull) * FS_COOKIE_ORDINALS + ordinal;
}

static struct fs_str name_of(uint64_t cookie)
{
	static char name[24];

	(void)snprintf(name, sizeof(name), "%llu", (unsigned long long)cookie);
	return fs_str_of(name);
}

static void put_entry(struct buf *b, uint64_t cookie, uint64_t ino)
{
	fs_dirent_put(b, &(struct fs_dirent){cookie, {.ino = ino}, name_of(cookie)});
}

static struct copy_inode *new_inode(uint64_t ino, uint32_t mode)
{
	struct copy_inode *n = mem_zalloc(sizeof(*n));

	n->attr = (struct fs_attr){.ino = ino, .mode = mode};
	return n;
}

static void merge_and_store(struct copy_update *update)
{
	uint64_t changed[FILES];
	size_t n = 0;

	for (const struct copy_inode *i = update->inodes; i != NULL; i = i->next) {
		ck_assert(copy_inode_is_valid(i));
		changed[n++] = i->attr.ino;
	}
	update->root = FS_ROOT_INO;
	copy_merge(&copy, update);
	ck_assert_int_eq(copy_file_store(file, &copy, changed, n, &err), 0);
}

/* Change the listing of the root directory in the mount's saved copy, by a patch. A patch replaces whole *groups*: all
 * names with the same hash (copy_listing.h). From group `first` on, every `step`th group gets up to `most` new entries.
 * Files with odd inode numbers appear in the listing, but the copy never stores their inodes. */
static void change_groups(unsigned first, unsigned step, unsigned most)
{
	static unsigned serial;
	struct copy_inode *root = new_inode(FS_ROOT_INO, S_IFDIR);
	struct copy_update update = {0};
	bool is_added[FILES] = {0};

	root->has_patch = true;
	for (unsigned g = first; g < GROUPS; g += step) {
		struct buf entries = {0};

		for (unsigned o = 0; o < ORDINALS; o++) {
			unsigned i = ++serial * 7 % FILES;

			model[g][o] = o < most && serial % 5 != 0 ? FIRST_INO + i : 0;
			if (model[g][o] == 0)
				continue;
			put_entry(&entries, cookie_of(g, o), model[g][o]);
			if (i % 2 == 0 && !is_added[i])
				copy_update_add(&update, new_inode(model[g][o], S_IFREG));
			is_added[i] = true;
		}
		copy_put_group(root, cookie_of(g, 0), &entries);
		buf_free(&entries);
	}
	copy_update_add(&update, root);
	merge_and_store(&update);
}

/* Check the entry with this cookie, and return its size in the listing. `after` is the cookie of the
 * previous entry. */
static size_t check_entry(uint64_t after, uint64_t cookie, uint64_t ino)
{
	struct fs_result res;
	struct fs_dirent d;
	struct reader r;

	copy_read(&copy, &(struct fs_op){FS_OP_LOOKUP, .entry = {FS_ROOT_INO, name_of(cookie)}},
	          &res);
	ck_assert_int_eq(res.err, ino == 0 ? -ENOENT : ino % 2 != 0 ? RFS_ENOQUORUM : 0);
	if (ino == 0)
		return 0;
	copy_read(&copy, &(struct fs_op){FS_OP_READDIR, .ino = FS_ROOT_INO, .list.after = after},
	          &res);
	r = reader_of(res.data, res.data_len);
	ck_assert(fs_dirent_next(&r, &d) && d.cookie == cookie && d.attr.ino == ino);
	ck_assert_uint_eq(d.attr.mode, ino % 2 == 0 ? S_IFREG : 0);
	return res.data_len;
}

static void check_copy(void)
{
	uint64_t after = 0, lacking = 0, bytes = COPY_INODE_BYTES;
	bool is_named[FIRST_INO + FILES] = {0};

	for (unsigned i = 0; i < GROUPS * ORDINALS; i++) {
		uint64_t cookie = cookie_of(i / ORDINALS, i % ORDINALS);
		uint64_t ino = model[i / ORDINALS][i % ORDINALS];

		bytes += check_entry(after, cookie, ino);
		if (ino == 0)
			continue;
		after = cookie;
		lacking += ino % 2;
		bytes += ino % 2 == 0 && !is_named[ino] ? COPY_INODE_BYTES : 0;
		is_named[ino] = true;
	}
	ck_assert_uint_eq(copy.lacking, lacking);
	ck_assert_uint_eq(copy.bytes, bytes);
}

static void check_in_memory_and_on_disk(void)
{
	check_copy();
	copy_clear(&copy);
	ck_assert_int_eq(copy_file_load(file, &copy, 1u << 24, &err), 0);
	check_copy();
}

START_TEST(test_patches_grow_and_empty_a_listing)
{
	struct copy_update update = {0};

	copy_update_add(&update, new_inode(FS_ROOT_INO, S_IFDIR));
	merge_and_store(&update);
	for (unsigned first = 4; first-- > 0;) {
		change_groups(first, 3, ORDINALS);
		check_in_memory_and_on_disk();
	}
	for (unsigned first = 0; first < 2; first++) {
		change_groups(first, 2, 0);
		check_in_memory_and_on_disk();
	}
	ck_assert_uint_eq(copy.bytes, COPY_INODE_BYTES);
}
END_TEST

START_TEST(test_a_moved_tree_stays_and_a_removed_one_is_freed)
{
	const uint64_t children[][4] = {{2, 3, 0, 0}, {3, 0, 2, 0}, {0, 0, 0, 0}};
	struct copy_update update = {0};

	for (size_t step = 0; step < 3; step++) {
		for (uint64_t ino = FS_ROOT_INO; ino <= (step < 2 ? 3 : FS_ROOT_INO); ino++) {
			struct copy_inode *n = new_inode(ino, S_IFDIR);

			if (children[step][ino - 1] != 0)
				put_entry(&n->content, cookie_of(0, 0), children[step][ino - 1]);
			copy_update_add(&update, n);
		}
		merge_and_store(&update);
		ck_assert_uint_eq(HASH_COUNT(copy.inodes), step < 2 ? 3 : 1);
		if (step < 2)
			ck_assert_uint_eq(copy_find(&copy, 2)->parent, step == 0 ? FS_ROOT_INO : 3);
	}
}
END_TEST

START_TEST(test_a_bad_patch_is_not_used)
{
	struct copy_inode *root = new_inode(FS_ROOT_INO, S_IFDIR);
	struct buf entries = {0};
	struct fs_result res;

	root->has_patch = true;
	put_entry(&entries, cookie_of(1, 0), FIRST_INO);
	copy_put_group(root, cookie_of(0, 0), &entries);
	ck_assert(!copy_inode_is_valid(root));
	copy_inode_free(root);
	buf_free(&entries);

	/* A patch does not help if the saved copy has no listing to apply it to, so the read must fail. */
	change_groups(0, GROUPS, 1);
	copy_read(&copy, &(struct fs_op){FS_OP_READDIR, .ino = FS_ROOT_INO}, &res);
	ck_assert_int_eq(res.err, RFS_ENOQUORUM);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_copy_patches");
	TCase *t = tcase_create("patches");
	SRunner *r;
	int failed;

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_test(t, test_patches_grow_and_empty_a_listing);
	tcase_add_test(t, test_a_moved_tree_stays_and_a_removed_one_is_freed);
	tcase_add_test(t, test_a_bad_patch_is_not_used);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
