/* Tests the listings that come with a reply (src/replica/leases/attachments.h), what a cache answers from them
 * (src/client/caches/whole_listing.h), and the choice of siblings for a batch (siblings.h). */
#include "../../src/client/caches/cache.h"
#include "../../src/client/caches/siblings.h"
#include "../../src/model/key_table.h"
#include "../../src/replica/leases/attachments.h"
#include "../../src/store/footprint.h"
#include "rights_kit.h"

#define DIRS   10u
#define FILES  20u
#define NOW_MS 100000u
/* The size of a name of one letter in a listing. */
#define NAME_BYTES (FS_ATTR_BYTES + 11ull)

static struct cache *cache;
static struct siblings siblings;
static uint64_t top, dirs[DIRS];

/* Grant the directory with at most `names_max` listed names. Returns whether its listing has come. */
static bool grant_directory(uint64_t ino, uint32_t names_max)
{
	struct attachments attachments = {};
	struct buf inodes = {0};
	struct wire_grant grant = {0};
	struct object_inode n;

	ck_assert(store_get_cacheable(k.s, ino, &n));
	object_inode_put(&inodes, &n);
	grant.inodes = inodes.data;
	grant.inodes_len = (uint32_t)inodes.len;
	attachments_add(k.s, as.caller, names_max, 0, &attachments, &grant);
	cache_add_inode(cache, &n);
	cache_add_listings(cache, reader_of(grant.listings, grant.listings_len));
	buf_free(&inodes);
	attachments_free(&attachments);
	return grant.listings_len > 0;
}

static void setup(void)
{
	char path[32];

	open_as_admin();
	cache = cache_new(1u << 20);
	siblings = (struct siblings){0};
	for (unsigned i = 0; i < DIRS * FILES; i++) {
		(void)snprintf(path, sizeof(path), "top/%u/%u", i / FILES, i % FILES);
		OK(put(path, "x"));
	}
	top = ino_of("top");
	for (unsigned i = 0; i < DIRS; i++) {
		(void)snprintf(path, sizeof(path), "top/%u", i);
		dirs[i] = ino_of(path);
		ck_assert(!grant_directory(dirs[i], FILES - 1));
		siblings_note_directory(&siblings, dirs[i], top);
	}
	ck_assert(grant_directory(top, DIRS));
}

static void teardown(void)
{
	cache_free(cache);
	kit_close(&k);
}

static bool is_known_absent(uint64_t dir, const char *name)
{
	struct fs_result res;

	return cache_answer(cache, &(struct fs_op){FS_OP_LOOKUP, .entry = {dir, kit_str(name)}},
	                    &res) &&
	       res.err == -ENOENT;
}

START_TEST(test_a_whole_listing_answers_each_readdir_as_a_node_does)
{
	const uint64_t sizes[] = {1,   2 * NAME_BYTES - 1,    2 * NAME_BYTES,
	                          500, DIRS * NAME_BYTES - 1, 4096};
	struct fs_op op = {FS_OP_READDIR, FS_F_NAMES, top, .list.bytes_max = sizes[_i]};
	struct fs_result res;
	struct fs_dirent d;

	do {
		struct reader r;

		ck_assert(cache_answer(cache, &op, &res));
		OK(run(&op));
		ck_assert(res.value == k.res.value && res.data_len == k.res.data_len);
		ck_assert(res.data_len == 0 || memcmp(res.data, k.res.data, res.data_len) == 0);
		for (r = reader_of(res.data, res.data_len); fs_dirent_next(&r, &d);)
			op.list.after = d.cookie;
	} while (res.data_len > 0);
}
END_TEST

START_TEST(test_a_whole_listing_proves_that_other_names_are_absent)
{
	ck_assert(is_known_absent(top, "other") && !is_known_absent(top, "3"));
	cache_drop(cache, object_of_inode(top));
	ck_assert(!is_known_absent(top, "other"));
}
END_TEST

