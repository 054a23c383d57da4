/* Tests src/base/: error messages, buffers, names and paths, operations, and checksums. */
#include <check.h>
#include <errno.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/buf.h"
#include "../../src/base/crc.h"
#include "../../src/base/err.h"
#include "../../src/base/failure.h"
#include "../../src/base/log.h"
#include "../../src/base/mem.h"
#include "../../src/model/op_codec.h"

/* The expected bytes come from protobuf's definition, seven bits at a time. */
START_TEST(test_varints_of_each_length_are_read_back_whatever_follows_them)
{
	for (unsigned i = 0; i < 3 * 64; i++) {
		const uint64_t top = UINT64_C(1) << i / 3;
		const uint64_t numbers[] = {top - 1, top, top | (0x9e3779b97f4a7c15u & (top - 1))};
		uint8_t wanted[24];
		struct buf b = {0};
		size_t len = 0;

		memset(wanted, 0xff, sizeof(wanted));
		for (uint64_t v = numbers[i % 3]; len == 0 || v > 0; v >>= 7)
			wanted[len++] = (uint8_t)((v & 0x7f) | (v > 0x7f ? 0x80 : 0));
		buf_put_varint(&b, numbers[i % 3]);
		ck_assert_uint_eq(b.len, len);
		ck_assert_mem_eq(b.data, wanted, len);
		for (size_t n = 0; n <= sizeof(wanted); n++) {
			struct reader r = reader_of(wanted, n);

			ck_assert_uint_eq(reader_varint(&r), n < len ? 0 : numbers[i % 3]);
			ck_assert(r.bad == (n < len) && (r.bad || reader_left(&r) == n - len));
		}
		buf_free(&b);
	}
}
END_TEST

START_TEST(test_operations_that_need_space_are_distinguished_from_those_that_free_it)
{
	const enum fs_op_kind frees[] = {
	        FS_OP_UNLINK,  FS_OP_RMDIR, FS_OP_DELETE,       FS_OP_SETATTR, FS_OP_RENAME,
	        FS_OP_RELEASE, FS_OP_TRIM,  FS_OP_SESSION_OPEN, FS_OP_LOCK,    FS_OP_UNLOCK};
	const enum fs_op_kind grows[] = {FS_OP_MKNOD, FS_OP_LINK, FS_OP_PUT};

	for (size_t i = 0; i < sizeof(frees) / sizeof(frees[0]); i++)
		ck_assert(
		        !fs_op_grows(&(struct fs_op){.kind = frees[i], .write = {.data_len = 1}}));
	for (size_t i = 0; i < sizeof(grows) / sizeof(grows[0]); i++)
		ck_assert(fs_op_grows(&(struct fs_op){.kind = grows[i]}));
	ck_assert(fs_op_grows(&(struct fs_op){.kind = FS_OP_WRITE, .write = {.data_len = 1}}));
	ck_assert(!fs_op_grows(&(struct fs_op){.kind = FS_OP_WRITE, .flags = FS_F_TRUNC}));
}
END_TEST

START_TEST(test_a_remedy_survives_a_prefix_unless_it_is_cut)
{
	struct failure f = {0};
	struct rfs_err e = {0};

	(void)rfs_err_set(&e, -EACCES, "a: b is open. To close it");
	rfs_err_add_remedy(&e, "chmod 600 'a: b'");
	(void)rfs_err_prefix(&e, "join");
	ck_assert_str_eq(e.msg, "join: a: b is open. To close it: chmod 600 'a: b'");
	ck_assert_int_eq(failure_take(&f, &e), -EACCES);
	ck_assert_str_eq(f.text, "join: a: b is open. To close it");
	ck_assert_str_eq(f.remedy->text, "chmod 600 'a: b'");
	(void)rfs_err_prefix(&e, "%470s", "");
	(void)failure_take(&f, &e);
	ck_assert_ptr_null(f.remedy);
	failure_free(&f);
}
END_TEST

START_TEST(test_err_has_its_place_and_marks_a_truncated_message)
{
	struct rfs_err e = {0};
	char large[2000];

	ck_assert_int_eq(rfs_err_set(&e, -ENOSPC, "%s:%d", "file", 7), -ENOSPC);
	ck_assert_str_eq(e.msg, "file:7");
	ck_assert_int_eq(rfs_err_prefix(&e, "node %d", 3), -ENOSPC);
	ck_assert_str_eq(e.msg, "node 3: file:7");
	memset(large, 'x', sizeof(large) - 1);
	large[sizeof(large) - 1] = '\0';
	rfs_err_set(&e, -EIO, "%s", large);
	ck_assert_str_eq(e.msg + sizeof(e.msg) - 4, "...");
	ck_assert_int_eq(rfs_err_set(NULL, -EIO, "nobody listens"), -EIO);
}
END_TEST

