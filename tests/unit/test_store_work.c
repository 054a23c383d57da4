/* The work of the state machine (store_work()) follows the size of a change. It does not grow with
 * the depth of a key, or with what was deleted before. */
#include "large_kit.h"

#include <xxhash.h>
#include "../../src/store/footprint.h"
#include "../../src/store/lifetime/tree.h"
#include "../../src/store/names/dir_paths.h"
#include "../support/rng.h"

#define DEPTH 2000u
/* The work of creating or removing one directory of a deep key, with its event. */
#define WORK_OF_LEVEL 48u

/* Fail if `call` does not return 0, or takes more work than `most`. */
#define CHECK_WORK(k, call, most)                                                                  \
	do {                                                                                       \
		const uint64_t before = store_work((k)->s);                                        \
                                                                                                   \
		ck_assert_int_eq(call, 0);                                                         \
		ck_assert_uint_le(store_work((k)->s) - before, (uint64_t)(most));                  \
	} while (0)

/* ---- deep keys ---- */

START_TEST(test_a_deep_key_costs_the_same_for_each_level)
{
	char *path = kit_deep_path("d", DEPTH);
	struct kit k;

	kit_open_memory(&k);
	CHECK_WORK(&k, kit_put(&k, path, "x"), DEPTH * WORK_OF_LEVEL);
	CHECK_WORK(&k, kit_get(&k, path), 10);
	ck_assert(kit_data_is(&k, "x"));
	CHECK_WORK(&k, kit_rename(&k, FS_ROOT_INO, "d", FS_ROOT_INO, "e", 0), DEPTH * 8);
	ck_assert_int_eq(kit_get(&k, path), -ENOENT);
	path[0] = 'e';
	CHECK_WORK(&k, kit_delete(&k, path, 0), DEPTH * 2);
	free(path);
	kit_close(&k);
}
END_TEST

START_TEST(test_the_steps_of_a_transaction_search_a_common_directory_once)
{
	char *dir = kit_deep_path("d", DEPTH);
	struct kit k;

	kit_open_memory(&k);
	ck_assert_int_eq(kit_change_keys(&k, FS_TXN_SET, dir, 1), 0);
	CHECK_WORK(&k, kit_change_keys(&k, FS_TXN_SET, dir, 250), DEPTH * 2 + 250 * 100);
	CHECK_WORK(&k, kit_change_keys(&k, FS_TXN_DELETE, dir, 250), DEPTH * 4 + 250 * 100);
	free(dir);
	kit_close(&k);
}
END_TEST

START_TEST(test_deep_keys_of_the_api_vanish_with_their_directories_at_a_fixed_cost_for_each)
{
	char *dir = kit_deep_path("d", DEPTH), *key = mem_printf("%s/", dir),
	     *end = mem_printf("%s0", dir);
	struct kit k;

	kit_open_memory(&k);
	ck_assert_int_eq(kit_lease(&k, FS_OP_ETCD_GRANT), 0);
	/* Each key has a directory of its own. */
	kit_put_keys(&k, key, "/x", 500, KIT_LEASE);
	CHECK_WORK(&k, _i == 0 ? kit_lease(&k, FS_OP_ETCD_REVOKE) : kit_delete_range(&k, key, end),
	           (DEPTH + 1000) * WORK_OF_LEVEL * 3 / 2);
	ck_assert_int_eq(kit_lookup(&k, FS_ROOT_INO, "d"), -ENOENT);
	free(dir);
	free(key);
	free(end);
	kit_close(&k);
}
END_TEST

static int compute_footprint(struct kit *k, const struct fs_op *op)
{
	struct footprint f = {0};

	store_add_footprint(k->s, 0, op, &f);
	free(f.items);
	return f.n > 0 ? 0 : -ENODATA;
}

