/* Tests the operations behind `raftctl undo`: FS_OP_RESTORE and FS_OP_PAST_COMPARE. tests/e2e/history/test_undo.py
 * reverts random trees with them. */
#include "../../src/model/restore.h"
#include "../../src/store/footprint.h"
#include "past_kit.h"

#define ANY .version = UINT64_MAX

static struct buf encoded;

static struct fs_op op_of(const struct restore_step *steps, size_t n)
{
	buf_clear(&encoded);
	for (size_t i = 0; i < n; i++)
		restore_step_put(&encoded, &steps[i]);
	return (struct fs_op){FS_OP_RESTORE, .txn = {encoded.data, (uint32_t)encoded.len}};
}

static int restore(const struct restore_step *steps, size_t n)
{
	const struct fs_op op = op_of(steps, n);

	return run(&op);
}

#define STEPS(...)                                                                                 \
	(struct restore_step[]){__VA_ARGS__},                                                      \
	        sizeof((struct restore_step[]){__VA_ARGS__}) / sizeof(struct restore_step)

static struct restore_step create(const char *key, uint64_t point, uint64_t ino)
{
	return (struct restore_step){RESTORE_CREATE, kit_str(key), .point = point, .old_ino = ino};
}

static struct restore_step update(const char *key, uint64_t point, uint64_t ino)
{
	return (struct restore_step){RESTORE_UPDATE, kit_str(key), .point = point, .old_ino = ino,
	                             ANY};
}

static struct restore_verdict compare(uint64_t point, uint64_t old_ino, uint64_t ino)
{
	struct restore_verdict v;
	struct reader r;
	uint8_t pair[16];

	put_le64(pair, old_ino);
	put_le64(pair + 8, ino);
	OK(RUN(FS_OP_PAST_COMPARE, .past = {.from = point, .points = pair, .points_len = 16}));
	r = reader_of(k.res.data, k.res.data_len);
	ck_assert(restore_verdict_next(&r, &v));
	return v;
}

static uint64_t keep_point(void)
{
	static char name[] = "a";

	name[0]++;
	OK(RUN(FS_OP_PAST_NAME, .past.name = kit_str(name)));
	return k.res.value;
}

static const char *text_of(size_t len)
{
	static char text[PAST_CONTENT_BYTES_MAX + 1];

	memset(text, 'x', len);
	text[len] = '\0';
	return text;
}

static void teardown(void)
{
	buf_free(&encoded);
	kit_close(&k);
}

START_TEST(test_a_failed_step_leaves_everything_as_it_was)
{
	const uint64_t point = edit("a", "one"), ino = ino_of("a"), seen = edit("a", "two");

	OK(put("dir/b", "b"));
	ck_assert_int_eq(restore(STEPS(update("a", point, ino), create("c", point, ino),
	                               {RESTORE_REMOVE, FS_STR("dir"), ANY})),
	                 -ENOTEMPTY);
	ck_assert_uint_eq(k.res.value, 3);
	ck_assert(was(0, "a", "two") && get("c") == -ENOENT);
	ck_assert_int_eq(restore(STEPS(create("a", point, ino))), RFS_EPRECONDITION);
	ck_assert_int_eq(restore(STEPS(create("no/dir", point, ino))), RFS_EPRECONDITION);
	ck_assert_int_eq(restore(STEPS({RESTORE_REMOVE, FS_STR("a"), .version = seen - 1})),
	                 RFS_EPRECONDITION);
	ck_assert_int_eq(restore(STEPS({RESTORE_REMOVE, FS_STR("a"), .ino = ino + 1, ANY})),
	                 RFS_EPRECONDITION);
	ck_assert_int_eq(restore(STEPS(update("dir", point, ino))), -EINVAL);
	OK(restore(STEPS(update("a", point, ino))));
	ck_assert(was(0, "a", "one") && ino_of("a") == ino);
	drop(point);
	ck_assert_int_eq(restore(STEPS(create("c", point, ino))), -ESTALE);
}
END_TEST

/* Applying a log entry has three phases: the store frees a few old chunks, executes the operation, and then saves the
 * freed chunks in the history. If the operation is a restore, it must find the chunks that were just freed. */
START_TEST(test_a_file_is_restored_while_its_chunks_are_being_freed)
{
	const char *text = text_of(PAST_CONTENT_BYTES_MAX);
	const uint64_t point = edit("a", text), ino = ino_of("a");

	k.s->limits.freed_at_once = 4;
	OK(put("a", "short"));
	OK(restore(STEPS(create("b", point, ino))));
	ck_assert(was(0, "b", text));
}
END_TEST

START_TEST(test_one_operation_gives_a_file_many_names)
{
	const uint64_t point = edit("a", "one"), ino = ino_of("a");
	struct restore_step steps[RESTORE_LINKS_MAX + 2] = {create("first", point, ino)};
	char names[RESTORE_LINKS_MAX + 2][8];

	for (unsigned i = 1; i < RESTORE_LINKS_MAX + 2; i++) {
		(void)snprintf(names[i], sizeof(names[i]), "%u", i);
		steps[i] = (struct restore_step){RESTORE_LINK, kit_str(names[i]), FS_STR("first"),
		                                 ANY};
	}
	ck_assert_int_eq(restore(steps, RESTORE_LINKS_MAX + 2), -E2BIG);
	OK(restore(steps, RESTORE_LINKS_MAX + 1));
	ck_assert_uint_eq(kit_attr(&k, ino_of("7")).nlink, RESTORE_LINKS_MAX + 1);
	OK(RUN(FS_OP_DELETE, .path = FS_STR("first")));
	for (unsigned i = 0; i < RESTORE_LINKS_MAX; i++) {
		OK(put(names[1 + i * 5 % RESTORE_LINKS_MAX], "new"));
		OK(RUN(FS_OP_DELETE, .path = kit_str(names[1 + i * 5 % RESTORE_LINKS_MAX])));
		kit_verify(&k);
	}
}
END_TEST