START_TEST(test_every_code_has_a_text)
{
	for (int code = RFS_ESHUTDOWN; code <= RFS_ECORRUPT; code++)
		ck_assert_str_ne(rfs_strerror(code), "unknown error");
	ck_assert_str_eq(rfs_strerror(-ENOENT), "No such file or directory");
	ck_assert_str_eq(rfs_strerror(-5000), "unknown error");
	ck_assert_str_eq(rfs_strerror(0), "no error");
}
END_TEST

START_TEST(test_reader_stops_at_the_end_and_stays_bad)
{
	struct buf b = {0};
	struct reader r;

	buf_put_u16(&b, 0x0102);
	buf_put_u64(&b, 0x1122334455667788u);
	buf_put_u8(&b, 9);
	r = reader_of(b.data, b.len);
	ck_assert_uint_eq(reader_u16(&r), 0x0102);
	ck_assert_uint_eq(reader_u64(&r), 0x1122334455667788u);
	ck_assert(reader_u32(&r) == 0 && r.bad);
	ck_assert(reader_u8(&r) == 0);
	ck_assert_uint_eq(reader_left(&r), 0);
	r = reader_of(NULL, 10);
	ck_assert_ptr_null(reader_bytes(&r, 1));
	buf_free(&b);
}
END_TEST

START_TEST(test_buf_keeps_bytes_while_it_grows)
{
	struct buf b = {0};

	for (unsigned i = 0; i < 10000; i++)
		buf_put_u32(&b, i);
	for (unsigned i = 0; i < 10000; i++)
		ck_assert_uint_eq(get_le32(b.data + 4 * (size_t)i), i);
	buf_consume(&b, 4);
	ck_assert_uint_eq(get_le32(b.data), 1);
	buf_clear(&b);
	buf_printf(&b, "%s-%d", "k", 5);
	ck_assert(b.len == 3 && memcmp(b.data, "k-5", 3) == 0);
	buf_free(&b);
}
END_TEST

START_TEST(test_crc32c_matches_the_published_vector_and_chains)
{
	const char *digits = "123456789";

	ck_assert_uint_eq(crc32c(0, digits, 9),
	                  0xe3069283u); /* the published CRC-32C of these digits */
	ck_assert_uint_eq(crc32c(crc32c(0, digits, 4), digits + 4, 5), 0xe3069283u);
	ck_assert_uint_eq(crc32c(0, digits, 0), 0);
}
END_TEST

START_TEST(test_invalid_file_names_are_refused)
{
	char name[257];

	memset(name, 'n', sizeof(name));
	ck_assert_int_eq(fs_name_check((struct fs_str){name, 255}), 0);
	ck_assert_int_eq(fs_name_check((struct fs_str){name, 256}), -ENAMETOOLONG);
	ck_assert_int_eq(fs_name_check(FS_STR("\xff\xfe")), 0);
	ck_assert_int_eq(fs_name_check(FS_STR("...")), 0);
	ck_assert_int_eq(fs_name_check(FS_STR("")), -EINVAL);
	ck_assert_int_eq(fs_name_check(FS_STR(".")), -EINVAL);
	ck_assert_int_eq(fs_name_check(FS_STR("..")), -EINVAL);
	ck_assert_int_eq(fs_name_check(FS_STR("a/b")), -EINVAL);
	ck_assert_int_eq(fs_name_check(FS_STR("a\0b")), -EINVAL);
}
END_TEST

START_TEST(test_paths_are_components_joined_by_single_slashes)
{
	ck_assert_int_eq(fs_path_check(FS_STR("app/db/url")), 0);
	ck_assert_int_eq(fs_path_check(FS_STR("/app")), 0);
	ck_assert_int_eq(fs_path_check(FS_STR("")), -EINVAL);
	ck_assert_int_eq(fs_path_check(FS_STR("/")), -EINVAL);
	ck_assert_int_eq(fs_path_check(FS_STR("a//b")), -EINVAL);
	ck_assert_int_eq(fs_path_check(FS_STR("//a")), -EINVAL);
	ck_assert_int_eq(fs_path_check(FS_STR("a/")), -EINVAL);
	ck_assert_int_eq(fs_path_check(FS_STR("a/../b")), -EINVAL);
}
END_TEST

START_TEST(test_op_copy_owns_all_it_points_to)
{
	char name[] = "name", data[] = "data";
	struct fs_op op = {.kind = FS_OP_SETXATTR,
	                   .xattr = {.name = fs_str_of(name), .value = data, .value_len = 4}};
	struct fs_op *copy = fs_op_dup(&op);

	memset(name, '?', 4);
	memset(data, '?', 4);
	ck_assert(copy->xattr.name.len == 4 && memcmp(copy->xattr.name.p, "name", 4) == 0);
	ck_assert(memcmp(copy->xattr.value, "data", 4) == 0);
	free(copy);
}
END_TEST

