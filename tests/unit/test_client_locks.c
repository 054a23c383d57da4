/* Tests the client library (src/client/) with requests that wait for a lock: lost and repeated
 * answers, interruptions, and changes of the leader. */
#include "../../src/client/client_priv.h"
#include "../../src/client/handover.h"
#include "client_kit.h"

static struct client_req *lock(struct got *g, uint64_t timeout_ms)
{
	const struct fs_op op = {
	        .kind = FS_OP_LOCK, .ino = 5, .lock_owner = 1, .flags = FS_F_LOCK_WAIT};

	memset(g, 0, sizeof(*g));
	return client_submit(client, &op, timeout_ms, on_answer, g);
}

/* Request a lock, and wait until node `id` has answered that another client has the lock. */
static struct client_req *waiting_lock(struct got *g, uint64_t id)
{
	struct client_req *r = lock(g, LONG_MS);

	RUN_UNTIL(f->n_locks > 0 && f->locks[f->n_locks - 1].conn != NULL);
	/* answers arrive in order, so the client now also has the answer to its lock request */
	put_and_wait();
	ck_assert_uint_eq(f->leader, id);
	ck_assert_uint_eq(g->calls, 0);
	return r;
}

START_TEST(test_a_lock_that_waits_is_answered_when_it_is_granted)
{
	struct got g;

	(void)waiting_lock(&g, 1);
	fake_grant(f, 1, true);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_eq(g.value, 1001);
	ck_assert_uint_eq(seen(1, FS_OP_LOCK_AWAIT), 0);
}
END_TEST

START_TEST(test_a_waiting_lock_has_no_deadline_and_delays_no_other_request)
{
	const struct fake_node *n = fake_node(f, 1);
	uint64_t until_ms;
	struct got g;

	(void)lock(&g, 200);
	RUN_UNTIL(f->n_locks == 1);
	uv_update_time(&loop);
	/* wait longer than the time limit of the lock request, and longer than a session lives
	 * without keep-alives */
	until_ms = uv_now(&loop) + 1300;
	RUN_UNTIL(uv_now(&loop) > until_ms);
	ck_assert_uint_eq(g.calls, 0);
	ck_assert_uint_ge(n->n_keep_alives, 2);
	/* the client does not send a status request every few milliseconds */
	ck_assert_uint_le(n->n_statuses, 20);
	put_and_wait();
	put_and_wait();
	/* The lock request has the sequence number 1, and still waits. But the client must send a
	 * higher number as `lowest`, so that the nodes can forget their answers to older
	 * requests. */
	ck_assert_uint_ge(n->seen[n->n_seen - 1].lowest, 3);
	fake_grant(f, 1, true);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
}
END_TEST

START_TEST(test_after_a_lost_connection_the_client_asks_about_its_lock_again)
{
	struct got g, h;

	(void)waiting_lock(&g, 1);
	(void)waiting_lock(&h, 1);
	fake_grant(f, 1, false); /* the client gets no message about its lock */
	fake_drop_conns(fake_node(f, 1));
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_eq(g.value, 1001);
	ck_assert_uint_eq(h.calls, 0);
	RUN_UNTIL(f->locks[1].conn != NULL);
	ck_assert_uint_eq(f->n_locks, 2); /* no request was applied twice */
	fake_grant(f, 2, true);
	RUN_UNTIL(h.calls == 1);
	ck_assert_int_eq(h.err, 0);
	ck_assert_uint_eq(h.value, 1002);
}
END_TEST

START_TEST(test_another_leader_is_asked)
{
	struct got g;

	(void)waiting_lock(&g, 1);
	fake_stop(fake_node(f, 1));
	fake_elect(f, 2);
	RUN_UNTIL(seen(2, FS_OP_LOCK_AWAIT) == 1);
	ck_assert_uint_eq(g.calls, 0);
	fake_grant(f, 1, true);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_eq(g.value, 1001);
}
END_TEST

START_TEST(test_a_lost_answer_about_a_lock_is_repeated)
{
	struct got g;

	put_and_wait();
	fake_node(f, 1)->drops_applied = true;
	(void)lock(&g, LONG_MS);
	RUN_UNTIL(seen(1, FS_OP_LOCK) == 2);
	ck_assert_uint_eq(f->n_locks, 1);
	RUN_UNTIL(f->locks[0].conn != NULL);
	fake_grant(f, 1, true);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
}
END_TEST

