/* Tests locks in a mount: the fence of a lost lock, and unlocking at close(2). The kernel, libfuse and the cluster are replaced. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include "fuse_client.h"
#include "fuse_shell.h"
#include "../../fuse/core/open_files/handle.h"
#include "../../fuse/core/locks/locks.h"
#include "../../fuse/core/ops/ops.h"
#include "../../fuse/core/requests/request.h"
#include "../../fuse/core/locks/truncation.h"
#include "../../fuse/core/locks/truncation_order.h"
#include "../../src/base/log.h"
#include "../../src/model/fence.h"

#define INO   12u
#define SENT  32
#define ALICE 7u /* numbers with which the kernel identifies the owner of a lock */
#define BOB   8u

#define SESSION 100u

static struct mount m;
static struct mount_options options = {.timeout_ms = 10000, .has_timeout = true};

/* ---- the client ---- */

struct client_req {
	struct fs_op op;
	uint64_t timeout_ms;
	client_cb cb;
	void *ctx;
	uint64_t known_break; /* from the fence */
	bool used, interrupted, abandoned;
};

static struct client_req sent[SENT];
static size_t n_sent;

struct client_req *client_submit(struct client *, const struct fs_op *op, uint64_t timeout_ms,
                                 client_cb cb, void *ctx)
{
	struct client_req *r = &sent[n_sent++];
	struct reader fence = reader_of(op->fence.p, op->fence.len);
	struct fence_mark known;

	ck_assert_uint_le(n_sent, SENT);
	*r = (struct client_req){
	        .op = *op, .timeout_ms = timeout_ms, .cb = cb, .ctx = ctx, .used = true};
	if (fence_mark_next(&fence, &known))
		r->known_break = known.index;
	return r;
}

const struct fs_op *client_get_op(const struct client_req *r)
{
	return &r->op;
}

void client_cancel(struct client_req *r)
{
	r->used = false;
}

void client_interrupt_lock(struct client_req *r)
{
	r->interrupted = true;
}

void client_abandon_lock(struct client_req *r)
{
	r->used = false;
	r->abandoned = true;
}

void client_get_info(const struct client *, struct client_info *info)
{
	*info = (struct client_info){.session = SESSION};
}

static void answer(size_t i, int code, uint64_t value)
{
	const struct fs_result res = {
	        .err = code, .has_attr = true, .value = value, .index = 1000 + i};

	ck_assert(i < n_sent && sent[i].used);
	sent[i].used = false;
	sent[i].cb(sent[i].ctx, &res);
}

/* Refuse request number `i`, because the locks of the file were broken at this log index. */
static void report_break(size_t i, uint64_t index)
{
	struct buf marks = {};

	ck_assert(i < n_sent && sent[i].used && sent[i].op.fence.len > 0);
	fence_mark_put(&marks, (struct fence_mark){INO, index});
	sent[i].used = false;
	sent[i].cb(sent[i].ctx, &(struct fs_result){.err = RFS_ELOCKLOST, .data = marks.data, .data_len = (uint32_t)marks.len});
	buf_free(&marks);
}

static const struct fs_op *expect_sent(size_t i, enum fs_op_kind kind)
{
	ck_assert_uint_eq(n_sent, i + 1);
	ck_assert_str_eq(fs_op_name(sent[i].op.kind), fs_op_name(kind));
	return &sent[i].op;
}

/* ---- libfuse ---- */

struct call {
	int err; /* 1: not answered */
	struct fuse_file_lock lock;
};

#define PID (1 << 30) /* no process has this id */
static struct fuse_ctx context = {.pid = PID, .uid = 1000};
static void (*on_interrupt)(fuse_req_t req, void *data);
static void *on_interrupt_data;

static struct call *call_of(fuse_req_t req)
{
	return (struct call *)(void *)req;
}

/* Requests from the kernel. They are static, because some have no answer yet when their test
 * ends. */
static struct call calls[SENT];
static size_t n_calls;

