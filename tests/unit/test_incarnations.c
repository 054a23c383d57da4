/* Tests which messages a node accepts from another node that has lost its data. */
#include <check.h>
#include <stdlib.h>
#include "../../src/base/fsdir.h"
#include "../../src/replica/members/incarnations.h"

/* This file replaces core.c by a node 1 that knows no leader. */
struct core {
	struct raft_conf conf;
	char dir[64];
};

const struct raft_conf *core_conf(const struct core *c)
{
	return &c->conf;
}

const char *core_damage(const struct core *c)
{
	(void)c;
	return NULL;
}

const char *core_dir(const struct core *c)
{
	return c->dir;
}

raft_id core_id(const struct core *c)
{
	(void)c;
	return 1;
}

const struct replica_opts *core_opts(const struct core *c)
{
	static const struct replica_opts opts = {.incarnations_name = "peers",
	                                         .log.ops = &file_ops_posix};

	(void)c;
	return &opts;
}

uint64_t core_now_ms(const struct core *c)
{
	(void)c;
	return 0;
}

struct raft_status core_status(const struct core *c)
{
	(void)c;
	return (struct raft_status){0};
}

static int request_vote(struct incarnations *in, uint64_t incarnation)
{
	struct rfs_err err = {0};

	return incarnations_check(in, 3, incarnation, RAFT_MSG_VOTE, &err);
}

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

int main(void)
{
	Suite *s = suite_create("incarnations");
	TCase *c = tcase_create("incarnations");
	SRunner *r;
	int failed;

	tcase_add_test(c, test_a_new_incarnation_is_accepted_once_its_removal_is_in_the_log);
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
