/* Tests what child processes inherit, and how their ends and failures are reported. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/time.h>
#include <unistd.h>
#include "../../src/base/process/subprocess.h"

static int run_script(char *script, struct subprocess p)
{
	p.argv = (char *[]){"sh", "-c", script, NULL};
	return subprocess_wait(subprocess_start(&p));
}

static void do_nothing(int)
{
}

START_TEST(test_the_result_is_a_code_a_signal_or_an_error)
{
	ck_assert_int_eq(run_script("exit 7", (struct subprocess){0}), 7);
	ck_assert_int_eq(run_script("kill $$", (struct subprocess){0}), 128 + SIGTERM);
	ck_assert_int_eq(subprocess_exec("/nowhere", (char *[]){"x", NULL}, environ), -ENOENT);
	ck_assert_int_eq(subprocess_wait(-ENOENT), -ENOENT);
	ck_assert_int_eq(subprocess_wait(getpid()), -ECHILD);
}
END_TEST

START_TEST(test_a_program_gets_its_descriptors_directory_and_environment)
{
	struct subprocess p = {
	        .env = (char *[]){"A=b", NULL}, .dir = "/dev", .n_fds = 2, .n_kept = 1};
	char text[32] = "";
	int ends[2];

	ck_assert(pipe2(ends, O_CLOEXEC) == 0 && dup3(ends[1], 99, O_CLOEXEC) == 99);
	p.fds = (int[]){-1, ends[1]};
	p.kept = (int[]){99};
	ck_assert_int_eq(run_script("read x || echo $A; pwd >/dev/fd/99", p), 0);
	ck_assert_int_gt(read(ends[0], text, sizeof(text) - 1), 0);
	ck_assert_str_eq(text, "b\n/dev\n");
}
END_TEST

START_TEST(test_a_program_can_start_with_blocked_signals)
{
	const pid_t pid = subprocess_start(&(struct subprocess){
	        .argv = (char *[]){"sleep", "0.2", NULL}, .blocks_signals = true});

	ck_assert(pid > 0 && kill(pid, SIGTERM) == 0);
	ck_assert_int_eq(subprocess_wait(pid), 0);
}
END_TEST

START_TEST(test_a_signal_does_not_end_the_wait)
{
	ck_assert(sigaction(SIGALRM, &(struct sigaction){.sa_handler = do_nothing}, NULL) == 0);
	ck_assert(setitimer(ITIMER_REAL, &(struct itimerval){{0, 10000}, {0, 10000}}, NULL) == 0);
	ck_assert_int_eq(run_script("sleep 0.1; exit 3", (struct subprocess){0}), 3);
}
END_TEST

START_TEST(test_a_child_loses_handlers_but_keeps_ignoring)
{
	pid_t pid;

	ck_assert(signal(SIGTERM, do_nothing) != SIG_ERR && signal(SIGHUP, SIG_IGN) != SIG_ERR);
	if ((pid = subprocess_fork(0)) == 0)
		_exit(raise(SIGHUP) || raise(SIGTERM));
	ck_assert_int_eq(subprocess_wait(pid), 128 + SIGTERM);
}
END_TEST

/* The loop variable _i says whether the parent waits until the child runs. */
START_TEST(test_a_child_ends_with_its_parent)
{
	int alive[2], runs[2];
	char byte = 0;

	ck_assert(pipe(alive) == 0 && pipe(runs) == 0);
	if (subprocess_fork(0) == 0) {
		if (subprocess_fork(SIGKILL) == 0 && write(runs[1], &byte, 1) == 1)
			(void)pause();
		_exit(_i == 1 && read(runs[0], &byte, 1) != 1);
	}
	(void)close(alive[1]);
	ck_assert_int_eq(read(alive[0], &byte, 1), 0);
}
END_TEST

START_TEST(test_a_helper_has_only_its_channel)
{
	int channel = -1;
	char byte = 0;
	const pid_t pid = subprocess_fork_helper(&channel);

	if (pid == 0)
		_exit(fcntl(STDOUT_FILENO, F_GETFD) >= 0 || write(STDIN_FILENO, "x", 1) != 1 ||
		      read(STDIN_FILENO, &byte, 1) != 0);
	ck_assert(read(channel, &byte, 1) == 1 && byte == 'x' && close(channel) == 0);
	ck_assert_int_eq(subprocess_wait(pid), 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("subprocess");
	TCase *c = tcase_create("subprocess");
	SRunner *r;
	int failed;

	tcase_set_timeout(c, 20);
	tcase_add_test(c, test_the_result_is_a_code_a_signal_or_an_error);
	tcase_add_test(c, test_a_program_gets_its_descriptors_directory_and_environment);
	tcase_add_test(c, test_a_program_can_start_with_blocked_signals);
	tcase_add_test(c, test_a_signal_does_not_end_the_wait);
	tcase_add_test(c, test_a_child_loses_handlers_but_keeps_ignoring);
	tcase_add_loop_test(c, test_a_child_ends_with_its_parent, 0, 2);
	tcase_add_test(c, test_a_helper_has_only_its_channel);
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
