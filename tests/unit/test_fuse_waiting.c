/* Tests where and for how long calls wait in an outage (outage.h). The kernel, libfuse and the cluster are replaced. */
#include <check.h>
#include <errno.h>
#include <sys/stat.h>
#include "fuse_client.h"
#include "fuse_shell.h"
#include "../../fuse/core/ops/ops.h"
#include "../../fuse/core/requests/request.h"
#include "../../fuse/core/requests/top_query.h"
#include "../../src/base/log.h"

#define PID        (1 << 30) /* no process has this id */
#define UNANSWERED (-1)

static struct mount m;
static struct mount_shell shell;
static struct mount_processes processes;
static struct mount_options options;
static struct fuse_ctx caller;
static enum call_kind kind_of_call;
static int refusal; /* see client_info.refused */
static int reply;   /* to the latest request of the kernel */

/* ---- the client, whose latest request a test can answer ---- */

static struct {
	struct fs_op op;
	client_cb cb;
	void *ctx;
} sent;

struct client_req *client_submit(struct client *, const struct fs_op *op, uint64_t, client_cb cb,
                                 void *ctx)
{
	sent = (typeof(sent)){*op, cb, ctx};
	return (struct client_req *)&sent;
}

const struct fs_op *client_get_op(const struct client_req *)
{
	return &sent.op;
}

void client_cancel(struct client_req *)
{
}

void client_interrupt_lock(struct client_req *)
{
}

void client_abandon_lock(struct client_req *)
{
}

void client_get_info(const struct client *, struct client_info *info)
{
	*info = (struct client_info){.refused = refusal};
}

static void answer_with_directory(uint64_t ino, uint32_t mode)
{
	sent.cb(sent.ctx,
	        &(struct fs_result){.index = 1,
	                            .has_attr = true,
	                            .attr = {.ino = ino, .mode = S_IFDIR | mode, .nlink = 2}});
}

/* ---- libfuse ---- */

void *fuse_req_userdata(fuse_req_t)
{
	return &m;
}

const struct fuse_ctx *fuse_req_ctx(fuse_req_t)
{
	return &caller;
}

int fuse_req_interrupted(fuse_req_t)
{
	return 0;
}

void fuse_req_interrupt_func(fuse_req_t, fuse_interrupt_func_t, void *)
{
}

void fuse_reply_none(fuse_req_t)
{
}

/* ---- the kernel ---- */

static int take_reply(struct mount *, fuse_req_t, int errnum, const void *, size_t)
{
	reply = errnum;
	return 0;
}

static fuse_req_t new_request(void)
{
	reply = UNANSWERED;
	return (fuse_req_t)&reply;
}

static enum call_kind find_call_kind(const struct mount *, pid_t)
{
	return kind_of_call;
}

static bool get_name(const struct mount *, pid_t, char name[SOURCE_PROGRAM_BYTES])
{
	strcpy(name, "systemd");
	return true;
}

static int reply_within(uint64_t ms)
{
	const uint64_t end_ms = shell_ms + ms;

	while (reply == UNANSWERED && shell_ms < end_ms)
		run_timer(&m, MOUNT_TIMER_REQUESTS);
	return reply;
}

