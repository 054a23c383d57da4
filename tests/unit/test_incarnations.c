/* Tests which messages a node accepts from another node that has lost its data. */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include "../../src/base/fsdir.h"
#include "../../src/raft/raft_priv.h"
#include "../../src/replica/members/incarnations.h"

/* This file replaces core.c by a node 1 that knows no leader. */
struct core {
	struct raft_conf conf;
	char dir[64];
	raft_id forgotten; /* of the last RAFT_EV_PEER_FORGOT */
	struct raft *leader; /* if not NULL, node 1 leads */
};

const struct raft_conf *core_conf(const struct core *c)
{
	return &c->conf;
}

const char *core_damage(const struct core *)
{
	return NULL;
}

const char *core_dir(const struct core *c)
{
	return c->dir;
}

raft_id core_id(const struct core *)
{
	return 1;
}

const struct replica_opts *core_opts(const struct core *)
{
	static const struct replica_opts opts = {.incarnations_name = "peers",
	                                         .log.ops = &file_ops_posix};

	return &opts;
}

uint64_t core_now_ms(const struct core *)
{
	return 0;
}

struct raft_status core_status(const struct core *)
{
	return (struct raft_status){.last = {10, 1}};
}

struct raft *core_raft(const struct core *c)
{
	static struct raft follower;

	return c->leader != NULL ? c->leader : &follower;
}

int core_step(struct core *c, struct raft_event ev)
{
	ck_assert_int_eq(ev.kind, RAFT_EV_PEER_FORGOT);
	c->forgotten = ev.peer;
	return 0;
}

static int receive(struct incarnations *in, uint64_t incarnation, struct raft_msg m)
{
	m.from = 3;
	return incarnations_check(in, incarnation, &m, false, &(struct rfs_err){0});
}

static int request_vote(struct incarnations *in, uint64_t incarnation)
{
	return receive(in, incarnation, (struct raft_msg){.kind = RAFT_MSG_VOTE});
}

/* Node 1 has missed that node 3 was rebuilt, or has forgotten it. */
START_TEST(test_a_rebuilt_candidate_with_a_newer_log_is_heard_but_its_vote_is_refused)
{
	const bool is_named = _i == 1, is_rolled_back = _i == 2;
	const struct raft_msg request = {RAFT_MSG_VOTE, .from = 3, .pos = {20, 2}};
	struct core core = {.conf = {.voters = {1, 2, 3}, .n_voters = 3},
	                    .dir = "/tmp/raftfs-incarnations-XXXXXX"};
	struct incarnations *in = incarnations_new(&core);

	ck_assert_ptr_nonnull(mkdtemp(core.dir));
	core.conf.members[core.conf.n_members++] = (struct raft_member){3, .incarnation = is_named ? 100 : 0};
	ck_assert_int_eq(request_vote(in, 100), 0);
	ck_assert_int_eq(receive(in, 200, (struct raft_msg){RAFT_MSG_PRE_VOTE_RESP, .reject = true}), 0);
	ck_assert_int_eq(incarnations_check(in, 200, &request, is_rolled_back, &(struct rfs_err){0}),
	                 is_named || is_rolled_back ? 0 : RFS_EIDENTITY);
	ck_assert_int_eq(receive(in, 200, (struct raft_msg){.kind = RAFT_MSG_VOTE_RESP}), RFS_EIDENTITY);
	incarnations_free(in);
	ck_assert_int_eq(fsdir_remove_tree(core.dir), 0);
}
END_TEST

START_TEST(test_a_late_message_of_its_predecessor_does_not_lock_out_a_new_learner)
{
	struct raft_peer learner = {.id = 3};
	struct raft leader = {.role = RAFT_LEADER, .peers = &learner, .n_peers = 1};
	struct core core = {.conf = {.voters = {1}, .n_voters = 1, .learners = {3}, .n_learners = 1, .members = {{.id = 3}}, .n_members = 1},
	                    .dir = "/tmp/raftfs-incarnations-XXXXXX",
	                    .leader = &leader};
	struct incarnations *in = incarnations_new(&core);

	ck_assert_ptr_nonnull(mkdtemp(core.dir));
	ck_assert_int_eq(request_vote(in, 100), 0);
	incarnations_fill(in, &core.conf);
	ck_assert_int_eq(receive(in, 200, (struct raft_msg){.kind = RAFT_MSG_APPEND_RESP}), 0);
	ck_assert_uint_eq(core.forgotten, 3);
	learner.match = 10;
	ck_assert_int_eq(request_vote(in, 100), 0);
	ck_assert_uint_eq(incarnations_find(in, 3), 200);
	incarnations_free(in);
	ck_assert_int_eq(fsdir_remove_tree(core.dir), 0);
}
END_TEST

