/* Runs a mount's cache beside a store, with random operations of every kind. After each change,
 * only the objects in its footprint are dropped. All other cached answers must still be right. */
#include "../../src/base/check.h"
#include "../../src/client/caches/cache.h"
#include "../../src/model/op_table.h"
#include "../../src/store/footprint.h"
#include "../support/any_op.h"
#include "../support/rng.h"
#include "store_kit.h"

#define READS 64

static struct kit k;
static struct any_known known;
static struct rng rng;

static struct fs_op random_op(enum fs_op_kind kind)
{
	return any_random_op(&known, kind, &rng);
}

static struct fs_op *random_read(void)
{
	static const enum fs_op_kind kinds[] = {FS_OP_LOOKUP,   FS_OP_LOOKUP,    FS_OP_GETATTR,
	                                        FS_OP_READ,     FS_OP_READLINK,  FS_OP_READDIR,
	                                        FS_OP_GETXATTR, FS_OP_LISTXATTR, FS_OP_SEEK};
	struct fs_op op = random_op(kinds[rng_below(&rng, 9)]);

	op.flags = op.kind == FS_OP_READDIR ? FS_F_NAMES
	                                    : op.flags & fs_op_row(op.kind)->flags & FS_F_HOLE;
	return fs_op_dup(&op);
}

/* Compare the cached answer with that of the store, or cache the store's. Returns true for a
 * hit. */
static bool check_read(struct cache *c, const struct fs_op *op)
{
	bool is_lookup = op->kind == FS_OP_LOOKUP;
	struct fs_result cached;
	struct object_inode n;

	if (!object_read_is_cacheable(op))
		return false;
	rfs_check(store_read(k.s, op, &k.res, NULL) == 0);
	if (cache_answer(c, op, &cached)) {
		if (cached.err != k.res.err || (cached.err == 0 && cached.value != k.res.value) ||
		    cached.data_len != k.res.data_len ||
		    memcmp(&cached.attr, &k.res.attr, sizeof(cached.attr)) != 0 ||
		    (cached.data_len > 0 && memcmp(cached.data, k.res.data, cached.data_len) != 0))
			ck_abort_msg("a wrong %s is cached at entry %d", fs_op_name(op->kind),
			             (int)k.pos.index);
		return true;
	}
	if (store_get_cacheable(k.s, is_lookup ? k.res.attr.ino : op->ino, &n))
		cache_add_inode(c, &n);
	if (!is_lookup || (store_get_cacheable(k.s, op->entry.parent, &n) && S_ISDIR(n.attr.mode)))
		cache_add_result(c, op, &k.res);
	return false;
}

/* Cache the names that a change has left, as a mount does. The second check finds their inodes cached. */
static void check_changed_names(struct cache *c, const struct fs_op *op)
{
	struct object_name names[OBJECT_NAMES_MAX];
	const size_t n = k.res.err == 0 ? object_names_after(op, &k.res, names) : 0;

	if (n > 0)
		cache_add_result(c, op, &k.res);
	for (size_t i = 0; i < 2 * n; i++)
		(void)check_read(c, &(struct fs_op){FS_OP_LOOKUP, .entry = {names[i / 2].dir,
		                                                            names[i / 2].name}});
}

static void make_change(struct cache *c)
{
	const struct fs_op op = random_op(any_random_change(&rng));
	struct footprint f = {0};

	if (!store_session_known(k.s, k.session))
		kit_open_session(&k);
	k.time_ns += 100000000;
	store_add_footprint(k.s, k.session, &op, &f);
	for (size_t i = 0; i < f.n; i++)
		if (f.items[i].use == FOOTPRINT_TOUCHES)
			cache_drop(c, f.items[i].object);
	free(f.items);
	(void)kit_do(&k, &op);
	any_note_result(&known, op.kind, &k.res);
	check_changed_names(c, &op);
}

