/* Tests that connection_poll(), raftctl's wait for events, returns at once if an answer has already arrived. */
#include <check.h>
#include <unistd.h>
#include "../../src/cluster/local/connection.h"

static void on_answer(uv_poll_t *h, int, int)
{
	*(bool *)h->data = true;
	(void)uv_poll_stop(h);
}

static void on_distant_timer(uv_timer_t *)
{
}

/* If connection_poll() waits after the answer, this test runs into its time limit. */
START_TEST(test_an_answer_that_has_already_arrived_ends_the_wait)
{
	const int hour_ms = 3600 * 1000;
	bool answered = false;
	uv_poll_t socket = {.data = &answered};
	uv_timer_t keep_alive;
	uv_loop_t loop;
	struct connection connection = {.loop = &loop};
	int fds[2];

	ck_assert_int_eq(pipe(fds), 0);
	ck_assert_int_eq(uv_loop_init(&loop), 0);
	ck_assert_int_eq(uv_timer_init(&loop, &keep_alive), 0);
	ck_assert_int_eq(uv_timer_start(&keep_alive, on_distant_timer, (uint64_t)hour_ms, 0), 0);
	ck_assert_int_eq(uv_poll_init(&loop, &socket, fds[0]), 0);
	ck_assert_int_eq(uv_poll_start(&socket, UV_READABLE, on_answer), 0);
	ck_assert_int_eq(write(fds[1], "x", 1), 1);
	(void)connection_poll(&connection, -1, hour_ms);
	ck_assert(answered);
	uv_close((uv_handle_t *)&socket, NULL);
	uv_close((uv_handle_t *)&keep_alive, NULL);
	(void)uv_run(&loop, UV_RUN_DEFAULT);
	ck_assert_int_eq(uv_loop_close(&loop), 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("connection_poll");
	TCase *t = tcase_create("connection_poll");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_test(t, test_an_answer_that_has_already_arrived_ends_the_wait);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
