/* Tests how many more failures a cluster survives, according to the answers of its nodes. */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/client/health/refusals.h"
#include "../../src/client/health/tolerance.h"
#include "../../src/raftctl/core/catch_up.h"
#include "../support/own_reports.h"

/* `kinds` and `states` have one letter for each member. Node 1 is the leader, if there is one.
 * Kinds: v voter, l learner, o only an old voter, n only a new voter.
 * States: + works, - is down, c answers only the client, l answers only the other nodes, f has a full disk,
 * F also answers only the other nodes, h has a disk that hangs, s receives a snapshot, b lacks old entries, r lacks
 * only recent ones, m answers only the other nodes and has acknowledged nothing, d has diverged,
 * D also answers only the other nodes, t has gone back in time. */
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
        {"vvv", "+ll", "survives no more failures, as far as this host can see: 3 of 3"},
        {"vvv", "l++", "survives 1 more failure: 3 of 3"},
        {"vvvvv", "l+++c", "survives 1 more failure: 4 of 5"},
        {"vvn", "+++", "survives no more failures: 2 of 2 voters work (the voters are being"},
        {"vvo", "+++", "survives no more failures: 2 of 2"},
        {"vvo", "+-+", "no majority: 1 of 2"},
        {"vvv", "+--",
         "no majority, as far as this host can see: 1 of 3 voters works, but a majority needs 2. "
         "This "
         "rests on the member list of node 1, as of log entry 0. Nodes 2 and 3 do not respond. If "
         "the members have changed since, other hosts may have a majority"},
        {"vv", "+-", "no majority: 1 of 2 voters works, but a majority needs 2. This rests on"},
        {"vvv", "ccc", "no working majority: 3 of 3 voters work, but there is no leader"},
        {"vvv", "---", "no majority, as far as this host can see: no member"},
        {"vvv", "++f", "survives no more failures: 2 of 3 voters work (1 disk is full)"},
        {"vvv", "++F", "survives no more failures: 2 of 3"},
        {"vvv", "fff",
         "refuses writes: 0 of 3 voters work, but a write needs 2 (3 disks are full)"},
        {"vvv", "+f-", "refuses writes: 1 of 3"},
        {"v", "f", "refuses writes: 0 of 1"},
        {"vvvl", "+++f", "survives 1 more failure: 3 of 3"},
        {"vvv", "++h", "survives no more failures: 2 of 3"},
        {"vvv", "++d", "survives no more failures: 2 of 3"},
        {"vvv", "++D", "survives no more failures: 2 of 3"},
        {"vvv", "dd-", "no majority: 0 of 3"},
        {"vvv", "++t", "survives no more failures: 2 of 3"},
        {"vvv", "++s", "survives no more failures: 2 of 3"},
        {"vvv", "++b", "survives no more failures: 2 of 3"},
        {"vvv", "++m", "survives no more failures: 2 of 3"},
        {"vvv", "l+b", "survives no more failures: 2 of 3"},
        {"vvv", "+rr", "survives 1 more failure: 3 of 3"},
        {"vvv", "+hb", "writes must wait: 1 of 3 voters works, but a write needs 2"},
        {"vvv", "+fs", "writes must wait: 1 of 3"},
};

static void fill_survey(struct survey *s, const struct example *e)
{
	struct wire_status st = {.term = 1,
	                         .commit = 100,
	                         .earlier_commit = 50,
	                         .conf_joint = strpbrk(e->kinds, "on") != NULL};

	s->n = st.n_members = strlen(e->kinds);
	for (size_t i = 0; i < s->n; i++) {
		const char state = e->states[i];

		st.members[i] = (struct wire_member){.id = i + 1,
		                                     .learner = e->kinds[i] == 'l',
		                                     .only_old = e->kinds[i] == 'o',
		                                     .only_new = e->kinds[i] == 'n',
		                                     .up = strchr("-c", state) == NULL,
		                                     .is_full = state == 'F',
		                                     .differs = state == 'D',
		                                     .snapshot = state == 's',
		                                     .match = state == 'b'   ? 49
		                                              : state == 'r' ? 50
		                                              : state == 'm' ? 0
		                                                             : 100};
	}
	for (size_t i = 0; i < s->n; i++) {
		st.node_id = s->nodes[i].at.id = i + 1;
		st.leader_id = st.members[i].up ? 1 : 0;
		st.durable = st.members[i].match;
		st.room = e->states[i] == 'f' ? WIRE_ROOM_ENOUGH - 1 : WIRE_ROOM_ENOUGH;
		st.disk_hangs = e->states[i] == 'h';
		st.is_diverged = e->states[i] == 'd';
		st.is_rolled_back = e->states[i] == 't';
		s->nodes[i].reachable = strchr("-lmFD", e->states[i]) == NULL;
		s->nodes[i].err.code = e->states[i] == '-' ? -ECONNREFUSED : 0;
		s->nodes[i].status = s->nodes[i].reachable ? st : (struct wire_status){0};
	}
}

START_TEST(test_only_working_voters_of_the_weaker_group_count)
{
	static struct survey s;
	struct buf text = {0};
	struct tolerance t;

	fill_survey(&s, &examples[_i]);
	t = tolerance_of_survey(survey_derive_reports(&s));
	tolerance_describe(&t, &text);
	ck_assert_msg(strstr((char *)text.data, examples[_i].sentence) != NULL, "%s", text.data);
	buf_free(&text);
}
END_TEST