START_TEST(test_operations_with_an_unknown_kind_or_flag_are_not_known)
{
	struct fs_op op = {.kind = FS_OP_WRITE, .flags = FS_F_APPEND | FS_F_KILL_SUID};

	ck_assert_uint_eq(fs_op_version(&op), FS_VERSION_MIN);
	op.flags |= FS_F_TEST;
	ck_assert_uint_eq(fs_op_version(&op), FS_VERSION_TEST);
	op.flags |= 1u << 31;
	ck_assert_uint_eq(fs_op_version(&op), UINT32_MAX);
	op = (struct fs_op){.kind = FS_OP_NONE};
	ck_assert_uint_eq(fs_op_version(&op), UINT32_MAX);
	op.kind = (enum fs_op_kind)60000;
	ck_assert_uint_eq(fs_op_version(&op), UINT32_MAX);
}
END_TEST

START_TEST(test_dirents_can_be_read_back_and_a_truncated_one_is_noticed)
{
	struct fs_dirent d = {.cookie = 77,
	                      .attr = {.ino = 5, .size = 9, .mtime_ns = -3},
	                      .name = FS_STR("entry")};
	struct fs_dirent got;
	struct reader r;
	struct buf b = {0};

	fs_dirent_put(&b, &d);
	r = reader_of(b.data, b.len);
	ck_assert(fs_dirent_next(&r, &got));
	ck_assert(got.cookie == 77 && got.attr.ino == 5 && got.attr.mtime_ns == -3);
	ck_assert(got.name.len == 5 && memcmp(got.name.p, "entry", 5) == 0);
	ck_assert(!fs_dirent_next(&r, &got) && !r.bad);
	r = reader_of(b.data, b.len - 1);
	ck_assert(!fs_dirent_next(&r, &got) && r.bad);
	buf_free(&b);
}
END_TEST

START_TEST(test_which_operations_clients_may_request)
{
	ck_assert_int_eq(fs_op_by(FS_OP_SESSION_OPEN), FS_BY_STRANGER);
	ck_assert_int_eq(fs_op_by(FS_OP_WRITE), FS_BY_SESSION);
	ck_assert_int_eq(fs_op_by(FS_OP_READ), FS_BY_ANYONE);
	ck_assert_int_eq(fs_op_by(FS_OP_SESSION_EXPIRE), FS_BY_SERVER);
	ck_assert_int_eq(fs_op_by((enum fs_op_kind)23), FS_BY_SERVER); /* an unused number */
	ck_assert_int_eq(fs_op_by((enum fs_op_kind)100000), FS_BY_SERVER);
	ck_assert_str_eq(fs_op_name((enum fs_op_kind)23), "?");
	for (int kind = 1; kind < 128; kind++) {
		enum fs_op_by by = fs_op_by((enum fs_op_kind)kind);

		ck_assert(by != FS_BY_ANYONE || !fs_op_is_write((enum fs_op_kind)kind));
		ck_assert(by != FS_BY_SESSION || fs_op_is_write((enum fs_op_kind)kind));
	}
}
END_TEST

START_TEST(test_log_levels_have_names)
{
	enum log_level level;

	ck_assert(log_level_parse("debug", &level) && level == LOG_LEVEL_DEBUG);
	ck_assert(!log_level_parse("loud", &level));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("base");
	TCase *t = tcase_create("base");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_test(t,
	               test_operations_that_need_space_are_distinguished_from_those_that_free_it);
	tcase_add_test(t, test_err_has_its_place_and_marks_a_truncated_message);
	tcase_add_test(t, test_a_remedy_survives_a_prefix_unless_it_is_cut);
	tcase_add_test(t, test_every_code_has_a_text);
	tcase_add_test(t, test_reader_stops_at_the_end_and_stays_bad);
	tcase_add_test(t, test_varints_of_each_length_are_read_back_whatever_follows_them);
	tcase_add_test(t, test_buf_keeps_bytes_while_it_grows);
	tcase_add_test(t, test_crc32c_matches_the_published_vector_and_chains);
	tcase_add_test(t, test_invalid_file_names_are_refused);
	tcase_add_test(t, test_paths_are_components_joined_by_single_slashes);
	tcase_add_test(t, test_op_copy_owns_all_it_points_to);
	tcase_add_test(t, test_operations_with_an_unknown_kind_or_flag_are_not_known);
	tcase_add_test(t, test_dirents_can_be_read_back_and_a_truncated_one_is_noticed);
	tcase_add_test(t, test_which_operations_clients_may_request);
	tcase_add_test(t, test_log_levels_have_names);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
