/* Tests how a directory is removed with everything below it. All clients see at once that it is
 * gone. But if it contains many files, several log entries remove its records in small steps. */
#include "store_kit.h"

#define ROOT    FS_ROOT_INO
#define AT_ONCE 6u
/* a log entry of the kind TRIM removes at most this many file names; 256 in production */
#define PIECE 5u
#define DIRS  6u
#define FILES 9u

static struct kit k, twin;
static unsigned told; /* removed names that watches report */

static void on_change(void *, const struct store_change *c)
{
	told += c->kind == STORE_CHANGE_REMOVE;
}

static void lower_limits(struct store *s)
{
	s->limits.tree_at_once = AT_ONCE;
	s->limits.tree_freed_max = PIECE;
	s->limits.tree_beside = 1;
}

/* Create the stores of two nodes. One is on disk, and is closed and opened from time to time. */
static void setup(void)
{
	k = (struct kit){.time_ns = 1000};
	kit_open_opts(&k,
	              &(struct store_opts){.open_engine = engine_mem_open, .on_change = on_change});
	kit_open_disk(&twin);
	lower_limits(k.s);
	lower_limits(twin.s);
	k.twin = twin.s;
	told = 0;
}

static void teardown(void)
{
	kit_close(&k);
	kit_close(&twin);
}

static void restart_twin(void)
{
	kit_verify(&twin);
	kit_commit(&twin);
	kit_reopen_disk(&twin);
	lower_limits(twin.s);
	k.twin = twin.s;
}

static void trim(void)
{
	const struct fs_op op = {.kind = FS_OP_TRIM, .age_ms = UINT64_MAX};

	k.time_ns += 1000;
	ck_assert_int_eq(kit_apply(&k, &(struct store_cmd){.time_ns = k.time_ns, .op = &op}), 0);
}

static uint64_t ino_of(const char *path)
{
	ck_assert_int_eq(kit_get(&k, path), 0);
	return k.res.attr.ino;
}

static uint64_t trees(void)
{
	struct store_freeing f;

	store_get_freeing(k.s, &f);
	return f.trees;
}

static void make_tree(const char *top)
{
	char path[64];

	for (unsigned d = 0; d < DIRS; d++)
		for (unsigned f = 0; f < FILES; f++) {
			(void)snprintf(path, sizeof(path), "%s/d%u/sub/f%u", top, d, f);
			ck_assert_int_eq(kit_put(&k, path, "bytes"), 0);
		}
}

static void empty_trees(void)
{
	for (unsigned i = 0; trees() > 0; i++) {
		uint64_t inodes = k.s->m.counts.inodes;

		trim();
		ck_assert_uint_le(inodes - k.s->m.counts.inodes, 2 * PIECE);
		if (i % 3 == 0)
			restart_twin();
		kit_verify(&k);
		ck_assert_uint_lt(i, 1000);
	}
}

START_TEST(test_a_large_tree_disappears_at_once_and_is_freed_in_steps)
{
	struct store_counts before, after;

	ck_assert_int_eq(kit_put(&k, "other", "x"), 0);
	store_get_counts(k.s, &before);
	make_tree("top");
	ck_assert_int_eq(kit_delete(&k, "top", FS_F_RECURSIVE), 0);
	ck_assert_uint_eq(told, 1);
	ck_assert_uint_gt(k.s->m.counts.inodes, DIRS * (FILES + 2));
	ck_assert_int_eq(kit_get(&k, "top/d0/sub/f0"), -ENOENT);
	ck_assert_int_eq(kit_lookup(&k, ROOT, "top"), -ENOENT);
	kit_verify(&k);
	make_tree("top"); /* the name is free again */
	empty_trees();
	ck_assert_uint_eq(told, 1);
	ck_assert_int_eq(kit_get(&k, "top/d0/sub/f0"), 0);
	ck_assert_int_eq(kit_delete(&k, "top", FS_F_RECURSIVE), 0);
	empty_trees();
	store_get_counts(k.s, &after);
	ck_assert_uint_eq(after.inodes, before.inodes);
	ck_assert_uint_eq(after.bytes, before.bytes);
}
END_TEST

START_TEST(test_a_small_tree_is_removed_at_once_and_every_name_is_reported)
{
	ck_assert_int_eq(kit_put(&k, "small/a/b", "1"), 0);
	ck_assert_int_eq(kit_put(&k, "small/c", "1"), 0);
	ck_assert_int_eq(kit_delete(&k, "small", FS_F_RECURSIVE), 0);
	ck_assert_uint_eq(told, 4);
	ck_assert_uint_eq(trees(), 0);
}
END_TEST

