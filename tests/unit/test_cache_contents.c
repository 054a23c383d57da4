/* Tests the cached parts of a file (src/client/caches/contents.h), and how they follow a mount's own changes
 * (own_changes.h). The results come from a real store. */
#include "../../src/client/caches/cache.h"
#include "../../src/client/caches/own_changes.h"
#include "../../src/store/footprint.h"
#include "../support/rng.h"
#include "rights_kit.h"

#define MIB (1u << 20)

static struct cache *cache;
static uint64_t ino;
static char large[MIB];

static void grant_file(void)
{
	struct object_inode n;

	ck_assert(store_get_cacheable(k.s, ino, &n));
	cache_add_inode(cache, &n);
}

static void fetch(uint64_t offset, uint64_t size)
{
	const struct fs_op op = {FS_OP_READ, .ino = ino, .range = {offset, size}};

	grant_file();
	OK(run(&op));
	cache_add_result(cache, &op, &k.res);
}

static void setup(void)
{
	open_as_admin();
	cache = cache_new(16 * MIB);
	OK(put("file", "0123456789"));
	ino = ino_of("file");
	fetch(0, MIB);
	cache_add_result(cache,
	                 &(struct fs_op){FS_OP_LOOKUP, .entry = {FS_ROOT_INO, FS_STR("file")}},
	                 &k.res);
}

static void teardown(void)
{
	cache_drop(cache, OBJECT_ALL);
	ck_assert_uint_eq(cache_bytes(cache), 0);
	cache_free(cache);
	kit_close(&k);
}

/* Whether the cache answers this read. If so, the answer must be that of the store. */
static bool hits(uint64_t offset, uint64_t size)
{
	const struct fs_op op = {FS_OP_READ, .ino = ino, .range = {offset, size}};
	struct fs_result res;

	if (!cache_answer(cache, &op, &res))
		return false;
	OK(run(&op));
	ck_assert_uint_eq(res.data_len, k.res.data_len);
	ck_assert(res.data_len == 0 || memcmp(res.data, k.res.data, res.data_len) == 0);
	return true;
}

static struct fs_op write_op(uint32_t flags, uint64_t offset, const char *text)
{
	return (struct fs_op){FS_OP_WRITE, flags, ino,
	                      .write = {offset, text, (uint32_t)strlen(text)}};
}

static void send_change(const struct fs_op *op)
{
	own_changes_begin(cache, op);
	cache_drop(cache, object_of_inode(ino));
}

static void apply_change(const struct fs_op *op, bool is_leader_old)
{
	struct wire_reply reply = {0};

	OK(run(op));
	reply.result = k.res;
	if (!is_leader_old)
		reply.grant.previous_version =
		        store_previous_version(k.s, k.res.attr.ino, k.res.index);
	own_changes_take_reply(cache, op, &reply);
}

static void change(struct fs_op op)
{
	send_change(&op);
	apply_change(&op, false);
	ck_assert(!hits(0, 1));
	grant_file();
}

START_TEST(test_contents_agree_with_a_plain_array)
{
	struct rng rng = {(uint64_t)_i + 1};
	struct contents c = {0};
	struct buf joined = {0};
	char model[64] = {0}, data[16]; /* 0: the byte is not stored */

	for (unsigned step = 1; step < 3000; step++) {
		const uint32_t at = (uint32_t)rng_below(&rng, 48),
		               len = (uint32_t)rng_below(&rng, 16);
		const uint64_t how = rng_below(&rng, 10);
		const void *got = contents_get(&c, at, len + 1, &joined);

		ck_assert((got != NULL) == (memchr(model + at, 0, len + 1) == NULL));
		ck_assert(got == NULL || memcmp(got, model + at, len + 1) == 0);
		for (uint32_t i = 0; i < len; i++) {
			data[i] = (char)rng_between(&rng, 1, 127);
			if (how < 5 || (how < 8 && model[at + i] != 0))
				model[at + i] = data[i];
		}
		if (how < 5) {
			contents_put(&c, at, (struct fs_str){data, len});
		} else if (how < 8) {
			contents_update(&c, at, (struct fs_str){data, len});
		} else {
			contents_truncate(&c, at);
			memset(model + at, 0, sizeof(model) - at);
		}
	}
	contents_truncate(&c, 0);
	ck_assert_uint_eq(c.bytes, 0);
	contents_clear(&c);
	buf_free(&joined);
}
END_TEST

