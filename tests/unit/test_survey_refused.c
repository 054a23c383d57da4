/* Tests when a survey counts as refused. */
#include <check.h>
#include <stdlib.h>
#include "../../src/client/survey.h"

START_TEST(test_a_refusal_is_no_error_if_another_node_answers)
{
	static struct survey s = {.n = 2, .nodes[0].err.code = RFS_EIDENTITY};
	struct rfs_err err = {0};

	s.nodes[1].reachable = true;
	ck_assert(!survey_refused(&s, &err));
	ck_assert_int_eq(err.code, 0);
	s.nodes[1].reachable = false;
	ck_assert(survey_refused(&s, &err));
	ck_assert_int_eq(err.code, RFS_EIDENTITY);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("refused surveys");
	TCase *c = tcase_create("refused");
	SRunner *r = srunner_create(s);
	int failed;

	tcase_add_test(c, test_a_refusal_is_no_error_if_another_node_answers);
	suite_add_tcase(s, c);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