static struct call *new_call(void)
{
	struct call *c = &calls[n_calls++];

	ck_assert_uint_le(n_calls, SENT);
	c->err = 1;
	return c;
}

static fuse_req_t req_of(struct call *c)
{
	return (fuse_req_t)(void *)c;
}

void *fuse_req_userdata(fuse_req_t)
{
	return &m;
}

const struct fuse_ctx *fuse_req_ctx(fuse_req_t)
{
	return &context;
}

int fuse_req_interrupted(fuse_req_t)
{
	return 0;
}

void fuse_req_interrupt_func(fuse_req_t, fuse_interrupt_func_t func, void *data)
{
	on_interrupt = func;
	on_interrupt_data = data;
}

void fuse_reply_none(fuse_req_t)
{
}

/* ---- the kernel ---- */

static int take_reply(struct mount *, fuse_req_t req, int errnum, const void *body, size_t len)
{
	struct call *c = call_of(req);

	ck_assert_int_eq(c->err, 1); /* one reply */
	c->err = errnum;
	if (len == sizeof(struct fuse_lk_out))
		c->lock = ((const struct fuse_lk_out *)body)->lk;
	return 0;
}

static struct fuse_file_info info_of(struct file *f, uint64_t owner)
{
	return (struct fuse_file_info){.fh = f->handle, .lock_owner = owner};
}

static struct call *start_flock(struct file *f, uint64_t owner, int how)
{
	struct call *c = new_call();
	struct fuse_file_info fi = info_of(f, owner);

	op_flock(req_of(c), INO, &fi, how);
	return c;
}

static struct call *start_range(struct file *f, uint64_t owner, short type, bool wait)
{
	struct call *c = new_call();
	struct flock l = {.l_type = type, .l_start = 10, .l_len = 5, .l_pid = PID};
	struct fuse_file_info fi = info_of(f, owner);

	op_setlk(req_of(c), INO, &fi, &l, wait);
	return c;
}

static struct call *start_write(struct file *f, uint64_t owner)
{
	struct call *c = new_call();
	struct fuse_file_info fi = info_of(f, owner);

	op_write(req_of(c), INO, "x", 1, 0, &fi);
	return c;
}

static struct call *start_close(struct file *f, uint64_t owner)
{
	struct call *c = new_call();
	struct fuse_file_info fi = info_of(f, owner);

	op_flush(req_of(c), INO, &fi);
	return c;
}

static struct file *open_file(void)
{
	return file_new(&m, INO, O_RDWR, PID);
}

/* Open a file, and lock it with flock(2). This sends request number 0, which returns the token
 * 50. */
static struct file *locked_file(void)
{
	struct file *f = open_file();
	struct call *c = start_flock(f, ALICE, LOCK_EX | LOCK_NB);

	answer(0, 0, 50);
	ck_assert_int_eq(c->err, 0);
	return f;
}

static void setup(void)
{
	static struct mount_shell shell;

	log_set_level(LOG_LEVEL_ERROR);
	shell = test_shell;
	shell.kernel.write_reply = take_reply;
	m = (struct mount){.magic = MOUNT_MAGIC, .options = &options, .shell = &shell};
	m.view.root = FS_ROOT_INO;
	n_sent = n_calls = 0;
	context.pid = PID;
	descriptor_answer = PROCESS_UNKNOWN;
	threads_are_idle = has_cached_attributes = true;
}

static void teardown(void)
{
	requests_abandon(&m);
	files_drop_all(&m);
	inode_table_free(&m.inodes);
	ck_assert_ptr_null(m.inodes.by_ino);
}

/* ---- the fence ---- */

static struct file *open_other_file(pid_t pid)
{
	context.pid = pid;
	return file_new(&m, INO + 1, O_RDWR, pid);
}