START_TEST(test_a_listing_that_hides_a_name_proves_nothing)
{
	const struct etcd_step step = {ETCD_PUT,
	                               .range = {FS_STR("no//path"), .dialect = ETCD_EXACT}};
	struct buf steps = {0};

	etcd_step_put(&steps, &step);
	OK(RUN(FS_OP_ETCD_CHANGE, FS_F_ANY_KEY, .etcd = {steps.data, (uint32_t)steps.len}));
	buf_free(&steps);
	OK(RUN(FS_OP_LOOKUP, .entry = {FS_ROOT_INO, FS_STR(KEY_TABLE_NAME)}));
	ck_assert(grant_directory(FS_ROOT_INO, 64));
	ck_assert(!is_known_absent(FS_ROOT_INO, KEY_TABLE_NAME));
}
END_TEST

/* Ask for a batch of dirs[i], and then look up that many names there. */
static struct wire_prefetch walk(unsigned i, enum batch_kind kind, unsigned lookups,
                                 uint64_t now_ms)
{
	struct wire_prefetch ask = {.dir = dirs[i], .names_max = 256};

	siblings_extend_batch(&siblings, cache, kind, &ask, now_ms);
	while (lookups-- > 0)
		siblings_note_lookup(&siblings, dirs[i]);
	return ask;
}

START_TEST(test_the_second_directory_of_a_walk_brings_the_others_once)
{
	struct wire_prefetch ask = walk(0, BATCH_OF_ATTRIBUTES, FILES, NOW_MS);

	ck_assert_uint_eq(ask.n_siblings, 0);
	ask = walk(1, BATCH_OF_ATTRIBUTES, FILES, NOW_MS);
	ck_assert_uint_eq(ask.n_siblings, DIRS - 2);
	for (size_t i = 0; i < ask.n_siblings; i++)
		ck_assert(ask.siblings[i] != dirs[0] && ask.siblings[i] != dirs[1]);
	ck_assert_uint_eq(walk(2, BATCH_OF_ATTRIBUTES, FILES, NOW_MS).n_siblings, 0);
	ck_assert(!siblings_are_walked(&siblings, dirs[3], BATCH_OF_CONTENTS, NOW_MS));
}
END_TEST

START_TEST(test_siblings_are_limited_by_the_lookups_of_programs)
{
	const unsigned lookups[] = {7, 8}, wanted[] = {0, 8 * PREFETCH_NAMES_PER_LOOKUP / FILES};

	(void)walk(0, BATCH_OF_ATTRIBUTES, lookups[_i], NOW_MS);
	ck_assert_uint_eq(walk(1, BATCH_OF_ATTRIBUTES, 0, NOW_MS).n_siblings, wanted[_i]);
	ck_assert_uint_eq(walk(2, BATCH_OF_ATTRIBUTES, 0, NOW_MS).n_siblings, 0);
}
END_TEST

START_TEST(test_a_walk_ends_after_a_pause)
{
	(void)walk(0, BATCH_OF_ATTRIBUTES, FILES, NOW_MS);
	ck_assert_uint_eq(walk(1, BATCH_OF_ATTRIBUTES, 0, NOW_MS + 6000).n_siblings, 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("cache_trees");
	TCase *c = tcase_create("cache_trees");

	tcase_add_checked_fixture(c, setup, teardown);
	tcase_set_timeout(c, 60);
	tcase_add_loop_test(c, test_a_whole_listing_answers_each_readdir_as_a_node_does, 0, 6);
	tcase_add_test(c, test_a_whole_listing_proves_that_other_names_are_absent);
	tcase_add_test(c, test_a_listing_that_hides_a_name_proves_nothing);
	tcase_add_test(c, test_the_second_directory_of_a_walk_brings_the_others_once);
	tcase_add_loop_test(c, test_siblings_are_limited_by_the_lookups_of_programs, 0, 2);
	tcase_add_test(c, test_a_walk_ends_after_a_pause);
	suite_add_tcase(s, c);
	return kit_run(s);
}
