/* Tests that a change which has failed with ENOSPC is never made: when the client reports that error, and
 * which refusals a node remembers. */
#include "../../src/replica/requests/refusals.h"
#include "client_kit.h"

static void refuse_next_request(uint64_t node)
{
	fake_node(f, node)->refuse_with = -ENOSPC;
	fake_node(f, node)->refusals = 1;
}

/* Send a change to node 1, which does not answer it. */
static void put_without_answer(struct got *g)
{
	put_and_wait();
	fake_node(f, 1)->swallows_requests = true;
	(void)put(g, LONG_MS);
	RUN_UNTIL(seen(1, FS_OP_PUT) == 2);
	fake_node(f, 1)->swallows_requests = false;
}

START_TEST(test_enospc_counts_if_only_the_refusing_node_has_a_lost_copy)
{
	struct got g;

	put_without_answer(&g);
	refuse_next_request(1);
	fake_drop_conns(fake_node(f, 1));
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, -ENOSPC);
}
END_TEST

START_TEST(test_enospc_waits_until_the_lost_copy_of_another_node_is_harmless)
{
	struct got g;

	put_without_answer(&g);
	refuse_next_request(2);
	fake_elect(f, 2);
	fake_stop(fake_node(f, 1));
	RUN_UNTIL(g.calls == 1);
	ck_assert_uint_eq(fake_node(f, 2)->refusals, 0);
	ck_assert_int_eq(g.err, -ENOSPC);
	ck_assert_uint_eq(seen(2, FS_OP_LOCK_CANCEL), 1);
}
END_TEST

START_TEST(test_a_refused_change_succeeds_if_its_lost_copy_was_applied)
{
	struct got g;

	put_and_wait();
	fake_node(f, 1)->drops_applied = true;
	(void)put(&g, LONG_MS);
	RUN_UNTIL(!fake_node(f, 1)->drops_applied);
	refuse_next_request(2);
	fake_elect(f, 2);
	fake_stop(fake_node(f, 1));
	RUN_UNTIL(g.calls == 1);
	ck_assert_uint_eq(seen(2, FS_OP_LOCK_CANCEL), 1);
	ck_assert_int_eq(g.err, 0);
}
END_TEST

START_TEST(test_enospc_does_not_count_while_another_node_may_still_answer)
{
	struct got g;

	put_without_answer(&g);
	refuse_next_request(2);
	fake_elect(f, 2);
	RUN_UNTIL(g.calls == 1);
	ck_assert_uint_eq(fake_node(f, 2)->refusals, 0);
	/* The client has retried, and the new leader has made the change. */
	ck_assert_int_eq(g.err, 0);
}
END_TEST

static struct wire_request *request(uint64_t session, uint64_t seq, uint64_t lowest)
{
	static struct wire_request r;

	r = (struct wire_request){.session = session, .seq = seq, .lowest = lowest};
	return &r;
}

static bool is_session_7(void *, uint64_t session)
{
	return session == 7;
}

START_TEST(test_a_node_remembers_a_refusal_until_the_session_ends)
{
	struct refusals t = {0};

	ck_assert(refusals_add(&t, request(7, 5, 4)));
	ck_assert(refusals_add(&t, request(8, 1, 1)));
	ck_assert(refusals_has(&t, request(7, 5, 4)));
	ck_assert(!refusals_has(&t, request(7, 4, 4)));
	ck_assert(!refusals_has(&t, request(7, 6, 6)));
	/* Request 9 says that the client no longer waits for earlier requests. The store would then ignore a duplicate
	 * of request 5. But the node refuses request 9 too, so it never reaches the store. The node must therefore
	 * still remember that it has refused request 5. */
	ck_assert(refusals_add(&t, request(7, 9, 9)));
	refusals_forget(&t, is_session_7, NULL);
	ck_assert(refusals_has(&t, request(7, 5, 4)));
	ck_assert(!refusals_has(&t, request(8, 1, 1)));
	refusals_forget(&t, NULL, NULL);
	ck_assert_ptr_null(t.by_id);
}
END_TEST

START_TEST(test_refusals_are_limited_but_the_oldest_request_always_gets_its_answer)
{
	struct refusals t = {0};
	uint64_t seq = 2;

	while (refusals_add(&t, request(7, seq, 1)))
		ck_assert_uint_lt(++seq, 10000);
	ck_assert(!refusals_has(&t, request(7, seq, 1)));
	ck_assert(refusals_add(&t, request(7, 1, 1)));
	ck_assert(refusals_add(&t, request(7, seq, seq - 1)));
	refusals_forget(&t, NULL, NULL);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("refusals");
	TCase *t = add_tcase(s, "refusals", setup_started);

	tcase_add_test(t, test_enospc_counts_if_only_the_refusing_node_has_a_lost_copy);
	tcase_add_test(t, test_enospc_waits_until_the_lost_copy_of_another_node_is_harmless);
	tcase_add_test(t, test_a_refused_change_succeeds_if_its_lost_copy_was_applied);
	tcase_add_test(t, test_enospc_does_not_count_while_another_node_may_still_answer);
	tcase_add_test(t, test_a_node_remembers_a_refusal_until_the_session_ends);
	tcase_add_test(t, test_refusals_are_limited_but_the_oldest_request_always_gets_its_answer);
	return run_suite(s);
}
