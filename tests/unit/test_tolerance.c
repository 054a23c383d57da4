/* Tests how many more failures a cluster survives, according to the answers of its nodes. */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/client/tolerance.h"

/* `kinds` and `states` have one letter for each member. Node 1 is the leader, if there is one.
 * Kinds: v voter, l learner, o only an old voter, n only a new voter.
 * States: + works, - is down, c answers only the client, l answers only the other nodes. */
static const struct example {
	const char *kinds, *states, *sentence;
} examples[] = {
        {"v", "+", "survives no more failures: 1 of 1"},
        {"vvv", "+++", "survives 1 more failure: 3 of 3"},
        {"vvvv", "++++", "survives 1 more failure: 4 of 4"},
        {"vvvvv", "+++++", "survives 2 more failures: 5 of 5"},
        {"vvvll", "++-++", "survives no more failures: 2 of 3"},
        {"vvvl", "+++-", "survives 1 more failure: 3 of 3"},
        {"vvv", "++c", "survives no more failures: 2 of 3"},
        {"vvv", "+ll", "survives 1 more failure: 3 of 3"},
        {"vvv", "l++", "survives 1 more failure: 3 of 3"},
        {"vvvvv", "l+++c", "survives 1 more failure: 4 of 5"},
        {"vvn", "+++", "survives no more failures: 2 of 2 voters work (the voters are being"},
        {"vvo", "+++", "survives no more failures: 2 of 2"},
        {"vvo", "+-+", "no quorum: 1 of 2"},
        {"vvv", "+--", "no quorum: 1 of 3 voters works, but a quorum needs 2"},
        {"vvv", "ccc", "no quorum: 3 of 3 voters work, but there is no leader"},
        {"vvv", "---", "no quorum: no member"},
};

static void fill_survey(struct survey *s, const struct example *e)
{
	struct wire_status st = {.term = 1, .conf_joint = strpbrk(e->kinds, "on") != NULL};

	s->n = st.n_members = strlen(e->kinds);
	for (size_t i = 0; i < s->n; i++)
		st.members[i] = (struct wire_member){.id = i + 1,
		                                     .learner = e->kinds[i] == 'l',
		                                     .only_old = e->kinds[i] == 'o',
		                                     .only_new = e->kinds[i] == 'n',
		                                     .up = strchr("+l", e->states[i]) != NULL};
	for (size_t i = 0; i < s->n; i++) {
		st.node_id = s->nodes[i].at.id = i + 1;
		st.leader_id = st.members[i].up ? 1 : 0;
		s->nodes[i].reachable = strchr("+c", e->states[i]) != NULL;
		s->nodes[i].status = st;
	}
}

START_TEST(test_only_working_voters_of_the_weaker_group_count)
{
	static struct survey s;
	struct buf text = {0};
	struct tolerance t;

	fill_survey(&s, &examples[_i]);
	t = tolerance_of_survey(&s);
	tolerance_describe(&t, &text);
	ck_assert_msg(strstr((char *)text.data, examples[_i].sentence) != NULL, "%s", text.data);
	buf_free(&text);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("tolerance");
	TCase *c = tcase_create("tolerance");
	SRunner *r;
	int failed;

	tcase_add_loop_test(c, test_only_working_voters_of_the_weaker_group_count, 0,
	                    sizeof(examples) / sizeof(examples[0]));
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