START_TEST(test_a_removed_tree_does_not_make_deep_footprints_expensive)
{
	char *dir = kit_deep_path("d", DEPTH), *key = mem_printf("%s0", dir);
	struct kit k;

	kit_open_memory(&k);
	kit_put_keys(&k, dir, "", 1, 0);
	kit_put_keys(&k, "large/", "", 200, 0);
	ck_assert_int_eq(kit_delete(&k, "large", FS_F_RECURSIVE), 0);
	ck_assert_uint_gt(k.s->trees->aside.n, 0);
	CHECK_WORK(&k, compute_footprint(&k, &(struct fs_op){FS_OP_DELETE, .path = kit_str(key)}),
	           DEPTH * 8);
	free(dir);
	free(key);
	kit_close(&k);
}
END_TEST

/* ---- the cache of paths ---- */

static void hash_change(void *ctx, const struct store_change *c)
{
	uint64_t *hash = ctx;

	*hash = XXH3_64bits_withSeed(c->path.p, c->path.len, *hash + c->ino);
}

/* Directories with names of 255 bytes, so that some paths are too long. */
static struct fs_op random_tree_change(struct rng *rng, uint64_t n_inodes, char *path)
{
	const uint64_t what = rng_below(rng, 10), depth = rng_between(rng, 1, 16),
	               ino = rng_between(rng, 1, n_inodes);
	const struct fs_str whole = {path, (uint32_t)depth * 256 - 1}, name = {path, 255};

	memset(path, 'n', FS_PATH_BYTES_MAX);
	for (uint64_t i = 0; i < depth; i++) {
		path[i * 256] = rng_permille(rng, 200) ? 'x' : 'y';
		path[i * 256 + 255] = '/';
	}
	if (what < 3)
		return (struct fs_op){FS_OP_PUT, .put.path = whole};
	if (what < 4)
		return (struct fs_op){FS_OP_DELETE, depth > 3 ? FS_F_RECURSIVE : 0, .path = whole};
	if (what < 7)
		return (struct fs_op){FS_OP_WRITE, .ino = ino, .write = {0, "x", 1}};
	return (struct fs_op){FS_OP_RENAME, what == 7 ? FS_F_EXCHANGE : 0,
	                      .entry = {ino, name, rng_between(rng, 1, n_inodes), name}};
}

START_TEST(test_results_and_events_do_not_depend_on_the_cached_paths)
{
	char path[FS_PATH_BYTES_MAX + 1];
	uint64_t hash = 0, twin_hash = 0;
	struct rng rng = {(uint64_t)_i + 1};
	struct kit k = {.time_ns = 1000};

	kit_open_opts(&k, &(struct store_opts){.open_engine = engine_mem_open,
	                                       .on_change = hash_change,
	                                       .ctx = &twin_hash});
	k.twin = k.s;
	kit_open_opts(&k, &(struct store_opts){.open_engine = engine_mem_open,
	                                       .on_change = hash_change,
	                                       .ctx = &hash});
	k.s->limits.tree_at_once = k.twin->limits.tree_at_once = 4;
	k.s->limits.tree_beside = k.twin->limits.tree_beside = 1;
	for (unsigned i = 0; i < 1500; i++) {
		const struct fs_op op = random_tree_change(&rng, k.s->m.next_ino, path);

		store_paths_forget(k.twin);
		(void)kit_do(&k, &op);
		ck_assert_uint_eq(hash, twin_hash);
	}
	store_close(k.twin);
	kit_close(&k);
}
END_TEST

/* ---- deleted records ---- */

static void change_links(struct kit *k, uint64_t ino, uint64_t dir, bool add)
{
	for (unsigned i = 0; i < 5000; i++) {
		char name[16];

		(void)snprintf(name, sizeof(name), "%u", i);
		ck_assert_int_eq(add ? kit_link(k, ino, dir, name) : kit_unlink(k, dir, name), 0);
	}
}

static int list_dir(struct kit *k, uint64_t dir)
{
	return kit_read(k, &(struct fs_op){FS_OP_READDIR, .ino = dir, .list.bytes_max = 4096});
}

