/* Tests what the truncation of open(O_TRUNC) empties, if others have changed the file since (emptying.h). In the texts
 * of this file, each letter stands for `unit` equal bytes, and a dot for as many zeros. */
#include "store_kit.h"
#include "../../src/store/lifetime/load.h"

#define LARGE_UNIT 20001u /* a letter is too large for the inode, and is not aligned to a chunk */
#define BOTH       (FS_EMPTY_OLD_BYTES | FS_EMPTY_OVERWRITES)

enum change { ALONE, WRITE, APPEND, FALLOCATE, COPY, RESIZE, CHANGES };
enum meanwhile { NOTHING, APPENDED, WRITTEN_IN_PLACE, SHORTENED, EMPTIED, OVERWRITTEN, PUT };

static struct kit k;
static size_t unit;
static uint64_t file, source;
static struct fs_attr opened; /* `file` at open(2) */

static struct buf expand(const char *text)
{
	struct buf bytes = {};

	for (; *text != '\0'; text++) {
		memset(buf_reserve(&bytes, unit), *text == '.' ? 0 : *text, unit);
		bytes.len += unit;
	}
	return bytes;
}

static void send_text(struct fs_op op, const char *text)
{
	struct buf bytes = expand(text);

	if (op.kind == FS_OP_PUT) {
		op.put.data = bytes.data;
		op.put.data_len = (uint32_t)bytes.len;
	} else {
		op.write.data = bytes.data;
		op.write.data_len = (uint32_t)bytes.len;
	}
	ck_assert_int_eq(kit_do(&k, &op), 0);
	buf_free(&bytes);
}

static void expect_text(const char *text)
{
	struct buf bytes = expand(text);

	ck_assert_int_eq(kit_pread(&k, file, 0, FS_READ_BYTES_MAX), 0);
	ck_assert_uint_eq(k.res.attr.size, bytes.len);
	ck_assert_msg(bytes.len == 0 || memcmp(k.res.data, bytes.data, bytes.len) == 0,
	              "the file does not contain %s", text);
	buf_free(&bytes);
}

static void open_store(uint32_t protocol, size_t unit_bytes)
{
	kit_open_memory(&k);
	k.pos = (struct raft_pos){.index = k.pos.index + 1, .term = 1};
	ck_assert_int_eq(store_set_version(k.s, k.pos, protocol, &k.err), 0);
	unit = unit_bytes;
	source = kit_file(&k, FS_ROOT_INO, "source");
	send_text((struct fs_op){FS_OP_WRITE, .ino = source}, "x");
	file = kit_file(&k, FS_ROOT_INO, "f");
	send_text((struct fs_op){FS_OP_WRITE, .ino = file}, "oooo");
	opened = k.res.attr;
}

/* Make the first change through the open file. WRITE, FALLOCATE and COPY concern the first letter if it is an
 * overwrite, and otherwise the second one. */
static void change_first(enum change change, uint32_t flags)
{
	const uint64_t offset = (flags & FS_EMPTY_OVERWRITES) != 0 ? 0 : unit;
	struct fs_op op = {.ino = file, .emptying = {flags, opened.version, opened.size}};

	switch (change) {
	case WRITE:
	case APPEND:
		op.kind = FS_OP_WRITE;
		op.flags = change == APPEND ? FS_F_APPEND : 0;
		op.write.offset = offset;
		send_text(op, "x");
		return;
	case FALLOCATE:
	case COPY:
		op.kind = change == COPY ? FS_OP_COPY : FS_OP_FALLOCATE;
		op.range.offset = offset;
		op.range.size = unit;
		op.range.from_ino = change == COPY ? source : 0;
		break;
	case RESIZE:
		op.kind = FS_OP_SETATTR;
		op.attr.valid = FS_SET_SIZE;
		op.attr.size = 4 * unit;
		break;
	case ALONE:
	case CHANGES:
		op = (struct fs_op){FS_OP_SETATTR, FS_F_DEFERRED, file, .version = opened.version,
		                    .attr = {.valid = FS_SET_SIZE, .size = opened.size}};
		break;
	}
	ck_assert_int_eq(kit_do(&k, &op), 0);
}

static void change_meanwhile(enum meanwhile meanwhile)
{
	struct fs_op write = {FS_OP_WRITE, .ino = file};
	const struct fs_op append = {FS_OP_WRITE, FS_F_APPEND, .ino = file};

	switch (meanwhile) {
	case NOTHING: break;
	case APPENDED: send_text(append, "abc"); break;
	case WRITTEN_IN_PLACE: send_text(write, "abc"); break;
	case SHORTENED: ck_assert_int_eq(kit_resize(&k, file, 3 * unit), 0); break;
	case EMPTIED:
		change_first(ALONE, 0);
		send_text(append, "abcde");
		break;
	case OVERWRITTEN:
		write.emptying = (struct fs_emptying){BOTH, opened.version, .size = opened.size};
		send_text(write, "abc");
		break;
	case PUT: send_text((struct fs_op){FS_OP_PUT, .put.path = kit_str("/f")}, "abc"); break;
	}
}

