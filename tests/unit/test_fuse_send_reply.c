/* Tests that the mount's replies have the same bytes as those of libfuse, and reach the right request. */
#define ALLOW_LIBFUSE_REPLIES
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <string.h>
#include <unistd.h>
#include "../../fuse/core/handover/messages.h"
#include "../../fuse/core/state/send_reply.h"
#include "../../fuse/kernel_mount.h"

#define REPLY_BYTES_MAX 512u

static struct mount m;
static struct fuse_session *session;
static int from_libfuse;
static struct buf written; /* the mount's latest reply, with its header */
static fuse_req_t latest;
static void (*in_operation)(void);

static int write_reply(struct mount *core, fuse_req_t req, int errnum, const void *body, size_t len)
{
	const struct fuse_out_header head = {(uint32_t)(sizeof(head) + len), -errnum,
	                                     messages_end(core, req)};

	buf_clear(&written);
	buf_put(&written, &head, sizeof(head));
	buf_put(&written, body, len);
	return 0;
}

static void on_readlink(fuse_req_t req, fuse_ino_t)
{
	ck_assert_ptr_eq(mount_of(req), &m);
	latest = req;
	if (in_operation != NULL)
		in_operation();
}

static size_t read_from_libfuse(uint8_t reply[REPLY_BYTES_MAX])
{
	const ssize_t n = read(from_libfuse, reply, REPLY_BYTES_MAX);

	ck_assert_int_ge(n, sizeof(struct fuse_out_header));
	return (size_t)n;
}

static void set_up(void)
{
	static const struct mount_shell shell = {.kernel.write_reply = write_reply};
	static const struct fuse_lowlevel_ops ops = {.readlink = on_readlink};
	char *argv[] = {"test", NULL};
	struct fuse_args args = FUSE_ARGS_INIT(1, argv);
	uint8_t reply[REPLY_BYTES_MAX];
	int ends[2];

	m = (struct mount){.magic = MOUNT_MAGIC, .shell = &shell};
	in_operation = NULL;
	session = fuse_session_new(&args, &ops, sizeof(ops), &m);
	fuse_opt_free_args(&args);
	ck_assert_int_eq(pipe2(ends, O_NONBLOCK | O_CLOEXEC), 0);
	from_libfuse = ends[0];
	ck_assert(kernel_mount_adopt(session, ends[1]) && messages_start_session(session));
	(void)read_from_libfuse(reply);
}

static void tear_down(void)
{
	messages_free(&m);
	fuse_session_destroy(session);
	ck_assert_int_eq(close(from_libfuse), 0);
	buf_free(&written);
}

static bool process(uint32_t opcode, uint64_t unique)
{
	struct fuse_in_header head = {.len = sizeof(head), .opcode = opcode, .unique = unique};

	return messages_process(&m, session, &head, sizeof(head));
}

static fuse_req_t new_request(uint64_t unique)
{
	ck_assert(process(FUSE_READLINK, unique));
	return latest;
}

static uint64_t written_unique(void)
{
	struct fuse_out_header head;

	memcpy(&head, written.data, sizeof(head));
	return head.unique;
}

/* Returns a request that the mount has forgotten, so that libfuse may answer it. */
static fuse_req_t new_request_for_libfuse(uint64_t unique)
{
	fuse_req_t req = new_request(unique);

	ck_assert_uint_eq(messages_end(&m, req), unique);
	return req;
}

static void expect_same_bytes(const char *call, int own_result, int libfuse_result)
{
	uint8_t expected[REPLY_BYTES_MAX];
	const size_t len = read_from_libfuse(expected);

	ck_assert(own_result == 0 && libfuse_result == 0);
	ck_assert_msg(written.len == len && memcmp(written.data, expected, len) == 0,
	              "the replies differ for %s", call);
}