START_TEST(test_after_a_break_the_changes_of_the_holder_fail_and_the_others_are_repeated)
{
	struct call *of_holder, *of_other;

	(void)locked_file();
	of_holder = start_write(open_other_file(PID), ALICE);
	of_other = start_write(open_other_file(PID + 1), BOB);
	report_break(2, 55);
	(void)expect_sent(3, FS_OP_WRITE);
	ck_assert_uint_eq(sent[3].known_break, 55);
	report_break(1, 55);
	ck_assert_int_eq(of_holder->err, ESTALE);
	answer(3, 0, 0);
	ck_assert_int_eq(of_other->err, 0);
}
END_TEST

/* The reply to the LOCK arrives after the news of the break. */
START_TEST(test_a_break_fences_only_the_locks_that_are_older)
{
	const bool is_older = _i == 0;

	(void)start_flock(open_file(), ALICE, LOCK_EX);
	(void)start_write(open_other_file(PID + 1), BOB);
	report_break(1, 55);
	answer(0, 0, is_older ? 54 : 55);
	ck_assert_int_eq(start_write(open_other_file(PID), ALICE)->err, is_older ? ESTALE : 1);
}
END_TEST

START_TEST(test_the_conversion_of_a_broken_lock_fails)
{
	struct file *f = locked_file();
	struct call *c = start_flock(f, ALICE, LOCK_SH);

	if (_i == 0) {
		report_break(1, 55);
	} else {
		locks_lose_all(&m);
		answer(1, RFS_ESESSION, 0);
	}
	ck_assert_int_eq(c->err, ESTALE);
	ck_assert_int_eq(start_write(f, ALICE)->err, ESTALE);
}
END_TEST

START_TEST(test_a_hidden_caller_is_fenced_only_by_a_hidden_holder)
{
	const bool is_hidden = _i == 0;

	context.pid = is_hidden ? 0 : PID;
	(void)start_flock(file_new(&m, INO, O_RDWR, context.pid), ALICE, LOCK_EX);
	answer(0, 0, 50);
	locks_lose_all(&m);
	ck_assert_int_eq(start_write(open_other_file(0), BOB)->err, is_hidden ? ESTALE : 1);
}
END_TEST

START_TEST(test_a_lost_lock_of_pid_1_does_not_fence_its_descendants)
{
	context.pid = parent_pid = 1;
	child_pid = PID;
	(void)start_flock(file_new(&m, INO, O_RDWR, 1), ALICE, LOCK_EX);
	answer(0, 0, 50);
	locks_lose_all(&m);
	ck_assert_int_eq(start_write(open_other_file(1), ALICE)->err, ESTALE);
	ck_assert_int_eq(start_write(open_other_file(PID), BOB)->err, 1);
}
END_TEST

START_TEST(test_a_child_of_a_lost_lock_does_not_use_the_lock_of_the_next_holder)
{
	struct file *next = file_new(&m, INO, O_RDWR, PID + 1);
	struct call *c;

	(void)locked_file();
	locks_lose_all(&m);
	context.pid = next->pid;
	(void)start_flock(next, BOB, LOCK_EX);
	answer(1, 0, 60);
	parent_pid = PID;
	context.pid = child_pid = PID + 2;
	descriptor_answer = PROCESS_YES; /* its inherited descriptor looks like one of `next` */
	c = start_write(file_new(&m, INO, O_WRONLY, child_pid), 0);
	ck_assert_int_eq(c->err, ESTALE);
}
END_TEST

static void run_truncation_timer_until_sent(void)
{
	for (const size_t before = n_sent; n_sent == before;)
		run_timer(&m, MOUNT_TIMER_TRUNCATIONS);
}

START_TEST(test_a_closed_lock_ends_after_the_truncation_that_began_under_it)
{
	struct file *locked = locked_file(), *f = file_new(&m, INO, O_WRONLY | O_TRUNC, PID);
	bool fails = _i == 1;

	truncation_begin(&m, f, &(struct fs_attr){.version = 7, .size = 5});
	truncation_order_watch(&m);
	file_release(&m, locked);
	run_truncation_timer_until_sent();
	ck_assert_uint_gt(expect_sent(1, FS_OP_SETATTR)->fence.len, 0);
	answer(1, fails ? RFS_EUNKNOWN : 0, 0);
	(void)expect_sent(2, FS_OP_UNLOCK);
	file_release(&m, f);
	ck_assert_uint_eq(n_sent, 3);
}
END_TEST

