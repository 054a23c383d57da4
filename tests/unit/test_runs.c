/* Tests which process a node accepts if several claim the same node id, as after a restart or the cloning of a
 * machine. */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include "../../src/replica/agreement/runs.h"

/* A stub for the replica's core.c: node 1, with only a clock, a leader and the members. */
struct core {
	uint64_t now_ms;
	raft_id leader;
	struct raft_conf conf;
};

raft_id core_id(const struct core *)
{
	return 1;
}

uint64_t core_raft_ms(const struct core *c)
{
	return c->now_ms;
}

struct raft_status core_status(const struct core *c)
{
	return (struct raft_status){.leader = c->leader};
}

const struct raft_conf *core_conf(const struct core *c)
{
	return &c->conf;
}

static struct core core;
static struct runs *runs;
static char conns[4]; /* dummies whose pointers serve as the ids of connections */
static const struct replica_run original = {2, 7, 100, &conns[0]}, other = {2, 7, 200, &conns[1]},
                                same_memory = {2, 7, 100, &conns[2]},
                                rebuilt = {2, 8, 300, &conns[3]};

static bool connects(const struct replica_run *run)
{
	struct rfs_err err = {0};

	if (runs_check(runs, run, "10.0.0.9", &err) != 0) {
		ck_assert_int_eq(err.code, run == &same_memory ? -EALREADY : -EEXIST);
		return false;
	}
	runs_accept(runs, run);
	return true;
}

static struct wire_member status(void)
{
	struct wire_member m = {.id = 2};

	runs_get_status(runs, &m);
	return m;
}

static void setup(void)
{
	core = (struct core){.conf = {.voters = {1, 2}, .n_voters = 2}};
	runs = runs_new(&core);
	ck_assert(connects(&original));
}

static void teardown(void)
{
	runs_free(runs);
}

START_TEST(test_a_clone_is_refused_and_reported_while_the_original_answers)
{
	ck_assert(!runs_reach(runs, &original));
	for (; core.now_ms <= 3000; core.now_ms += 1000) {
		ck_assert_str_eq(status().clone_at, "");
		ck_assert(runs_hear(runs, &original));
		ck_assert(!connects(&other));
		ck_assert(!connects(&same_memory));
	}
	ck_assert_str_eq(status().clone_at, "10.0.0.9");
	ck_assert_uint_eq(status().run, original.number);
	core.now_ms += 10000;
	ck_assert_str_eq(status().clone_at, "");
	ck_assert_uint_eq(status().run, 0);
}
END_TEST

START_TEST(test_a_restart_and_a_new_incarnation_do_not_wait)
{
	ck_assert(connects(&rebuilt));
	runs_reach(runs, &original);
	runs_close(runs, &original);
	runs_lose(runs, 2);
	ck_assert(connects(&other));
}
END_TEST

/* After a power loss, the peers have not noticed that the connections of the node's old process are dead. */
START_TEST(test_after_a_power_loss_the_process_at_the_address_counts_at_once)
{
	ck_assert(runs_reach(runs, &other));
	ck_assert(!runs_hear(runs, &original));
	ck_assert(!connects(&original));
	ck_assert(connects(&other));
	runs_close(runs, &original);
	ck_assert(runs_hear(runs, &other));
}
END_TEST

START_TEST(test_a_paused_original_returns_unless_this_node_has_connected_to_the_clone)
{
	runs_reach(runs, &original);
	core.now_ms += 1500;
	ck_assert(connects(&other));
	runs_reach(runs, _i == 0 ? &original : &other);
	ck_assert(!runs_hear(runs, &original));
	ck_assert_int_eq(connects(&original), _i == 0);
	ck_assert_int_eq(runs_hear(runs, &other), _i == 1);
}
END_TEST

START_TEST(test_the_connection_to_a_dead_process_does_not_admit_a_clone_of_its_memory)
{
	struct rfs_err err = {0};

	runs_reach(runs, &original);
	ck_assert(!runs_accept(runs, &original));
	core.now_ms += 1500;
	ck_assert(runs_accept(runs, &other));
	ck_assert_int_eq(runs_check(runs, &same_memory, "10.0.0.9", &err), -EALREADY);
}
END_TEST

/* This node may have an empty log, or its connection to the other node may be blocked. */
START_TEST(test_the_second_process_is_no_clone_only_because_it_is_the_second)
{
	if (_i == 1) {
		core.conf.n_voters = 0;
		runs_reach(runs, &original);
	}
	for (; core.now_ms <= 5000; core.now_ms += 1000) {
		ck_assert(runs_hear(runs, &original));
		ck_assert_int_eq(runs_check(runs, &other, "10.0.0.9", &(struct rfs_err){0}),
		                 -EALREADY);
	}
	ck_assert_str_eq(status().clone_at, "");
}
END_TEST

START_TEST(test_only_lasting_refusals_without_a_leader_make_this_node_a_clone)
{
	core.leader = (raft_id)_i;
	runs_note_refusal(runs);
	core.now_ms += 60000;
	for (int i = 0; i < 4; i++, core.now_ms += 1000) {
		ck_assert(!runs_is_clone(runs));
		runs_note_refusal(runs);
	}
	runs_reach(runs, &original);
	ck_assert_int_eq(runs_is_clone(runs), core.leader == 0);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("runs");
	TCase *tc = tcase_create("runs");
	SRunner *runner = srunner_create(suite);
	int failed;

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_a_clone_is_refused_and_reported_while_the_original_answers);
	tcase_add_test(tc, test_a_restart_and_a_new_incarnation_do_not_wait);
	tcase_add_test(tc, test_after_a_power_loss_the_process_at_the_address_counts_at_once);
	tcase_add_loop_test(
	        tc, test_a_paused_original_returns_unless_this_node_has_connected_to_the_clone, 0,
	        2);
	tcase_add_test(tc,
	               test_the_connection_to_a_dead_process_does_not_admit_a_clone_of_its_memory);
	tcase_add_loop_test(tc, test_only_lasting_refusals_without_a_leader_make_this_node_a_clone,
	                    0, 2);
	tcase_add_loop_test(tc, test_the_second_process_is_no_clone_only_because_it_is_the_second,
	                    0, 2);
	suite_add_tcase(suite, tc);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed != 0;
}
