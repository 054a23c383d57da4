/* Tests how etcd's API reads large key ranges page by page, and results that are too large for memory. */
#include "../../src/store/watch_backlog.h"
#include "../../src/store/keys/key_tree.h"
#include "../support/rng.h"
#include "rights_kit.h"

#define MIB (1u << 20)

static struct rng rng;
static struct buf request, answer;
static uint64_t reader_work; /* the work that all read-only views of the store have done so far */

static struct fs_op op_of(enum fs_op_kind kind, const struct etcd_step *step)
{
	buf_clear(&request);
	etcd_step_put(&request, step);
	return (struct fs_op){kind, FS_F_ANY_KEY, .etcd = {request.data, (uint32_t)request.len}};
}

static int change(struct etcd_step step)
{
	const struct fs_op op = op_of(FS_OP_ETCD_CHANGE, &step);

	return run(&op);
}

static struct etcd_range range_of(const char *key, const char *end)
{
	return (struct etcd_range){kit_str(key), kit_str(end), ETCD_EXACT};
}

static void put_key(const char *key, struct fs_str value)
{
	OK(change((struct etcd_step){ETCD_PUT, range_of(key, ""), .value = value}));
}

/* Read a range as a replica does: directly in the store or, if that would take too long, in a read-only view of it. The
 * result is in `answer`. */
static int read_range(const struct etcd_step *step)
{
	const struct fs_op op = op_of(FS_OP_ETCD_READ, step);
	struct store *reader = NULL;

	if (run(&op) == -E2BIG) {
		kit_commit(&k);
		reader = store_reader_open(k.s);
		store_reader_borrow_history(reader, k.s, &op);
		store_reader_borrow_listings(reader, k.s, as.caller, &op);
		OK(store_read_as(reader, as.caller, &op, &k.res, &k.err));
		store_reader_return_listings(reader, k.s);
		reader_work += store_work(reader);
	}
	buf_clear(&answer);
	buf_put(&answer, k.res.data, k.res.data_len);
	if (reader != NULL)
		store_reader_close(reader);
	return k.res.err;
}

/* ---- the balanced tree that keeps keys sorted ---- */

static unsigned height_of(const struct key_node *n)
{
	const unsigned left = n != NULL ? height_of(n->child[0]) + 1 : 0;
	const unsigned right = n != NULL ? height_of(n->child[1]) + 1 : 0;

	return left > right ? left : right;
}

START_TEST(test_the_tree_keeps_order_and_balance)
{
	enum { N = 4096 };
	static bool exists[N];
	struct key_tree t = {0};
	size_t position = 0;
	char key[8];

	/* First insert all keys in order, then insert and remove keys at random. */
	for (unsigned i = 0; i < 4 * N; i++) {
		const unsigned number = i < N ? i : (unsigned)rng_below(&rng, N);

		(void)snprintf(key, sizeof(key), "%04u", number);
		exists[number] = i < N || rng_permille(&rng, 500);
		if (exists[number])
			key_tree_add(&t, kit_str(key))->ino = number;
		else
			key_tree_remove(&t, kit_str(key));
	}
	for (unsigned i = 0; i < N; i++) {
		(void)snprintf(key, sizeof(key), "%04u", i);
		ck_assert_uint_eq(key_tree_count_before(&t, kit_str(key)), position);
		if (exists[i])
			ck_assert_uint_eq(key_tree_at(&t, position++)->ino, i);
	}
	ck_assert_uint_eq(key_tree_count(&t), position);
	ck_assert_uint_eq(t.memory_bytes, position * mem_cost(sizeof(struct key_node) + 4));
	ck_assert_uint_le(height_of(t.root), 24);
	key_tree_clear(&t);
}
END_TEST

/* ---- pages under random changes ---- */

enum { DIRS = 5, NAMES = 120, KEY_BYTES = 32 };

static const char *random_dir(char text[KEY_BYTES])
{
	(void)snprintf(text, KEY_BYTES, "/p/d%u", (unsigned)rng_below(&rng, DIRS));
	return text;
}

static const char *random_name(char text[KEY_BYTES])
{
	(void)snprintf(text, KEY_BYTES, "k%u", (unsigned)rng_below(&rng, NAMES));
	return text;
}

/* Returns a random key. Some keys lack the leading slash, and some are no valid paths. */
static const char *random_key(char text[KEY_BYTES])
{
	static const char *const endings[] = {"/", "/sub", "//x", ".x"};
	char dir[KEY_BYTES], name[KEY_BYTES];

	(void)snprintf(text, KEY_BYTES, "%.8s/%.8s%s", random_dir(dir) + rng_permille(&rng, 100),
	               random_name(name),
	               rng_permille(&rng, 100) ? endings[rng_below(&rng, 4)] : "");
	return text;
}