START_TEST(test_a_write_under_a_lost_lock_does_not_send_the_truncation_of_another_process)
{
	struct file *lost = locked_file(), *f = file_new(&m, INO, O_WRONLY | O_TRUNC, PID + 1);

	locks_lose_all(&m);
	truncation_begin(&m, f, &(struct fs_attr){.version = 7, .size = 5});
	ck_assert_int_eq(start_write(lost, ALICE)->err, ESTALE);
	ck_assert_int_eq(f->truncation.state, TRUNCATION_PENDING);
	context.pid = f->pid;
	(void)start_write(f, BOB);
	ck_assert_uint_ne(expect_sent(1, FS_OP_WRITE)->emptying.flags & FS_EMPTY_OLD_BYTES, 0);
}
END_TEST

START_TEST(test_a_truncation_of_the_holder_stays_refused_after_it_has_closed_the_lost_lock)
{
	struct file *lost = locked_file(), *f = file_new(&m, INO + 1, O_WRONLY | O_TRUNC, _i == 0 ? PID : PID + 1);

	truncation_begin(&m, f, &(struct fs_attr){.version = 7, .size = 5});
	locks_lose_all(&m);
	file_release(&m, lost);
	file_release(&m, f);
	ck_assert_uint_eq(n_sent, _i == 0 ? 1 : 2);
}
END_TEST

/* flock(2) may give the shared lock up before it gets the exclusive one. */
START_TEST(test_a_flock_that_is_being_upgraded_cannot_be_lost)
{
	struct file *f = open_file();
	struct call *c;

	(void)start_flock(f, ALICE, LOCK_SH);
	answer(0, 0, 50);
	c = start_flock(f, ALICE, LOCK_EX);
	locks_lose_all(&m);
	answer(1, 0, 60);
	ck_assert_int_eq(c->err, 0);
	(void)start_write(f, ALICE);
	(void)expect_sent(2, FS_OP_WRITE);
}
END_TEST

START_TEST(test_a_failed_conversion_drops_the_lock)
{
	struct file *f = locked_file();
	struct call *c = start_flock(f, ALICE, LOCK_SH);

	answer(1, -EAGAIN, 0);
	ck_assert_int_eq(c->err, EAGAIN);
	ck_assert_ptr_null(f->inode->locks);
}
END_TEST

/* ---- a lost session ---- */

START_TEST(test_a_handle_that_lost_its_lock_changes_nothing_until_it_unlocks)
{
	struct file *f = locked_file(), *other = open_file();
	struct call *c;

	locks_lose_all(&m);
	c = start_write(f, BOB);
	ck_assert_int_eq(c->err, ESTALE);
	c = start_flock(f, ALICE, LOCK_EX);
	ck_assert_int_eq(c->err, ESTALE);
	c = start_flock(f, ALICE, LOCK_UN); /* no request is needed */
	ck_assert_int_eq(c->err, 0);
	ck_assert_uint_eq(n_sent, 1);
	(void)start_write(f, BOB);
	(void)expect_sent(1, FS_OP_WRITE);
	(void)start_write(other, BOB);
	(void)expect_sent(2, FS_OP_WRITE);
}
END_TEST

