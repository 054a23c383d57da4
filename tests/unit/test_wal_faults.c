/* Tests the Raft log when a single system call fails. The log must report the error, unless it can
 * continue. It must keep all that it has reported as written, and never try a failed sync again. */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../support/walkit.h"

#define SEGMENT (8u << 10)

/* What the log has reported to the test. */
struct told {
	raft_index durable;
	raft_term term;
	bool error, opened;
	bool at_close; /* the system call failed during wal_close(), which does not report errors */
};

static void note(struct walkit *k, struct told *t)
{
	walkit_run(k);
	if (k->done.log)
		t->durable = k->done.log_pos.index;
	if (k->done.state)
		t->term = k->done.state_epoch;
	ck_assert_int_ne(k->done.error, -ENOSPC);
	if (k->done.error != 0) {
		t->error = true;
		ck_assert(k->err.code == k->done.error && k->err.msg[0] == '/');
	}
}

/* Use the log in a fixed way: open it, append entries to several segments, change the term, replace
 * entries, delete the beginning, read, and open it again. */
static void work(struct walkit *k, struct told *t)
{
	for (unsigned life = 0; life < 2; life++) {
		raft_index from = life * 60;
		bool fired;

		if (walkit_open(k) != 0) {
			t->error = true;
			ck_assert_msg(k->err.msg[0] == '/', "%s", k->err.msg);
			ck_assert(k->w == NULL);
			return;
		}
		t->opened = true;
		for (raft_index i = from + 1; i <= from + 60; i += 12) {
			walkit_term(k, i);
			walkit_append(k, i, i + 11, i, 1);
			note(k, t);
			if (t->durable > i + 9)
				/* the next call replaces the entries after i + 9, so the log may
				 * lose them */
				t->durable = i + 9;
			walkit_append(k, i + 10, i + 11, i, 2);
			note(k, t);
		}
		if (!walkit_all_right(k))
			t->error = true;
		wal_cut(k->w, from + 20);
		note(k, t);
		fired = memfs_fired(k->fs);
		walkit_close(k);
		t->at_close |= memfs_fired(k->fs) && !fired;
		if (t->error)
			return;
	}
}

/* Open the log again without faults. It must contain everything that it has reported as written. */
static void check_after(struct walkit *k, const struct told *t, const char *what, uint64_t n)
{
	ck_assert_msg(walkit_open(k) == 0, "%s %llu: %s", what, (unsigned long long)n, k->err.msg);
	ck_assert_msg(k->rec.last.index >= t->durable,
	              "%s %llu: the log has %llu entries, but had reported %llu as written", what,
	              (unsigned long long)n, (unsigned long long)k->rec.last.index,
	              (unsigned long long)t->durable);
	ck_assert_msg(k->rec.term >= t->term,
	              "%s %llu: the log has lost a term that it had reported as written", what,
	              (unsigned long long)n);
	ck_assert_msg(walkit_all_right(k), "%s %llu: %s", what, (unsigned long long)n, k->err.msg);
	walkit_close(k);
}

/* Whether the log can ignore an error of this system call. */
static bool harmless(enum memfs_call kind)
{
	return kind == MEMFS_CLOSE || kind == MEMFS_ALLOCATE;
}

/* Run work() once for each system call of this kind. In the first run, the first call fails, in the
 * second run the second call, and so on. */
static void sweep_disk(enum memfs_call kind, int error, enum memfs_loss loss, bool allocates)
{
	for (uint64_t n = 1;; n++) {
		struct told t = {0};
		struct walkit k;
		bool fired;

		walkit_init(&k, n, SEGMENT);
		if (allocates)
			memfs_offer_allocate(k.fs);
		memfs_fail(k.fs, kind, n, error);
		work(&k, &t);
		fired = memfs_fired(k.fs);
		memfs_heal(k.fs);
		walkit_close(&k);
		ck_assert_uint_eq(memfs_open_files(k.fs), 0);
		if (fired && !t.at_close && !harmless(kind) && kind != MEMFS_ANY)
			ck_assert_msg(t.error || error == -ENOSPC,
			              "%s %llu: the log has not reported the failed call",
			              memfs_call_name(kind), (unsigned long long)n);
		if (loss != MEMFS_LOSE_NOTHING)
			memfs_power_on(k.fs, loss);
		check_after(&k, &t, memfs_call_name(kind), n);
		walkit_free(&k);
		if (!fired) {
			ck_assert(!t.error && t.durable == 120);
			return;
		}
	}
}

static void sweep(enum memfs_call kind, int error, enum memfs_loss loss)
{
	sweep_disk(kind, error, loss, false);
	sweep_disk(kind, error, loss, true);
}

START_TEST(test_any_failing_call_is_reported_and_nothing_durable_is_lost)
{
	sweep((enum memfs_call)_i, -EIO, MEMFS_LOSE_NOTHING);
	sweep((enum memfs_call)_i, -EIO, MEMFS_LOSE_SOME);
	sweep((enum memfs_call)_i, -EIO, MEMFS_LOSE_ALL);
}
END_TEST

