/* Tests a client that is told which node probably leads (client_opts.likely_leader). To see what the client does at
 * once, the tests call client_turn() themselves: the client's clock only advances when the event loop runs. */
#include "client_kit.h"
#include "../../src/client/client_priv.h"
#include "../../src/client/shell.h"

static bool is_dialed(uint64_t id)
{
	return link_find(&client->links, id, "", 0)->conn != NULL;
}

/* Start a client that expects node `likely` to lead. Node 1 leads. */
static void start_expecting(uint64_t likely)
{
	opts.likely_leader = likely;
	start(1, 3);
	client_turn(client);
}

/* Like start_expecting(), but disable the timer after which the client connects to the other nodes too. If the client
 * still connects to them, an event has caused that. */
static void start_without_time_limit(uint64_t likely)
{
	start_expecting(likely);
	ck_assert(is_dialed(likely));
	client->links.others_at_ms = CLIENT_NEVER;
}

START_TEST(test_the_likely_leader_is_enough_for_a_change)
{
	start_without_time_limit(1);
	put_and_wait();
	ck_assert(!is_dialed(2) && !is_dialed(3));
}
END_TEST

START_TEST(test_the_other_nodes_follow_later)
{
	start_expecting(1);
	RUN_UNTIL(info().node_up[1] && info().node_up[2]);
}
END_TEST

START_TEST(test_an_unknown_node_has_no_head_start)
{
	start_expecting(9);
	ck_assert(is_dialed(1) && is_dialed(2) && is_dialed(3));
}
END_TEST

START_TEST(test_a_node_that_does_not_lead_ends_its_head_start)
{
	fake_elect(f, 0);
	start_without_time_limit(2);
	RUN_UNTIL(is_dialed(1) && is_dialed(3));
}
END_TEST

START_TEST(test_a_node_that_is_down_ends_its_head_start)
{
	fake_stop(fake_node(f, 2));
	start_without_time_limit(2);
	put_and_wait();
}
END_TEST

START_TEST(test_a_silent_node_only_delays_the_client)
{
	fake_node(f, 2)->frozen = true;
	start_expecting(2);
	put_and_wait();
}
END_TEST

static void on_admin(void *, int, const char *)
{
}

START_TEST(test_a_request_for_another_node_ends_the_head_start)
{
	const struct config_node other = fake_address(f, 2);

	start_without_time_limit(1);
	if (_i == 0)
		client_choose(client, &other);
	else
		client_admin(client, &other, &(struct wire_admin){.kind = WIRE_ADMIN_MOUNTS},
		             LONG_MS, on_admin, NULL);
	client_turn(client);
	ck_assert(is_dialed(2));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("client, the likely leader");
	TCase *t = add_tcase(s, "likely leader", setup);

	tcase_add_test(t, test_the_likely_leader_is_enough_for_a_change);
	tcase_add_test(t, test_the_other_nodes_follow_later);
	tcase_add_test(t, test_an_unknown_node_has_no_head_start);
	tcase_add_test(t, test_a_node_that_does_not_lead_ends_its_head_start);
	tcase_add_test(t, test_a_node_that_is_down_ends_its_head_start);
	tcase_add_test(t, test_a_silent_node_only_delays_the_client);
	tcase_add_loop_test(t, test_a_request_for_another_node_ends_the_head_start, 0, 2);
	return run_suite(s);
}
