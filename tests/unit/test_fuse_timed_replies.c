/* A mount's reply can let the kernel cache names and attributes for a moment. Tests two system interfaces that this
 * needs. A reply that is written after its deadline must allow no caching. And /proc must show whether a thread has
 * handled its reply. The simulator tests when the mount allows caching. */
#include <check.h>
#include <linux/fuse.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../fuse/proc/processes.h"
#include "../../fuse/reply_deadline.h"
#include "../../src/base/clock.h"

#define TIMEOUT_NS 4000000u
#define LONG_MS    60000u

static struct fuse_entry_out entry;
static struct fuse_attr_out attr;
static const struct iovec entry_body = {&entry, sizeof(entry)}, attr_body = {&attr, sizeof(attr)};

static void setup(void)
{
	entry = (struct fuse_entry_out){
	        .nodeid = 7, .entry_valid_nsec = TIMEOUT_NS, .attr_valid_nsec = TIMEOUT_NS};
	attr = (struct fuse_attr_out){.attr_valid_nsec = TIMEOUT_NS, .attr.ino = 7};
}

static void sleep_until(uint64_t at_ms)
{
	while (clock_mono_ms() < at_ms)
		(void)usleep(1000);
}

START_TEST(test_only_the_next_reply_has_the_deadline_and_keeps_its_timeouts_before_it)
{
	ck_assert(!reply_deadline_begin(&entry_body));
	ck_assert(reply_deadline_set(clock_mono_ms() + LONG_MS));
	ck_assert(reply_deadline_begin(&entry_body));
	reply_deadline_end();
	ck_assert_uint_eq(entry.entry_valid_nsec, TIMEOUT_NS);
	ck_assert(!reply_deadline_begin(&entry_body));
}
END_TEST

START_TEST(test_a_reply_after_the_deadline_loses_its_timeouts_until_there_is_a_new_deadline)
{
	const uint64_t deadline_ms = clock_mono_ms() + 1;

	ck_assert(reply_deadline_set(deadline_ms));
	sleep_until(deadline_ms + 10);
	ck_assert(reply_deadline_set(deadline_ms));
	ck_assert(reply_deadline_begin(&attr_body));
	reply_deadline_end();
	ck_assert_uint_eq(attr.attr_valid_nsec, 0);
	ck_assert_uint_eq(attr.attr.ino, 7);
	ck_assert(reply_deadline_set(deadline_ms + LONG_MS));
	ck_assert(reply_deadline_begin(&entry_body));
	reply_deadline_end();
	ck_assert_uint_eq(entry.attr_valid_nsec, TIMEOUT_NS);
}
END_TEST

START_TEST(test_a_process_that_is_stopped_just_before_the_write_finds_no_timeouts)
{
	const uint64_t deadline_ms = clock_mono_ms() + 100;
	const pid_t pid = fork();
	int status;

	if (pid == 0) {
		if (!reply_deadline_set(deadline_ms) || !reply_deadline_begin(&entry_body))
			_exit(2);
		(void)raise(SIGSTOP);
		_exit(entry.entry_valid_nsec + entry.attr_valid_nsec != 0 || entry.nodeid != 7);
	}
	ck_assert_int_eq(waitpid(pid, &status, WUNTRACED), pid);
	ck_assert(WIFSTOPPED(status));
	sleep_until(deadline_ms + 10);
	ck_assert_int_eq(kill(pid, SIGCONT), 0);
	ck_assert_int_eq(waitpid(pid, &status, 0), pid);
	ck_assert_int_eq(status, 0);
}
END_TEST

START_TEST(test_a_thread_has_handled_its_reply_when_it_has_computed_is_stopped_or_has_ended)
{
	const uint64_t deadline_ms = clock_mono_ms() + 20000;
	const pid_t pid = fork();
	bool at_first, later = false, stopped;
	uint64_t cpu_ns = 0;

	while (pid == 0)
		if (clock_mono_ms() > deadline_ms + LONG_MS)
			_exit(0);
	at_first = linux_processes.has_handled_reply(NULL, pid, &cpu_ns);
	while (!later && clock_mono_ms() < deadline_ms && usleep(1000) == 0)
		later = linux_processes.has_handled_reply(NULL, pid, &cpu_ns);
	(void)kill(pid, SIGSTOP);
	(void)waitpid(pid, NULL, WUNTRACED);
	stopped = linux_processes.has_handled_reply(NULL, pid, &(uint64_t){0});
	(void)kill(pid, SIGKILL);
	(void)waitpid(pid, NULL, 0);
	ck_assert(!at_first);
	ck_assert(later || access("/proc/self/schedstat", R_OK) != 0);
	ck_assert(stopped);
	ck_assert(linux_processes.has_handled_reply(NULL, pid, &(uint64_t){0}));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_timed_replies");
	TCase *c = tcase_create("fuse_timed_replies");
	SRunner *r;
	int failed;

	tcase_set_timeout(c, 30);
	tcase_add_checked_fixture(c, setup, NULL);
	tcase_add_test(c,
	               test_only_the_next_reply_has_the_deadline_and_keeps_its_timeouts_before_it);
	tcase_add_test(
	        c,
	        test_a_reply_after_the_deadline_loses_its_timeouts_until_there_is_a_new_deadline);
	tcase_add_test(c, test_a_process_that_is_stopped_just_before_the_write_finds_no_timeouts);
	tcase_add_test(
	        c,
	        test_a_thread_has_handled_its_reply_when_it_has_computed_is_stopped_or_has_ended);
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