/* `cuts` has pairs of nodes, such as "23 24". */
static void cut_links(struct survey *s, const char *cuts)
{
	for (size_t i = 0; i < strlen(cuts); i += 3) {
		s->nodes[cuts[i] - '1'].status.members[cuts[i + 1] - '1'].up = false;
		s->nodes[cuts[i + 1] - '1'].status.members[cuts[i] - '1'].up = false;
	}
}

START_TEST(test_a_node_that_a_leaderless_node_hears_is_not_down)
{
	static struct survey s;

	fill_survey(&s, &(struct example){"vv", "cl", ""});
	ck_assert_int_eq(view_health_of(survey_derive_reports(&s), 2), NODE_UNREACHABLE);
}
END_TEST

/* Only node 5 answers. It is cut off from node 4, which leads, and relays the reports of the old voters. */
START_TEST(test_members_that_other_nodes_have_replaced_promise_nothing)
{
	static struct survey s;
	struct wire_status *st = &s.nodes[4].status;

	fill_survey(&s, &(struct example){"vvvll", "llllc", ""});
	st->reports[st->n_reports++] = (struct wire_health){.id = 5, .term = 1};
	for (raft_id id = 1; id <= 3; id++) {
		struct wire_health *r = &st->reports[st->n_reports++];

		*r = (struct wire_health){.id = id, .term = 2, .leader_id = 4, .conf_index = (raft_index)_i};
		for (raft_id other = 1; other <= 5; other++)
			r->contacts[r->n_contacts++] = (struct wire_contact){.id = other, .is_linked = true};
	}
	ck_assert_int_eq(tolerance_of_survey(survey_derive_reports(&s)).takes_writes, _i == 0);
}
END_TEST

START_TEST(test_links_between_followers_count)
{
	static const struct {
		const char *states, *cuts;
		unsigned failures;
	} cases[] = {
	        {"+++", "23", 0},
	        {"++++", "23", 0}, /* node 4 reaches both, but either may have the longest log */
	        {"+++++", "23", 1},
	        {"+++++", "23 45", 1},
	        {"+++++", "23 24 34", 0},
	};
	static struct survey s;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		fill_survey(&s, &(struct example){&"vvvvv"[5 - strlen(cases[i].states)], cases[i].states, ""});
		cut_links(&s, cases[i].cuts);
		ck_assert(tolerance_of_survey(survey_derive_reports(&s)).takes_writes && !tolerance_of_survey(survey_derive_reports(&s)).is_healthy);
		ck_assert_uint_eq(tolerance_of_survey(survey_derive_reports(&s)).failures, cases[i].failures);
		ck_assert_int_eq(refusal_of_restart(survey_derive_reports(&s), 1, &(struct rfs_err){0}) == 0, cases[i].failures > 0);
		ck_assert_int_eq(refusal_of_restart(survey_derive_reports(&s), 2, &(struct rfs_err){0}), 0);
	}
}
END_TEST

/* These statuses have no reports, like those of releases before 1.0.0. */
START_TEST(test_one_follower_of_an_older_release_is_enough_to_refuse_a_recovery)
{
	static struct survey s;

	fill_survey(&s, &(struct example){"vvvvv", "l-+--", ""});
	ck_assert_int_eq(refusal_of_recovery(survey_derive_reports(&s), 2, &(struct rfs_err){0}), -EAGAIN);
	fill_survey(&s, &(struct example){"vvvvv", "--c--", ""});
	ck_assert_int_eq(refusal_of_recovery(survey_derive_reports(&s), 2, &(struct rfs_err){0}), 0);
}
END_TEST

START_TEST(test_the_progress_of_a_snapshot_never_exceeds_its_estimate)
{
	static struct survey s;
	struct wire_member *m = &s.nodes[1].status.members[2]; /* a former leader sends it */
	char text[CATCH_UP_TEXT_BYTES];
	struct catch_up c;

	fill_survey(&s, &(struct example){"vvv", "+++", ""});
	*m = (struct wire_member){.id = 3, .up = true, .snapshot = true, .snapshot_bytes = 4096};
	m->snapshot_sent = 1024;
	c = catch_up_of(&s, 3);
	ck_assert_str_eq(catch_up_describe(&c, text), "received 1.0 KiB of about 4.0 KiB (25 %)");
	m->snapshot_sent = 5120;
	c = catch_up_of(&s, 3);
	ck_assert_str_eq(catch_up_describe(&c, text), "received 5.0 KiB");
}
END_TEST

START_TEST(test_a_leader_that_answers_outranks_a_silent_leader_of_the_same_term)
{
	static struct survey s;
	struct survey_leader leader;

	fill_survey(&s, &(struct example){"vvv", "l++", ""});
	s.nodes[2].status.leader_id = 3;
	survey_get_leader(&s, &leader);
	ck_assert(leader.claims);
	ck_assert_uint_eq(leader.id, 3);
	ck_assert_uint_eq(tolerance_of_survey(survey_derive_reports(&s)).leader, 3);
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
	tcase_add_test(c, test_a_node_that_a_leaderless_node_hears_is_not_down);
	tcase_add_loop_test(c, test_members_that_other_nodes_have_replaced_promise_nothing, 0, 2);
	tcase_add_test(c, test_links_between_followers_count);
	tcase_add_test(c, test_one_follower_of_an_older_release_is_enough_to_refuse_a_recovery);
	tcase_add_test(c, test_the_progress_of_a_snapshot_never_exceeds_its_estimate);
	tcase_add_test(c, test_a_leader_that_answers_outranks_a_silent_leader_of_the_same_term);
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
