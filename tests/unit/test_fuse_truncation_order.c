/* Tests which requests wait for a pending truncation, and when the mount sends that alone. No request is sent: the tests
 * ask truncation_order.h for its decisions. */
#include <check.h>
#include <fcntl.h>
#include "fuse_shell.h"
#include "../../fuse/core/locks/truncation.h"
#include "../../fuse/core/locks/truncation_order.h"
#include "../../fuse/core/ops/ops.h"
#include "../../src/client/client_priv.h"

enum { INO = 12, OTHER_INO };
enum { OPENER = 100, STRANGER };
enum through { NO_FILE, OWN_FILE, SAME_INODE, OTHER_INODE };
enum order { GOES, WAITS, SENDS_TRUNCATION };

static struct mount m;
static struct mount_options options = {.timeout_ms = 10000};
static struct client client;
static struct file *files[OTHER_INODE + 1], *f;

static void setup(void)
{
	m = (struct mount){
	        .magic = MOUNT_MAGIC, .options = &options, .shell = &test_shell, .client = &client};
	files[OWN_FILE] = f = file_new(&m, INO, O_RDWR | O_TRUNC, OPENER);
	files[SAME_INODE] = file_new(&m, INO, O_RDWR, STRANGER);
	files[OTHER_INODE] = file_new(&m, OTHER_INO, O_RDWR, STRANGER);
	truncation_begin(&m, f, &(struct fs_attr){.version = 7, .size = 5});
	truncation_order_watch(&m);
	descriptor_answer = PROCESS_NO;
	threads_are_idle = true;
}

static void teardown(void)
{
	files_drop_all(&m);
	inode_table_free(&m.inodes);
	ck_assert_ptr_null(m.truncations.pending);
}

static struct request make_request(enum fs_op_kind kind, enum through through, pid_t caller)
{
	struct request r = {.mount = &m,
	                    .args = {.op = {.kind = kind}, .file = files[through]},
	                    .caller = caller,
	                    .is_change = fs_op_is_write(kind),
	                    .began_ms = shell_ms};

	if (through != NO_FILE) {
		r.inode = r.args.file->inode;
		r.args.ino = r.args.op.ino = r.inode->ino;
	}
	if (kind == FS_OP_COPY)
		r.args.op.range.from_ino = INO;
	return r;
}

static enum order find_order(const struct request *r)
{
	struct file *send_now;

	if (!truncation_order_holds_back(r, &send_now))
		return GOES;
	return send_now == f ? SENDS_TRUNCATION : WAITS;
}

/* ---- which requests wait ---- */

static const struct {
	enum fs_op_kind kind;
	enum through through;
	pid_t caller;
	enum order order, order_if_empty; /* the second: if the file was empty at open(2) */
} requests[] = {
        {FS_OP_WRITE, OWN_FILE, OPENER, GOES, GOES},
        {FS_OP_READ, OWN_FILE, STRANGER, SENDS_TRUNCATION, SENDS_TRUNCATION},
        {FS_OP_WRITE, SAME_INODE, STRANGER, SENDS_TRUNCATION, SENDS_TRUNCATION},
        {FS_OP_READ, SAME_INODE, STRANGER, WAITS, GOES},
        {FS_OP_READ, SAME_INODE, OPENER, SENDS_TRUNCATION, GOES},
        {FS_OP_GETATTR, SAME_INODE, STRANGER, GOES, GOES},
        {FS_OP_SETATTR, SAME_INODE, STRANGER, WAITS, WAITS},
        {FS_OP_READ, OTHER_INODE, STRANGER, GOES, GOES},
        {FS_OP_LOCK, OTHER_INODE, STRANGER, GOES, GOES},
        {FS_OP_UNLOCK, OTHER_INODE, STRANGER, WAITS, WAITS},
        {FS_OP_WRITE, OTHER_INODE, STRANGER, WAITS, GOES},
        {FS_OP_COPY, OTHER_INODE, STRANGER, WAITS, GOES},
        {FS_OP_LOOKUP, NO_FILE, OPENER, GOES, GOES},
        {FS_OP_RENAME, NO_FILE, STRANGER, WAITS, GOES},
        {FS_OP_RENAME, NO_FILE, OPENER, SENDS_TRUNCATION, GOES},
};

START_TEST(test_reads_of_the_file_and_all_changes_and_unlocks_wait)
{
	const struct request r =
	        make_request(requests[_i].kind, requests[_i].through, requests[_i].caller);

	ck_assert_int_eq(find_order(&r), requests[_i].order);
	f->truncation.size = 0;
	ck_assert_int_eq(find_order(&r), requests[_i].order_if_empty);
}
END_TEST

START_TEST(test_a_change_that_began_before_the_open_does_not_wait)
{
	struct request r = make_request(FS_OP_RENAME, NO_FILE, STRANGER);

	r.began_ms--;
	ck_assert_int_eq(find_order(&r), GOES);
}
END_TEST

