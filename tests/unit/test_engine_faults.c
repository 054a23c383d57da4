/* Lets each read, write, sync, link and rename of RocksDB fail in turn, and corrupts each read and write.
 * The database must open afterwards, and after ENOSPC or EDQUOT it must go on working. */
#include "store_kit.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../src/base/mem.h"
#include "../support/flush.h"

#define WAIT_TICKS 2000
#define TICK_US    10000

/* ---- faults ---- */

/* Counts down with each system call; the call that brings it to 0 fails. */
static atomic_int calls_left;
static atomic_int fault_errno;
/* Inject faults into RocksDB's background threads, and not into the test's thread. */
static atomic_bool in_background;

static enum { FAIL_WRITE, FAIL_READ, CORRUPT_READ, CORRUPT_WRITE, ABORT_IN_READ } fault;
static bool has_corrupted_manifest;
static bool stays_full; /* after a write has failed, all later ones fail too */

static bool is_due(unsigned kind)
{
	return fault == kind && calls_left > 0 && in_background != (gettid() == getpid()) &&
	       --calls_left == 0;
}

static bool must_fail(void)
{
	if (!is_due(FAIL_WRITE))
		return false;
	if (stays_full)
		calls_left = 1;
	errno = fault_errno;
	return true;
}

/* Whether the path of `fd` contains `part_of_path`. Faults must spare other files, because the Check library writes to
 * files too. */
static bool is_file(int fd, const char *part_of_path)
{
	char link[64], path[512] = "";

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	return readlink(link, path, sizeof(path) - 1) > 0 && strstr(path, part_of_path) != NULL;
}

/* These functions replace those of the C library, whose declarations use reserved names.
 * NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

int fsync(int fd)
{
	(void)fd; /* no real sync is needed, because the test never cuts the power */
	return must_fail() ? -1 : 0;
}

int fdatasync(int fd)
{
	return fsync(fd);
}

ssize_t write(int fd, const void *bytes, size_t n)
{
	const bool counts = calls_left > 0 && n > 0 && is_file(fd, "/faulty/");
	ssize_t done;
	char *copy;

	if (counts && must_fail())
		return -1;
	if (!counts || !is_due(CORRUPT_WRITE))
		return syscall(SYS_write, fd, bytes, n);
	has_corrupted_manifest = is_file(fd, "/MANIFEST");
	copy = mem_dup(bytes, n);
	copy[n > 8 ? 8 : 0] ^= 1; /* in an SST file, this corrupts the first block */
	done = syscall(SYS_write, fd, copy, n);
	free(copy);
	return done;
}

ssize_t pread(int fd, void *bytes, size_t n, off_t at)
{
	const bool counts = calls_left > 0 && is_file(fd, "/faulty/");
	const ssize_t done = syscall(SYS_pread64, fd, bytes, n, at);

	if (counts && is_due(ABORT_IN_READ))
		abort();
	if (counts && done > 0 && is_due(CORRUPT_READ))
		((char *)bytes)[done / 2] ^= 1;
	if (!counts || !is_due(FAIL_READ))
		return done;
	errno = EIO;
	return -1;
}

ssize_t pread64(int fd, void *bytes, size_t n, off_t at)
{
	return pread(fd, bytes, n, at);
}