START_TEST(test_own_changes_keep_the_whole_file_cached)
{
	const struct fs_op changes[] = {
	        write_op(0, 3, "abc"),
	        write_op(0, 8, "beyond the end"),
	        write_op(FS_F_APPEND, 0, "appended"),
	        write_op(FS_F_TRUNC, 0, "new"),
	        write_op(0, 0, ""),
	        {FS_OP_SETATTR, .ino = ino, .attr = {.valid = FS_SET_SIZE, .size = 4}},
	        {FS_OP_SETATTR, .ino = ino, .attr.valid = FS_SET_MTIME_NOW},
	        {FS_OP_LINK, .ino = ino, .entry = {FS_ROOT_INO, FS_STR("link")}},
	        {FS_OP_RENAME,
	         .entry = {FS_ROOT_INO, FS_STR("file"), FS_ROOT_INO, FS_STR("replaced")}}};

	OK(put("replaced", "old"));
	change(changes[_i]);
	ck_assert(hits(0, MIB));
}
END_TEST

START_TEST(test_truncated_bytes_do_not_return_when_the_file_grows)
{
	if (_i == 0)
		change((struct fs_op){FS_OP_SETATTR, .ino = ino,
		                      .attr = {.valid = FS_SET_SIZE, .size = 2}});
	change(write_op(_i == 0 ? 0 : FS_F_TRUNC, 6, "x"));
	ck_assert(hits(6, 1) && !hits(4, 1));
}
END_TEST

START_TEST(test_only_the_written_bytes_stay_without_proof_that_nothing_came_in_between)
{
	const struct fs_op own = write_op(0, 0, "own"), other = write_op(0, 5, "other");

	send_change(&own);
	if (_i == 0)
		OK(run(&other));
	apply_change(&own, _i == 1);
	grant_file();
	ck_assert(hits(0, 3) && !hits(5, 1));
}
END_TEST

START_TEST(test_nothing_stays_if_another_change_follows_before_the_grant)
{
	const struct fs_op own = write_op(0, 0, "own"), other = write_op(0, 0, "other");

	send_change(&own);
	apply_change(&own, false);
	OK(run(&other));
	grant_file();
	ck_assert(!hits(0, 1) && !hits(9, 1));
}
END_TEST

START_TEST(test_two_concurrent_writes_need_only_one_grant)
{
	const struct fs_op first = write_op(0, 0, "one"), second = write_op(0, 2, "two");

	send_change(&first);
	send_change(&second);
	apply_change(&first, false);
	apply_change(&second, false);
	grant_file();
	ck_assert(hits(0, MIB));
}
END_TEST

START_TEST(test_a_large_file_is_updated_but_gains_no_written_bytes)
{
	change(write_op(0, 2 * MIB, "far"));
	change(write_op(0, 1, "near"));
	ck_assert(hits(0, 10) && !hits(2 * MIB, 3));
}
END_TEST

START_TEST(test_a_file_beyond_its_share_keeps_its_beginning_and_what_was_read_last)
{
	for (uint64_t i = 0; i < 8; i++)
		OK(RUN(FS_OP_WRITE, .ino = ino, .write = {i * MIB, large, MIB}));
	cache_drop(cache, OBJECT_ALL);
	for (uint64_t i = 0; i < 8; i++) {
		const struct fs_op next = {FS_OP_READ, .ino = ino, .range = {i * MIB, 4096}};

		ck_assert((cache_room_to_read_ahead(cache, &next) != 0) == (i > 0));
		fetch(i * MIB, MIB);
		ck_assert(hits(0, MIB) && hits(i * MIB, MIB));
		ck_assert_uint_eq(cache_room_to_read_ahead(cache, &next), 0);
		ck_assert_uint_le(cache_bytes(cache), 4 * MIB + 4096);
	}
}
END_TEST

int main(void)
{
	Suite *s = suite_create("cache_contents");
	TCase *c = tcase_create("cache_contents");

	tcase_add_checked_fixture(c, setup, teardown);
	tcase_set_timeout(c, 60);
	tcase_add_loop_test(c, test_contents_agree_with_a_plain_array, 0, 3);
	tcase_add_loop_test(c, test_own_changes_keep_the_whole_file_cached, 0, 9);
	tcase_add_loop_test(c, test_truncated_bytes_do_not_return_when_the_file_grows, 0, 2);
	tcase_add_loop_test(
	        c, test_only_the_written_bytes_stay_without_proof_that_nothing_came_in_between, 0,
	        2);
	tcase_add_test(c, test_nothing_stays_if_another_change_follows_before_the_grant);
	tcase_add_test(c, test_two_concurrent_writes_need_only_one_grant);
	tcase_add_test(c, test_a_large_file_is_updated_but_gains_no_written_bytes);
	tcase_add_test(c, test_a_file_beyond_its_share_keeps_its_beginning_and_what_was_read_last);
	suite_add_tcase(s, c);
	return kit_run(s);
}
