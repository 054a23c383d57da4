/* Tests how clients watch changes (src/client/services/watch.c): each change must be reported once and in
 * order, even if nodes fail. Changes that no node can report any more must be reported as lost. */
#include "client_kit.h"

/* What the watch has reported. */
static uint64_t last, n_told, lost_from, lost_to;
static unsigned calls, empty_calls;
static struct client_watch *watch;
static uint64_t end_at; /* the callback ends the watch when it gets the change with this index */

static void on_events(void *, const struct wire_events *ev)
{
	calls++;
	empty_calls += ev->n == 0;
	if (ev->lost_to != 0) {
		ck_assert_uint_eq(lost_to, 0);
		lost_from = ev->lost_from;
		lost_to = ev->lost_to;
		last = ev->lost_to;
	}
	for (size_t i = 0; i < ev->n; i++) {
		ck_assert_msg(last == 0 || ev->events[i].index == last + 1,
		              "change %llu was reported right after change %llu",
		              (unsigned long long)ev->events[i].index, (unsigned long long)last);
		last = ev->events[i].index;
		n_told++;
	}
	if (end_at != 0 && last >= end_at) {
		client_watch_end(watch);
		watch = NULL;
	}
}

static void setup_watch(void)
{
	last = n_told = lost_from = lost_to = end_at = 0;
	calls = empty_calls = 0;
	watch = NULL;
	setup_started();
}

static void begin_at(uint64_t from)
{
	struct client_watch_opts o = {.from_index = from};

	watch = client_watch(client, &o, on_events, NULL);
}

static void change(unsigned n)
{
	while (n-- > 0)
		fake_change(f);
}

/* Returns the node to which the watch is connected. */
static struct fake_node *node_of_watch(void)
{
	struct fake_node *at = NULL;

	for (uint64_t id = 1; id <= 3; id++)
		if (fake_node(f, id)->n_watches > 0)
			at = fake_node(f, id);
	ck_assert_ptr_nonnull(at);
	return at;
}

START_TEST(test_a_watch_reports_old_changes_from_an_index_on_and_then_new_ones)
{
	change(200); /* more than fits into one frame */
	begin_at(3);
	RUN_UNTIL(last >= 66);
	change(1);
	RUN_UNTIL(last == 201);
	ck_assert_uint_eq(n_told, 199);
	change(5);
	RUN_UNTIL(last == 206);
}
END_TEST

START_TEST(test_a_watch_without_an_index_reports_only_new_changes)
{
	change(10);
	begin_at(0);
	RUN_UNTIL(empty_calls > 0);
	change(2);
	RUN_UNTIL(last == 12);
	ck_assert_uint_eq(n_told, 2);
}
END_TEST

START_TEST(test_a_watch_switches_to_another_node_when_its_node_stops)
{
	begin_at(1);
	for (unsigned round = 0; round < 3; round++) {
		struct fake_node *n;

		change(4);
		RUN_UNTIL(last == f->n_changes);
		n = node_of_watch();
		n->n_watches = 0;
		fake_stop(n);
		change(4);
		RUN_UNTIL(last == f->n_changes);
		fake_start(n);
		for (uint64_t id = 1; id <= 3; id++)
			fake_node(f, id)->n_watches = fake_node(f, id)->n_watches > 0;
	}
	ck_assert_uint_eq(n_told, 24);
}
END_TEST

START_TEST(test_a_watch_leaves_a_silent_node_and_one_without_a_leader)
{
	struct fake_node *n;

	begin_at(1);
	change(1);
	RUN_UNTIL(last == 1);
	n = node_of_watch();
	n->frozen = true; /* the connection stays open */
	change(3);
	RUN_UNTIL(last == 4);
	fake_thaw(n);
	for (uint64_t id = 1; id <= 3; id++)
		fake_node(f, id)->leaderless = true;
	n->leaderless = false;
	RUN_UNTIL(n->n_watches >= 1 && n->n_watches + empty_calls > 1);
	change(1);
	RUN_UNTIL(last == 5);
	ck_assert_uint_eq(n_told, 5);
}
END_TEST