int rename(const char *from, const char *to)
{
	return must_fail() ? -1 : renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int link(const char *from, const char *to)
{
	return must_fail() ? -1 : linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

/* ---- a test database: two keys, whose value is the number of the latest flush ---- */

struct database {
	struct store_engine *e;
	char top[256], dir[300];
	uint32_t tried, flushed;
};

static const int errnos[] = {EIO, ENOSPC, EDQUOT, EAGAIN};
/* Both keys begin with the same byte, so that a compaction writes only one SST file. */
static const struct engine_bytes keys[] = {{(const uint8_t *)"ka", 2}, {(const uint8_t *)"kz", 2}};

static void open_database(struct database *d)
{
	struct rfs_err err = {0};

	ck_assert_msg(engine_rocks_open(&d->e, d->dir, false, &err) == 0, "%s", err.msg);
}

static int flush_next(struct database *d)
{
	const struct engine_bytes value = {(const uint8_t *)&d->tried, sizeof(d->tried)};
	int rc;

	d->tried++;
	engine_put(d->e, keys[0], value);
	engine_put(d->e, keys[1], value);
	engine_commit(d->e);
	rc = engine_flush(d->e, NULL);
	if (rc == 0)
		d->flushed = d->tried;
	return rc;
}

static void create_database(struct database *d, int error)
{
	*d = (struct database){0};
	kit_temp_dir(d->top);
	(void)snprintf(d->dir, sizeof(d->dir), "%s/faulty", d->top);
	open_database(d);
	ck_assert_int_eq(flush_next(d), 0);
	fault_errno = error;
}

static size_t count_tables(const struct database *d)
{
	char pattern[320];
	glob_t found = {0};
	size_t n;

	(void)snprintf(pattern, sizeof(pattern), "%s/*.sst", d->dir);
	(void)glob(pattern, 0, NULL, &found);
	n = found.gl_pathc;
	globfree(&found);
	return n;
}

static void check_that_it_goes_on(struct database *d)
{
	/* RocksDB 9 recovers from ENOSPC in a background thread, so retry until it has. */
	for (int tick = 0; flush_next(d) == -ENOSPC; tick++) {
		ck_assert_msg(tick < WAIT_TICKS, "flushes do not resume");
		(void)usleep(TICK_US);
	}
	for (int i = 0; i < 2; i++)
		ck_assert_int_eq(flush_next(d), 0);
	for (int tick = 0; count_tables(d) > 1; tick++) {
		ck_assert_msg(tick < WAIT_TICKS, "obsolete tables are not deleted");
		d->e->vt->reclaim(d->e);
		(void)usleep(TICK_US);
	}
}

static void check_restart_and_remove(struct database *d)
{
	struct engine_bytes value;
	uint32_t first;

	engine_drop_memory(d->e);
	engine_close(d->e);
	open_database(d);
	ck_assert_int_eq(engine_get(d->e, keys[0], &value, NULL), 1);
	memcpy(&first, value.p, sizeof(first));
	ck_assert(first >= d->flushed && first <= d->tried);
	ck_assert_int_eq(engine_get(d->e, keys[1], &value, NULL), 1);
	ck_assert_mem_eq(value.p, &first, sizeof(first));
	engine_close(d->e);
	kit_remove_dir(d->top);
}

/* Flush, and let its system call number `nth` fail. Returns false if the flush makes fewer calls. */
static bool flush_with_fault(struct database *d, int nth)
{
	int rc;

	calls_left = nth;
	rc = flush_next(d);
	if (atomic_exchange(&calls_left, 0) > 0)
		return false;
	ck_assert_int_eq(rc, fault_errno == EIO ? -EIO : -ENOSPC);
	return true;
}

/* ---- tests ---- */

START_TEST(test_database_opens_after_any_failed_call_of_a_flush)
{
	struct database d;
	bool failed = true;
	int nth;

	for (nth = 1; failed; nth++) {
		create_database(&d, errnos[_i]);
		failed = flush_with_fault(&d, nth);
		check_restart_and_remove(&d);
	}
	ck_assert_int_gt(nth, 8);
}
END_TEST

START_TEST(test_flushes_go_on_after_any_call_has_found_no_room)
{
	struct database d;
	bool failed = true;

	for (int nth = 1; failed; nth++) {
		create_database(&d, errnos[_i]);
		failed = flush_with_fault(&d, nth);
		check_that_it_goes_on(&d);
		check_restart_and_remove(&d);
	}
}
END_TEST

/* A damaged MANIFEST is noticed only at the next start. The database then does not open, or lacks the last
 * flush. A node detects a missing flush by comparing the database with its Raft log. */
static void check_damaged_manifest(struct database *d)
{
	int rc;

	engine_close(d->e);
	rc = engine_rocks_open(&d->e, d->dir, false, NULL);
	if (rc == 0) {
		d->flushed--;
		check_restart_and_remove(d);
		return;
	}
	ck_assert_int_eq(rc, RFS_ECORRUPT);
	kit_remove_dir(d->top);
}

START_TEST(test_no_failed_or_corrupted_read_or_write_of_a_flush_loses_a_record)
{
	struct database d;
	bool has_hit = true;
	int nth;

	fault = (unsigned)_i;
	for (nth = 1; has_hit; nth++) {
		create_database(&d, EIO);
		has_corrupted_manifest = false;
		calls_left = nth;
		(void)flush_next(&d);
		has_hit = atomic_exchange(&calls_left, 0) == 0;
		if (has_corrupted_manifest)
			check_damaged_manifest(&d);
		else
			check_restart_and_remove(&d);
	}
	ck_assert_int_gt(nth, _i == CORRUPT_WRITE ? 3 : 10);
}
END_TEST

enum place { IN_OPEN, IN_GET, IN_CURSOR, IN_COMPACTION, OUTSIDE };

static void abort_at(struct database *d, enum place place)
{
	struct engine_bytes key, value;

	(void)setrlimit(RLIMIT_CORE, &(struct rlimit){0});
	create_database(d, 0);
	ck_assert_int_eq(flush_next(d), 0);
	/* A newer RocksDB caches the blocks that an ingestion reads, so a get would not read the file. */
	d->e->vt->set_cache_bytes(d->e, 0);
	if (place == IN_OPEN)
		engine_close(d->e);
	fault = ABORT_IN_READ;
	in_background = place == IN_COMPACTION;
	calls_left = 1;
	switch (place) {
	case IN_OPEN: open_database(d); break;
	case IN_GET: (void)d->e->vt->get(d->e, keys[0], &value, NULL); break;
	case IN_CURSOR:
		(void)d->e->vt->cursor_next(d->e->vt->cursor_open_all(d->e), &key, &value, NULL);
		break;
	case IN_COMPACTION: d->e->vt->reclaim(d->e); break;
	case OUTSIDE: abort();
	}
}

START_TEST(test_a_database_on_which_rocksdb_has_aborted_is_damaged)
{
	struct database *d =
	        mmap(NULL, sizeof(*d), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	const pid_t child = fork();
	int status;

	if (child == 0) {
		abort_at(d, (enum place)_i);
		_exit(0);
	}
	ck_assert_int_eq(waitpid(child, &status, 0), child);
	ck_assert(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
	ck_assert_int_eq(engine_rocks_open(&d->e, d->dir, false, NULL),
	                 _i == OUTSIDE ? 0 : RFS_ECORRUPT);
	if (_i == OUTSIDE)
		engine_close(d->e);
	kit_remove_dir(d->top);
}
END_TEST

static int count_calls_of_a_flush(struct database *d)
{
	calls_left = INT_MAX;
	ck_assert_int_eq(flush_next(d), 0);
	return INT_MAX - atomic_exchange(&calls_left, 0);
}

/* The last call of a flush syncs the MANIFEST. If it fails, RocksDB switches to a new MANIFEST. */
START_TEST(test_database_opens_after_two_failed_flushes)
{
	struct database d;
	bool failed = true;

	for (int nth = 1; failed; nth++) {
		create_database(&d, EDQUOT);
		ck_assert(flush_with_fault(&d, count_calls_of_a_flush(&d)));
		failed = flush_with_fault(&d, nth);
		check_restart_and_remove(&d);
	}
}
END_TEST

/* Let system call number `nth` of a compaction fail. A compaction makes five calls: it writes and syncs an SST file,
 * syncs the directory, and writes and syncs the MANIFEST. Each case is a separate test, because RocksDB pauses for a
 * second after the failure. */
START_TEST(test_a_compaction_fails)
{
	static const struct {
		int nth, error;
	} cases[] = {{1, EDQUOT}, {5, EDQUOT}, {5, ENOSPC}, {5, EAGAIN}, {5, EIO}};
	struct database d;

	create_database(&d, cases[_i].error);
	ck_assert_int_eq(flush_next(&d), 0);
	in_background = true;
	calls_left = cases[_i].nth;
	d.e->vt->reclaim(d.e);
	ck_assert_int_eq(calls_left, 0);
	if (fault_errno != EIO)
		check_that_it_goes_on(&d);
	check_restart_and_remove(&d);
}
END_TEST

START_TEST(test_a_compaction_does_not_use_the_untouched_bytes)
{
	struct database d;

	create_database(&d, 0);
	d.e->vt->set_untouched_bytes(d.e, UINT64_MAX / 2);
	ck_assert_int_eq(flush_next(&d), 0);
	d.e->vt->reclaim(d.e);
	ck_assert_uint_ge(count_tables(&d), 2);
	ck_assert_int_eq(flush_next(&d), 0);
	d.e->vt->set_untouched_bytes(d.e, 1);
	check_that_it_goes_on(&d);
	check_restart_and_remove(&d);
}
END_TEST

/* Returns false if the store has opened for writing before the disk became full. */
static bool open_store_until_full(struct kit *k, int nth)
{
	struct raft_pos durable;

	calls_left = nth;
	kit_open_opts(k, &(struct store_opts){.opens_without_room = true});
	if (!store_is_unwritable(k->s))
		return false;
	ck_assert_int_eq(kit_get(k, "old"), 0);
	ck_assert_int_eq(kit_put(k, "new", "in memory"), 0);
	kit_commit(k);
	store_reclaim(k->s);
	ck_assert_int_eq(store_try_writable(k->s, &k->err), 0);
	ck_assert(store_is_unwritable(k->s));
	kit_verify(k);
	calls_left = 0;
	ck_assert_int_eq(store_try_writable(k->s, &k->err), 0);
	ck_assert_int_eq(flush_store(k->s, &durable, &k->err), 0);
	ck_assert_uint_eq(durable.index, k->pos.index);
	return true;
}

/* With `_i`, the store is a received snapshot that still has to be renamed. */
START_TEST(test_a_store_opens_and_goes_on_whenever_the_disk_becomes_full)
{
	struct kit k = {.time_ns = 1};
	char top[256], received[300];
	bool was_full = true;
	int nth;

	kit_temp_dir(top);
	(void)snprintf(k.dir, sizeof(k.dir), "%.200s/faulty", top);
	(void)snprintf(received, sizeof(received), "%s.new", k.dir);
	kit_open_opts(&k, &(struct store_opts){0});
	ck_assert_int_eq(kit_put(&k, "old", "on disk"), 0);
	kit_commit(&k);
	fault_errno = ENOSPC;
	stays_full = true;
	for (nth = 1; was_full; nth++) {
		const uint64_t digest = kit_digest(&k);

		kit_reopen_disk(&k);
		ck_assert_uint_eq(kit_digest(&k), digest);
		store_close(k.s);
		ck_assert(_i == 0 || rename(k.dir, received) == 0);
		was_full = open_store_until_full(&k, nth);
		calls_left = 0;
	}
	ck_assert_int_gt(nth, 6);
	kit_close(&k);
	kit_remove_dir(top);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("engine_faults");
	TCase *tc = tcase_create("engine_faults");

	tcase_set_timeout(tc, 120);
	tcase_add_loop_test(tc, test_database_opens_after_any_failed_call_of_a_flush, 0, 3);
	tcase_add_loop_test(tc, test_flushes_go_on_after_any_call_has_found_no_room, 1, 4);
	tcase_add_test(tc, test_database_opens_after_two_failed_flushes);
	tcase_add_loop_test(tc, test_a_compaction_fails, 0, 5);
	tcase_add_loop_test(tc, test_no_failed_or_corrupted_read_or_write_of_a_flush_loses_a_record,
	                    FAIL_READ, CORRUPT_WRITE + 1);
	tcase_add_loop_test(tc, test_a_database_on_which_rocksdb_has_aborted_is_damaged, IN_OPEN,
	                    OUTSIDE + 1);
	tcase_add_test(tc, test_a_compaction_does_not_use_the_untouched_bytes);
	tcase_add_loop_test(tc, test_a_store_opens_and_goes_on_whenever_the_disk_becomes_full, 0,
	                    2);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
