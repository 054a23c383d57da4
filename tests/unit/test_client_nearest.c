/* Tests which node answers the reads of a client with client_opts.read_local. */
#include "client_kit.h"

static uint64_t find_nearest(void)
{
	uint64_t nearest = 0;

	opts.read_local = true;
	for (uint64_t id = 1; id <= 3; id++)
		fake_node(f, id)->serves_reads = true;
	fake_elect(f, 0); /* without a leader, the client connects to all nodes */
	start(1, 3);
	get_and_wait();
	for (uint64_t id = 1; id <= 3; id++)
		if (seen(id, FS_OP_GET) > 0)
			nearest = id;
	ck_assert_uint_ne(nearest, 0);
	return nearest;
}

static void let_lag(struct fake_node *node)
{
	node->refuse_with = RFS_EBUSYLIMIT;
	node->refusals = 1000000;
}

START_TEST(test_local_reads_leave_a_node_that_lags_because_its_disk_is_slow)
{
	struct fake_node *nearest = fake_node(f, find_nearest());

	nearest->slow_sync_us = 30000000;
	let_lag(nearest);
	get_and_wait();
}
END_TEST

START_TEST(test_local_reads_leave_a_node_that_never_catches_up)
{
	let_lag(fake_node(f, find_nearest()));
	get_and_wait();
}
END_TEST

static const int results[] = {-ENOENT, RFS_EPRECONDITION, RFS_ENOTKEPT, RFS_EDESTROYED};

START_TEST(test_a_local_read_that_the_node_has_executed_is_not_repeated)
{
	struct got got;

	(void)find_nearest();
	for (uint64_t id = 1; id <= 3; id++) {
		fake_node(f, id)->refuse_with = results[_i];
		fake_node(f, id)->refusals = 1;
	}
	(void)get(&got, LONG_MS);
	RUN_UNTIL(got.calls == 1);
	ck_assert_int_eq(got.err, results[_i]);
}
END_TEST

/* Starts the next read when the last one has ended. */
static bool has_read_elsewhere(uint64_t node, struct got *got)
{
	if (got->calls == 0)
		return false;
	if (seen(node % 3 + 1, FS_OP_GET) + seen((node + 1) % 3 + 1, FS_OP_GET) > 0)
		return true;
	uv_sleep(20);
	(void)get(got, LONG_MS);
	return false;
}

START_TEST(test_local_reads_leave_a_node_that_has_lost_the_leader)
{
	const uint64_t nearest = find_nearest();
	struct got got = {.calls = 1};

	fake_node(f, nearest)->is_cut_off = true;
	fake_elect(f, nearest % 3 + 1);
	RUN_UNTIL(has_read_elsewhere(nearest, &got));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("client, the nearest node");
	TCase *t = add_tcase(s, "nearest", setup);

	tcase_add_test(t, test_local_reads_leave_a_node_that_lags_because_its_disk_is_slow);
	tcase_add_test(t, test_local_reads_leave_a_node_that_never_catches_up);
	tcase_add_test(t, test_local_reads_leave_a_node_that_has_lost_the_leader);
	tcase_add_loop_test(t, test_a_local_read_that_the_node_has_executed_is_not_repeated, 0,
	                    sizeof(results) / sizeof(results[0]));
	return run_suite(s);
}