/* With _i, the database has the links before they are removed. */
START_TEST(test_a_file_and_a_directory_that_once_had_many_names_become_fast_again)
{
	uint64_t file, dir;
	struct kit k;

	kit_open_disk(&k);
	file = kit_file(&k, FS_ROOT_INO, "first");
	dir = kit_mkdir(&k, FS_ROOT_INO, "dir");
	change_links(&k, file, dir, true);
	ck_assert_int_eq(kit_link(&k, file, dir, "last"), 0);
	if (_i == 1)
		kit_flush_all(&k);
	change_links(&k, file, dir, false);
	for (unsigned i = 0; i < 10; i++) {
		ck_assert_int_eq(kit_write(&k, file, 0, "x", 1), 0);
		ck_assert_int_eq(list_dir(&k, dir), 0);
		if (store_wants_flush(k.s, UINT64_MAX))
			kit_flush_all(&k);
	}
	CHECK_WORK(&k, kit_write(&k, file, 0, "x", 1), 100);
	CHECK_WORK(&k, list_dir(&k, dir), 200);
	ck_assert_ptr_nonnull(memmem(k.res.data, k.res.data_len, "last", 4));
	/* New names within the deleted ranges are found, before a flush and after it. */
	ck_assert_int_eq(kit_link(&k, file, dir, "77"), 0);
	for (unsigned i = 0; i < 2; i++) {
		struct fs_dirent d;
		struct reader r;

		ck_assert_int_eq(list_dir(&k, dir), 0);
		r = reader_of(k.res.data, k.res.data_len);
		ck_assert(fs_dirent_next(&r, &d) && fs_dirent_next(&r, &d) && reader_left(&r) == 0);
		kit_flush_all(&k);
	}
	kit_close(&k);
}
END_TEST

START_TEST(test_a_failed_transaction_leaves_nothing_in_memory)
{
	size_t keys, bytes;
	struct kit k;

	kit_open_memory(&k);
	ck_assert_int_eq(kit_put(&k, "d/999/x", "x"), 0);
	keys = k.s->e->current->n_keys;
	bytes = k.s->e->current->bytes;
	ck_assert_int_eq(kit_change_keys(&k, FS_TXN_SET, "d", 1000), -EISDIR);
	ck_assert_uint_eq(k.s->e->current->n_keys, keys);
	ck_assert_uint_eq(k.s->e->current->bytes, bytes);
	kit_close(&k);
}
END_TEST

/* ---- many keys ---- */

#define KEYS 3000u

static void trim_all(struct kit *k)
{
	struct store_freeing f;

	for (store_get_freeing(k->s, &f); f.has_departing; store_get_freeing(k->s, &f))
		CHECK_WORK(k, kit_do(k, &(struct fs_op){FS_OP_TRIM, .age_ms = UINT64_MAX}), 10000);
}

static void count_removal(void *ctx, const struct store_change *c)
{
	*(unsigned *)ctx += c->kind == STORE_CHANGE_REMOVE;
}

/* _i: 0: the keys' lease is revoked; 1: they have none, and are deleted. */
START_TEST(test_many_keys_vanish_in_one_entry_and_later_entries_finish_their_files)
{
	struct store_opts opts = {.on_change = count_removal};
	unsigned removals = 0;
	uint64_t puts, last;
	struct kit k = {.time_ns = 1000};

	opts.ctx = &removals;
	kit_temp_dir(k.dir);
	kit_open_opts(&k, &opts);
	k.pos = (struct raft_pos){1, 1};
	ck_assert_int_eq(store_set_version(k.s, k.pos, FS_VERSION_0_2, &k.err), 0);
	ck_assert_int_eq(kit_lease(&k, FS_OP_ETCD_GRANT), 0);
	kit_put_keys(&k, "d/", "", KEYS, _i == 0 ? KIT_LEASE : 0);
	ck_assert_int_eq(kit_get(&k, "d/2999"), 0);
	last = k.res.attr.ino;
	puts = k.s->e->puts;
	ck_assert_int_eq(
	        _i == 0 ? kit_lease(&k, FS_OP_ETCD_REVOKE) : kit_delete_range(&k, "d/", "d0"), 0);
	ck_assert_uint_le(k.s->e->puts - puts, KEYS + 3 * STORE_KEYS_AT_ONCE + 20);
	ck_assert_uint_eq(removals, KEYS + 1);
	ck_assert_int_eq(kit_lookup(&k, FS_ROOT_INO, "d"), -ENOENT);
	kit_commit(&k);
	kit_reopen_disk(&k);
	kit_verify(&k);
	/* A program that has a file open sees that it is removed, and can still use it. */
	ck_assert_uint_eq(kit_attr(&k, last).nlink, 0);
	ck_assert_int_eq(kit_link(&k, last - 1, FS_ROOT_INO, "back"), -ENOENT);
	ck_assert_int_eq(kit_write(&k, last, 5, "s", 1), 0);
	kit_verify(&k);
	trim_all(&k);
	ck_assert_int_eq(kit_pread(&k, last, 0, 100), 0);
	ck_assert(kit_data_is(&k, "values"));
	ck_assert_uint_eq(store_lingering(k.s), KEYS);
	ck_assert_uint_eq(k.s->m.counts.inodes, 1);
	kit_close(&k);
}
END_TEST

