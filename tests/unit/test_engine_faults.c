/* Lets each write, sync, link and rename of RocksDB fail in turn. The database must open afterwards,
 * and after ENOSPC or EDQUOT it must go on working. */
#include "store_kit.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

#define WAIT_TICKS 2000
#define TICK_US    10000

/* ---- faults ---- */

static atomic_int calls_left; /* the call that brings this to 0 fails */
static atomic_int fault_errno;
static atomic_bool in_background; /* count the calls of RocksDB's threads, not those of the test */

static bool must_fail(void)
{
	if (calls_left <= 0 || in_background == (gettid() == getpid()) || --calls_left != 0)
		return false;
	errno = fault_errno;
	return true;
}

/* The test library writes to files too. */
static bool is_database_file(int fd)
{
	char link[64], path[512] = "";

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	return readlink(link, path, sizeof(path) - 1) > 0 && strstr(path, "/faulty/") != NULL;
}

/* These functions replace those of the C library, whose declarations use reserved names.
 * NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

int fsync(int fd)
{
	(void)fd; /* the test never cuts the power */
	return must_fail() ? -1 : 0;
}

int fdatasync(int fd)
{
	return fsync(fd);
}

ssize_t write(int fd, const void *bytes, size_t n)
{
	if (calls_left > 0 && is_database_file(fd) && must_fail())
		return -1;
	return syscall(SYS_write, fd, bytes, n);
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

/* ---- a database whose two keys have the number of the latest flush ---- */

struct database {
	struct store_engine *e;
	char top[256], dir[300];
	uint32_t tried, flushed;
};

static const int errnos[] = {EIO, ENOSPC, EDQUOT};
static const struct engine_bytes keys[] = {{(const uint8_t *)"a", 1}, {(const uint8_t *)"z", 1}};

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
	for (int tick = 0; flush_next(d) == -ENOSPC; tick++) { /* RocksDB 9 resumes in a thread */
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

/* Flush, and let call number `nth` fail. False: the flush has fewer calls. */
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

/* RocksDB pauses for a second after a failed compaction, so each case is a test of its own. Such a
 * compaction writes and syncs a table, syncs the directory, and writes and syncs the MANIFEST. */
START_TEST(test_a_compaction_fails)
{
	static const struct {
		int nth, error;
	} cases[] = {{1, EDQUOT}, {5, EDQUOT}, {5, ENOSPC}, {5, EIO}};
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

int main(void)
{
	Suite *s = suite_create("engine_faults");
	TCase *tc = tcase_create("engine_faults");

	tcase_set_timeout(tc, 120);
	tcase_add_loop_test(tc, test_database_opens_after_any_failed_call_of_a_flush, 0, 3);
	tcase_add_loop_test(tc, test_flushes_go_on_after_any_call_has_found_no_room, 1, 3);
	tcase_add_test(tc, test_database_opens_after_two_failed_flushes);
	tcase_add_loop_test(tc, test_a_compaction_fails, 0, 4);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
