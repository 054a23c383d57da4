/* Tests how much of a peer's log a candidate must have before a rolled-back node votes for it. */
#include <check.h>
#include <stdlib.h>
#include "../../src/replica/agreement/rollback.h"

enum { OWN = 1, LEADER, VOTER, LEARNER };
#define TERM 2u

/* Stubs for core.c. They model a follower whose log was rolled back to entry 10. */
const struct raft_conf *core_conf(const struct core *)
{
	static const struct raft_conf conf = {.voters = {OWN, LEADER, VOTER}, .n_voters = 3};

	return &conf;
}

struct raft_status core_status(const struct core *)
{
	return (struct raft_status){.term = TERM, .last = {10, TERM}};
}

struct raft *core_raft(const struct core *)
{
	return NULL;
}

int core_step(struct core *, struct raft_event)
{
	return 0;
}

static struct lineage_records records;
static struct rollback *rb;
static struct wire_comparison message;

static void set_up(void)
{
	records = (struct lineage_records){.peers = {{LEADER}, {VOTER}, {LEARNER}}, .n_peers = 3};
	log_set_level(LOG_LEVEL_OFF);
	rb = rollback_new(NULL, &records);
	message = (struct wire_comparison){.term = TERM,
	                                   .last = {30, TERM},
	                                   .state.pos = {20, TERM},
	                                   .your_term = TERM,
	                                   .your_held = {15, TERM},
	                                   .health.leader_id = LEADER};
}

static void tear_down(void)
{
	rollback_free(rb);
}

/* Receive `message` from node `id`. Returns the index up to which a candidate must have that node's log. */
static raft_index receive(raft_id id)
{
	struct peer_record *peer = &records.peers[id - LEADER];

	rollback_take_message(rb, peer, &message);
	return rollback_needed_log(rb, peer, &message).index;
}

START_TEST(test_a_learners_uncommitted_entries_count_only_until_a_leader_reports)
{
	ck_assert_uint_eq(receive(LEARNER), 30);
	ck_assert_uint_eq(receive(LEADER), 30);
	ck_assert_uint_eq(receive(LEARNER), 20);
	ck_assert_uint_eq(receive(VOTER), 30);
	message.health.conf_index = 12; /* this entry may have made the voter a learner */
	ck_assert_uint_eq(receive(VOTER), 20);
	ck_assert_uint_eq(receive(LEADER), 30);
}
END_TEST

START_TEST(test_lost_entries_count_although_the_learner_has_not_applied_them)
{
	message.your_held.index = 25;
	(void)receive(LEADER);
	message.your_held.index = 15;
	ck_assert_uint_eq(receive(LEARNER), 25);
}
END_TEST

START_TEST(test_a_leader_that_has_gone_back_proves_nothing)
{
	(void)receive(LEADER);
	message.your_held.index = 35;
	message.last.index = 40;
	ck_assert_uint_eq(receive(LEARNER), 40);
}
END_TEST

START_TEST(test_a_deposed_leader_proves_nothing)
{
	(void)receive(LEADER);
	message.term = message.last.term = message.state.pos.term = TERM + 1;
	ck_assert_uint_eq(receive(LEARNER), 30);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("rollback");
	TCase *c = tcase_create("rollback");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(c, set_up, tear_down);
	tcase_add_test(c, test_a_learners_uncommitted_entries_count_only_until_a_leader_reports);
	tcase_add_test(c, test_lost_entries_count_although_the_learner_has_not_applied_them);
	tcase_add_test(c, test_a_leader_that_has_gone_back_proves_nothing);
	tcase_add_test(c, test_a_deposed_leader_proves_nothing);
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