static uint64_t random_dir_ino(void)
{
	char dir[KEY_BYTES];

	return RUN(FS_OP_RESOLVE, .path = kit_str(random_dir(dir))) == 0 ? k.res.attr.ino : 0;
}

static void rename_at_random(void)
{
	const uint32_t flags = rng_permille(&rng, 300) ? FS_F_EXCHANGE : 0;
	const uint64_t from = random_dir_ino(), to = random_dir_ino();
	char a[KEY_BYTES], b[KEY_BYTES];

	if (rng_permille(&rng, 30))
		(void)kit_rename(&k, ino_of("p"), random_dir(a) + 3, ino_of("p"), random_dir(b) + 3,
		                 flags);
	else
		(void)kit_rename(&k, from, random_name(a), to, random_name(b), flags);
}

/* Put, delete, rename or link random keys. Many of these changes fail, which does not matter. */
static void change_at_random(void)
{
	char key[KEY_BYTES], other[KEY_BYTES];
	const uint64_t choice = rng_below(&rng, 100), dir = random_dir_ino();

	(void)random_key(key);
	if (choice < 50)
		(void)change((struct etcd_step){ETCD_PUT, range_of(key, ""),
		                                .value = kit_str(random_name(other))});
	else if (choice < 65)
		(void)put(key, random_name(other));
	else if (choice < 78)
		(void)change((struct etcd_step){ETCD_DELETE, .range = range_of(key, "")});
	else if (choice < 83)
		(void)kit_unlink(&k, dir, random_name(other));
	else if (choice < 95)
		rename_at_random();
	else if (choice < 99 && RUN(FS_OP_RESOLVE, .path = kit_str(key)) == 0)
		(void)kit_link(&k, k.res.attr.ino, dir, random_name(other));
	else if (snprintf(other, KEY_BYTES, "%.24s9", key) > 0)
		(void)change((struct etcd_step){ETCD_DELETE, .range = range_of(key, other)});
}

static struct etcd_step random_page(char key[KEY_BYTES], char end[KEY_BYTES])
{
	const struct etcd_range wholes[] = {range_of("/p/", "/p0"),
	                                    range_of("p/", "p0"),
	                                    {FS_STR("\0"), FS_STR("\0"), ETCD_EXACT}};
	struct etcd_step step = {ETCD_RANGE,
	                         wholes[rng_below(&rng, 3)],
	                         .limit = (int64_t)rng_below(&rng, 40),
	                         .descending = rng_permille(&rng, 300),
	                         .keys_only = rng_permille(&rng, 200),
	                         .count_only = rng_permille(&rng, 100),
	                         .target = rng_permille(&rng, 50) ? ETCD_MOD : ETCD_KEY,
	                         .mod_min = rng_permille(&rng, 50) ? (int64_t)k.pos.index / 2 : 0};

	if (rng_permille(&rng, 700))
		step.range.key = kit_str(random_key(key));
	if (rng_permille(&rng, 300))
		step.range.end = kit_str(random_key(end));
	if (rng_permille(&rng, 200))
		step.range.dialect = ETCD_LOOSE;
	return step;
}

static void change_as_admin(uint64_t n)
{
	const struct store_origin before = as;
	const uint64_t session = k.session, seq = k.seq;

	become("admin");
	while (n-- > 0)
		change_at_random();
	as = before;
	k.session = session;
	k.seq = seq;
}

/* Read random pages of keys in two ways, and compare the results. The expected one comes from running the request as a
 * log entry, which simply lists and sorts the whole range. With odd seeds, the reader is a user whose rights keep
 * changing. */
START_TEST(test_pages_equal_a_plain_sorted_listing)
{
	unsigned from_listings = 0;
	struct buf expected = {0};

	rng.s = (uint64_t)_i;
	change_as_admin(2000);
	if (_i % 2 == 1) {
		OK(grant("user", ACCESS_WRITE, "p"));
		OK(revoke_from(ACCESS_EVERYONE, "/"));
		become("user");
	}
	k.s->limits.read_budget = _i % 4 < 2 ? STORE_READ_BUDGET : 100;
	for (int i = 0; i < 400; i++) {
		char key[KEY_BYTES], end[KEY_BYTES], dir[KEY_BYTES];
		struct etcd_step step = random_page(key, end);
		const int rc = change(step);
		uint64_t seeks;

		buf_clear(&expected);
		buf_put(&expected, k.res.data, k.res.data_len);
		if (rng_permille(&rng, 500)) {
			step.revision = (int64_t)k.pos.index;
			change_as_admin(rng_below(&rng, 20));
		}
		seeks = k.s->e->seeks + reader_work;
		ck_assert_int_eq(read_range(&step), rc);
		ck_assert_msg(rc != 0 || (answer.len == expected.len &&
		                          memcmp(answer.data, expected.data, answer.len) == 0),
		              "page %d differs", i);
		from_listings += answer.len > 40 && k.s->e->seeks + reader_work == seeks;
		change_as_admin(rng_below(&rng, 5));
		if (_i % 2 == 1 && i % 40 == 0)
			(void)(i % 80 == 0 ? revoke_from("user", random_dir(dir))
			                   : grant("user", ACCESS_READ, random_dir(dir)));
	}
	ck_assert_uint_gt(from_listings, 10);
	buf_free(&expected);
}
END_TEST

