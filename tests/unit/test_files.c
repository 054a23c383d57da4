/* Tests src/base/files.h: a node raises its limit of open files, and the Raft log waits for a free
 * file descriptor. Also tests log_limit, which drops messages if other processes cause too many. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../src/base/files.h"
#include "../../src/base/log.h"
#include "../../src/wal/file.h"

static _Atomic unsigned lines;
static _Atomic bool waits;
static char last_line[256];

static void on_line(enum log_level, const char *text)
{
	(void)strncpy(last_line, text, sizeof(last_line) - 1);
	atomic_store(&waits, strstr(text, "too many open files") != NULL);
	atomic_fetch_add(&lines, 1);
}

START_TEST(test_the_limit_is_raised_and_children_get_the_old_one)
{
	struct rlimit l, child;
	pid_t pid;

	ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &l), 0);
	ck_assert(l.rlim_max > 100);
	l.rlim_cur = 100;
	ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &l), 0);
	ck_assert_uint_eq(files_raise_limit(), l.rlim_max);
	ck_assert_uint_eq(files_raise_limit(), l.rlim_max); /* a second call changes nothing */
	pid = fork();
	if (pid == 0)
		for (;;)
			(void)pause();
	files_restore_limit(pid);
	ck_assert_int_eq(prlimit(pid, RLIMIT_NOFILE, NULL, &child), 0);
	ck_assert_uint_eq(child.rlim_cur, 100);
	ck_assert_int_eq(kill(pid, SIGKILL), 0);
	ck_assert_int_eq(waitpid(pid, NULL, 0), pid);
}
END_TEST

/* Open a file in another thread, as the Raft log does. */
static void *open_in_thread(void *path)
{
	static int fd;

	ck_assert_int_eq(file_ops_posix.open(NULL, path, true, &fd), 0);
	ck_assert_int_eq(file_ops_posix.sync_dir(NULL, "/tmp"), 0);
	return &fd;
}

START_TEST(test_the_log_waits_for_a_descriptor)
{
	char path[] = "/tmp/raftfs-test-files-XXXXXX";
	struct rlimit l;
	int spare[2], *fd;
	pthread_t thread;
	void *got;

	spare[0] = mkstemp(path);
	ck_assert_int_ge(spare[0], 0);
	ck_assert_int_eq(unlink(path), 0);
	spare[1] = dup(spare[0]);
	ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &l), 0);
	l.rlim_cur = (rlim_t)spare[1] + 1;
	ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &l), 0);
	ck_assert_int_eq(dup(spare[0]), -1);
	ck_assert_int_eq(errno, EMFILE);
	log_set_tap(on_line);
	ck_assert_int_eq(pthread_create(&thread, NULL, open_in_thread, path), 0);
	while (!atomic_load(&waits))
		(void)usleep(1000);
	(void)close(spare[0]);
	(void)close(spare[1]);
	ck_assert_int_eq(pthread_join(thread, &got), 0);
	fd = got;
	ck_assert_int_ge(*fd, 0);
	(void)close(*fd);
	(void)unlink(path);
}
END_TEST

START_TEST(test_log_lines_that_other_processes_cause_are_limited)
{
	struct log_limit l = {0};
	unsigned allowed = 0;

	log_set_tap(on_line);
	for (unsigned i = 0; i < 1000; i++)
		allowed += log_limit_allows(&l, "requests refused");
	ck_assert_uint_eq(allowed, LOG_LIMIT_LINES);
	ck_assert_uint_eq(atomic_load(&lines), 0);
	l.since_ms -= LOG_LIMIT_MS; /* as if that time had passed */
	ck_assert(log_limit_allows(&l, "requests refused"));
	ck_assert_uint_eq(atomic_load(&lines), 1);
	ck_assert_ptr_nonnull(
	        strstr(last_line, "990 more log messages were dropped: requests refused"));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("files");
	TCase *c = tcase_create("files");
	SRunner *r;
	int failed;

	tcase_set_timeout(c, 60);
	tcase_add_test(c, test_the_limit_is_raised_and_children_get_the_old_one);
	tcase_add_test(c, test_the_log_waits_for_a_descriptor);
	tcase_add_test(c, test_log_lines_that_other_processes_cause_are_limited);
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