/* After a directory is removed, a mount may still use the inode numbers of files and directories in
 * it, for example for open files and current directories. */
START_TEST(test_inodes_of_a_removed_tree_cannot_be_used_by_number)
{
	uint64_t top, sub, file, outside;

	make_tree("top");
	file = ino_of("top/d1/sub/f1");
	ck_assert_int_eq(kit_lookup(&k, ROOT, "top"), 0);
	top = k.res.attr.ino;
	ck_assert_int_eq(
	        kit_read(&k, &(struct fs_op){.kind = FS_OP_RESOLVE, .path = kit_str("top/d1/sub")}),
	        0);
	sub = k.res.attr.ino;
	outside = kit_mkdir(&k, ROOT, "outside");
	ck_assert_int_eq(kit_link(&k, ino_of("top/d2/sub/f2"), ROOT, "kept"), 0);
	ck_assert_int_eq(kit_delete(&k, "top", FS_F_RECURSIVE), 0);

	ck_assert_int_eq(kit_getattr(&k, top), -ESTALE);
	ck_assert_int_eq(kit_getattr(&k, sub), -ESTALE);
	ck_assert_int_eq(kit_lookup(&k, sub, "f1"), -ENOENT);
	ck_assert_int_eq(kit_mknod(&k, sub, "new", S_IFREG | 0644), -ENOENT);
	ck_assert_int_eq(kit_mknod(&k, top, "new", S_IFDIR | 0755), -ENOENT);
	ck_assert_int_eq(kit_unlink(&k, sub, "f1"), -ENOENT);
	ck_assert_int_eq(kit_rename(&k, sub, "f1", ROOT, "out", 0), -ENOENT);
	ck_assert_int_eq(kit_rename(&k, ROOT, "outside", sub, "in", 0), -ENOENT);
	ck_assert_int_eq(kit_getattr(&k, outside), 0);
	/* a removed file can still be read, because a program may have it open */
	ck_assert_int_eq(kit_pread(&k, file, 0, 10), 0);
	ck_assert(kit_data_is(&k, "bytes"));
	empty_trees();
	ck_assert_int_eq(kit_pread(&k, file, 0, 10), 0);
	kit_linger_over(&k);
	while (store_lingering(k.s) > 0)
		trim();
	ck_assert_int_eq(kit_getattr(&k, file), -ESTALE);
	ck_assert_int_eq(kit_get(&k, "kept"), 0);
	ck_assert_uint_eq(k.res.attr.nlink, 1);
}
END_TEST

START_TEST(test_quotas_in_a_removed_tree_are_removed)
{
	make_tree("top");
	ck_assert_int_eq(kit_do(&k, &(struct fs_op){.kind = FS_OP_QUOTA_SET,
	                                            .quota = {.path = kit_str("top/d3"),
	                                                      .bytes_max = 1 << 20}}),
	                 0);
	ck_assert_int_eq(kit_delete(&k, "top", FS_F_RECURSIVE), 0);
	ck_assert_int_eq(kit_read(&k, &(struct fs_op){.kind = FS_OP_QUOTA_LIST}), 0);
	ck_assert_uint_eq(k.res.data_len, 0);
	empty_trees();
}
END_TEST

/* Names with the same hash are stored in consecutive records, without gaps. When some of the names
 * are removed, the store must still find the others. */
START_TEST(test_names_with_the_same_hash_can_be_removed_in_steps)
{
	k.s->limits.dentry_hash_mask = twin.s->limits.dentry_hash_mask = 1;
	make_tree("top");
	ck_assert_int_eq(kit_delete(&k, "top/d0/sub/f0", 0), 0);
	ck_assert_int_eq(kit_delete(&k, "top", FS_F_RECURSIVE), 0);
	while (trees() > 0) {
		trim();
		kit_verify(&k);
	}
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_trees");
	TCase *tc = tcase_create("remove");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_a_large_tree_disappears_at_once_and_is_freed_in_steps);
	tcase_add_test(tc, test_a_small_tree_is_removed_at_once_and_every_name_is_reported);
	tcase_add_test(tc, test_inodes_of_a_removed_tree_cannot_be_used_by_number);
	tcase_add_test(tc, test_quotas_in_a_removed_tree_are_removed);
	tcase_add_test(tc, test_names_with_the_same_hash_can_be_removed_in_steps);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