START_TEST(test_a_change_alters_no_cached_answer_outside_its_footprint)
{
	const uint64_t bytes_max = _i % 4 == 0 ? 4000 : 1u << 20;
	struct cache *c = cache_new(bytes_max);
	struct fs_op *reads[READS] = {0};
	unsigned hits = 0;

	rng.s = (uint64_t)_i;
	known = (struct any_known){.dirs = {FS_ROOT_INO}};
	kit_open_memory(&k);
	if (_i % 3 != 0) { /* with the table of keys */
		k.pos = (struct raft_pos){1, 1};
		ck_assert_int_eq(store_set_version(k.s, k.pos, FS_VERSION_MAX, &k.err), 0);
	}
	k.s->limits.tree_at_once = k.s->limits.tree_beside = k.s->limits.freed_at_once =
	        k.s->limits.freed_beside = 1;
	for (unsigned step = 0; step < 2000; step++) {
		free(reads[step % READS]);
		reads[step % READS] = random_read();
		make_change(c);
		for (unsigned i = 0; i < READS && i <= step; i++)
			hits += check_read(c, reads[i]);
		ck_assert_uint_le(cache_bytes(c), bytes_max);
	}
	ck_assert_uint_gt(hits, 1000);
	for (unsigned i = 0; i < READS; i++)
		free(reads[i]);
	buf_free(&known.data);
	cache_free(c);
	kit_close(&k);
}
END_TEST

START_TEST(test_a_full_cache_evicts_the_least_recently_used_object)
{
	struct cache *c = cache_new(4000);
	struct fs_result res;

	for (uint64_t ino = 1; ino <= 100; ino++) {
		cache_add_inode(c, &(struct object_inode){.attr.ino = ino});
		ck_assert(cache_answer(c, &(struct fs_op){.kind = FS_OP_GETATTR, .ino = 1}, &res));
	}
	ck_assert(!cache_answer(c, &(struct fs_op){.kind = FS_OP_GETATTR, .ino = 2}, &res));
	ck_assert(cache_answer(c, &(struct fs_op){.kind = FS_OP_GETATTR, .ino = 99}, &res));
	cache_free(c);
}
END_TEST

static bool read_cached(struct cache *c, uint64_t offset, uint64_t size, struct fs_result *res)
{
	return cache_answer(c, &(struct fs_op){FS_OP_READ, .ino = 2, .range = {offset, size}}, res);
}

START_TEST(test_a_large_file_is_cached_in_pieces_up_to_a_quarter_of_the_cache)
{
	static uint8_t file[1u << 20];
	const struct object_inode n = {.attr = {.ino = 2, .size = sizeof(file), .mode = S_IFREG}};
	struct cache *c = cache_new(sizeof(file));
	struct fs_result res;

	for (size_t i = 0; i < sizeof(file); i++)
		file[i] = (uint8_t)rng_next(&rng);
	cache_add_inode(c, &n);
	for (uint64_t at = 0; at < 1000000; at += 10000)
		if (at != 50000)
			cache_add_result(
			        c, &(struct fs_op){FS_OP_READ, .ino = 2, .range = {at, 10000}},
			        &(struct fs_result){
			                .attr = n.attr, .data = file + at, .data_len = 10000});
	ck_assert(read_cached(c, 60001, 150000, &res));
	ck_assert_uint_eq(res.data_len, 150000);
	ck_assert_mem_eq(res.data, file + 60001, 150000);
	ck_assert(!read_cached(c, 40000, 30000, &res));
	ck_assert(!read_cached(c, 300000, 1, &res));
	ck_assert_uint_le(cache_bytes(c), sizeof(file) / 4 + 1000);
	cache_free(c);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("footprint");
	TCase *t = tcase_create("footprint");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_loop_test(t, test_a_change_alters_no_cached_answer_outside_its_footprint, 0, 12);
	tcase_add_test(t, test_a_full_cache_evicts_the_least_recently_used_object);
	tcase_add_test(t, test_a_large_file_is_cached_in_pieces_up_to_a_quarter_of_the_cache);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