/* Whichever call finds the disk full, the log waits for space and tries again. */
START_TEST(test_a_single_enospc_loses_nothing)
{
	static const enum memfs_call calls[] = {MEMFS_PWRITE, MEMFS_FDATASYNC, MEMFS_OPEN,
	                                        MEMFS_RENAME, MEMFS_UNLINK,    MEMFS_SYNC_DIR};

	for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
		sweep(calls[i], -ENOSPC, MEMFS_LOSE_SOME);
		sweep(calls[i], -ENOSPC, MEMFS_LOSE_ALL);
	}
}
END_TEST

START_TEST(test_a_log_that_opens_without_room_names_what_may_not_be_durable)
{
	const bool fails_state = _i == 1, fails_records = _i == 2;
	struct walkit k;

	walkit_init(&k, 1, SEGMENT);
	ck_assert_int_eq(walkit_open(&k), 0);
	walkit_term(&k, 1);
	walkit_append(&k, 1, 3, 1, 1);
	walkit_run(&k);
	if (_i > 0)
		memfs_fail(k.fs, MEMFS_FDATASYNC, 1, -EIO);
	if (fails_state)
		walkit_term(&k, 2);
	if (fails_records)
		walkit_append(&k, 4, 5, 1, 1);
	walkit_close(&k);

	memfs_fail(k.fs, MEMFS_PWRITE, 1, -ENOSPC);
	ck_assert_int_eq(walkit_open(&k), -ENOSPC);
	memfs_copy_on_write(k.fs);
	memfs_capacity(k.fs, 0);
	k.opts.opens_without_room = true;
	ck_assert_int_eq(walkit_open(&k), 0);
	ck_assert_uint_eq(k.rec.n_unsynced, fails_records ? 2 : 0);
	ck_assert_int_eq(k.rec.is_state_unsynced, fails_state);
	walkit_run(&k);
	ck_assert(k.done.space == -ENOSPC && !k.done.log && walkit_all_right(&k));

	memfs_capacity(k.fs, UINT64_MAX);
	walkit_run(&k);
	ck_assert(k.done.space == 0 && k.done.log && k.done.log_pos.index == k.rec.last.index);
	memfs_power_off(k.fs);
	walkit_close(&k);
	memfs_power_on(k.fs, MEMFS_LOSE_ALL);
	check_after(&k, &(struct told){.durable = k.rec.last.index, .term = k.rec.term}, "power cut", 1);
	walkit_free(&k);
}
END_TEST

START_TEST(test_after_a_failed_sync_nothing_more_is_written_or_reported)
{
	uint64_t calls;
	struct walkit k;

	walkit_init(&k, 1, SEGMENT);
	ck_assert_int_eq(walkit_open(&k), 0);
	walkit_term(&k, 1);
	walkit_append(&k, 1, 5, 1, 1);
	walkit_run(&k);
	memfs_fail(k.fs, MEMFS_FDATASYNC, 1, -EIO);
	walkit_append(&k, 6, 9, 1, 1);
	walkit_run(&k);
	ck_assert_int_eq(k.done.error, -EIO);
	ck_assert_str_eq(k.err.msg, "/wal/log-0000000000000001: fdatasync: Input/output error");
	ck_assert(!k.done.log);
	calls = memfs_calls(k.fs, MEMFS_ANY);
	walkit_append(&k, 10, 12, 1, 1);
	wal_set_state(k.w, 2, 2, 2);
	walkit_run(&k);
	ck_assert(k.done.error == -EIO && !k.done.log && !k.done.state);
	ck_assert_uint_eq(memfs_calls(k.fs, MEMFS_ANY), calls);
	walkit_free(&k);
}
END_TEST

/* After a failed sync, the data can still be read, but it may never reach the disk. So after a
 * restart, the log must write such data again. */
START_TEST(test_data_readable_after_a_failed_sync_is_written_again_at_the_start)
{
	for (int state = 0; state < 2; state++) {
		raft_index last;
		raft_term term;
		struct walkit k;

		walkit_init(&k, 1, SEGMENT);
		ck_assert_int_eq(walkit_open(&k), 0);
		walkit_term(&k, 1);
		walkit_append(&k, 1, 5, 1, 1);
		walkit_run(&k);
		memfs_fail(k.fs, MEMFS_FDATASYNC, 1, -EIO);
		if (state)
			walkit_term(&k, 2);
		else
			walkit_append(&k, 6, 9, 1, 1);
		walkit_run(&k);
		ck_assert_int_eq(k.done.error, -EIO);
		walkit_close(&k);
		/* open the log again as a new process would, without a power loss */
		ck_assert_int_eq(walkit_open(&k), 0);
		last = k.rec.last.index;
		term = k.rec.term;
		memfs_power_off(k.fs);
		walkit_close(&k);
		memfs_power_on(k.fs, MEMFS_LOSE_ALL);
		ck_assert_msg(walkit_open(&k) == 0, "%s", k.err.msg);
		ck_assert_uint_eq(k.rec.last.index, last);
		ck_assert_uint_eq(k.rec.term, term);
		ck_assert(walkit_all_right(&k));
		walkit_free(&k);
	}
}
END_TEST