START_TEST(test_the_work_of_an_operation_and_quotas_are_limits)
{
	const uint64_t point = edit("q/a", text_of(PAST_CONTENT_BYTES_MAX)), ino = ino_of("q/a");

	ck_assert_int_eq(restore(STEPS(create("1", point, ino), create("2", point, ino),
	                               create("3", point, ino), create("4", point, ino),
	                               create("5", point, ino))),
	                 -E2BIG);
	OK(put("q/a", "short"));
	OK(RUN(FS_OP_QUOTA_SET, .quota = {FS_STR("q"), 1000}));
	ck_assert_int_eq(restore(STEPS(create("q/b", point, ino))), -EDQUOT);
	ck_assert_int_eq(restore(STEPS(update("q/a", point, ino))), -EDQUOT);
}
END_TEST

START_TEST(test_a_large_file_gets_its_attributes_back_but_not_its_contents)
{
	uint64_t ino, point;

	OK(put("large", "x"));
	ino = ino_of("large");
	OK(RUN(FS_OP_WRITE, .ino = ino, .write = {PAST_CONTENT_BYTES_MAX, "y", 1}));
	point = keep_point();
	OK(RUN(FS_OP_SETATTR, .ino = ino, .attr = {.mode = 0600, .valid = FS_SET_MODE}));
	ck_assert_int_eq(compare(point, ino, ino).likeness, RESTORE_DIFFERS);
	ck_assert_int_eq(compare(point, ino, 0).err, -EFBIG); /* the caller must stage a copy */
	OK(restore(STEPS(update("large", point, ino))));
	ck_assert_int_eq(compare(point, ino, ino).likeness, RESTORE_SAME);
	OK(RUN(FS_OP_WRITE, .ino = ino, .write = {0, "z", 1}));
	ck_assert_int_eq(compare(point, ino, ino).err, -EFBIG);
	ck_assert_int_eq(restore(STEPS(update("large", point, ino))), -EFBIG);
	ck_assert_int_eq(restore(STEPS(create("copy", point, ino))), -EFBIG);
}
END_TEST

START_TEST(test_a_caller_cannot_bring_closed_files_into_its_directory)
{
	uint64_t point, secret, mine;

	OK(put("own/file", "secret"));
	OK(put("other/file", "secret"));
	OK(grant("caller", ACCESS_WRITE, "own"));
	OK(grant("somebody", ACCESS_WRITE, "other"));
	OK(revoke_from("everyone", "/"));
	point = keep_point();
	secret = ino_of("other/file");
	mine = ino_of("own/file");
	become("caller");
	ck_assert_int_eq(restore(STEPS(create("own/x", point, secret))), -EACCES);
	ck_assert_int_eq(restore(STEPS(update("own/file", point, secret))), -EACCES);
	ck_assert_int_eq(restore(STEPS({RESTORE_LINK, FS_STR("own/x"), .ino = secret, ANY})),
	                 -EACCES);
	ck_assert_int_eq(
	        restore(STEPS({RESTORE_RENAME, FS_STR("own/x"), FS_STR("other/none"), ANY})),
	        -EACCES);
	ck_assert_int_eq(compare(point, secret, mine).err, -EACCES);
	ck_assert_uint_eq(compare(point, secret, mine).bytes, 0);
	ck_assert_int_eq(compare(point, mine, secret).likeness, RESTORE_UNLIKE);
	OK(restore(STEPS(create("own/x", point, mine))));
}
END_TEST

static bool touches(const struct restore_step *steps, size_t n, uint64_t object)
{
	const struct fs_op op = op_of(steps, n);
	struct footprint f = {0};
	bool found = false;

	store_add_footprint(k.s, 0, &op, &f);
	for (size_t i = 0; i < f.n; i++)
		found |= f.items[i].use == FOOTPRINT_TOUCHES &&
		         (f.items[i].object == object || f.items[i].object == OBJECT_ALL);
	free(f.items);
	return found;
}

START_TEST(test_the_footprint_has_the_files_in_a_renamed_directory)
{
	const struct restore_step move = {RESTORE_RENAME, FS_STR("b"), FS_STR("a"), ANY};
	const uint64_t point = edit("a/file", "one"), ino = ino_of("a/file");

	ck_assert(touches(STEPS(move, update("b/file", point, ino)), object_of_inode(ino)));
	ck_assert(!touches(STEPS(move), object_of_inode(ino)));
	ck_assert(touches(STEPS({RESTORE_LINK, FS_STR("c"), .ino = ino}), object_of_inode(ino)));
	ck_assert(touches(STEPS({RESTORE_MTIME, FS_STR(""), ANY}), object_of_inode(FS_ROOT_INO)));
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("store_restore");
	TCase *tc = tcase_create("restore");

	tcase_add_checked_fixture(tc, open_with_history, teardown);
	tcase_add_test(tc, test_a_failed_step_leaves_everything_as_it_was);
	tcase_add_test(tc, test_a_file_is_restored_while_its_chunks_are_being_freed);
	tcase_add_test(tc, test_one_operation_gives_a_file_many_names);
	tcase_add_test(tc, test_the_work_of_an_operation_and_quotas_are_limits);
	tcase_add_test(tc, test_a_large_file_gets_its_attributes_back_but_not_its_contents);
	tcase_add_test(tc, test_a_caller_cannot_bring_closed_files_into_its_directory);
	tcase_add_test(tc, test_the_footprint_has_the_files_in_a_renamed_directory);
	suite_add_tcase(suite, tc);
	return kit_run(suite);
}