static int check_top_directory(void)
{
	op_getattr(new_request(), FS_ROOT_INO, NULL);
	return reply_within(120'000);
}

static int look_up_new_name(void)
{
	op_lookup(new_request(), FS_ROOT_INO, "flag");
	return reply_within(120'000);
}

static void setup(void)
{
	log_set_level(LOG_LEVEL_ERROR);
	processes = process_questions;
	processes.call_kind = find_call_kind;
	processes.get_name = get_name;
	shell = test_shell;
	shell.processes = &processes;
	shell.kernel.write_reply = take_reply;
	options = (struct mount_options){.timeout_ms = 10'000, .check_permission = true};
	caller = (struct fuse_ctx){.pid = PID, .uid = 1000, .gid = 1000};
	kind_of_call = CALL_WALKS;
	refusal = 0;
	m = (struct mount){.magic = MOUNT_MAGIC, .options = &options, .shell = &shell};
	m.view.root = FS_ROOT_INO;
}

static void teardown(void)
{
	requests_abandon(&m);
	mount_free(&m);
}

START_TEST(test_a_first_lookup_is_repeated_and_then_waits_at_the_top_directory)
{
	ck_assert_int_eq(check_top_directory(), 0);
	ck_assert_int_eq(look_up_new_name(), ESTALE);
	ck_assert_int_eq(check_top_directory(), UNANSWERED);
}
END_TEST

/* The kernel repeats a call only once. */
START_TEST(test_a_repeated_call_gets_no_second_estale_in_the_next_outage)
{
	ck_assert_int_eq(look_up_new_name(), ESTALE);
	ck_assert_int_eq(check_top_directory(), UNANSWERED);
	answer_with_directory(FS_ROOT_INO, 0755);
	ck_assert_int_eq(reply, 0);
	ck_assert_int_eq(look_up_new_name(), UNANSWERED);
}
END_TEST

START_TEST(test_a_call_that_will_lock_a_directory_waits_at_the_top_directory)
{
	kind_of_call = CALL_LOCKS_DIRECTORY;
	ck_assert_int_eq(check_top_directory(), UNANSWERED);
}
END_TEST

START_TEST(test_a_lookup_waits_where_it_is_unless_the_kernel_repeats_the_call)
{
	kind_of_call = _i == 0 ? CALL_UNKNOWN : CALL_LOCKS_DIRECTORY;
	ck_assert_int_eq(look_up_new_name(), UNANSWERED);
}
END_TEST

START_TEST(test_a_call_that_has_passed_a_remembered_mode_is_checked_again)
{
	kind_of_call = CALL_UNKNOWN;
	ck_assert_int_eq(check_top_directory(), 0);
	ck_assert_int_eq(look_up_new_name(), UNANSWERED);
	answer_with_directory(FS_ROOT_INO, _i == 0 ? 0700 : 0711);
	ck_assert_int_eq(reply, _i == 0 ? EACCES : UNANSWERED);
	ck_assert_int_eq(sent.op.kind, _i == 0 ? FS_OP_GETATTR : FS_OP_LOOKUP);
}
END_TEST

START_TEST(test_calls_wait_for_the_inode_of_the_subdirectory)
{
	options.subdir = (char[]){"app"};
	kind_of_call = CALL_UNKNOWN;
	top_query_start(&m);
	ck_assert_int_eq(look_up_new_name(), UNANSWERED);
	ck_assert_int_eq(sent.op.kind, FS_OP_RESOLVE);
	answer_with_directory(77, 0755);
	ck_assert_uint_eq(sent.op.entry.parent, 77);
}
END_TEST

START_TEST(test_systemd_does_not_wait_for_long)
{
	caller.pid = 1;
	op_lookup(new_request(), FS_ROOT_INO, "environment");
	ck_assert_int_eq(reply_within(2000), UNANSWERED);
	ck_assert_int_eq(reply_within(2000), ETIMEDOUT);
}
END_TEST

static bool say_yes(void)
{
	return true;
}

START_TEST(test_no_call_waits_for_long_while_the_host_shuts_down)
{
	kind_of_call = CALL_UNKNOWN;
	ck_assert_int_eq(look_up_new_name(), UNANSWERED);
	processes.is_host_stopping = say_yes;
	ck_assert_int_eq(reply_within(100), ETIMEDOUT);
}
END_TEST

START_TEST(test_a_refused_host_does_not_wait)
{
	refusal = RFS_EIDENTITY;
	op_lookup(new_request(), FS_ROOT_INO, "flag");
	ck_assert_int_eq(reply_within(100), EACCES);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse waiting");
	TCase *tc = tcase_create("waiting");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_a_first_lookup_is_repeated_and_then_waits_at_the_top_directory);
	tcase_add_test(tc, test_a_repeated_call_gets_no_second_estale_in_the_next_outage);
	tcase_add_test(tc, test_a_call_that_will_lock_a_directory_waits_at_the_top_directory);
	tcase_add_loop_test(tc, test_a_lookup_waits_where_it_is_unless_the_kernel_repeats_the_call,
	                    0, 2);
	tcase_add_loop_test(tc, test_a_call_that_has_passed_a_remembered_mode_is_checked_again, 0,
	                    2);
	tcase_add_test(tc, test_calls_wait_for_the_inode_of_the_subdirectory);
	tcase_add_test(tc, test_systemd_does_not_wait_for_long);
	tcase_add_test(tc, test_no_call_waits_for_long_while_the_host_shuts_down);
	tcase_add_test(tc, test_a_refused_host_does_not_wait);
	suite_add_tcase(s, tc);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
