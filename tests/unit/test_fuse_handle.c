/* Tests open files in a mount: truncations that wait for the first write, fsync, and the names of
 * inodes. The kernel and the cluster are replaced: the test starts requests itself, and decides
 * when each one gets its reply. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include "fuse_client.h"
#include "fuse_shell.h"
#include "../../fuse/core/open_files/handle.h"
#include "../../fuse/core/ops/ops.h"
#include "../../fuse/core/requests/request.h"
#include "../../fuse/core/locks/truncation.h"
#include "../../fuse/core/locks/truncation_order.h"
#include "../../fuse/core/open_files/writing.h"
#include "../../src/base/mem.h"
#include "../../src/model/writers.h"

#define INO  12u
#define SENT 16

#define EMPTIES_AND_OVERWRITES (FS_EMPTY_OLD_BYTES | FS_EMPTY_OVERWRITES)

static struct mount m;
static struct mount_options options = {.timeout_ms = 10000};

/* ---- the client ---- */

struct client_req {
	struct fs_op op;
	client_cb cb;
	void *ctx;
	bool used;
	uint64_t closed_index; /* of the first file in a WRITERS_REPORT */
};

static struct client_req sent[SENT];
static size_t n_sent;
static uint64_t answered_version;

struct client_req *client_submit(struct client *, const struct fs_op *op, uint64_t timeout_ms,
                                 client_cb cb, void *ctx)
{
	struct client_req *r = &sent[n_sent++];

	ck_assert_uint_le(n_sent, SENT);
	ck_assert_uint_gt(timeout_ms, 0);
	*r = (struct client_req){.op = *op, .cb = cb, .ctx = ctx, .used = true};
	if (writers_is_message(op) && op->linger.inos_len > 1)
		r->closed_index = get_le64((const uint8_t *)op->linger.inos + 9);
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

void client_interrupt_lock(struct client_req *)
{
}

void client_abandon_lock(struct client_req *r)
{
	client_cancel(r);
}

void client_get_info(const struct client *, struct client_info *info)
{
	*info = (struct client_info){0};
}

static void answer(size_t i, int code)
{
	const struct fs_result res = {.err = code,
	                              .has_attr = true,
	                              .attr.version = answered_version,
	                              .index = answered_version};

	ck_assert(i < n_sent && sent[i].used);
	sent[i].used = false;
	sent[i].cb(sent[i].ctx, &res);
}

static void expect_sent(size_t i, enum fs_op_kind kind, uint32_t flags)
{
	ck_assert_uint_lt(i, n_sent);
	ck_assert_str_eq(fs_op_name(sent[i].op.kind), fs_op_name(kind));
	flags |= fs_op_row(kind)->flags & FS_F_NAMED;
	ck_assert_uint_eq(sent[i].op.flags, flags);
}

/* Expect a WRITE that carries this part of an O_TRUNC (enum fs_emptying_flag). */
static void expect_write(size_t i, uint32_t emptying)
{
	expect_sent(i, FS_OP_WRITE, 0);
	ck_assert_uint_eq(sent[i].op.emptying.flags, emptying);
}

/* ---- the kernel ---- */

/* ended[mark]: the result of the request that was started with this mark; 1: it has no result
 * yet */
static int ended[SENT];

static void on_done(struct request *r, const struct fs_result *res)
{
	ended[r->args.size] = res->err;
}

static void start(struct file *f, size_t mark, const struct fs_op *op, bool fsync)
{
	const struct request_args a = {.kind = fsync ? REQUEST_FSYNC : REQUEST_ORDINARY,
	                               .op = *op,
	                               .done = on_done,
	                               .handles_errors = true,
	                               .file = f,
	                               .ino = INO,
	                               .size = mark};

	ended[mark] = 1;
	request_start(&m, NULL, &a);
}

static void start_write_at(struct file *f, size_t mark, uint64_t offset)
{
	start(f, mark,
	      &(struct fs_op){.kind = FS_OP_WRITE,
	                      .ino = INO,
	                      .write = {.offset = offset, .data = "x", .data_len = 1}},
	      false);
}

static void start_write(struct file *f, size_t mark)
{
	start_write_at(f, mark, 0);
}

static void start_read(struct file *f, size_t mark)
{
	start(f, mark, &(struct fs_op){.kind = FS_OP_READ, .ino = INO, .range = {.size = 10}},
	      false);
}

static void start_flush(struct file *f, size_t mark)
{
	start(f, mark, &(struct fs_op){.kind = FS_OP_NONE}, false);
}

static void start_fsync(struct file *f, size_t mark)
{
	start(f, mark, &(struct fs_op){.kind = FS_OP_NONE}, true);
}

static struct file *open_truncating(void)
{
	struct file *f = file_new(&m, INO, O_WRONLY | O_TRUNC, 100);

	truncation_begin(&m, f, &(struct fs_attr){.version = 7, .size = 5});
	return f;
}

static struct file *open_plain(void)
{
	return file_new(&m, INO, O_RDWR, 200);
}

static void setup(void)
{
	m = (struct mount){.magic = MOUNT_MAGIC, .options = &options, .shell = &test_shell};
	n_sent = 0;
	answered_version = 8;
	cluster_protocol = FS_VERSION_MAX;
}

static void teardown(void)
{
	requests_abandon(&m);
	files_drop_all(&m);
	inode_table_free(&m.inodes);
	ck_assert_ptr_null(m.inodes.by_ino);
}

/* ---- truncations ---- */

START_TEST(test_the_first_write_carries_the_truncation_and_the_second_does_not)
{
	struct file *f = open_truncating();

	start_write(f, 0);
	expect_write(0, EMPTIES_AND_OVERWRITES);
	ck_assert(sent[0].op.emptying.version == 7 && sent[0].op.emptying.size == 5);
	answer(0, 0);
	start_write(f, 1);
	expect_write(1, 0);
	answer(1, 0);
	ck_assert(ended[0] == 0 && ended[1] == 0);
}
END_TEST

START_TEST(test_a_write_that_races_the_first_one_waits_for_its_answer)
{
	struct file *f = open_truncating();

	start_write(f, 0);
	start_write(f, 1);
	ck_assert_uint_eq(n_sent, 1);
	answer(0, 0);
	expect_write(1, 0);
	ck_assert_mem_eq(sent[1].op.write.data, "x", 1);
	answer(1, 0);
	ck_assert_int_eq(ended[1], 0);
}
END_TEST

START_TEST(test_a_failed_first_write_leaves_the_truncation_to_the_next)
{
	struct file *f = open_truncating();

	start_write(f, 0);
	start_write(f, 1);
	answer(0, -ENOSPC);
	ck_assert_int_eq(ended[0], -ENOSPC);
	expect_write(1, EMPTIES_AND_OVERWRITES);
	answer(1, 0);
	ck_assert_int_eq(ended[1], 0);
}
END_TEST

START_TEST(test_a_read_through_the_handle_truncates_first)
{
	struct file *f = open_truncating();

	start_read(f, 0);
	expect_sent(0, FS_OP_SETATTR, FS_F_DEFERRED);
	ck_assert(sent[0].op.version == 7 && sent[0].op.attr.size == 5);
	answer(0, 0);
	expect_sent(1, FS_OP_READ, 0);
	answer(1, 0);
	ck_assert_int_eq(ended[0], 0);
}
END_TEST

START_TEST(test_a_truncation_that_is_sent_alone_names_the_user_who_opened_the_file)
{
	open_truncating()->uid = 1000;
	start_write(open_plain(), 0);
	expect_sent(0, FS_OP_SETATTR, FS_F_DEFERRED | FS_F_KILL_SUID);
	ck_assert_uint_eq(reported_uid, 1000);
}
END_TEST

START_TEST(test_a_read_through_another_handle_waits_for_the_first_write)
{
	struct file *f = open_truncating();

	start_read(open_plain(), 0);
	ck_assert_uint_eq(n_sent, 0);
	start_write(f, 1);
	expect_write(0, EMPTIES_AND_OVERWRITES);
	ck_assert_uint_eq(n_sent, 1);
	answer(0, 0);
	expect_sent(1, FS_OP_READ, 0);
}
END_TEST

START_TEST(test_the_timer_sends_a_truncation_that_no_write_has_carried)
{
	const uint64_t opened_ms = shell_ms;
	struct file *f = open_truncating();

	truncation_order_watch(&m);
	start_read(open_plain(), 0);
	while (n_sent == 0)
		run_timer(&m, MOUNT_TIMER_TRUNCATIONS);
	ck_assert_uint_lt(shell_ms - opened_ms, 500);
	expect_sent(0, FS_OP_SETATTR, FS_F_DEFERRED);
	answer(0, 0);
	expect_sent(1, FS_OP_READ, 0);
	start_write(f, 1);
	expect_write(2, FS_EMPTY_OVERWRITES);
}
END_TEST

START_TEST(test_a_write_through_another_handle_comes_after_the_truncation)
{
	struct file *other;

	(void)open_truncating();
	other = open_plain();
	start_write(other, 0);
	expect_sent(0, FS_OP_SETATTR, FS_F_DEFERRED);
	ck_assert(sent[0].op.version == 7 && sent[0].op.attr.size == 5);
	answer(0, 0);
	expect_write(1, 0);
	ck_assert_uint_eq(sent[1].op.write.data_len, 1);
}
END_TEST

START_TEST(test_two_truncating_handles_write_one_after_the_other_with_an_overwrite_each)
{
	struct file *a = open_truncating(), *b = open_truncating();

	start_write(a, 0);
	start_write(b, 1);
	expect_write(0, EMPTIES_AND_OVERWRITES);
	ck_assert_uint_eq(n_sent, 1);
	answer(0, 0);
	expect_write(1, FS_EMPTY_OVERWRITES);
	ck_assert(sent[1].op.emptying.version == 7 && sent[1].op.write.data_len == 1);
}
END_TEST

START_TEST(test_only_the_first_of_the_writers_of_parts_empties_the_file)
{
	struct file *a = open_truncating(), *b = open_truncating();

	start_write_at(a, 0, 100);
	expect_write(0, FS_EMPTY_OLD_BYTES);
	answer(0, 0);
	start_write_at(b, 1, 200);
	expect_write(1, 0);
}
END_TEST

START_TEST(test_the_first_write_to_a_created_file_is_an_overwrite)
{
	struct file *f = file_new(&m, INO, O_WRONLY | O_TRUNC, 100);

	truncation_begin_created(f, &(struct fs_attr){.version = 7});
	ck_assert(!truncation_is_pending(f->inode));
	start_write(f, 0);
	expect_write(0, FS_EMPTY_OVERWRITES);
}
END_TEST

START_TEST(test_in_protocol_9_a_superseded_truncation_is_sent_only_with_a_first_write)
{
	struct file *a = open_truncating(), *b = open_truncating(), *c = open_truncating(),
	            *d = file_new(&m, INO, O_WRONLY, 100);

	cluster_protocol = FS_VERSION_1_3;
	start_write(b, 0);
	answer(0, 0);
	ck_assert(!truncation_is_pending(a->inode));
	start_flush(a, 1);
	ck_assert_int_eq(ended[1], 0);
	/* `c` was opened with O_TRUNC before this write through `d`. So the first write through `c`
	 * must not truncate the file any more. In later protocol versions, the nodes decide that. */
	start_write(d, 2);
	expect_write(1, 0);
	answer(1, 0);
	start_write(c, 3);
	expect_write(2, 0);
	answer(2, 0);
	a = open_truncating();
	b = open_truncating();
	start_write(a, 4);
	answer(3, 0);
	file_release(&m, b);
	ck_assert_uint_eq(n_sent, 4);
}
END_TEST

START_TEST(test_a_truncation_does_not_overtake_a_file_that_was_opened_after_it)
{
	struct file *early = open_truncating(), *late;

	start_write(early, 0);
	late = open_truncating();
	answered_version = late->truncation.version;
	answer(0, 0);
	start_flush(late, 1);
	expect_sent(1, FS_OP_SETATTR, FS_F_DEFERRED);
}
END_TEST

START_TEST(test_a_close_without_a_write_truncates_and_waits)
{
	struct file *f = open_truncating();

	start_flush(f, 0);
	expect_sent(0, FS_OP_SETATTR, FS_F_DEFERRED);
	ck_assert_int_eq(ended[0], 1);
	answer(0, 0);
	ck_assert_int_eq(ended[0], 0);
	start_flush(f, 1);
	ck_assert_int_eq(ended[1], 0);
	ck_assert_uint_eq(n_sent, 1);
}
END_TEST

START_TEST(test_requests_that_wait_for_a_truncation_fail_with_it)
{
	struct file *f = open_truncating();

	start_flush(f, 0);
	start_read(f, 1);
	answer(0, -EIO);
	ck_assert(ended[0] == -EIO && ended[1] == -EIO);
	ck_assert_uint_eq(n_sent, 1);
	ck_assert_int_eq(f->truncation.state, TRUNCATION_FAILED);
}
END_TEST

START_TEST(test_nothing_but_a_change_sends_a_truncation_that_has_failed)
{
	struct file *f = open_truncating();

	start_write(f, 0);
	answer(0, -EDQUOT);
	start_fsync(f, 1);
	start_flush(f, 2);
	start_write(open_plain(), 3);
	expect_write(1, 0);
	answer(1, 0);
	file_release(&m, f);
	ck_assert_uint_eq(n_sent, 2);
}
END_TEST

START_TEST(test_a_lost_lock_of_a_truncation_does_not_fail_the_write_of_another_file)
{
	struct file *f = open_truncating();

	start_write(open_plain(), 0);
	answer(0, -ESTALE);
	expect_write(1, 0);
	ck_assert_int_eq(f->truncation.state, TRUNCATION_FAILED);
}
END_TEST

START_TEST(test_releasing_a_file_without_close_sends_its_truncation)
{
	file_release(&m, open_truncating());
	expect_sent(0, FS_OP_SETATTR, FS_F_DEFERRED);
	answer(0, 0);
}
END_TEST

START_TEST(test_a_file_can_be_released_during_its_truncation)
{
	struct file *f = open_truncating();

	start_flush(f, 0);
	file_release(&m, f);
	answer(0, -EIO);
	ck_assert_int_eq(ended[0], -EIO);
	ck_assert_ptr_null(m.inodes.by_ino);
}
END_TEST

START_TEST(test_the_size_is_0_until_the_truncation_has_ended)
{
	struct fs_attr pending = {.ino = INO, .size = 5, .blocks = 1}, ended_attr = pending;
	struct file *f = open_truncating();

	truncation_show(&m, &pending);
	ck_assert(pending.size == 0 && pending.blocks == 0);
	start_write(f, 0);
	ck_assert(truncation_is_pending(f->inode));
	answer(0, 0);
	truncation_show(&m, &ended_attr);
	ck_assert_uint_eq(ended_attr.size, 5);
}
END_TEST

START_TEST(test_a_truncation_alone_keeps_the_mtime_that_was_shown)
{
	struct fs_attr shown = {.ino = INO};
	struct file *f = open_truncating();

	truncation_show(&m, &shown);
	ck_assert_int_eq(shown.mtime_ns, (int64_t)date_ns(&m));
	shell_ms++;
	start_flush(f, 0);
	ck_assert_int_eq(sent[0].op.emptying.mtime_ns, shown.mtime_ns);
}
END_TEST

START_TEST(test_in_protocol_9_each_overlapping_overwrite_has_the_old_flag)
{
	struct file *a = open_truncating(), *b = open_truncating();

	cluster_protocol = FS_VERSION_1_3;
	start_write(a, 0);
	start_write(b, 1);
	for (size_t i = 0; i < 2; i++) {
		ck_assert_uint_eq(n_sent, i + 1);
		expect_sent(i, FS_OP_WRITE, FS_F_TRUNC);
		ck_assert_uint_eq(fs_op_version(&sent[i].op), FS_VERSION_1_3);
		answer(i, 0);
	}
	start_write(b, 2);
	expect_write(2, 0);
}
END_TEST

START_TEST(test_in_protocol_9_only_an_overwrite_carries_the_truncation)
{
	struct file *f = open_truncating();

	cluster_protocol = FS_VERSION_1_3;
	truncation_show(&m, &(struct fs_attr){.ino = INO});
	start_write_at(f, 0, 100);
	expect_sent(0, FS_OP_SETATTR, FS_F_DEFERRED);
	answer(0, 0);
	expect_write(1, 0);
	ck_assert_uint_eq(fs_op_version(&sent[0].op), FS_VERSION_1_3);
	ck_assert_uint_eq(fs_op_version(&sent[1].op), FS_VERSION_1_3);
}
END_TEST

START_TEST(test_in_protocol_9_any_write_carries_a_truncation_that_has_failed)
{
	struct file *f = open_truncating();

	cluster_protocol = FS_VERSION_1_3;
	start_write(f, 0);
	answer(0, -ENOSPC);
	start_write_at(f, 1, 100);
	expect_sent(1, FS_OP_WRITE, FS_F_TRUNC);
}
END_TEST

/* ---- fsync ---- */

START_TEST(test_an_fsync_waits_only_for_earlier_changes)
{
	struct file *f = open_plain();

	start_write(f, 0);
	start_write(f, 1);
	start_fsync(f, 2);
	start_write(f, 3);
	answer(1, 0);
	answer(2, 0);
	ck_assert_int_eq(ended[2], 1);
	answer(0, 0);
	ck_assert_int_eq(ended[2], 0);
}
END_TEST

START_TEST(test_an_fsync_with_nothing_under_way_ends_at_once)
{
	start_fsync(open_plain(), 0);
	ck_assert_int_eq(ended[0], 0);
	ck_assert_uint_eq(n_sent, 0);
}
END_TEST

START_TEST(test_an_fsync_sends_the_truncation)
{
	struct file *f = open_truncating();

	start_fsync(f, 0);
	expect_sent(0, FS_OP_SETATTR, FS_F_DEFERRED);
	ck_assert_int_eq(ended[0], 1);
	answer(0, 0);
	ck_assert_int_eq(ended[0], 0);
}
END_TEST

START_TEST(test_an_fsync_waits_for_its_truncation_when_a_change_before_it_has_ended)
{
	struct file *f, *other = open_plain();

	start(other, 0, &(struct fs_op){.kind = FS_OP_SETATTR, .ino = INO}, false);
	f = open_truncating();
	start_fsync(f, 1);
	expect_sent(1, FS_OP_SETATTR, FS_F_DEFERRED);
	answer(0, 0);
	ck_assert_int_eq(ended[1], 1);
	answer(1, 0);
	ck_assert_int_eq(ended[1], 0);
}
END_TEST

/* ---- known inodes ---- */

static void found(uint64_t ino, uint64_t parent, struct fs_str name)
{
	inode_add_name(&m.inodes, &(const struct fs_attr){.ino = ino, .mode = S_IFREG}, parent,
	               name);
}

START_TEST(test_the_last_handle_of_an_unlinked_inode_releases_it)
{
	struct file *a = open_plain(), *b = open_plain();

	a->inode->kept = true;
	file_release(&m, a);
	ck_assert_uint_eq(n_sent, 0);
	file_release(&m, b);
	expect_sent(0, FS_OP_RELEASE, 0);
	ck_assert_uint_eq(sent[0].op.ino, INO);
}
END_TEST

START_TEST(test_an_inode_is_found_by_each_of_its_names_while_it_is_open)
{
	struct file *f;

	found(INO, 1, FS_STR("a"));
	found(INO, 2, FS_STR("b"));
	ck_assert_ptr_null(inode_find_open(&m.inodes, 1, FS_STR("a")));
	f = open_plain();
	ck_assert_ptr_eq(inode_find_open(&m.inodes, 1, FS_STR("a")), f->inode);
	ck_assert_ptr_eq(inode_find_open(&m.inodes, 2, FS_STR("b")), f->inode);
	ck_assert_ptr_null(inode_find_open(&m.inodes, 2, FS_STR("a")));
	inode_remove_name(&m.inodes, 1, FS_STR("a"));
	ck_assert_ptr_null(inode_find_open(&m.inodes, 1, FS_STR("a")));
}
END_TEST

START_TEST(test_a_name_belongs_to_the_inode_that_it_was_found_for_last)
{
	(void)open_plain();
	found(INO, 1, FS_STR("a"));
	found(13, 1, FS_STR("a"));
	ck_assert_ptr_null(inode_find_open(&m.inodes, 1, FS_STR("a")));
}
END_TEST

START_TEST(test_a_million_names_cost_no_more_than_the_latest_of_them)
{
	char name[FS_NAME_BYTES_MAX + 1];

	(void)open_plain();
	found(INO, 2, FS_STR("old"));
	for (unsigned i = 0; i < 3 * INODE_NAMES_MAX; i++) {
		(void)snprintf(name, sizeof(name), "n%u", i);
		found(100 + i, 1, fs_str_of(name));
		/* this name is looked up again and again, so the table of names must keep it */
		if (i % 100 == 0)
			found(INO, 2, FS_STR("often"));
	}
	ck_assert_ptr_null(inode_find_open(&m.inodes, 2, FS_STR("old")));
	ck_assert_ptr_nonnull(inode_find_open(&m.inodes, 2, FS_STR("often")));
	ck_assert_str_eq(inode_latest_name(&m.inodes, INO)->name, "often");
	ck_assert_ptr_null(inode_latest_name(&m.inodes, 100));
}
END_TEST

/* Run the timer, and answer the report that it sends. */
static void expect_report(uint64_t after_ms, uint64_t seen, size_t n_files, uint64_t closed_index)
{
	const uint64_t before_ms = shell_ms;
	const struct client_req *report = &sent[n_sent];

	run_timer(&m, MOUNT_TIMER_WRITING);
	ck_assert(report->used && writers_is_message(&report->op));
	ck_assert_uint_eq(shell_ms - before_ms, after_ms);
	ck_assert_uint_eq(report->op.linger.seen, seen);
	ck_assert_uint_eq(report->op.linger.inos_len / WRITERS_PAIR_BYTES, n_files);
	ck_assert_uint_eq(report->closed_index, closed_index);
	answer(n_sent - 1, 0);
}

START_TEST(test_a_file_is_reported_until_its_last_writer_has_closed_it)
{
	struct file *first = open_plain(), *second;

	writing_note_open(&m, first);
	writing_note_open(&m, file_new(&m, INO, O_RDONLY, 300));
	expect_report(0, 0, 1, 0);
	start_write(first, 0);
	answer(n_sent - 1, 0);
	expect_report(20, answered_version, 1, 0);
	second = open_plain();
	writing_note_open(&m, second);
	expect_report(1000, answered_version, 1, 0);
	file_release(&m, first);
	expect_report(20, answered_version, 1, answered_version);
	file_release(&m, second);
	expect_report(20, answered_version, 0, 0);
	ck_assert(!m.timer_is_set[MOUNT_TIMER_WRITING]);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_handle");
	TCase *t = tcase_create("handle");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_the_first_write_carries_the_truncation_and_the_second_does_not);
	tcase_add_test(t, test_a_write_that_races_the_first_one_waits_for_its_answer);
	tcase_add_test(t, test_a_failed_first_write_leaves_the_truncation_to_the_next);
	tcase_add_test(t, test_a_read_through_the_handle_truncates_first);
	tcase_add_test(t, test_a_truncation_that_is_sent_alone_names_the_user_who_opened_the_file);
	tcase_add_test(t, test_a_read_through_another_handle_waits_for_the_first_write);
	tcase_add_test(t, test_the_timer_sends_a_truncation_that_no_write_has_carried);
	tcase_add_test(t, test_a_write_through_another_handle_comes_after_the_truncation);
	tcase_add_test(
	        t, test_two_truncating_handles_write_one_after_the_other_with_an_overwrite_each);
	tcase_add_test(t, test_only_the_first_of_the_writers_of_parts_empties_the_file);
	tcase_add_test(t, test_the_first_write_to_a_created_file_is_an_overwrite);
	tcase_add_test(t, test_in_protocol_9_a_superseded_truncation_is_sent_only_with_a_first_write);
	tcase_add_test(t, test_a_truncation_does_not_overtake_a_file_that_was_opened_after_it);
	tcase_add_test(t, test_a_close_without_a_write_truncates_and_waits);
	tcase_add_test(t, test_requests_that_wait_for_a_truncation_fail_with_it);
	tcase_add_test(t, test_nothing_but_a_change_sends_a_truncation_that_has_failed);
	tcase_add_test(t, test_a_lost_lock_of_a_truncation_does_not_fail_the_write_of_another_file);
	tcase_add_test(t, test_releasing_a_file_without_close_sends_its_truncation);
	tcase_add_test(t, test_a_file_can_be_released_during_its_truncation);
	tcase_add_test(t, test_the_size_is_0_until_the_truncation_has_ended);
	tcase_add_test(t, test_a_truncation_alone_keeps_the_mtime_that_was_shown);
	tcase_add_test(t, test_in_protocol_9_each_overlapping_overwrite_has_the_old_flag);
	tcase_add_test(t, test_in_protocol_9_only_an_overwrite_carries_the_truncation);
	tcase_add_test(t, test_in_protocol_9_any_write_carries_a_truncation_that_has_failed);
	tcase_add_test(t, test_an_fsync_waits_only_for_earlier_changes);
	tcase_add_test(t, test_an_fsync_with_nothing_under_way_ends_at_once);
	tcase_add_test(t, test_an_fsync_sends_the_truncation);
	tcase_add_test(t, test_an_fsync_waits_for_its_truncation_when_a_change_before_it_has_ended);
	tcase_add_test(t, test_the_last_handle_of_an_unlinked_inode_releases_it);
	tcase_add_test(t, test_an_inode_is_found_by_each_of_its_names_while_it_is_open);
	tcase_add_test(t, test_a_name_belongs_to_the_inode_that_it_was_found_for_last);
	tcase_add_test(t, test_a_million_names_cost_no_more_than_the_latest_of_them);
	tcase_add_test(t, test_a_file_is_reported_until_its_last_writer_has_closed_it);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
