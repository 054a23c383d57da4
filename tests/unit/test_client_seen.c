/* Tests what a client does when a node's state is older than one that the client has already seen
 * (src/client/seen.h). */
#include "../../src/client/handover.h"
#include "client_kit.h"

static const struct wire_fingerprint today = {{100, 5}, 11, 12}, yesterday = {{40, 6}, 21, 22};
static unsigned n_went_back;

static void on_went_back(void *, uint64_t index)
{
	ck_assert_uint_eq(index, yesterday.pos.index);
	n_went_back++;
}

static void setup_seen(void)
{
	setup();
	n_went_back = 0;
	opts.on_went_back = on_went_back;
	start(1, 3);
	fake_node(f, 1)->state = today;
	put_and_wait();
}

static void wait_for_statuses(struct fake_node *n, size_t more)
{
	const size_t wanted = n->n_statuses + more;

	RUN_UNTIL(n->n_statuses >= wanted);
}

START_TEST(test_a_leader_that_is_behind_gets_no_request_and_causes_no_alarm)
{
	struct fake_node *next = fake_node(f, 2);
	struct got g;

	next->answer.verdict = _i == 0 ? WIRE_SEEN_AHEAD : WIRE_SEEN_DIFFERS;
	fake_elect(f, 2);
	(void)put(&g, LONG_MS);
	wait_for_statuses(next, 2);
	fake_announce(next);
	wait_for_statuses(next, 4);
	ck_assert_mem_eq(&next->question.seen[WIRE_SEEN_OWN], &today, sizeof(today));
	ck_assert_uint_eq(next->n_seen, 0);
	next->answer.verdict = WIRE_SEEN_FITS;
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_eq(n_went_back + n_lost, 0);
}
END_TEST

START_TEST(test_no_old_number_reaches_a_cluster_that_has_gone_back)
{
	const uint64_t session = client_session(client);
	struct fake_node *next = fake_node(f, 2);
	struct got by_inode = {0}, by_path;

	fake_stop(fake_node(f, 1));
	next->answer = (struct wire_seen_answer){WIRE_SEEN_LOST, .state = yesterday};
	fake_elect(f, 2);
	(void)client_submit(client, &(struct fs_op){FS_OP_SETATTR, .ino = 7}, LONG_MS, on_answer,
	                    &by_inode);
	(void)get(&by_path, LONG_MS);
	RUN_UNTIL(by_inode.calls + by_path.calls == 2);
	ck_assert_int_ne(by_inode.err, 0);
	ck_assert_int_eq(by_path.err, 0);
	ck_assert_uint_eq(seen(2, FS_OP_SETATTR), 0);
	ck_assert_uint_eq(n_went_back, 1);
	ck_assert_uint_eq(lost_session, session);
	ck_assert_uint_eq(client_seen(client).pos.index, yesterday.pos.index);
}
END_TEST

START_TEST(test_a_session_ends_if_a_copy_of_the_client_has_used_it)
{
	struct fake_node *n = fake_node(f, 1);
	const uint64_t session = client_session(client);

	n->answer = (struct wire_seen_answer){.session = session, .lowest = 2, .seq = 1};
	fake_drop_conns(n);
	get_and_wait();
	ck_assert_uint_eq(n->question.session, session);
	ck_assert_uint_eq(n_lost, 0);
	*(_i == 0 ? &n->answer.seq : &n->answer.lowest) += 1;
	fake_drop_conns(n);
	RUN_UNTIL(n_lost == 1);
	put_and_wait();
	ck_assert_uint_ne(last_seen(1)->session, session);
}
END_TEST

START_TEST(test_a_successor_asks_the_leader_before_it_uses_the_session)
{
	struct fake_node *n = fake_node(f, 1);
	struct buf state = {0};
	struct got g;

	client_save(client, &state);
	client_close(client, on_closed, NULL);
	RUN_UNTIL(client == NULL);
	client = client_new(&loop, &opts);
	n->state = yesterday;
	get_and_wait();
	ck_assert_int_eq(client_load(client, state.data, state.len, NULL), 0);
	buf_free(&state);
	n->answer.verdict = WIRE_SEEN_AHEAD;
	n->n_seen = 0;
	(void)put(&g, LONG_MS);
	wait_for_statuses(n, 3);
	ck_assert_mem_eq(&n->question.seen[WIRE_SEEN_INHERITED], &today, sizeof(today));
	ck_assert_uint_eq(n->n_seen, 0);
	n->answer = (struct wire_seen_answer){WIRE_SEEN_LOST, .state = yesterday};
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_eq(n_went_back, 1);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("client_seen");
	TCase *t = add_tcase(s, "seen", setup_seen);

	tcase_add_loop_test(t, test_a_leader_that_is_behind_gets_no_request_and_causes_no_alarm, 0,
	                    2);
	tcase_add_test(t, test_no_old_number_reaches_a_cluster_that_has_gone_back);
	tcase_add_loop_test(t, test_a_session_ends_if_a_copy_of_the_client_has_used_it, 0, 2);
	tcase_add_test(t, test_a_successor_asks_the_leader_before_it_uses_the_session);
	return run_suite(s);
}