START_TEST(test_a_waiting_lock_request_is_repeated_in_the_next_session)
{
	struct file *f = open_file(), *g;
	struct call *c, *d;

	c = start_flock(f, ALICE, LOCK_EX);
	ck_assert_uint_gt(sent[0].timeout_ms, 1000ull * 3600 * 24);
	locks_lose_all(&m);
	answer(0, RFS_ESESSION, 0);
	ck_assert_int_eq(c->err, 1);
	(void)expect_sent(1, FS_OP_LOCK);
	answer(1, 0, 70);
	ck_assert_int_eq(c->err, 0);
	/* BOB has a lock on the file, and requests another one. When the session ends, BOB loses
	 * the first lock. So the mount does not repeat the request: it fails with ESTALE. */
	g = open_file();
	c = start_range(g, BOB, F_RDLCK, false);
	answer(2, 0, 71);
	d = start_range(g, BOB, F_WRLCK, true);
	locks_lose_all(&m);
	answer(3, RFS_ESESSION, 0);
	ck_assert_int_eq(d->err, ESTALE);
	ck_assert_uint_eq(n_sent, 4);
}
END_TEST

/* ---- unlocking ---- */

START_TEST(test_close_unlocks_the_ranges_of_the_process_before_it_returns)
{
	struct file *f = open_file();
	const struct fs_op *op;
	struct call *c;

	c = start_range(f, ALICE, F_WRLCK, false);
	answer(0, 0, 60);
	c = start_close(f, BOB);
	ck_assert_int_eq(c->err, 0);
	ck_assert_uint_eq(n_sent, 1);
	c = start_close(f, ALICE);
	ck_assert_int_eq(c->err, 1);
	op = expect_sent(1, FS_OP_UNLOCK);
	ck_assert(op->lock_owner == ALICE && op->lock.offset == 0 && op->lock.size == 0);
	answer(1, 0, 0);
	ck_assert_int_eq(c->err, 0);
	c = start_close(f, ALICE);
	ck_assert_int_eq(c->err, 0);
	ck_assert_uint_eq(n_sent, 2);
}
END_TEST

START_TEST(test_release_unlocks_the_whole_file)
{
	struct file *f = locked_file();

	file_release(&m, f);
	ck_assert_uint_eq(expect_sent(1, FS_OP_UNLOCK)->lock_owner, ALICE);
	ck_assert_uint_gt(sent[1].timeout_ms, 1000ull * 3600 * 24); /* no deadline */
}
END_TEST

START_TEST(test_an_unanswered_unlock_is_repeated)
{
	struct file *f = open_file();
	struct call *c;

	c = start_range(f, ALICE, F_WRLCK, false);
	answer(0, 0, 60);
	c = start_close(f, ALICE);
	answer(1, RFS_EUNKNOWN, 0);
	ck_assert_int_eq(c->err, 0);
	(void)expect_sent(2, FS_OP_UNLOCK);
	ck_assert_uint_gt(sent[2].timeout_ms, 1000ull * 3600 * 24);
}
END_TEST

START_TEST(test_a_lock_that_may_be_held_is_unlocked_at_close)
{
	struct file *f = open_file();
	struct call *c;

	c = start_range(f, ALICE, F_WRLCK, false);
	answer(0, RFS_EUNKNOWN, 0);
	ck_assert_int_eq(c->err, ETIMEDOUT);
	c = start_write(f, ALICE);
	(void)expect_sent(1, FS_OP_WRITE);
	c = start_close(f, ALICE);
	(void)expect_sent(2, FS_OP_UNLOCK);
}
END_TEST

START_TEST(test_a_file_stays_usable_if_the_session_ends_during_an_unlock)
{
	struct file *f = locked_file();
	struct call *c = start_flock(f, ALICE, LOCK_UN);

	locks_lose_all(&m);
	answer(1, RFS_ESESSION, 0);
	ck_assert_int_eq(c->err, 0);
	(void)start_write(f, ALICE);
	(void)expect_sent(2, FS_OP_WRITE);
}
END_TEST