START_TEST(test_a_listing_ends_when_events_are_missing)
{
	const struct etcd_step step = {ETCD_RANGE, range_of("/p/", "/p0"), .count_only = true};
	struct etcd_result result;
	char key[KEY_BYTES];

	for (unsigned i = 0; i < 5000; i++) {
		(void)snprintf(key, sizeof(key), "/p/d/%u", i);
		put_key(key, FS_STR(""));
	}
	for (unsigned round = 0; round < 3; round++) {
		struct reader r;

		OK(read_range(&step));
		r = reader_of(answer.data, answer.len);
		ck_assert(etcd_result_next(&r, &result));
		ck_assert_uint_eq(result.count, round == 0 ? 5000 : round == 1 ? 5001 : 1);
		if (round == 0) {
			put_key("/p/forgotten", FS_STR(""));
			store_history_forget(k.s, k.pos.index);
		} else if (round == 1) {
			/* Rename a directory with so many keys that the store makes no watch event for each. */
			OK(kit_rename(&k, ino_of("p"), "d", FS_ROOT_INO, "elsewhere", 0));
		}
	}
}
END_TEST

/* ---- costs ---- */

static void put_numbered_key(unsigned number, unsigned n_dirs)
{
	char key[KEY_BYTES];

	(void)snprintf(key, sizeof(key), "/p/%05u/%05u", number % n_dirs, number);
	put_key(key, FS_STR("value"));
}

/* Returns the work of reading one page of each kind (at a revision, descending, keys only, count only), while other
 * keys change. The first page is not counted. */
static uint64_t work_of_pages(unsigned n_keys, unsigned n_dirs)
{
	struct etcd_step step = {ETCD_RANGE, range_of("/p/", "/p0"), .limit = 50};
	uint64_t work = 0;

	for (unsigned i = 0; i < n_keys; i++)
		put_numbered_key(i, n_dirs);
	OK(grant("user", ACCESS_WRITE, "p"));
	OK(revoke_from("user", "p/hidden"));
	OK(revoke_from(ACCESS_EVERYONE, "/"));
	become("user");
	OK(read_range(&step));
	step.range.key = FS_STR("/p/00000/00001");
	for (unsigned kind = 0; kind < 8; kind++) {
		step.revision = kind % 2 == 1 ? (int64_t)k.pos.index : 0;
		step.descending = kind / 2 == 1;
		step.keys_only = kind / 2 == 2;
		step.count_only = kind / 2 == 3;
		put_numbered_key(kind + 1, n_dirs);
		put_numbered_key(n_keys + kind, n_dirs);
		work -= store_work(k.s) + reader_work;
		OK(read_range(&step));
		work += store_work(k.s) + reader_work;
	}
	return work;
}

START_TEST(test_the_work_of_a_page_does_not_grow_with_the_range)
{
	const unsigned n_keys = _i % 2 == 0 ? 600 : 6000;

	ck_assert_uint_le(work_of_pages(n_keys, _i / 2 == 0 ? 1 : n_keys / 4), 8 * 50 * 2);
}
END_TEST

START_TEST(test_small_ranges_of_a_large_directory_share_a_listing)
{
	uint64_t work;

	for (unsigned i = 0; i < 3000; i++)
		put_numbered_key(i, 1);
	OK(read_range(&(struct etcd_step){ETCD_RANGE,
	                                  .range = range_of("/p/00000/0001", "/p/00000/0002")}));
	work = store_work(k.s) + reader_work;
	OK(read_range(&(struct etcd_step){ETCD_RANGE,
	                                  .range = range_of("/p/00000/0205", "/p/00000/0206")}));
	ck_assert(memmem(answer.data, answer.len, "02059", 5) != NULL);
	ck_assert_uint_le(store_work(k.s) + reader_work - work, 30);
}
END_TEST

