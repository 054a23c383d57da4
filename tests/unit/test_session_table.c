/* Tests the leader's table of sessions. It must find silent sessions without checking all others,
 * and removed sessions must not use memory. */
#include <check.h>
#include <stdlib.h>
#include "../../src/replica/requests/session_table.h"

#define N 1000u

static struct session_table t;
static uint64_t silent[N];
static size_t n_silent;

static void note(void *, uint64_t id)
{
	ck_assert_uint_lt(n_silent, N);
	silent[n_silent++] = id;
}

static size_t look(uint64_t now_ms)
{
	n_silent = 0;
	session_table_each_silent(&t, now_ms, note, NULL);
	return n_silent;
}

static void teardown(void)
{
	session_table_clear(&t);
	ck_assert_uint_eq(t.n, 0);
}

START_TEST(test_silent_sessions_are_found_and_the_others_are_not)
{
	for (uint64_t id = 1; id <= N; id++)
		session_table_add(&t, id, 100, 1000);
	ck_assert_uint_eq(look(1100), 0);
	for (uint64_t id = 1; id <= N; id++)
		if (id != 7 && id != 400)
			session_table_heard(&t, id, 1050);
	ck_assert_uint_eq(look(1101), 2);
	ck_assert(silent[0] == 7 && silent[1] == 400);
	/* a session that was reported as silent is reported again only later, if it still exists */
	ck_assert_uint_eq(look(1102), 0);
	session_table_remove(&t, 7);
	session_table_heard_all(&t, 1102);
	ck_assert_uint_eq(look(1202), 0);
	ck_assert_uint_eq(look(1203), N - 1);
}
END_TEST

START_TEST(test_each_session_has_its_own_timeout)
{
	session_table_add(&t, 1, 5000, 0);
	session_table_add(&t, 2, 10, 0);
	session_table_add(&t, 3, 5000, 0);
	session_table_add(&t, 4, 20, 0);
	ck_assert_uint_eq(look(15), 1);
	ck_assert_uint_eq(silent[0], 2);
	ck_assert_uint_eq(look(21), 1);
	ck_assert_uint_eq(silent[0], 4);
	ck_assert_uint_eq(look(5001), 4);
}
END_TEST

START_TEST(test_a_reported_session_is_still_silent_until_its_client_returns)
{
	for (uint64_t id = 1; id <= 3; id++)
		session_table_add(&t, id, id == 3 ? 5000 : 100, 0);
	ck_assert_uint_eq(look(101), 2);
	session_table_heard(&t, 1, 102);
	n_silent = 0;
	session_table_each_still_silent(&t, note, NULL);
	ck_assert_uint_eq(n_silent, 1);
	ck_assert_uint_eq(silent[0], 2);
	session_table_heard_all(&t, 103);
	session_table_each_still_silent(&t, note, NULL);
	ck_assert_uint_eq(n_silent, 1);
}
END_TEST

START_TEST(test_removed_and_unknown_sessions_use_no_memory)
{
	for (uint64_t id = 1; id <= N; id++) {
		session_table_add(&t, id, 100, 0);
		session_table_set_proposed(&t, id, 5);
		session_table_set_proposed(&t, id, 3);
		ck_assert_uint_eq(session_table_proposed(&t, id), 5);
		session_table_remove(&t, id);
		session_table_heard(&t, id, 1); /* a late keep-alive */
		session_table_set_proposed(&t, id, 9);
		ck_assert_uint_eq(session_table_proposed(&t, id), 0);
		ck_assert_uint_eq(t.n, 0);
	}
	ck_assert_uint_eq(look(UINT32_MAX), 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("session_table");
	TCase *c = tcase_create("session_table");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(c, NULL, teardown);
	tcase_add_test(c, test_silent_sessions_are_found_and_the_others_are_not);
	tcase_add_test(c, test_each_session_has_its_own_timeout);
	tcase_add_test(c, test_a_reported_session_is_still_silent_until_its_client_returns);
	tcase_add_test(c, test_removed_and_unknown_sessions_use_no_memory);
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