/* One thread locks a file while another one unlocks it. The two replies can arrive in any order. */
START_TEST(test_the_later_of_a_lock_and_an_unlock_decides_what_is_held)
{
	struct file *f = open_file();

	(void)start_range(f, ALICE, F_WRLCK, false);
	answer(0, 0, 50);
	(void)start_range(f, ALICE, F_UNLCK, false); /* sent[1], at index 1001 */
	(void)start_range(f, ALICE, F_WRLCK, false);
	if (_i < 2) {
		answer(2, 0, _i == 0 ? 2000 : 900);
		answer(1, 0, 0);
	} else {
		answer(1, 0, 0);
		answer(2, 0, _i == 2 ? 2000 : 900);
	}
	ck_assert_int_eq(held_lock_find(f->inode, ALICE, true) != NULL, _i % 2 == 0);
}
END_TEST

static struct call *start_test(struct file *f, uint64_t owner)
{
	struct fuse_file_info fi = info_of(f, owner);
	struct flock ask = {.l_type = F_WRLCK};
	struct call *c = new_call();

	op_getlk(req_of(c), INO, &fi, &ask);
	return c;
}

START_TEST(test_a_lock_request_waits_for_the_unlock_of_a_closed_descriptor)
{
	struct file *f = locked_file(), *other = open_file();
	struct call *test, *lock;

	file_release(&m, f);
	(void)expect_sent(1, FS_OP_UNLOCK);
	test = start_test(other, BOB);
	lock = start_flock(other, BOB, LOCK_EX | LOCK_NB);
	ck_assert_uint_eq(n_sent, 2);
	answer(1, 0, 0);
	ck_assert_uint_eq(n_sent, 4);
	ck_assert_int_eq(sent[2].op.kind, FS_OP_LOCK_TEST);
	ck_assert_int_eq(sent[3].op.kind, FS_OP_LOCK);
	answer(2, 0, 0);
	answer(3, 0, 70);
	ck_assert(test->err == 0 && lock->err == 0);
	/* closing a descriptor does not delay the answer to an F_GETLK request that began
	 * earlier */
	test = start_test(other, BOB);
	(void)expect_sent(4, FS_OP_LOCK_TEST);
	file_release(&m, other);
	answer(4, 0, 0);
	ck_assert_int_eq(test->err, 0);
}
END_TEST

START_TEST(test_waiting_for_an_unlock_ends_with_the_timeout)
{
	struct file *f = locked_file(), *other = open_file();
	struct call *c;

	options.timeout_ms = 30;
	file_release(&m, f);
	c = start_flock(other, BOB, LOCK_EX | LOCK_NB);
	while (c->err == 1)
		run_timer(&m, MOUNT_TIMER_REQUESTS);
	options.timeout_ms = 10000;
	ck_assert_int_eq(c->err, EROFS);
	ck_assert_uint_eq(n_sent, 2);
}
END_TEST

/* ---- the order after a truncation ---- */

static struct file *open_truncating(uint64_t ino, pid_t pid)
{
	struct file *f = file_new(&m, ino, O_WRONLY | O_TRUNC, pid);

	truncation_begin(&m, f, &(struct fs_attr){.version = 7, .size = 5});
	truncation_order_watch(&m);
	return f;
}

START_TEST(test_an_unlock_follows_the_truncation_of_another_file)
{
	const bool is_opener = _i == 0;
	struct file *locked = locked_file();
	struct call *unlock;

	(void)open_truncating(INO + 1, is_opener ? PID : PID + 1);
	unlock = start_flock(locked, ALICE, LOCK_UN);
	if (!is_opener)
		run_truncation_timer_until_sent();
	ck_assert_uint_eq(expect_sent(1, FS_OP_SETATTR)->ino, INO + 1);
	ck_assert_int_eq(unlock->err, 1);
	answer(1, 0, 0);
	(void)expect_sent(2, FS_OP_UNLOCK);
	answer(2, 0, 0);
	ck_assert_int_eq(unlock->err, 0);
}
END_TEST