static const struct {
	enum meanwhile meanwhile;
	uint32_t flags;
	const char *after[CHANGES]; /* NULL: a mount does not send that */
} cases[] = {
        {NOTHING, FS_EMPTY_OLD_BYTES, {"", ".x", "x", "..", ".x", "...."}},
        {APPENDED, FS_EMPTY_OLD_BYTES, {"abc", "axc", "abcx", "abc", "axc", "abc."}},
        {SHORTENED, FS_EMPTY_OLD_BYTES, {"ooo", "oxo", "ooox", "ooo", "oxo", "ooo."}},
        {EMPTIED, FS_EMPTY_OLD_BYTES, {"abcde", "axcde", "abcdex", "abcde", "axcde", "abcd"}},
        {OVERWRITTEN, FS_EMPTY_OLD_BYTES, {"abc", "axc", "abcx", "abc", "axc", "abc."}},
        {NOTHING, BOTH, {[WRITE] = "x", [COPY] = "x"}},
        {APPENDED, BOTH, {[WRITE] = "xbc", [COPY] = "xbc"}},
        {WRITTEN_IN_PLACE, BOTH, {[WRITE] = "x", [COPY] = "x"}},
        {SHORTENED, BOTH, {[WRITE] = "xoo", [COPY] = "xoo"}},
        {EMPTIED, BOTH, {[WRITE] = "xbcde", [COPY] = "xbcde"}},
        {OVERWRITTEN, BOTH, {[WRITE] = "x", [COPY] = "x"}},
        {WRITTEN_IN_PLACE, FS_EMPTY_OVERWRITES, {[WRITE] = "xbco", [COPY] = "xbco"}},
        {EMPTIED, FS_EMPTY_OVERWRITES, {[WRITE] = "xbcde", [COPY] = "xbcde"}},
        {OVERWRITTEN, FS_EMPTY_OVERWRITES, {[WRITE] = "x", [COPY] = "x"}},
        {PUT, FS_EMPTY_OVERWRITES, {[WRITE] = "x", [COPY] = "x"}},
};

START_TEST(test_the_first_change_empties_what_is_left_to_empty)
{
	const int row = _i / 2;

	for (enum change change = ALONE; change < CHANGES; change++) {
		if (cases[row].after[change] == NULL)
			continue;
		open_store(FS_VERSION_2_0, _i % 2 == 0 ? 1 : LARGE_UNIT);
		change_meanwhile(cases[row].meanwhile);
		change_first(change, cases[row].flags);
		expect_text(cases[row].after[change]);
		kit_close(&k);
	}
}
END_TEST

START_TEST(test_a_truncation_does_not_move_more_than_one_copy_can)
{
	const size_t appended = FS_COPY_BYTES_MAX + (size_t)_i;

	open_store(FS_VERSION_2_0, 1);
	change_first(APPEND, 0);
	unit = appended - 1;
	change_first(APPEND, 0);
	change_first(ALONE, 0);
	ck_assert_uint_eq(k.res.attr.size, _i == 0 ? appended : opened.size + appended);
	kit_close(&k);
}
END_TEST

START_TEST(test_a_copy_cannot_empty_its_own_source)
{
	open_store(FS_VERSION_2_0, 1);
	ck_assert_int_eq(
	        kit_do(&k,
	               &(struct fs_op){FS_OP_COPY, .ino = file,
	                               .emptying = {BOTH, opened.version, opened.size},
	                               .range = {.size = 1, .from_ino = file, .from_offset = 2}}),
	        -EINVAL);
	expect_text("oooo");
	kit_close(&k);
}
END_TEST

START_TEST(test_a_truncation_alone_sets_the_mtime_that_the_mount_has_shown)
{
	struct fs_op op = {FS_OP_SETATTR, FS_F_DEFERRED, .emptying.mtime_ns = 42};

	open_store(FS_VERSION_2_0, 1);
	op.ino = file;
	op.version = opened.version;
	op.attr.valid = FS_SET_SIZE;
	op.attr.size = opened.size;
	op.attr.mtime_ns = opened.mtime_ns;
	ck_assert_int_eq(kit_do(&k, &op), 0);
	ck_assert_int_eq(kit_attr(&k, file).mtime_ns, 42);
	kit_close(&k);
}
END_TEST

START_TEST(test_only_protocol_10_records_truncations_and_overwrites)
{
	const bool records = _i == FS_VERSION_2_0;
	uint64_t truncated_at, overwritten_at;
	struct store_inode n;

	open_store((uint32_t)_i, 1);
	change_first(ALONE, 0);
	change_meanwhile(PUT);
	change_meanwhile(SHORTENED);
	truncated_at = k.pos.index;
	send_text((struct fs_op){FS_OP_WRITE, FS_F_TRUNC, .ino = file}, "x");
	overwritten_at = k.pos.index;
	change_meanwhile(APPENDED);
	expect_text("xabc");
	ck_assert_int_eq(store_inode_load(k.s, file, -ESTALE, &n), 0);
	ck_assert_uint_eq(n.truncated_at, records ? truncated_at : 0);
	ck_assert_uint_eq(n.overwritten_at, records ? overwritten_at : 0);
	kit_close(&k);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store emptying");
	TCase *tc = tcase_create("emptying");

	tcase_set_timeout(tc, 60);
	tcase_add_loop_test(tc, test_the_first_change_empties_what_is_left_to_empty, 0,
	                    2 * sizeof(cases) / sizeof(cases[0]));
	tcase_add_loop_test(tc, test_a_truncation_does_not_move_more_than_one_copy_can, 0, 2);
	tcase_add_test(tc, test_a_copy_cannot_empty_its_own_source);
	tcase_add_test(tc, test_a_truncation_alone_sets_the_mtime_that_the_mount_has_shown);
	tcase_add_loop_test(tc, test_only_protocol_10_records_truncations_and_overwrites,
	                    FS_VERSION_1_3, FS_VERSION_2_0 + 1);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
