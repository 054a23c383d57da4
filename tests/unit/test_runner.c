/* Tests the runner's background commands, and how raftctl deduces the target of a signal from the processes that
 * received it. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>
#include "../../src/base/clock.h"
#include "../../src/cluster/local/connection.h"
#include "../../src/process/runner/relay.h"
#include "../../src/process/runner/runner.h"

static struct connection *connection;

static void start_script(char *script, struct runner_command command)
{
	if (connection == NULL)
		connection = connection_new(0, NULL);
	command.argv = (char *[]){"sh", "-c", script, NULL};
	ck_assert_int_eq(runner_start(connection, &command), 0);
}

static void expect_end(enum runner_outcome outcome, int status)
{
	struct runner_result result;

	while (!runner_has_ended(&result))
		runner_turn(connection, 1000);
	ck_assert_int_eq(result.outcome, outcome);
	ck_assert_int_eq(result.status, status);
}

START_TEST(test_a_deadline_also_kills_a_daemon_that_ignores_sigterm)
{
	int ends[2];
	char byte;

	ck_assert_int_eq(pipe2(ends, O_CLOEXEC), 0);
	start_script("setsid sh -c 'trap \"\" TERM; echo >&2; sleep 100' & wait",
	             (struct runner_command){
	                     .mode = RUNNER_BACKGROUND, .output = ends[1], .grace_ms = 100});
	ck_assert(close(ends[1]) == 0 && read(ends[0], &byte, 1) == 1);
	runner_set_deadlines(clock_mono_ms(), UINT64_MAX);
	expect_end(RUNNER_EXPIRED, 128 + SIGTERM);
	ck_assert_int_eq(read(ends[0], &byte, 1), 0);
}
END_TEST

static int refuse_to_prepare(void *)
{
	return -EPERM;
}

START_TEST(test_a_failed_preparation_is_no_exit_code)
{
	start_script("exit 7", (struct runner_command){.prepare = refuse_to_prepare});
	expect_end(RUNNER_FAILED, EPERM);
}
END_TEST

START_TEST(test_only_an_undisturbed_command_runs_after_a_signal)
{
	ck_assert_int_eq(raise(SIGTERM), 0);
	start_script("exit 7", (struct runner_command){.mode = RUNNER_BACKGROUND});
	expect_end(RUNNER_FINISHED, 128 + SIGTERM);
	start_script("sleep 0.3; exit $CODE",
	             (struct runner_command){.mode = RUNNER_UNDISTURBED,
	                                     .variables = (char *[]){"CODE=7", NULL}});
	ck_assert_int_eq(raise(SIGTERM), 0);
	expect_end(RUNNER_FINISHED, 7);
	ck_assert_int_eq(runner_release_signals(), SIGTERM);
}
END_TEST

/* Each row lists the processes that report a SIGTERM, in order, and the deduced target of each signal. Both lists end
 * with 0. */
static const struct {
	enum relay_receiver reports[5];
	enum relay_reach reaches[3];
} matches[] = {
        {{RELAY_BYSTANDER}, {RELAY_NONE}},
        {{RELAY_RAFTCTL, RELAY_RAFTCTL}, {RELAY_ALONE, RELAY_ALONE}},
        {{RELAY_GUARD, RELAY_RAFTCTL}, {RELAY_ALONE}},
        {{RELAY_RAFTCTL, RELAY_RAFTCTL, RELAY_BYSTANDER}, {RELAY_GROUP}},
        {{RELAY_BYSTANDER, RELAY_RAFTCTL, RELAY_RAFTCTL}, {RELAY_GROUP, RELAY_ALONE}},
        {{RELAY_BYSTANDER, RELAY_GUARD, RELAY_RAFTCTL}, {RELAY_CGROUP}},
};

START_TEST(test_reports_become_signals)
{
	struct relay relay = {0};
	int signum;

	for (const enum relay_receiver *r = matches[_i].reports; *r != 0; r++)
		(void)relay_add(&relay, (struct relay_signal){.signum = SIGTERM}, *r, 1);
	for (size_t i = 0; i < 3; i++)
		ck_assert_int_eq(relay.n > 0 ? relay_take(&relay, &signum) : RELAY_NONE,
		                 matches[_i].reaches[i]);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("runner");
	TCase *c = tcase_create("runner");
	SRunner *r;
	int failed;

	tcase_set_timeout(c, 30);
	tcase_add_checked_fixture(c, runner_catch_signals, NULL);
	tcase_add_test(c, test_a_deadline_also_kills_a_daemon_that_ignores_sigterm);
	tcase_add_test(c, test_a_failed_preparation_is_no_exit_code);
	tcase_add_test(c, test_only_an_undisturbed_command_runs_after_a_signal);
	tcase_add_loop_test(c, test_reports_become_signals, 0,
	                    sizeof(matches) / sizeof(matches[0]));
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