START_TEST(test_only_reads_of_pages_make_listings)
{
	struct etcd_step step = {ETCD_RANGE, .range = range_of("/p/", "/p0")};

	for (unsigned i = 0; i < 1000; i++)
		put_numbered_key(i, 1);
	OK(read_range(&step));
	step.limit = 10;
	OK(change(step));
	ck_assert_ptr_null(k.s->listings);
	OK(read_range(&step));
	ck_assert_ptr_nonnull(k.s->listings);
}
END_TEST

/* ---- large results ---- */

static struct fs_str filled_value(char byte)
{
	static char value[MIB];

	return (struct fs_str){memset(value, byte, MIB), MIB};
}

static void put_large_keys(char first_byte)
{
	for (char i = 0; i < 8; i++)
		put_key((char[]){'/', 'p', '/', (char)('a' + i), 0},
		        filled_value((char)(first_byte + i)));
}

static struct store *read_in_reader(const struct etcd_step *step)
{
	struct fs_op op = op_of(FS_OP_ETCD_READ, step);
	struct store *reader;

	kit_commit(&k);
	reader = store_reader_open(k.s);
	op.etcd.bytes_max = ETCD_LARGE_RESULT_BYTES_MAX;
	OK(store_read(reader, &op, &k.res, &k.err));
	return reader;
}

START_TEST(test_deferred_values_are_those_of_the_result)
{
	struct etcd_result result;
	struct store *reader;
	struct etcd_key key;
	struct reader r;

	put_large_keys('a');
	reader = read_in_reader(&(struct etcd_step){ETCD_RANGE, .range = range_of("/p/", "/p0")});
	OK(k.res.err);
	ck_assert_uint_eq(k.res.value, 8 * MIB);
	r = reader_of(k.res.data, k.res.data_len);
	put_large_keys('A');
	ck_assert(etcd_result_next(&r, &result) && result.n_keys == 8);
	for (char byte = 'a'; etcd_key_next(&r, &key); byte++) {
		buf_clear(&answer);
		ck_assert_uint_eq(key.deferred_bytes, MIB);
		OK(store_reader_get_value(reader, key.deferred_ino, 0, MIB, &answer, &k.err));
		ck_assert(answer.len == MIB && memcmp(answer.data, filled_value(byte).p, MIB) == 0);
	}
	store_reader_close(reader);
}
END_TEST

START_TEST(test_an_answer_beyond_the_limit_is_refused_without_reading_it)
{
	const uint64_t ino = kit_file(&k, FS_ROOT_INO, "huge");
	const uint64_t sizes[] = {ETCD_ANSWER_BYTES_MAX - 100, ETCD_ANSWER_BYTES_MAX, 1ull << 32};
	struct store *reader;

	OK(kit_resize(&k, ino, sizes[_i]));
	reader = read_in_reader(&(struct etcd_step){ETCD_RANGE, .range = range_of("huge", "")});
	ck_assert_int_eq(k.res.err, _i == 0 ? 0 : -EMSGSIZE);
	ck_assert_uint_le(store_work(reader), 10);
	store_reader_close(reader);
}
END_TEST

START_TEST(test_a_change_has_a_large_result_only_on_request)
{
	struct fs_op op;

	put_large_keys('a');
	op = op_of(FS_OP_ETCD_CHANGE,
	           &(struct etcd_step){ETCD_DELETE, range_of("/p/", "/p0"), .prev_kv = true});
	ck_assert_int_eq(run(&op), -EMSGSIZE);
	op.etcd.is_large = 1;
	OK(run(&op));
	ck_assert_uint_gt(k.res.data_len, 8 * MIB);
}
END_TEST

static void teardown(void)
{
	kit_close(&k);
	buf_free(&request);
	buf_free(&answer);
}

int main(void)
{
	Suite *s = suite_create("store pages");
	TCase *tc = tcase_create("pages");

	tcase_set_timeout(tc, 120);
	tcase_add_checked_fixture(tc, open_as_admin, teardown);
	tcase_add_test(tc, test_the_tree_keeps_order_and_balance);
	tcase_add_loop_test(tc, test_pages_equal_a_plain_sorted_listing, 0, 4);
	tcase_add_test(tc, test_a_listing_ends_when_events_are_missing);
	tcase_add_loop_test(tc, test_the_work_of_a_page_does_not_grow_with_the_range, 0, 4);
	tcase_add_test(tc, test_small_ranges_of_a_large_directory_share_a_listing);
	tcase_add_test(tc, test_only_reads_of_pages_make_listings);
	tcase_add_test(tc, test_deferred_values_are_those_of_the_result);
	tcase_add_loop_test(tc, test_an_answer_beyond_the_limit_is_refused_without_reading_it, 0,
	                    3);
	tcase_add_test(tc, test_a_change_has_a_large_result_only_on_request);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