START_TEST(test_the_first_writes_of_two_files_do_not_wait_for_each_other)
{
	struct file *a = open_truncating(INO, PID), *b = open_truncating(INO + 1, PID + 1);

	(void)start_write(a, ALICE);
	ck_assert_uint_eq(n_sent, 0);
	context.pid = b->pid;
	(void)start_write(b, BOB);
	ck_assert_uint_eq(n_sent, 2);
	for (size_t i = 0; i < n_sent; i++)
		ck_assert(sent[i].op.kind == FS_OP_WRITE && sent[i].op.emptying.flags != 0);
}
END_TEST

/* ---- waiting ---- */

START_TEST(test_any_signal_ends_the_wait_for_a_lock)
{
	struct file *f = open_file();
	struct call *c;

	c = start_range(f, ALICE, F_WRLCK, true);
	on_interrupt(req_of(c), on_interrupt_data);
	ck_assert(sent[0].interrupted);
	/* only the nodes know whether the interrupted request still got the lock, so fcntl(2) waits
	 * for their answer */
	ck_assert_int_eq(c->err, 1);
	answer(0, -EINTR, 0);
	ck_assert_int_eq(c->err, EINTR);
	c = start_range(f, ALICE, F_WRLCK, true);
	on_interrupt(req_of(c), on_interrupt_data);
	while (c->err == 1) /* if the nodes do not answer, fcntl(2) ends after a time limit */
		run_timer(&m, MOUNT_TIMER_REQUESTS);
	ck_assert_int_eq(c->err, EINTR);
	ck_assert(sent[1].abandoned);
}
END_TEST

START_TEST(test_getlk_reports_the_conflicting_lock)
{
	struct fs_lock l = {.session = 100, .offset = 3, .size = 0, .pid = 42};
	struct fuse_file_info fi = info_of(open_file(), ALICE);
	struct flock ask = {.l_type = F_WRLCK};
	struct fs_result res = {0};
	struct call *c;
	struct buf b = {0};

	for (unsigned round = 0; round < 2; round++) {
		/* In the second round, the lock belongs to another mount. Its process may run on
		 * another host, so F_GETLK must return 0 instead of the process id. */
		l.session += round;
		buf_clear(&b);
		fs_lock_put(&b, &l);
		res.data = b.data;
		res.data_len = (uint32_t)b.len;
		c = new_call();
		op_getlk(req_of(c), INO, &fi, &ask);
		sent[round].cb(sent[round].ctx, &res);
		sent[round].used = false;
		ck_assert_int_eq(c->err, 0);
		ck_assert_int_eq(c->lock.type, F_WRLCK);
		ck_assert_uint_eq(c->lock.start, 3);
		ck_assert_uint_eq(c->lock.end, INT64_MAX);
		ck_assert_int_eq(c->lock.pid, round == 0 ? 42 : 0);
	}
	c = new_call();
	op_getlk(req_of(c), INO, &fi, &ask);
	answer(2, 0, 0);
	ck_assert_int_eq(c->lock.type, F_UNLCK);
	buf_free(&b);
}
END_TEST

/* An optimistic lock would not keep writers away until the mount has upgraded it. */
START_TEST(test_the_cluster_grants_a_shared_lock_if_the_outage_ends_during_the_request)
{
	struct call *c;

	has_cached_attributes = false;
	m.stale = true;
	c = start_range(open_file(), ALICE, F_RDLCK, false);
	m.stale = false;
	(void)expect_sent(0, FS_OP_LOCK_TEST);
	answer(0, 0, 0);
	(void)expect_sent(1, FS_OP_GETATTR);
	answer(1, 0, 0);
	ck_assert_int_eq(c->err, 1);
	ck_assert_uint_eq(expect_sent(2, FS_OP_LOCK)->flags, FS_F_LOCK_BYTES | FS_F_LOCK_SHARED);
	answer(2, 0, 50);
	ck_assert_int_eq(c->err, 0);
}
END_TEST