START_TEST(test_short_writes_are_continued)
{
	for (uint64_t n = 1; n < 40; n++) {
		struct told t = {0};
		struct walkit k;

		walkit_init(&k, n, SEGMENT);
		memfs_short_write(k.fs, n, (size_t)(n * 37 % 200 + 1));
		work(&k, &t);
		ck_assert(!t.error && t.durable == 120);
		check_after(&k, &t, "short write", n);
		walkit_free(&k);
	}
}
END_TEST

START_TEST(test_interrupted_reads_and_writes_are_repeated)
{
	for (int i = 0; i < 2; i++) {
		for (uint64_t n = 1; n < 40; n++) {
			struct told t = {0};
			struct walkit k;

			walkit_init(&k, n, SEGMENT);
			memfs_fail(k.fs, i == 0 ? MEMFS_PWRITE : MEMFS_PREAD, n, -EINTR);
			work(&k, &t);
			ck_assert(!t.error && t.durable == 120);
			walkit_free(&k);
		}
	}
}
END_TEST

/* A process is killed after it has written any number of bytes of its last batch. At the next
 * start, the log must recognize this incomplete write and remove it. */
START_TEST(test_a_process_that_dies_within_a_write_leaves_a_torn_tail)
{
	bool torn = false;

	for (size_t bytes = 1; bytes < 1200; bytes++) {
		struct walkit k;

		walkit_init(&k, 1, SEGMENT);
		ck_assert_int_eq(walkit_open(&k), 0);
		walkit_term(&k, 1);
		walkit_append(&k, 1, 3, 1, 1);
		walkit_run(&k);
		memfs_short_write(k.fs, 1, bytes);
		memfs_fail(k.fs, MEMFS_PWRITE, 2, -EIO);
		walkit_append(&k, 4, 11, 1, 1);
		walkit_run(&k);
		ck_assert(k.done.error == -EIO || k.done.log_pos.index == 11);
		walkit_close(&k);
		memfs_heal(k.fs);
		ck_assert_msg(walkit_open(&k) == 0, "%zu bytes: %s", bytes, k.err.msg);
		ck_assert(k.rec.last.index >= 3 && k.rec.last.index <= 11);
		ck_assert(walkit_all_right(&k));
		torn |= k.rec.torn;
		walkit_append(&k, k.rec.last.index + 1, 12, 1, 1);
		walkit_close(&k);
		ck_assert_int_eq(walkit_open(&k), 0);
		ck_assert(k.rec.last.index == 12 && !k.rec.torn && walkit_all_right(&k));
		walkit_free(&k);
	}
	ck_assert(torn);
}
END_TEST

static struct wal_done run_probe(struct walkit *k, enum wal_probe kind)
{
	struct wal_done done;

	wal_probe(k->w, kind);
	ck_assert(wal_work(k->w));
	wal_poll(k->w, &done, NULL);
	ck_assert_int_eq(done.error, 0);
	return done;
}

START_TEST(test_a_probe_blames_the_disk_only_for_a_failed_write)
{
	struct wal_done done;
	struct walkit k;

	walkit_init(&k, 1, 8192);
	ck_assert_int_eq(walkit_open(&k), 0);
	memfs_fail(k.fs, MEMFS_PWRITE, 1, -ENOSPC); /* no room for a new file */
	ck_assert_int_eq(run_probe(&k, WAL_PROBE_WRITE).probe_error, 0);
	ck_assert(run_probe(&k, WAL_PROBE_CHECK).probe);
	ck_assert(!run_probe(&k, WAL_PROBE_CHECK).probe);
	memfs_fail(k.fs, MEMFS_SIZE, 1, -EIO); /* only the check fails */
	done = run_probe(&k, WAL_PROBE_CHECK);
	ck_assert(done.probe && done.probe_error == 0);
	memfs_fail(k.fs, MEMFS_FDATASYNC, 1, -EIO);
	ck_assert_int_eq(run_probe(&k, WAL_PROBE_WRITE).probe_error, -EIO);
	walkit_close(&k);
	walkit_free(&k);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("wal_faults");
	TCase *c = tcase_create("wal_faults");
	SRunner *r;
	int failed;

	tcase_set_timeout(c, 120);
	tcase_add_loop_test(c, test_any_failing_call_is_reported_and_nothing_durable_is_lost, 0,
	                    MEMFS_ANY + 1);
	tcase_add_test(c, test_a_single_enospc_loses_nothing);
	tcase_add_loop_test(c, test_a_log_that_opens_without_room_names_what_may_not_be_durable, 0,
	                    3);
	tcase_add_test(c, test_after_a_failed_sync_nothing_more_is_written_or_reported);
	tcase_add_test(c, test_data_readable_after_a_failed_sync_is_written_again_at_the_start);
	tcase_add_test(c, test_short_writes_are_continued);
	tcase_add_test(c, test_interrupted_reads_and_writes_are_repeated);
	tcase_add_test(c, test_a_process_that_dies_within_a_write_leaves_a_torn_tail);
	tcase_add_test(c, test_a_probe_blames_the_disk_only_for_a_failed_write);
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