START_TEST(test_an_unlock_waits_for_the_write_that_carries_the_truncation)
{
	struct request write = make_request(FS_OP_WRITE, OWN_FILE, OPENER);
	const struct request unlock = make_request(FS_OP_UNLOCK, OTHER_INODE, OPENER);

	f->inode->changes = &write;
	ck_assert_int_eq(find_order(&unlock), WAITS);
	f->inode->changes = NULL;
}
END_TEST

/* ---- when a truncation goes alone ---- */

START_TEST(test_a_close_sends_the_truncation_only_if_no_descriptor_is_left)
{
	descriptor_answer = (enum process_answer)_i;
	ck_assert_int_eq(truncation_order_note_close(&m, f, OPENER), _i == PROCESS_NO);
}
END_TEST

/* Run the timer until the truncation is due, but for at most a second. Returns how long that took. */
static uint64_t wait_until_due(void)
{
	const uint64_t start_ms = shell_ms;

	do {
		ck_assert(m.timer_is_set[MOUNT_TIMER_TRUNCATIONS]);
		m.timer_is_set[MOUNT_TIMER_TRUNCATIONS] = false;
		shell_ms = timer_due_ms[MOUNT_TIMER_TRUNCATIONS];
		truncation_order_check(&m);
	} while (truncation_order_take_due(&m) != f && shell_ms - start_ms < 1000);
	return shell_ms - start_ms;
}

static const struct {
	enum fs_op_kind kind; /* of the request that waits */
	enum process_answer has_descriptor;
	bool is_opener_idle;
	uint64_t min_ms, max_ms;
	int flags; /* with which the waiting thread has opened the file itself */
} moments[] = {
        {FS_OP_READ, PROCESS_YES, false, 0, 5, O_RDONLY},
        {FS_OP_READ, PROCESS_YES, true, 15, 30, O_RDWR},
        {FS_OP_SETATTR, PROCESS_NO, true, 15, 30, O_RDWR},
        {FS_OP_UNLOCK, PROCESS_UNKNOWN, true, 15, 30, O_RDWR},
        {FS_OP_SETATTR, PROCESS_NO, false, TRUNCATION_DELAY_MS, 450, O_RDWR},
        {FS_OP_READ, PROCESS_NO, true, TRUNCATION_DELAY_MS, 450, O_RDWR},
        {FS_OP_READ, PROCESS_UNKNOWN, true, TRUNCATION_DELAY_MS, 450, O_RDWR},
};

START_TEST(test_the_waiting_request_decides_the_moment)
{
	struct request r = make_request(moments[_i].kind, SAME_INODE, STRANGER);
	uint64_t waited_ms;

	files[SAME_INODE]->flags = moments[_i].flags;
	descriptor_answer = moments[_i].has_descriptor;
	threads_are_idle = moments[_i].is_opener_idle;
	ck_assert_int_eq(find_order(&r), WAITS);
	m.truncations.waiters = &r;
	waited_ms = wait_until_due();
	m.truncations.waiters = NULL;
	ck_assert_uint_ge(waited_ms, moments[_i].min_ms);
	ck_assert_uint_le(waited_ms, moments[_i].max_ms);
}
END_TEST

START_TEST(test_a_truncation_for_which_nothing_waits_is_due_within_half_a_second)
{
	const uint64_t waited_ms = wait_until_due();

	ck_assert_uint_ge(waited_ms, TRUNCATION_DELAY_MS);
	ck_assert_uint_lt(waited_ms, 500);
}
END_TEST

START_TEST(test_a_truncation_is_not_due_once_its_write_has_arrived)
{
	struct request write = make_request(FS_OP_WRITE, OWN_FILE, OPENER);
	uint64_t waited_ms;

	f->inode->changes = &write;
	waited_ms = wait_until_due();
	f->inode->changes = NULL;
	ck_assert_uint_ge(waited_ms, 1000);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse truncation order");
	TCase *tc = tcase_create("order");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_loop_test(tc, test_reads_of_the_file_and_all_changes_and_unlocks_wait, 0,
	                    sizeof(requests) / sizeof(requests[0]));
	tcase_add_test(tc, test_a_change_that_began_before_the_open_does_not_wait);
	tcase_add_test(tc, test_an_unlock_waits_for_the_write_that_carries_the_truncation);
	tcase_add_loop_test(tc, test_a_close_sends_the_truncation_only_if_no_descriptor_is_left,
	                    PROCESS_NO, PROCESS_UNKNOWN + 1);
	tcase_add_loop_test(tc, test_the_waiting_request_decides_the_moment, 0,
	                    sizeof(moments) / sizeof(moments[0]));
	tcase_add_test(tc, test_a_truncation_for_which_nothing_waits_is_due_within_half_a_second);
	tcase_add_test(tc, test_a_truncation_is_not_due_once_its_write_has_arrived);
	suite_add_tcase(s, tc);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