/* After a takeover, node 1 reports this record. A standby that it does not match stays fenced, and acknowledges nothing. */
START_TEST(test_a_new_learner_replaces_its_predecessor_without_an_acknowledgement)
{
	struct raft_peer learner = {.id = 3};
	struct raft leader = {.role = RAFT_LEADER, .peers = &learner, .n_peers = 1};
	struct core core = {.conf = {.voters = {1}, .n_voters = 1, .learners = {3}, .n_learners = 1, .members = {{.id = 3}}, .n_members = 1},
	                    .dir = "/tmp/raftfs-incarnations-XXXXXX",
	                    .leader = _i == 1 ? &leader : NULL};
	struct incarnations *in = incarnations_new(&core);

	ck_assert_ptr_nonnull(mkdtemp(core.dir));
	ck_assert_int_eq(receive(in, 100, (struct raft_msg){.kind = RAFT_MSG_APPEND}), 0);
	ck_assert_int_eq(receive(in, 200, (struct raft_msg){.kind = RAFT_MSG_APPEND}), 0);
	ck_assert_uint_eq(incarnations_find(in, 3), 200);
	incarnations_free(in);
	ck_assert_int_eq(fsdir_remove_tree(core.dir), 0);
}
END_TEST

START_TEST(test_a_node_that_cannot_write_its_records_still_hears_a_new_learner)
{
	struct core core = {.conf = {.voters = {1}, .n_voters = 1, .learners = {3}, .n_learners = 1, .members = {{.id = 3}}, .n_members = 1},
	                    .dir = "/tmp/raftfs-incarnations-XXXXXX"};
	struct incarnations *in = incarnations_new(&core);

	ck_assert_ptr_nonnull(mkdtemp(core.dir));
	ck_assert_int_eq(fsdir_remove_tree(core.dir), 0);
	ck_assert_int_eq(receive(in, 100, (struct raft_msg){.kind = RAFT_MSG_APPEND}), 0);
	ck_assert_int_eq(receive(in, 100, (struct raft_msg){.kind = RAFT_MSG_APPEND_RESP}), -ENOENT);
	incarnations_free(in);
}
END_TEST

/* Node 3 may have been added again meanwhile, and may need the vote of node 1. */
START_TEST(test_a_new_incarnation_is_accepted_once_its_removal_is_in_the_log)
{
	struct core core = {.conf = {.voters = {1, 2, 3}, .n_voters = 3},
	                    .dir = "/tmp/raftfs-incarnations-XXXXXX"};
	struct incarnations *in = incarnations_new(&core);

	ck_assert_ptr_nonnull(mkdtemp(core.dir));
	ck_assert_int_eq(request_vote(in, 100), 0);
	ck_assert_int_eq(request_vote(in, 200), RFS_EIDENTITY);
	core.conf.n_voters = 2; /* the removal is in the log, but not known to be committed */
	ck_assert_int_eq(request_vote(in, 200), 0);
	core.conf.n_voters = 3; /* a new leader has replaced that entry */
	ck_assert_int_eq(request_vote(in, 200), RFS_EIDENTITY);
	incarnations_free(in);
	ck_assert_int_eq(fsdir_remove_tree(core.dir), 0);
}
END_TEST

START_TEST(test_a_founder_is_judged_by_what_another_founder_knows)
{
	const bool has_met_successor = _i == 1, is_left_over = _i == 2;
	const struct wire_comparison report = {.voters = {{3, 100}, {1, 77}}, .n_voters = is_left_over ? 2 : 1};
	struct core core = {.conf = {.voters = {1, 2, 3}, .n_voters = 3, .members = {{2, .incarnation = 50}, {3}}, .n_members = 2},
	                    .dir = "/tmp/raftfs-incarnations-XXXXXX"};
	struct incarnations *in = incarnations_new(&core);
	struct rfs_err err = {0};

	ck_assert_ptr_nonnull(mkdtemp(core.dir));
	if (has_met_successor)
		ck_assert_int_eq(request_vote(in, 200), 0);
	ck_assert_int_eq(incarnations_learn(in, 2, 50, &report, &err), 0);
	incarnations_free(in);
	in = incarnations_new(&core);
	ck_assert_int_eq(incarnations_load(in, &err), 0);
	ck_assert_int_eq(request_vote(in, 200), is_left_over ? 0 : RFS_EIDENTITY);
	ck_assert_int_eq(request_vote(in, 100), has_met_successor || is_left_over ? RFS_EIDENTITY : 0);
	incarnations_free(in);
	ck_assert_int_eq(fsdir_remove_tree(core.dir), 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("incarnations");
	TCase *c = tcase_create("incarnations");
	SRunner *r;
	int failed;

	tcase_add_test(c, test_a_new_incarnation_is_accepted_once_its_removal_is_in_the_log);
	tcase_add_loop_test(c, test_a_rebuilt_candidate_with_a_newer_log_is_heard_but_its_vote_is_refused, 0, 3);
	tcase_add_test(c, test_a_late_message_of_its_predecessor_does_not_lock_out_a_new_learner);
	tcase_add_loop_test(c, test_a_new_learner_replaces_its_predecessor_without_an_acknowledgement, 0, 2);
	tcase_add_test(c, test_a_node_that_cannot_write_its_records_still_hears_a_new_learner);
	tcase_add_loop_test(c, test_a_founder_is_judged_by_what_another_founder_knows, 0, 3);
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
