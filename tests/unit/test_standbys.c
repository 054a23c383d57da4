/* Tests what raftctl concludes about standbys from the replies of the nodes. */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include "../../src/client/health/refusals.h"
#include "../../src/client/health/standbys.h"
#include "../support/own_reports.h"

static struct survey survey;

/* Nodes 1 to 3 are voters, and do not respond. Nodes 4 to 6 are standbys, and respond. */
static void set_up(void)
{
	struct wire_status st = {.term = 1, .last = 100, .last_term = 1, .n_members = 6};

	survey.n = st.n_members;
	survey.answered = true;
	for (size_t i = 0; i < survey.n; i++)
		st.members[i] = (struct wire_member){.id = i + 1, .learner = i >= 3};
	for (size_t i = 0; i < survey.n; i++) {
		st.node_id = i + 1;
		survey.nodes[i] =
		        (struct survey_node){.at.id = i + 1, .done = true, .reachable = i >= 3};
		if (i >= 3)
			survey.nodes[i].status = st;
		else
			survey.nodes[i].err.code = -ETIMEDOUT;
	}
}

static struct wire_status *status_of(raft_id id)
{
	return &survey.nodes[id - 1].status;
}

START_TEST(test_the_newest_intact_standby_takes_over)
{
	struct rfs_err err = {0};
	struct wire_admin ask;

	ck_assert_uint_eq(standbys_plan_takeover(survey_derive_reports(&survey), &ask, &err)->at.id,
	                  4);
	status_of(5)->last++;
	ck_assert_uint_eq(standbys_find_newest(survey_derive_reports(&survey))->at.id, 5);
	status_of(6)->last_term++;
	ck_assert_uint_eq(standbys_find_newest(survey_derive_reports(&survey))->at.id, 6);
	status_of(6)->is_damaged = true;
	survey.nodes[3].reachable = false;
	ck_assert_uint_eq(standbys_plan_takeover(survey_derive_reports(&survey), &ask, &err)->at.id,
	                  5);
	ck_assert(ask.n_members == 2 && !wire_admin_names(&ask, 4));
	status_of(5)->is_diverged = true;
	ck_assert_ptr_null(standbys_plan_takeover(survey_derive_reports(&survey), &ask, &err));
	ck_assert_int_eq(err.code, RFS_ENOQUORUM);
}
END_TEST

START_TEST(test_a_new_voter_takes_over_only_in_a_switchover)
{
	struct wire_status *st = status_of(4);

	survey.nodes[4].reachable = survey.nodes[5].reachable = false;
	st->conf_joint = true;
	st->members[3] = (struct wire_member){.id = 4, .only_new = true};
	st->members[0].only_old = st->members[1].only_old = true;
	ck_assert_ptr_null(standbys_find_newest(survey_derive_reports(&survey)));
	st->members[2].is_witness = true;
	ck_assert_ptr_eq(standbys_find_newest(survey_derive_reports(&survey)), &survey.nodes[3]);
}
END_TEST

START_TEST(test_standbys_do_not_outnumber_voters_that_may_run)
{
	struct rfs_err err = {0};

	ck_assert_int_eq(refusal_of_recovery(survey_derive_reports(&survey), 4, &err), 0);
	survey.nodes[0].err.code = survey.nodes[1].err.code = RFS_EIDENTITY;
	ck_assert_int_eq(refusal_of_recovery(survey_derive_reports(&survey), 4, &err), -EBUSY);
}
END_TEST

static void check_age(raft_id id, const char *wanted)
{
	struct buf text = {0};

	standbys_put_age(standbys_age_of(&survey, id), &text);
	ck_assert_str_eq((const char *)text.data, wanted);
	buf_free(&text);
}

START_TEST(test_an_age_promises_no_more_than_is_known)
{
	struct buf text = {0};

	check_age(4, "behind by an unknown time");
	status_of(4)->members[3].behind_ms = 401;
	status_of(5)->members[3].behind_ms = 7200000;
	check_age(4, "0.5 s behind");
	ck_assert(!standbys_put_late(&survey, &text));
	survey.nodes[3].reachable = false;
	check_age(4, "7200 s (2 hours) behind");
	status_of(5)->members[3].is_lag_unknown = true;
	check_age(4, "at least 7200 s (2 hours) behind");
	status_of(6)->members[3].behind_ms = 61001;
	ck_assert(standbys_put_late(&survey, &text));
	ck_assert_str_eq((const char *)text.data, "standby node 4 is 62 s behind");
	buf_free(&text);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("standbys");
	TCase *t = tcase_create("standbys");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(t, set_up, NULL);
	tcase_add_test(t, test_the_newest_intact_standby_takes_over);
	tcase_add_test(t, test_a_new_voter_takes_over_only_in_a_switchover);
	tcase_add_test(t, test_standbys_do_not_outnumber_voters_that_may_run);
	tcase_add_test(t, test_an_age_promises_no_more_than_is_known);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
