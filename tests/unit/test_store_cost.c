/* Counts the gets, puts and allocations of each kind of change, so that they cannot grow unnoticed.
 * The Makefile links this test so that the allocations of raftfs pass through the functions
 * below. */
#include "store_kit.h"

static uint64_t allocations;

#define COUNT_CALLS(name, parameters, arguments)                                                   \
	void *__real_##name parameters;                                                            \
	void *__wrap_##name parameters;                                                            \
	void *__wrap_##name parameters                                                             \
	{                                                                                          \
		allocations++;                                                                     \
		return __real_##name arguments;                                                    \
	}

COUNT_CALLS(malloc, (size_t size), (size))
COUNT_CALLS(calloc, (size_t n, size_t size), (n, size))
COUNT_CALLS(realloc, (void *p, size_t size), (p, size))

/* Each change begins with the directory d, which contains the file f and the empty directory e. */
enum { DIR_INO = 2, FILE_INO };

/* clang-format off */
#define STR(text) {text, sizeof(text) - 1}

/* One get, one put and one allocation of each change are for the session's stored reply. */
static const struct {
	uint64_t gets, puts, allocations;
	struct fs_op op;
} changes[] = {
	{3, 2, 2, {FS_OP_PUT, .put = {STR("d/f"), "x", 1}}},
	{3, 4, 5, {FS_OP_PUT, .put = {STR("d/new"), "x", 1}}},
	{5, 5, 9, {FS_OP_DELETE, .path = STR("d/f")}},
	{3, 2, 2, {FS_OP_WRITE, FS_F_TRUNC, FILE_INO, .write = {0, "x", 1}}},
	{3, 2, 2, {FS_OP_WRITE, FS_F_APPEND, FILE_INO, .write = {0, "x", 1}}},
	{3, 6, 7, {FS_OP_WRITE, 0, FILE_INO, .write = {100000, "x", 1}}},
	{3, 2, 3, {FS_OP_SETATTR, 0, FILE_INO, .attr = {.valid = FS_SET_SIZE, .size = 9}}},
	{3, 2, 3, {FS_OP_FALLOCATE, 0, FILE_INO, .range = {.size = 9}}},
	{3, 4, 5, {FS_OP_MKNOD, .create = {.parent = DIR_INO, .name = STR("n"), .mode = S_IFREG}}},
	{3, 4, 5, {FS_OP_MKNOD, .create = {.parent = DIR_INO, .name = STR("n"), .mode = S_IFDIR}}},
	{5, 5, 7, {FS_OP_LINK, 0, FILE_INO, .entry = {.parent = DIR_INO, .name = STR("n")}}},
	{5, 5, 9, {FS_OP_UNLINK, .entry = {.parent = DIR_INO, .name = STR("f")}}},
	{5, 4, 5, {FS_OP_RMDIR, .entry = {.parent = DIR_INO, .name = STR("e")}}},
	{6, 5, 7, {FS_OP_RENAME, .entry = {.parent = DIR_INO, .name = STR("f"),
	                                   .new_parent = DIR_INO, .new_name = STR("n")}}},
	{4, 3, 4, {FS_OP_SETXATTR, 0, FILE_INO, .xattr = {.name = STR("user.a")}}},
	{3, 2, 10, {FS_OP_LOCK, 0, FILE_INO, .lock_owner = 1}},
};
/* clang-format on */

START_TEST(test_a_change_costs_what_the_table_says)
{
	struct store_cmd cmd = {.seq = 9, .lowest = 9, .op = &changes[_i].op};
	struct store_engine *e;
	struct kit k;
	int rc;

	kit_open_memory(&k);
	kit_open_session(&k);
	ck_assert_int_eq(kit_put(&k, "d/f", "old"), 0);
	ck_assert_int_eq(kit_put(&k, "d/f", "old"), 0); /* the store allocates its buffers */
	(void)kit_mkdir(&k, DIR_INO, "e");
	kit_commit(&k);
	store_state_forget(k.s);
	cmd.session = k.session;
	k.pos.index++;
	e = k.s->e;
	e->gets = e->puts = allocations = 0;
	rc = store_apply(k.s, k.pos, &cmd, &k.res, &k.err);
	ck_assert_msg(e->gets == changes[_i].gets && e->puts == changes[_i].puts &&
	                      allocations == changes[_i].allocations,
	              "it took %d gets, %d puts and %d allocations", (int)e->gets, (int)e->puts,
	              (int)allocations);
	ck_assert(rc == 0 && k.res.err == 0);
	kit_close(&k);
}
END_TEST

/* 10,000 files are enough records for store_prefetch() to begin its work. */
START_TEST(test_prefetching_accepts_any_operation_and_changes_nothing)
{
	static const char *const paths[] = {"d/7", "/d//8/", "d/7/x", "d/none", "none/x", "/", "d"};
	struct fs_op ops[STORE_PREFETCH_MAX];
	struct store_digest before, after;
	struct kit k;
	char path[16];
	size_t n = 0;

	kit_open_memory(&k);
	for (unsigned i = 0; i < 10000; i++) {
		(void)snprintf(path, sizeof(path), "d/%u", i);
		ck_assert_int_eq(kit_put(&k, path, "x"), 0);
	}
	for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++)
		ops[n++] = changes[i].op;
	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++)
		ops[n++] = (struct fs_op){FS_OP_DELETE, .path = fs_str_of(paths[i])};
	for (; n < STORE_PREFETCH_MAX; n++)
		ops[n] = (struct fs_op){(enum fs_op_kind)n, .ino = UINT64_MAX >> n};
	store_get_digest(k.s, &before);
	k.s->e->gets = k.s->e->puts = allocations = 0;
	store_prefetch(k.s, ops, n);
	ck_assert(k.s->e->gets == 0 && k.s->e->puts == 0 && allocations == 0);
	store_get_digest(k.s, &after);
	ck_assert_mem_eq(&before, &after, sizeof(before));
	kit_close(&k);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_cost");
	TCase *tc = tcase_create("store_cost");

	tcase_add_loop_test(tc, test_a_change_costs_what_the_table_says, 0,
	                    sizeof(changes) / sizeof(changes[0]));
	tcase_add_test(tc, test_prefetching_accepts_any_operation_and_changes_nothing);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
