/* Tests the changes that the kernel repeats during an outage (stale_paths.h). The kernel, libfuse and the cluster are
 * replaced. Each new call may wait for the full time, as if the outage had just begun. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include "fuse_client.h"
#include "fuse_shell.h"
#include "../../fuse/core/ops/ops.h"
#include "../../fuse/core/requests/request.h"
#include "../../src/base/log.h"

#define INO        12u
#define PID        (1 << 30) /* no process has this id */
#define UNANSWERED (-1)

static struct mount m;
static struct mount_shell shell;
static struct mount_options options = {
        .timeout_ms = 2000, .outage_ms = 5000, .read = READ_AVAILABLE};
static int reply; /* to the latest request of the kernel */

/* ---- the client and the saved copy ---- */

struct client_req *client_submit(struct client *, const struct fs_op *, uint64_t, client_cb, void *)
{
	ck_abort_msg("a stale mount has sent a request");
}

const struct fs_op *client_get_op(const struct client_req *)
{
	return NULL;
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
	*info = (struct client_info){0};
}

static enum available_route choose_route(const struct mount *, const struct fs_op *op)
{
	return fs_op_is_write(op->kind) ? AVAILABLE_REFUSE : AVAILABLE_SOURCE;
}

static struct client_req *read_copy(struct mount *, const struct fs_op *op, uint64_t,
                                    struct fs_result *res, client_cb, void *)
{
	*res = (struct fs_result){.has_attr = true,
	                          .attr = {.ino = op->ino, .mode = S_IFDIR | 0755, .nlink = 2}};
	return NULL;
}

static void ignore_answer(struct mount *)
{
}

/* ---- libfuse ---- */

void *fuse_req_userdata(fuse_req_t)
{
	return &m;
}

const struct fuse_ctx *fuse_req_ctx(fuse_req_t)
{
	static const struct fuse_ctx context = {.pid = PID, .uid = 1000};

	return &context;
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

static void start_unlink(void)
{
	op_unlink(new_request(), FS_ROOT_INO, "log");
}

static void start_open(void)
{
	op_open(new_request(), INO, &(struct fuse_file_info){.flags = O_WRONLY});
}

/* Start a change, and let its repetition wait at the top directory until the saved copy answers. */
static void time_out_on_path(void)
{
	const struct request_args step = {.op = {.kind = FS_OP_GETATTR, .ino = FS_ROOT_INO}};
	const uint64_t began_ms = shell_ms;

	start_unlink();
	ck_assert_int_eq(reply, ESTALE);
	request_start(&m, new_request(), &step);
	while (reply == UNANSWERED)
		run_timer(&m, MOUNT_TIMER_REQUESTS);
	ck_assert_int_eq(reply, 0);
	ck_assert_uint_ge(shell_ms - began_ms, options.outage_ms);
}

static void setup(void)
{
	log_set_level(LOG_LEVEL_ERROR);
	shell = test_shell;
	shell.kernel.write_reply = take_reply;
	shell.available = (struct mount_available){
	        .route = choose_route, .read = read_copy, .note_stale_answer = ignore_answer};
	m = (struct mount){.magic = MOUNT_MAGIC, .options = &options, .shell = &shell};
	m.view.root = FS_ROOT_INO;
	m.stale = true;
}

static void teardown(void)
{
	requests_abandon(&m);
	mount_free(&m);
}

START_TEST(test_a_change_fails_after_it_has_timed_out_on_its_path)
{
	time_out_on_path();
	start_unlink();
	ck_assert_int_eq(reply, EROFS);
	start_unlink();
	ck_assert_int_eq(reply, ESTALE); /* this is a new call */
}
END_TEST

START_TEST(test_an_open_fails_after_it_has_timed_out_on_its_path)
{
	time_out_on_path();
	start_open();
	ck_assert_int_eq(reply, EROFS);
	start_open();
	ck_assert_int_eq(reply, UNANSWERED);
}
END_TEST

/* A repetition can end without a change, for example if its file does not exist. */
START_TEST(test_a_timeout_on_a_path_does_not_fail_a_later_call)
{
	time_out_on_path();
	shell_ms += REPEATED_OPEN_MS;
	start_open();
	ck_assert_int_eq(reply, UNANSWERED);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse stale paths");
	TCase *tc = tcase_create("stale paths");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_a_change_fails_after_it_has_timed_out_on_its_path);
	tcase_add_test(tc, test_an_open_fails_after_it_has_timed_out_on_its_path);
	tcase_add_test(tc, test_a_timeout_on_a_path_does_not_fail_a_later_call);
	suite_add_tcase(s, tc);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