/* _i: 0: revoke a lease; 1: delete a range; 2: set a quota. */
START_TEST(test_large_changes_read_the_database_in_sequence)
{
	struct kit k;

	kit_open_disk(&k);
	ck_assert_int_eq(kit_lease(&k, FS_OP_ETCD_GRANT), 0);
	kit_put_keys(&k, "d/", "", KEYS, KIT_LEASE);
	kit_reopen_disk(&k);
	ck_assert_int_eq(kit_put(&k, "d/1000", "newer than the database"), 0);
	ck_assert_int_eq(_i == 0   ? kit_lease(&k, FS_OP_ETCD_REVOKE)
	                 : _i == 1 ? kit_delete_range(&k, "d/", "d0")
	                           : kit_set_quota(&k, "d", KEYS + 1),
	                 0);
	ck_assert_uint_le(k.s->e->misses, KEYS / 4);
	kit_close(&k);
}
END_TEST

START_TEST(test_a_quota_writes_each_inode_once)
{
	uint64_t puts;
	struct kit k;

	kit_open_memory(&k);
	kit_put_keys(&k, "d/", "", KEYS, 0);
	puts = k.s->e->puts;
	ck_assert_int_eq(kit_set_quota(&k, "d", KEYS + 1), 0);
	ck_assert_uint_le(k.s->e->puts - puts, KEYS + 5);
	ck_assert_int_eq(kit_put(&k, "d/more", ""), -EDQUOT);
	kit_close(&k);
}
END_TEST

/* All names have one of three hashes. */
START_TEST(test_removing_many_names_keeps_others_with_the_same_hash)
{
	struct kit k;

	kit_open_memory(&k);
	k.s->limits.dentry_hash_mask = 3;
	ck_assert_int_eq(kit_change_keys(&k, FS_TXN_SET, "d", 100), 0);
	ck_assert_int_eq(kit_change_keys(&k, FS_TXN_DELETE, "d", 99), 0);
	ck_assert_int_eq(kit_get(&k, "d/99"), 0);
	kit_close(&k);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_work");
	TCase *tc = tcase_create("store_work");

	tcase_set_timeout(tc, 120);
	tcase_add_test(tc, test_a_deep_key_costs_the_same_for_each_level);
	tcase_add_test(tc, test_the_steps_of_a_transaction_search_a_common_directory_once);
	tcase_add_loop_test(
	        tc,
	        test_deep_keys_of_the_api_vanish_with_their_directories_at_a_fixed_cost_for_each, 0,
	        2);
	tcase_add_test(tc, test_a_removed_tree_does_not_make_deep_footprints_expensive);
	tcase_add_loop_test(tc, test_results_and_events_do_not_depend_on_the_cached_paths, 0, 4);
	tcase_add_loop_test(
	        tc, test_a_file_and_a_directory_that_once_had_many_names_become_fast_again, 0, 2);
	tcase_add_test(tc, test_a_failed_transaction_leaves_nothing_in_memory);
	tcase_add_loop_test(
	        tc, test_many_keys_vanish_in_one_entry_and_later_entries_finish_their_files, 0, 2);
	tcase_add_loop_test(tc, test_large_changes_read_the_database_in_sequence, 0, 3);
	tcase_add_test(tc, test_a_quota_writes_each_inode_once);
	tcase_add_test(tc, test_removing_many_names_keeps_others_with_the_same_hash);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
