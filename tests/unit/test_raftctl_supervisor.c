/* Tests how raftctl reaps, restarts and stops child processes. */
#include <check.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../src/base/clock.h"
#include "../../src/process/process.h"
#include "../../src/process/supervisor.h"

#define HOUR_MS 3600000u

/* Start a process that ends with `code`, or waits for a signal if that is negative. */
static pid_t start_process(int code)
{
	pid_t pid;

	/* Reset SIGTERM, because the child would inherit Check's handler, which passes the signal on to the whole
	 * test. */
	(void)signal(SIGTERM, SIG_DFL);
	pid = fork();
	ck_assert_int_ge(pid, 0);
	if (pid > 0)
		return pid;
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (code < 0)
		(void)pause();
	_exit(code);
}

/* Wait for an event of a process, such as WEXITED, without reaping the process. */
static void wait_for(pid_t pid, int event)
{
	siginfo_t info;

	ck_assert_int_eq(waitid(P_PID, (id_t)pid, &info, event | WNOWAIT), 0);
}

START_TEST(test_the_pause_doubles_up_to_its_limit_and_shrinks_after_a_steady_run)
{
	static const uint64_t pauses[] = {HOUR_MS, 2 * HOUR_MS, 3 * HOUR_MS, 3 * HOUR_MS};
	struct supervisor s = {.rule = {HOUR_MS, 3 * HOUR_MS, .steady_ms = HOUR_MS}};

	for (size_t i = 0; i < sizeof(pauses) / sizeof(pauses[0]); i++) {
		supervisor_note_start(&s, 1, 0);
		ck_assert(!s.children[1].waits);
		supervisor_plan_restart(&s, 1);
		ck_assert_uint_eq(s.children[1].pause_ms, pauses[i]);
		ck_assert(s.children[1].waits && !supervisor_is_due(&s, 1));
	}
	/* The restart delay returns to its minimum once a child has run for steady_ms. With 0, every child has. */
	s.rule.steady_ms = 0;
	supervisor_plan_restart(&s, 1);
	ck_assert_uint_eq(s.children[1].pause_ms, HOUR_MS);
	supervisor_plan_start_now(&s, 1);
	ck_assert(supervisor_is_due(&s, 1) && !supervisor_is_due(&s, 0));
}
END_TEST

START_TEST(test_the_spacing_counts_from_the_last_start)
{
	struct supervisor s = {.rule = {.spacing_ms = HOUR_MS}};

	supervisor_note_start(&s, 0, 0);
	supervisor_plan_restart(&s, 0);
	ck_assert_uint_eq(s.children[0].due_ms, s.children[0].started_ms + HOUR_MS);
	s.rule.spacing_ms = 0;
	supervisor_plan_restart(&s, 0);
	ck_assert(supervisor_is_due(&s, 0));
	supervisor_stop(&s, 0);
	ck_assert(!supervisor_is_due(&s, 0));
}
END_TEST

START_TEST(test_a_child_is_collected_once_and_an_orphan_silently)
{
	pid_t orphan = start_process(0), pid = start_process(3);
	struct supervisor s = {0};
	size_t ended = 0;

	supervisor_note_start(&s, 2, pid);
	wait_for(orphan, WEXITED);
	wait_for(pid, WEXITED);
	ck_assert(supervisor_collect(&s, &ended));
	ck_assert_uint_eq(ended, 2);
	ck_assert_int_eq(s.children[2].pid, 0);
	ck_assert_int_eq(WEXITSTATUS(s.children[2].status), 3);
	ck_assert(!supervisor_collect(&s, &ended));
	ck_assert(waitpid(orphan, NULL, WNOHANG) < 0 && errno == ECHILD);
}
END_TEST

START_TEST(test_a_suspended_child_is_stopped_without_being_killed)
{
	struct supervisor s = {0};
	pid_t pid = start_process(-1);
	uint64_t began_ms;

	supervisor_note_start(&s, 0, pid);
	ck_assert_int_eq(kill(pid, SIGSTOP), 0);
	wait_for(pid, WSTOPPED);
	began_ms = clock_mono_ms();
	supervisor_stop(&s, 0);
	ck_assert_uint_lt(clock_mono_ms() - began_ms, PROCESS_STOP_MS);
	ck_assert_int_eq(s.children[0].pid, 0);
	ck_assert(waitpid(pid, NULL, WNOHANG) < 0 && errno == ECHILD);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("raftctl_supervisor");
	TCase *t = tcase_create("supervisor");
	SRunner *runner = srunner_create(suite);
	int failed;

	tcase_add_test(t, test_the_pause_doubles_up_to_its_limit_and_shrinks_after_a_steady_run);
	tcase_add_test(t, test_the_spacing_counts_from_the_last_start);
	tcase_add_test(t, test_a_child_is_collected_once_and_an_orphan_silently);
	tcase_add_test(t, test_a_suspended_child_is_stopped_without_being_killed);
	suite_add_tcase(suite, t);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