START_TEST(test_an_interrupted_lock_ends_with_eintr)
{
	struct client_req *r;
	struct got g;

	r = waiting_lock(&g, 1);
	client_interrupt_lock(r);
	client_interrupt_lock(r); /* a second call has no effect */
	ck_assert_uint_eq(g.calls, 0);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, -EINTR);
	ck_assert_int_eq(f->locks[0].state, FAKE_LOCK_CANCELLED);
	ck_assert_uint_eq(seen(1, FS_OP_LOCK_CANCEL), 1);
	put_and_wait();
	ck_assert_uint_eq(g.calls, 1);
}
END_TEST

START_TEST(test_a_lock_granted_before_its_interruption_is_held)
{
	struct client_req *r;
	struct got g;

	r = waiting_lock(&g, 1);
	fake_grant(f, 1, false); /* the answer is lost */
	client_interrupt_lock(r);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_eq(g.value, 1001);
	ck_assert_uint_eq(seen(1, FS_OP_LOCK_CANCEL), 1);
}
END_TEST

START_TEST(test_a_cancelled_lock_whose_answer_was_lost_is_not_taken_for_a_granted_one)
{
	struct client_req *r;
	struct got g;

	r = waiting_lock(&g, 1);
	fake_forget(f, 1);
	fake_node(f, 1)->drops_applied = true;
	client_interrupt_lock(r);
	RUN_UNTIL(f->locks[0].state == FAKE_LOCK_CANCELLED);
	/* the client asks a node about its lock request, and learns that it ended without a lock */
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, -EINTR);
	ck_assert_uint_eq(seen(1, FS_OP_LOCK_AWAIT), 1);
}
END_TEST

START_TEST(test_an_interruption_survives_a_change_of_leaders)
{
	struct client_req *r;
	struct got g;

	r = waiting_lock(&g, 1);
	fake_node(f, 1)->frozen = true;
	client_interrupt_lock(r);
	RUN_UNTIL(fake_node(f, 1)->n_waiting > 0);
	fake_stop(fake_node(f, 1));
	fake_elect(f, 3);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, -EINTR);
	ck_assert_int_eq(f->locks[0].state, FAKE_LOCK_CANCELLED);
}
END_TEST

START_TEST(test_a_lock_that_was_never_sent_is_interrupted_at_once)
{
	struct client_req *r;
	struct got g;

	f->leader = 0;
	r = lock(&g, LONG_MS);
	client_interrupt_lock(r);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, -EINTR);
	ck_assert_uint_eq(f->n_locks, 0);
}
END_TEST

START_TEST(test_an_abandoned_lock_is_cancelled_without_a_callback)
{
	struct client_req *r;
	struct got g;

	r = waiting_lock(&g, 1);
	client_abandon_lock(r);
	RUN_UNTIL(f->locks[0].state == FAKE_LOCK_CANCELLED);
	put_and_wait();
	ck_assert_uint_eq(g.calls, 0);
}
END_TEST

START_TEST(test_a_lock_ends_with_its_session)
{
	struct client_req *r;
	struct got g, h;

	(void)waiting_lock(&g, 1);
	r = waiting_lock(&h, 1);
	fake_node(f, 1)->frozen = true;
	client_interrupt_lock(r); /* the client now also sends a LOCK_CANCEL request */
	fake_expire_sessions(f);
	fake_thaw(fake_node(f, 1));
	RUN_UNTIL(g.calls == 1 && h.calls == 1);
	ck_assert_int_eq(g.err, RFS_ESESSION);
	ck_assert_int_eq(h.err, RFS_ESESSION);
	ck_assert_uint_eq(n_lost, 1);
	put_and_wait();
}
END_TEST

START_TEST(test_a_lock_without_an_answer_ends_with_its_session_too)
{
	const struct fs_op op = {.kind = FS_OP_PUT, .put = {.path = FS_STR("color")}};
	struct got g, h, p = {0};
	struct client_req *r;

	put_and_wait();
	fake_node(f, 1)->frozen = true;
	r = lock(&g, LONG_MS);
	(void)lock(&h, LONG_MS);
	RUN_UNTIL(fake_node(f, 1)->n_waiting >= 2);
	client_interrupt_lock(r); /* the client now also sends a LOCK_CANCEL request */
	fake_expire_sessions(f);
	fake_node(f, 1)->deaf_to_locks = true;
	fake_thaw(fake_node(f, 1));
	(void)client_submit(client, &op, LONG_MS, on_answer, &p);
	RUN_UNTIL(p.calls == 1 && g.calls == 1 && h.calls == 1);
	ck_assert_uint_eq(n_lost, 1);
	ck_assert_int_eq(p.err, 0);
	ck_assert_int_eq(g.err, RFS_ESESSION);
	ck_assert_int_eq(h.err, RFS_ESESSION);
	put_and_wait();
}
END_TEST