/* Rule K7 of docs/internals/leases.md. */
START_TEST(test_a_shared_lock_whose_claim_was_refused_is_lost)
{
	struct file *f = open_file();
	struct fuse_file_info fi = info_of(f, ALICE);
	const struct fs_result res = {
	        .has_attr = true,
	        .attr = {.ino = INO, .mode = S_IFREG, .nlink = 1, .version = 51}};
	struct call *reading = new_call();

	(void)start_range(f, ALICE, F_RDLCK, false);
	answer(0, 0, 50);
	lock_on_unclaimed(&m, &(struct fs_op){FS_OP_LOCK, FS_F_LOCK_BYTES, INO, .lock_owner = ALICE});
	answer(1, 0, 0);
	op_read(req_of(reading), INO, 1, 0, &fi);
	(void)expect_sent(2, FS_OP_READ);
	sent[2].used = false;
	sent[2].cb(sent[2].ctx, &res);
	ck_assert_int_eq(reading->err, ESTALE);
	ck_assert_int_eq(start_range(f, ALICE, F_WRLCK, false)->err, EAGAIN);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse locks");
	TCase *tc = tcase_create("locks");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_after_a_break_the_changes_of_the_holder_fail_and_the_others_are_repeated);
	tcase_add_loop_test(tc, test_a_break_fences_only_the_locks_that_are_older, 0, 2);
	tcase_add_loop_test(tc, test_the_conversion_of_a_broken_lock_fails, 0, 2);
	tcase_add_loop_test(tc, test_a_hidden_caller_is_fenced_only_by_a_hidden_holder, 0, 2);
	tcase_add_test(tc, test_a_lost_lock_of_pid_1_does_not_fence_its_descendants);
	tcase_add_test(tc, test_a_child_of_a_lost_lock_does_not_use_the_lock_of_the_next_holder);
	tcase_add_loop_test(tc, test_a_closed_lock_ends_after_the_truncation_that_began_under_it, 0, 2);
	tcase_add_test(tc, test_a_write_under_a_lost_lock_does_not_send_the_truncation_of_another_process);
	tcase_add_loop_test(tc, test_a_truncation_of_the_holder_stays_refused_after_it_has_closed_the_lost_lock, 0, 2);
	tcase_add_test(tc, test_a_flock_that_is_being_upgraded_cannot_be_lost);
	tcase_add_test(tc, test_a_failed_conversion_drops_the_lock);
	tcase_add_test(tc, test_a_handle_that_lost_its_lock_changes_nothing_until_it_unlocks);
	tcase_add_test(tc, test_a_waiting_lock_request_is_repeated_in_the_next_session);
	tcase_add_test(tc, test_close_unlocks_the_ranges_of_the_process_before_it_returns);
	tcase_add_test(tc, test_release_unlocks_the_whole_file);
	tcase_add_test(tc, test_an_unanswered_unlock_is_repeated);
	tcase_add_test(tc, test_a_lock_that_may_be_held_is_unlocked_at_close);
	tcase_add_test(tc, test_a_file_stays_usable_if_the_session_ends_during_an_unlock);
	tcase_add_loop_test(tc, test_the_later_of_a_lock_and_an_unlock_decides_what_is_held, 0, 4);
	tcase_add_test(tc, test_a_lock_request_waits_for_the_unlock_of_a_closed_descriptor);
	tcase_add_test(tc, test_waiting_for_an_unlock_ends_with_the_timeout);
	tcase_add_loop_test(tc, test_an_unlock_follows_the_truncation_of_another_file, 0, 2);
	tcase_add_test(tc, test_the_first_writes_of_two_files_do_not_wait_for_each_other);
	tcase_add_test(tc, test_any_signal_ends_the_wait_for_a_lock);
	tcase_add_test(tc, test_getlk_reports_the_conflicting_lock);
	tcase_add_test(tc, test_the_cluster_grants_a_shared_lock_if_the_outage_ends_during_the_request);
	tcase_add_test(tc, test_a_shared_lock_whose_claim_was_refused_is_lost);
	suite_add_tcase(s, tc);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