#define COMPARE(kind, ...)                                                                         \
	do {                                                                                       \
		const int own = send_reply_##kind(new_request(2), __VA_ARGS__);                    \
		const int other = fuse_reply_##kind(new_request_for_libfuse(2), __VA_ARGS__);      \
		expect_same_bytes(#kind "(" #__VA_ARGS__ ")", own, other);                         \
	} while (0)

static const struct fuse_entry_param entry = {.ino = 1ull << 62,
                                              .generation = 2,
                                              .attr = {.st_ino = 1ull << 40,
                                                       .st_mode = S_IFCHR | 04751,
                                                       .st_nlink = 3,
                                                       .st_uid = 4,
                                                       .st_gid = 5,
                                                       .st_rdev = 0x10603,
                                                       .st_size = 1ll << 41,
                                                       .st_blksize = 65536,
                                                       .st_blocks = 1ll << 33,
                                                       .st_atim = {-6, 7},
                                                       .st_mtim = {1ll << 34, 8},
                                                       .st_ctim = {9, 999999999}},
                                              .attr_timeout = 0.012,
                                              .entry_timeout = 3.5};

START_TEST(test_replies_about_names_and_attributes_equal_those_of_libfuse)
{
	const struct statvfs space = {.f_bsize = 1,
	                              .f_frsize = 2,
	                              .f_blocks = 1ull << 35,
	                              .f_bfree = 4,
	                              .f_bavail = 5,
	                              .f_files = 6,
	                              .f_ffree = 7,
	                              .f_namemax = 255};

	COMPARE(err, 0);
	COMPARE(err, ESTALE);
	COMPARE(readlink, "target");
	COMPARE(entry, &entry);
	COMPARE(attr, &entry.attr, 0.0);
	COMPARE(attr, &entry.attr, 1.25);
	COMPARE(statfs, &space);
	COMPARE(xattr, 300);
}
END_TEST

START_TEST(test_replies_about_open_files_equal_those_of_libfuse)
{
	const struct fuse_file_info files[] = {
	        {.fh = 1ull << 50}, {.direct_io = 1}, {.keep_cache = 1}, {.noflush = 1}};
	const struct flock locks[] = {{.l_type = F_UNLCK, .l_start = 3},
	                              {.l_type = F_RDLCK, .l_start = 3, .l_len = 4, .l_pid = 5},
	                              {.l_type = F_WRLCK, .l_start = 1ll << 40}};

	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
		COMPARE(open, &files[i]);
		COMPARE(create, &entry, &files[i]);
	}
	for (size_t i = 0; i < sizeof(locks) / sizeof(locks[0]); i++)
		COMPARE(lock, &locks[i]);
	COMPARE(buf, NULL, 0);
	COMPARE(buf, "a\0b", 3);
	COMPARE(write, UINT32_MAX);
	COMPARE(lseek, 1ll << 42);
}
END_TEST

static fuse_req_t waiting;

static void answer_waiting_request(void)
{
	ck_assert_int_eq(send_reply_err(waiting, 0), 0);
}

static void answer_latest_request(void)
{
	ck_assert_int_eq(send_reply_err(latest, 0), 0);
}

START_TEST(test_each_reply_has_the_id_of_its_own_request)
{
	fuse_req_t second;

	waiting = new_request(2);
	in_operation = answer_waiting_request;
	second = new_request(4);
	ck_assert_uint_eq(written_unique(), 2);
	ck_assert(messages_find(&m, 2) == NULL && messages_find(&m, 4) != NULL);
	in_operation = answer_latest_request;
	(void)new_request(6);
	ck_assert_uint_eq(written_unique(), 6);
	ck_assert_int_eq(send_reply_err(second, 0), 0);
	ck_assert_uint_eq(written_unique(), 4);
	ck_assert_ptr_null(m.messages.unanswered);
}
END_TEST

START_TEST(test_a_request_that_libfuse_answers_is_not_kept)
{
	uint8_t reply[REPLY_BYTES_MAX];
	struct fuse_out_header head;

	ck_assert(!process(FUSE_SYNCFS, 2));
	ck_assert_uint_eq(read_from_libfuse(reply), sizeof(head));
	memcpy(&head, reply, sizeof(head));
	ck_assert(head.unique == 2 && head.error == -ENOSYS);
	ck_assert_ptr_null(m.messages.unanswered);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_send_reply");
	TCase *t = tcase_create("replies");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_test(t, test_replies_about_names_and_attributes_equal_those_of_libfuse);
	tcase_add_test(t, test_replies_about_open_files_equal_those_of_libfuse);
	tcase_add_test(t, test_each_reply_has_the_id_of_its_own_request);
	tcase_add_test(t, test_a_request_that_libfuse_answers_is_not_kept);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