START_TEST(test_a_lock_that_times_out_before_its_first_answer_leaves_the_queue)
{
	struct client_req *r;
	struct got g;

	put_and_wait();
	fake_node(f, 1)->frozen = true;
	r = lock(&g, LONG_MS);
	RUN_UNTIL(fake_node(f, 1)->n_waiting > 0);
	client_expire(r);
	RUN_UNTIL(g.calls == 1);
	fake_thaw(fake_node(f, 1));
	put_and_wait();
	ck_assert_uint_eq(f->n_locks, 1);
	ck_assert_int_eq(f->locks[0].state, FAKE_LOCK_CANCELLED);
}
END_TEST

/* Replace the client by a successor. The leader must swallow requests, so that the session stays open. */
static void hand_over(void)
{
	struct buf state = {0};

	client_save(client, &state);
	client_close(client, on_closed, NULL);
	RUN_UNTIL(client == NULL);
	client = client_new(&loop, &opts);
	ck_assert_int_eq(client_load(client, state.data, state.len, NULL), 0);
	buf_free(&state);
}

START_TEST(test_a_successor_releases_no_lock_while_an_abandoned_request_can_take_it)
{
	const struct fs_op take = {.kind = FS_OP_LOCK, .ino = 5, .lock_owner = 1},
	                   release = {.kind = FS_OP_UNLOCK, .ino = 5, .lock_owner = 1};
	struct got earlier, taken = {0}, released = {0};
	struct client_req *r;
	uint64_t abandoned_seq;

	put_and_wait();
	fake_node(f, 1)->swallows_requests = true;
	(void)put(&earlier, LONG_MS);
	r = client_submit(client, &take, LONG_MS, on_answer, &taken);
	RUN_UNTIL(r->sent);
	abandoned_seq = r->seq;
	client_expire(r);
	RUN_UNTIL(taken.calls == 1);
	hand_over();
	fake_node(f, 1)->swallows_requests = false;
	(void)client_submit(client, &release, LONG_MS, on_answer, &released);
	RUN_UNTIL(released.calls == 1);
	ck_assert_int_eq(last_seen(1)->kind, FS_OP_UNLOCK);
	ck_assert_uint_eq(n_lost, 0);
	ck_assert_uint_gt(last_seen(1)->lowest, abandoned_seq);
}
END_TEST

START_TEST(test_a_successor_knows_who_has_taken_an_unclaimed_lock)
{
	const struct store_origin origin = {.uid = 1000, .source.program = "flock"};
	const struct local_lock *k;

	put_and_wait();
	fake_node(f, 1)->swallows_requests = true;
	opts.cache_bytes = 1u << 20;
	hand_over(); /* to a client with a cache */
	lease_inherit_lock(&client->lease, &(struct fs_op){FS_OP_LOCK, .ino = 5}, &origin, false);
	hand_over();
	k = lease_find_lock(&client->lease, 5);
	ck_assert_uint_eq(k->origin.uid, 1000);
	ck_assert_str_eq(k->origin.source.program, "flock");
}
END_TEST

int main(void)
{
	Suite *s = suite_create("client locks");
	TCase *t = add_tcase(s, "locks", setup_started);

	tcase_add_test(t, test_a_lock_that_waits_is_answered_when_it_is_granted);
	tcase_add_test(t, test_a_waiting_lock_has_no_deadline_and_delays_no_other_request);
	tcase_add_test(t, test_after_a_lost_connection_the_client_asks_about_its_lock_again);
	tcase_add_test(t, test_another_leader_is_asked);
	tcase_add_test(t, test_a_lost_answer_about_a_lock_is_repeated);
	tcase_add_test(t, test_an_interrupted_lock_ends_with_eintr);
	tcase_add_test(t, test_a_lock_granted_before_its_interruption_is_held);
	tcase_add_test(t,
	               test_a_cancelled_lock_whose_answer_was_lost_is_not_taken_for_a_granted_one);
	tcase_add_test(t, test_an_interruption_survives_a_change_of_leaders);
	tcase_add_test(t, test_a_lock_that_was_never_sent_is_interrupted_at_once);
	tcase_add_test(t, test_an_abandoned_lock_is_cancelled_without_a_callback);
	tcase_add_test(t, test_a_lock_ends_with_its_session);
	tcase_add_test(t, test_a_lock_without_an_answer_ends_with_its_session_too);
	tcase_add_test(t, test_a_lock_that_times_out_before_its_first_answer_leaves_the_queue);
	tcase_add_test(t, test_a_successor_releases_no_lock_while_an_abandoned_request_can_take_it);
	tcase_add_test(t, test_a_successor_knows_who_has_taken_an_unclaimed_lock);
	return run_suite(s);
}
