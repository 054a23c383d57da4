/* Tests which node answers the reads of a client with client_opts.read_local. */
#include "client_kit.h"

START_TEST(test_local_reads_leave_a_node_that_lags_because_its_disk_is_slow)
{
	struct fake_node *nearest = NULL;

	opts.read_local = true;
	for (uint64_t id = 1; id <= 3; id++)
		fake_node(f, id)->serves_reads = true;
	fake_elect(f, 0); /* without a leader, the client connects to all nodes */
	start(1, 3);
	get_and_wait();
	for (uint64_t id = 1; id <= 3; id++)
		if (seen(id, FS_OP_GET) > 0)
			nearest = fake_node(f, id);
	ck_assert_ptr_nonnull(nearest);
	nearest->slow_sync_us = 30000000;
	nearest->refuse_with = RFS_EBUSYLIMIT;
	nearest->refusals = 1000000;
	get_and_wait();
}
END_TEST

int main(void)
{
	Suite *s = suite_create("client, the nearest node");
	TCase *t = add_tcase(s, "nearest", setup);

	tcase_add_test(t, test_local_reads_leave_a_node_that_lags_because_its_disk_is_slow);
	return run_suite(s);
}