START_TEST(test_changes_that_one_node_lacks_come_from_another)
{
	change(20);
	fake_node(f, 1)->events_from = 15;
	fake_node(f, 2)->events_from = 10;
	begin_at(5);
	RUN_UNTIL(last == 20);
	ck_assert_uint_eq(lost_to, 0);
	ck_assert_uint_eq(n_told, 16);
}
END_TEST

START_TEST(test_changes_that_all_nodes_lack_are_reported_as_lost)
{
	change(20);
	for (uint64_t id = 1; id <= 3; id++)
		fake_node(f, id)->events_from = 20 - 3 * id; /* 17, 14, 11 */
	begin_at(5);
	RUN_UNTIL(last == 20);
	ck_assert_uint_eq(lost_from, 5);
	ck_assert_uint_eq(lost_to, 10); /* node 3 has the most changes */
	ck_assert_uint_eq(n_told, 10);
}
END_TEST

/* The last one or two nodes were removed after change 4. The others have deleted the changes 5 to 14. */
START_TEST(test_nodes_without_a_leader_do_not_keep_a_watch_from_skipping_lost_changes)
{
	const uint64_t n_members = 3 - (uint64_t)_i;

	change(4);
	for (uint64_t id = 1; id <= 3; id++) {
		fake_node(f, id)->leaderless = id > n_members;
		fake_node(f, id)->events_from = id > n_members ? 0 : 15;
	}
	begin_at(5);
	RUN_UNTIL(lost_to != 0);
	ck_assert_uint_gt(fake_node(f, 3)->n_watches, 0);
	ck_assert_uint_eq(lost_from, 5);
	ck_assert_uint_eq(lost_to, 14);
	change(16);
	RUN_UNTIL(last == 20);
	ck_assert_uint_eq(n_told, 6);
}
END_TEST

START_TEST(test_a_watch_may_end_in_its_own_callback)
{
	change(5);
	end_at = 5;
	begin_at(1);
	RUN_UNTIL(watch == NULL);
	change(2);
	for (int i = 0; i < 20; i++)
		(void)uv_run(&loop, UV_RUN_NOWAIT);
	ck_assert_uint_eq(last, 5);
}
END_TEST

static unsigned n_recent;
static size_t recent_events;

static void on_recent(void *, const struct wire_events *ev)
{
	n_recent++;
	recent_events = ev != NULL ? ev->n : 0;
	client_watch_end(watch);
	watch = NULL;
}

START_TEST(test_the_latest_changes_can_be_requested_once)
{
	struct client_watch_opts latest = {.recent = 7, .timeout_ms = 5000};

	change(20);
	n_recent = 0;
	watch = client_watch(client, &latest, on_recent, NULL);
	RUN_UNTIL(n_recent == 1);
	ck_assert_uint_eq(recent_events, 7);
	for (uint64_t id = 1; id <= 3; id++)
		fake_stop(fake_node(f, id));
	latest.timeout_ms = 50;
	watch = client_watch(client, &latest, on_recent, NULL);
	RUN_UNTIL(n_recent == 2);
	ck_assert_uint_eq(recent_events, 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("client_watch");
	TCase *t = add_tcase(s, "watch", setup_watch);

	tcase_add_test(t, test_a_watch_reports_old_changes_from_an_index_on_and_then_new_ones);
	tcase_add_test(t, test_a_watch_without_an_index_reports_only_new_changes);
	tcase_add_test(t, test_a_watch_switches_to_another_node_when_its_node_stops);
	tcase_add_test(t, test_a_watch_leaves_a_silent_node_and_one_without_a_leader);
	tcase_add_test(t, test_changes_that_one_node_lacks_come_from_another);
	tcase_add_test(t, test_changes_that_all_nodes_lack_are_reported_as_lost);
	tcase_add_loop_test(
	        t, test_nodes_without_a_leader_do_not_keep_a_watch_from_skipping_lost_changes, 1,
	        3);
	tcase_add_test(t, test_a_watch_may_end_in_its_own_callback);
	tcase_add_test(t, test_the_latest_changes_can_be_requested_once);
	return run_suite(s);
}
