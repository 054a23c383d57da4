/* Tests the client library (src/client/) when the user has chosen a node. The client then sends its
 * requests to this node first. */
#include "client_kit.h"

static void on_events(void *, const struct wire_events *)
{
}

static void choose(uint64_t node)
{
	struct config_node at = fake_address(f, node);

	client_choose(client, &at);
	RUN_UNTIL(info().chosen_ready);
	ck_assert_uint_eq(info().chosen, node);
}

START_TEST(test_the_chosen_node_serves_reads_and_leaves_changes_to_the_leader)
{
	start(1, 3);
	for (uint64_t id = 2; id <= 3; id++)
		fake_node(f, id)->serves_reads = true;
	choose(2);
	get_and_wait();
	ck_assert_uint_eq(seen(2, FS_OP_GET), 1);
	ck_assert_uint_eq(info().passed_on, 0);
	put_and_wait();
	ck_assert_uint_eq(seen(2, FS_OP_PUT), 1);
	ck_assert_uint_eq(seen(1, FS_OP_PUT), 1);
	ck_assert_uint_eq(fake_node(f, 2)->seen[1].seq, 1); /* the same change */
	ck_assert_uint_eq(info().passed_on, 1);
	ck_assert_str_eq(info().passed_on_why, "node 2 is not the leader");
	get_and_wait(); /* the client sends this read to node 2 first, too */
	ck_assert_uint_eq(seen(2, FS_OP_GET), 2);
	choose(3);
	get_and_wait();
	ck_assert_uint_eq(seen(3, FS_OP_GET), 1);
	client_choose(client, NULL);
	get_and_wait();
	ck_assert_uint_eq(seen(1, FS_OP_GET), 1);
	ck_assert_uint_eq(info().chosen, 0);
	ck_assert_uint_eq(f->n_opened, 1);
	ck_assert_uint_eq(f->n_effects, 1);
}
END_TEST

START_TEST(test_a_chosen_node_that_leads_gets_each_request_once)
{
	start(1, 3);
	choose(1);
	put_and_wait();
	get_and_wait();
	/* the node has received three requests: one for a new session, a write, and a read */
	ck_assert_uint_eq(fake_node(f, 1)->n_seen, 3);
	ck_assert_uint_eq(info().passed_on + info().retries, 0);
}
END_TEST

START_TEST(test_a_chosen_node_without_a_leader_says_so_and_the_others_are_asked)
{
	start(1, 3);
	choose(2);
	fake_node(f, 2)->hides_leader = true;
	get_and_wait();
	ck_assert_str_eq(info().passed_on_why, "node 2 does not know a leader");
	ck_assert_uint_eq(seen(1, FS_OP_GET), 1);
}
END_TEST

START_TEST(test_requests_sent_to_a_chosen_node_that_dies_are_done_once)
{
	struct got g;

	start(1, 3);
	fake_elect(f, 2);
	choose(2);
	put_and_wait();
	fake_node(f, 2)->drops_applied = true;
	(void)put(&g, LONG_MS);
	RUN_UNTIL(info().chosen == 0);
	fake_elect(f, 3);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_eq(f->n_effects, 2);
	ck_assert_uint_eq(f->n_duplicates, 1);
	ck_assert_uint_eq(f->n_opened, 1);
}
END_TEST

START_TEST(test_a_silent_chosen_node_does_not_hold_up_what_others_can_answer)
{
	struct got w, r;

	start(1, 3);
	put_and_wait();
	fake_node(f, 2)->serves_reads = true;
	choose(2);
	fake_node(f, 2)->frozen = true;
	(void)put(&w, LONG_MS);
	(void)get(&r, LONG_MS);
	RUN_UNTIL(w.calls == 1 && r.calls == 1);
	ck_assert_int_eq(w.err + r.err, 0);
	ck_assert_uint_lt(elapsed_ms(), 2000);
	ck_assert_uint_eq(info().chosen, 2);
	ck_assert_str_eq(info().passed_on_why, "node 2 does not answer");
	fake_thaw(fake_node(f, 2)); /* late answers must have no effect */
	fake_node(f, 2)->frozen = false;
	get_and_wait();
	ck_assert_uint_eq(w.calls + r.calls, 2);
	ck_assert_uint_eq(f->n_effects, 2);
}
END_TEST

START_TEST(test_a_chosen_node_that_stays_silent_is_given_up)
{
	start(1, 3);
	choose(2);
	fake_node(f, 2)->frozen = true;
	get_and_wait();
	RUN_UNTIL(info().chosen == 0);
	ck_assert_uint_lt(elapsed_ms(), 5000);
	get_and_wait();
	ck_assert_uint_eq(seen(1, FS_OP_GET), 2);
}
END_TEST

START_TEST(test_a_slow_chosen_node_is_not_asked_for_its_status_too_often)
{
	struct got g;
	size_t statuses;

	start(1, 3);
	choose(2);
	fake_node(f, 2)->swallows_requests = true;
	statuses = fake_node(f, 2)->n_statuses;
	(void)get(&g, 1500);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, RFS_ENOQUORUM);
	ck_assert_uint_le(fake_node(f, 2)->n_statuses - statuses, 5);
	ck_assert_uint_eq(info().chosen, 2);
}
END_TEST

START_TEST(test_a_watch_uses_the_chosen_node)
{
	const struct client_watch_opts o = {.from_index = 1};
	struct client_watch *w;

	start(1, 3);
	choose(3);
	w = client_watch(client, &o, on_events, NULL);
	RUN_UNTIL(fake_node(f, 3)->n_watches == 1);
	client_watch_end(w);
	ck_assert_uint_eq(fake_node(f, 1)->n_watches, 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("client, the chosen node");
	TCase *t = add_tcase(s, "chosen", setup);

	tcase_add_test(t, test_the_chosen_node_serves_reads_and_leaves_changes_to_the_leader);
	tcase_add_test(t, test_a_chosen_node_that_leads_gets_each_request_once);
	tcase_add_test(t, test_a_chosen_node_without_a_leader_says_so_and_the_others_are_asked);
	tcase_add_test(t, test_requests_sent_to_a_chosen_node_that_dies_are_done_once);
	tcase_add_test(t, test_a_silent_chosen_node_does_not_hold_up_what_others_can_answer);
	tcase_add_test(t, test_a_chosen_node_that_stays_silent_is_given_up);
	tcase_add_test(t, test_a_slow_chosen_node_is_not_asked_for_its_status_too_often);
	tcase_add_test(t, test_a_watch_uses_the_chosen_node);
	return run_suite(s);
}
