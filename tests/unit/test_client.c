/* Tests the client library (src/client/) with nodes that misbehave: finding the leader, sending
 * changes again but executing them once, time limits, sessions, and errors. */
#include "../../src/client/nodes/gathering.h"
#include "client_kit.h"
#include "../../src/base/mem.h"

/* ---- finding the leader ---- */

START_TEST(test_the_leader_is_found_from_any_node)
{
	for (uint64_t id = 1; id <= 3; id++) {
		f->leader = 3;
		opts.n_nodes = 0;
		start(id, id);
		put_and_wait();
		ck_assert_uint_eq(info().leader, 3);
		ck_assert_uint_eq(info().n_nodes, 3);
		ck_assert(info().connected);
		n_closed = 0;
		client_close(client, on_closed, NULL);
		RUN_UNTIL(n_closed == 1);
	}
	ck_assert_uint_eq(f->n_effects, 6); /* three changes, and the ends of three sessions */
	ck_assert_uint_eq(f->n_closed, 3);
}
END_TEST

START_TEST(test_a_read_returns_data_and_submit_never_calls_the_callback)
{
	struct got g;

	start(1, 3);
	(void)get(&g, LONG_MS);
	ck_assert_uint_eq(g.calls, 0);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_str_eq(g.data, "color");
	ck_assert_uint_eq(last_seen(1)->session, 0);
	ck_assert_uint_eq(last_seen(1)->seq, 0);
	ck_assert_uint_eq(f->n_opened, 0);
}
END_TEST

START_TEST(test_the_client_connects_to_the_leader_that_a_refusal_names)
{
	struct got g;

	start(1, 3);
	put_and_wait();
	fake_elect(f, 2);
	(void)put(&g, LONG_MS);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_lt(elapsed_ms(), 200);
	ck_assert_uint_eq(info().leader, 2);
	ck_assert_uint_eq(last_seen(1)->seq, last_seen(2)->seq);
	ck_assert_uint_eq(info().retries, 1);
	ck_assert_uint_eq(f->n_effects, 2);
}
END_TEST

START_TEST(test_the_client_connects_to_a_leader_that_no_status_lists)
{
	struct got g;

	f->n_members = 0; /* only refusals name node 3 */
	start(1, 1);
	put_and_wait();
	fake_elect(f, 3);
	(void)put(&g, LONG_MS);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_eq(info().leader, 3);
	ck_assert_uint_eq(info().n_nodes, 2);
}
END_TEST

START_TEST(test_without_a_named_leader_all_nodes_are_asked)
{
	struct got g;

	for (uint64_t id = 1; id <= 3; id++)
		fake_node(f, id)->hides_leader = true;
	start(1, 3);
	put_and_wait();
	fake_elect(f, 3);
	(void)put(&g, LONG_MS);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_lt(elapsed_ms(), 500);
}
END_TEST

START_TEST(test_requests_wait_for_an_election)
{
	struct got w, r;

	fake_elect(f, 0);
	start(1, 3);
	(void)put(&w, LONG_MS);
	(void)get(&r, LONG_MS);
	RUN_UNTIL(fake_node(f, 1)->n_statuses >= 4 && fake_node(f, 3)->n_statuses >= 4);
	ck_assert_uint_eq(w.calls + r.calls, 0);
	fake_elect(f, 2);
	RUN_UNTIL(w.calls == 1 && r.calls == 1);
	ck_assert_int_eq(w.err, 0);
	ck_assert_uint_lt(elapsed_ms(), 500);
	ck_assert_uint_eq(fake_node(f, 1)->n_seen, 0);
}
END_TEST

START_TEST(test_a_leader_that_refuses_requests_is_not_asked_in_a_busy_loop)
{
	struct got g;

	start(1, 3);
	put_and_wait();
	fake_elect(f, 0);
	fake_node(f, 1)->believes = 1;
	(void)put(&g, 500);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, RFS_ENOQUORUM);
	ck_assert_uint_lt(fake_node(f, 1)->n_seen, 40);
}
END_TEST

START_TEST(test_the_client_keeps_connecting_until_nodes_are_up)
{
	struct got g;

	for (uint64_t id = 1; id <= 3; id++)
		fake_stop(fake_node(f, id));
	start(1, 3);
	(void)put(&g, LONG_MS);
	RUN_UNTIL(strstr(info().last_error, "refused") != NULL);
	ck_assert_msg(strncmp(info().last_error, "node ", 5) == 0, "%s", info().last_error);
	for (uint64_t id = 1; id <= 3; id++)
		fake_start(fake_node(f, id));
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_lt(elapsed_ms(), 1500);
}
END_TEST

/* ---- exactly once ---- */

START_TEST(test_a_change_applied_by_a_dead_node_is_retried_and_answered_once)
{
	struct got g;

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->drops_applied = true;
	(void)put(&g, LONG_MS);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_eq(g.value, 2);
	ck_assert_uint_eq(f->n_effects, 2);
	ck_assert_uint_eq(f->n_duplicates, 1);
	ck_assert_uint_lt(elapsed_ms(), 500);
	ck_assert_uint_ge(info().reconnects, 1);
}
END_TEST

START_TEST(test_the_next_leader_gets_the_same_sequence_number)
{
	struct got g;
	uint64_t seq;

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->frozen = true;
	(void)put(&g, LONG_MS);
	RUN_UNTIL(fake_node(f, 1)->waiting != NULL);
	fake_stop(fake_node(f, 1));
	fake_elect(f, 3);
	RUN_UNTIL(g.calls == 1);
	seq = last_seen(3)->seq;
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_eq(seq, 2);
	ck_assert_uint_lt(elapsed_ms(), 500);
	ck_assert_uint_eq(f->n_effects, 2);
}
END_TEST

START_TEST(test_an_answer_given_twice_is_delivered_once)
{
	struct got g[3];

	for (uint64_t id = 1; id <= 3; id++)
		fake_node(f, id)->answers_twice = true;
	start(1, 3);
	for (int i = 0; i < 3; i++)
		(void)put(&g[i], LONG_MS);
	RUN_UNTIL(g[0].calls + g[1].calls + g[2].calls == 3);
	put_and_wait();
	for (int i = 0; i < 3; i++) {
		ck_assert_uint_eq(g[i].calls, 1);
		ck_assert_uint_eq(g[i].order, (unsigned)i + 1);
	}
	ck_assert_uint_eq(f->n_opened, 1);
}
END_TEST

START_TEST(test_the_client_leaves_a_silent_leader_and_ignores_its_late_answer)
{
	struct got w, r;

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->frozen = true;
	(void)put(&w, LONG_MS);
	(void)get(&r, LONG_MS);
	RUN_UNTIL(fake_node(f, 1)->waiting != NULL);
	fake_elect(f, 2);
	RUN_UNTIL(w.calls == 1 && r.calls == 1);
	ck_assert_int_eq(w.err, 0);
	ck_assert_int_eq(r.err, 0);
	ck_assert_uint_lt(elapsed_ms(), 1500);
	ck_assert_uint_eq(info().leader, 2);
	fake_thaw(fake_node(f, 1));
	put_and_wait();
	ck_assert_uint_eq(w.calls, 1);
	ck_assert_uint_eq(f->n_effects, 3);
	ck_assert_uint_eq(info().leader, 2);
}
END_TEST

START_TEST(test_a_late_answer_of_the_only_leader_is_accepted)
{
	struct got g;

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->frozen = true;
	(void)put(&g, LONG_MS);
	RUN_UNTIL(fake_node(f, 2)->n_statuses >= 3);
	ck_assert_uint_eq(g.calls, 0);
	fake_thaw(fake_node(f, 1));
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	/* the node has received three requests: one for a new session, and two changes. None was
	 * repeated */
	ck_assert_uint_eq(fake_node(f, 1)->n_seen, 3);
}
END_TEST

START_TEST(test_the_client_reconnects_to_a_node_that_was_silent_for_long)
{
	struct got g;

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->frozen = true;
	(void)put(&g, LONG_MS);
	RUN_UNTIL(fake_node(f, 1)->n_accepted == 2);
	ck_assert_uint_gt(elapsed_ms(), 2900);
	ck_assert(strstr(info().last_error, "connecting again") != NULL);
	fake_thaw(fake_node(f, 1));
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_eq(f->n_effects, 2);
}
END_TEST

START_TEST(test_the_lowest_outstanding_number_rises_with_the_answers)
{
	struct got held, g;
	struct client_req *r;

	start(1, 3);
	put_and_wait();
	ck_assert_uint_eq(last_seen(1)->lowest, 1);
	put_and_wait();
	ck_assert_uint_eq(last_seen(1)->seq, 2);
	ck_assert_uint_eq(last_seen(1)->lowest, 2);
	fake_node(f, 1)->frozen = true;
	r = put(&held, LONG_MS);
	RUN_UNTIL(fake_node(f, 1)->waiting != NULL);
	(void)put(&g, LONG_MS);
	RUN_UNTIL(fake_node(f, 1)->n_waiting == 2);
	client_cancel(r); /* the client never sends the cancelled request again */
	fake_thaw(fake_node(f, 1));
	RUN_UNTIL(g.calls == 1);
	ck_assert_uint_eq(last_seen(1)->seq, 4);
	ck_assert_uint_eq(last_seen(1)->lowest, 3);
	put_and_wait();
	ck_assert_uint_eq(last_seen(1)->lowest, 5);
	ck_assert_uint_eq(held.calls, 0);
}
END_TEST

START_TEST(test_a_limit_reached_is_tried_again)
{
	struct got w, r;

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->refuse_with = RFS_EBUSYLIMIT;
	fake_node(f, 1)->refusals = 5;
	(void)put(&w, LONG_MS);
	(void)get(&r, LONG_MS);
	RUN_UNTIL(w.calls == 1 && r.calls == 1);
	ck_assert_int_eq(w.err, 0);
	ck_assert_uint_eq(f->n_effects, 2);
}
END_TEST

/* ---- deadlines ---- */

START_TEST(test_without_any_leader_a_deadline_means_certainly_not_done)
{
	struct got w, r;

	fake_elect(f, 0);
	start(1, 3);
	(void)put(&w, 150);
	(void)get(&r, 100);
	RUN_UNTIL(w.calls == 1 && r.calls == 1);
	ck_assert_uint_ge(elapsed_ms(), 100);
	ck_assert_uint_lt(elapsed_ms(), 400);
	ck_assert_int_eq(w.err, RFS_ENOQUORUM);
	ck_assert_int_eq(r.err, RFS_ENOQUORUM);
	ck_assert_uint_lt(r.order, w.order);
	ck_assert_uint_eq(info().inflight, 0);
}
END_TEST

START_TEST(test_a_change_refused_by_all_nodes_is_certainly_not_done)
{
	struct got g;

	start(1, 3);
	put_and_wait();
	fake_elect(f, 0);
	(void)put(&g, 200);
	RUN_UNTIL(g.calls == 1);
	ck_assert_uint_eq(last_seen(1)->seq, 2);
	ck_assert_int_eq(g.err, RFS_ENOQUORUM);
}
END_TEST

START_TEST(test_a_cluster_with_an_old_protocol_version_is_refused_before_any_change)
{
	struct got g;

	f->old_version = FS_VERSION_MIN - 1;
	start(1, 3);
	(void)(_i == 0 ? put(&g, LONG_MS) : get(&g, LONG_MS));
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, RFS_EVERSION);
	ck_assert_ptr_nonnull(strstr(info().last_error, "still uses protocol version 8"));
	ck_assert_uint_eq(f->n_effects, 0);
	f->old_version = FS_VERSION_MIN;
	put_and_wait();
}
END_TEST

START_TEST(test_the_outcome_of_an_unanswered_change_is_unknown)
{
	struct got w, r;

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->frozen = true;
	(void)put(&w, 200);
	(void)get(&r, 200);
	RUN_UNTIL(w.calls == 1 && r.calls == 1);
	ck_assert_int_eq(w.err, RFS_EUNKNOWN);
	ck_assert_int_eq(r.err, RFS_ENOQUORUM);
	ck_assert(strstr(info().last_error, "no answer within 200 ms") != NULL);
	fake_thaw(fake_node(f, 1));
	put_and_wait();
	ck_assert_uint_eq(w.calls, 1);
}
END_TEST

START_TEST(test_the_outcome_of_a_change_lost_with_its_connection_is_unknown)
{
	struct got g;

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->drops_unapplied = true;
	fake_node(f, 1)->believes = 2;
	(void)put(&g, 200);
	RUN_UNTIL(fake_node(f, 1)->n_accepted == 2);
	fake_elect(f, 0);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, RFS_EUNKNOWN);
}
END_TEST

START_TEST(test_the_outcome_is_unknown_if_the_leader_changed_meanwhile)
{
	struct got g;

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->refuse_with = RFS_EUNKNOWN;
	fake_node(f, 1)->refusals = 1;
	fake_elect(f, 0);
	(void)put(&g, 200);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, RFS_EUNKNOWN);
}
END_TEST

START_TEST(test_the_new_leader_decides_what_the_old_one_left_unknown)
{
	struct got g;

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->refuse_with = RFS_EUNKNOWN;
	fake_node(f, 1)->refusals = 1;
	fake_elect(f, 3);
	(void)put(&g, LONG_MS);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
	ck_assert_uint_eq(last_seen(1)->seq, last_seen(3)->seq);
}
END_TEST

/* ---- sessions ---- */

START_TEST(test_keep_alives_keep_an_idle_session)
{
	opts.session_timeout_ms = 90;
	start(1, 3);
	put_and_wait();
	RUN_UNTIL(fake_node(f, 1)->n_keep_alives >= 3);
	ck_assert_uint_ge(elapsed_ms(), 60);
	fake_elect(f, 2);
	RUN_UNTIL(fake_node(f, 2)->n_keep_alives >= 2);
	ck_assert_uint_eq(info().leader, 2);
	ck_assert_uint_eq(n_lost, 0);
	put_and_wait();
	ck_assert_uint_eq(f->n_opened, 1);
}
END_TEST

START_TEST(test_an_idle_client_notices_a_silent_leader)
{
	opts.session_timeout_ms = 300;
	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->frozen = true;
	fake_elect(f, 2);
	RUN_UNTIL(fake_node(f, 2)->n_keep_alives >= 1);
	ck_assert_uint_lt(elapsed_ms(), 2000);
	ck_assert_uint_eq(n_lost, 0);
}
END_TEST

START_TEST(test_changes_refused_by_an_expired_session_are_repeated_in_a_new_one)
{
	struct got old[3], next;
	uint64_t session;

	start(1, 3);
	put_and_wait();
	session = info().session;
	fake_expire_sessions(f);
	for (size_t i = 0; i < 3; i++)
		(void)put(&old[i], LONG_MS);
	RUN_UNTIL(old[0].calls + old[1].calls + old[2].calls == 3);
	for (size_t i = 0; i < 3; i++)
		ck_assert_int_eq(old[i].err, 0);
	ck_assert_uint_eq(n_lost, 1);
	ck_assert_uint_eq(lost_session, session);
	ck_assert_uint_eq(f->n_effects, 4); /* each change once */
	(void)put(&next, LONG_MS);
	RUN_UNTIL(next.calls == 1);
	ck_assert_int_eq(next.err, 0);
	ck_assert_uint_eq(last_seen(1)->seq, 4);
	ck_assert_uint_ne(info().session, session);
	ck_assert_uint_eq(f->n_opened, 2);
}
END_TEST

START_TEST(test_a_change_that_one_of_two_leaders_refused_waits_for_the_other)
{
	struct got g;

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->frozen = true;
	(void)put(&g, LONG_MS);
	RUN_UNTIL(fake_node(f, 1)->n_waiting > 0);
	fake_expire_sessions(f);
	fake_elect(f, 2);
	RUN_UNTIL(n_lost == 1); /* node 1 may have applied it */
	put_and_wait();
	ck_assert_uint_eq(g.calls, 0);
	fake_stop(fake_node(f, 1));
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, RFS_ESESSION);
}
END_TEST

/* Node 1 does not know yet that it no longer leads, and its disk is full. */
START_TEST(test_a_former_leaders_enospc_does_not_end_a_change_that_the_new_leader_has)
{
	struct fake_node *former = fake_node(f, 1), *leader = fake_node(f, 2);
	struct got g;

	start(1, 3);
	put_and_wait();
	former->frozen = true;
	(void)put(&g, LONG_MS);
	RUN_UNTIL(former->n_waiting > 0);
	leader->swallows_requests = true;
	fake_elect(f, 2);
	RUN_UNTIL(leader->n_seen > 0);
	former->refuse_with = -ENOSPC;
	former->refusals = 1;
	fake_thaw(former);
	fake_elect(f, 1); /* the client receives the refusal before it learns of this election */
	RUN_UNTIL(g.calls == 1);
	ck_assert_uint_eq(former->refusals, 0);
	ck_assert_int_eq(g.err, 0);
}
END_TEST

START_TEST(test_a_keep_alive_reports_the_sessions_end_and_unsent_changes_use_a_new_one)
{
	struct got sent, unsent;

	opts.session_timeout_ms = 150;
	start(1, 3);
	put_and_wait();
	fake_expire_sessions(f);
	RUN_UNTIL(n_lost == 1);
	put_and_wait();
	/* Make two changes. The client sends the first one to a leader that then dies. When the
	 * second one is submitted, there is no leader. */
	fake_node(f, 1)->frozen = true;
	(void)put(&sent, LONG_MS);
	RUN_UNTIL(fake_node(f, 1)->waiting != NULL);
	fake_elect(f, 0);
	fake_stop(fake_node(f, 1));
	RUN_UNTIL(!info().connected);
	(void)put(&unsent, LONG_MS);
	fake_expire_sessions(f);
	fake_elect(f, 2);
	RUN_UNTIL(sent.calls == 1 && unsent.calls == 1);
	ck_assert_int_eq(sent.err, RFS_ESESSION);
	ck_assert_uint_eq(n_lost, 2);
	/* The second change fails if the client sends it before it learns that its session has
	 * ended. Otherwise the change succeeds in a new session. */
	ck_assert(unsent.err == 0 || unsent.err == RFS_ESESSION);
	put_and_wait();
}
END_TEST

START_TEST(test_a_change_that_waits_for_a_session_expires_as_not_done)
{
	struct got g;

	start(1, 3);
	fake_node(f, 1)->frozen = true;
	(void)put(&g, 200);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, RFS_ENOQUORUM);
	ck_assert_uint_eq(info().inflight, 0);
}
END_TEST

START_TEST(test_a_lost_session_open_is_repeated)
{
	start(1, 3);
	fake_node(f, 1)->drops_applied = true;
	put_and_wait();
	ck_assert_uint_eq(f->n_opened, 2);
	ck_assert_uint_eq(f->n_effects, 1);
	ck_assert_uint_eq(info().session, 1100);
}
END_TEST

START_TEST(test_if_no_session_can_be_opened_waiting_changes_get_that_error)
{
	struct got g;

	fake_node(f, 1)->refuse_with = -ENOSPC;
	fake_node(f, 1)->refusals = 1;
	start(1, 3);
	(void)put(&g, LONG_MS);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, -ENOSPC);
	put_and_wait();
}
END_TEST

/* ---- many requests, large requests ---- */

#define MANY 1000

START_TEST(test_after_many_replies_a_single_change_waits_and_is_then_sent)
{
	struct got g[GATHERING_WRITERS_MIN];
	uint64_t thawed_ms;

	opts.gathers = true;
	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->frozen = true;
	for (unsigned i = 0; i < GATHERING_WRITERS_MIN; i++)
		(void)put(&g[i], LONG_MS);
	RUN_UNTIL(fake_node(f, 1)->n_waiting >= GATHERING_WRITERS_MIN);
	thawed_ms = uv_now(&loop);
	fake_thaw(fake_node(f, 1));
	RUN_UNTIL(n_callbacks == GATHERING_WRITERS_MIN + 1);
	put_and_wait();
	ck_assert_uint_ge(uv_now(&loop) - thawed_ms, GATHERING_WAIT_MS);
}
END_TEST

START_TEST(test_a_thousand_in_flight_survive_a_change_of_leader)
{
	struct got *g = mem_calloc(MANY, sizeof(*g));
	size_t done = 0;

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->frozen = true;
	for (int i = 0; i < MANY; i++)
		(void)(i % 3 == 2 ? get(&g[i], LONG_MS) : put(&g[i], LONG_MS));
	ck_assert_uint_eq(info().inflight, 667);
	RUN_UNTIL(fake_node(f, 1)->waiting != NULL);
	fake_stop(fake_node(f, 1));
	fake_elect(f, 2);
	RUN_UNTIL(n_callbacks >= MANY + 1);
	for (int i = 0; i < MANY; i++)
		done += g[i].calls == 1 && g[i].err == 0;
	ck_assert_uint_eq(done, MANY);
	ck_assert_uint_eq(f->n_effects, 668);
	ck_assert_uint_eq(info().inflight, 0);
	free(g);
}
END_TEST

#define LARGE 80

START_TEST(test_eighty_mebibytes_of_requests_are_sent_one_after_the_other)
{
	struct got g[LARGE] = {0};
	uint8_t *data = mem_zalloc(FS_WRITE_BYTES_MAX + 1);
	struct fs_op op = {.kind = FS_OP_WRITE, .ino = 3, .write = {.data = data}};

	op.write.data_len = FS_WRITE_BYTES_MAX;
	start(1, 3);
	put_and_wait();
	for (int i = 0; i < LARGE; i++)
		(void)client_submit(client, &op, LONG_MS, on_answer, &g[i]);
	op.write.data_len++;
	(void)client_submit(client, &op, LONG_MS, on_answer, &g[0]);
	memset(data, 1, FS_WRITE_BYTES_MAX); /* allowed, because the client has copied the data */
	RUN_UNTIL(n_callbacks == LARGE + 2);
	for (int i = 1; i < LARGE; i++)
		ck_assert_int_eq(g[i].err, 0);
	ck_assert_uint_eq(g[0].calls, 2);
	ck_assert_uint_eq(last_seen(1)->data_len, FS_WRITE_BYTES_MAX);
	ck_assert_uint_eq(f->n_effects, LARGE + 1);
	ck_assert_uint_eq(info().reconnects, 0);
	free(data);
}
END_TEST

/* ---- cancel, close ---- */

/* Let the nodes `first` to `last` claim from now on that they belong to another cluster. */
static void move_away(uint64_t first, uint64_t last)
{
	for (uint64_t id = first; id <= last; id++)
		memcpy(fake_node(f, id)->identity.hello.cluster, "moved", 6);
}

START_TEST(test_requests_fail_at_once_if_all_answering_nodes_refuse_the_client)
{
	struct got w, r;

	opts.fails_refused = true;
	start(1, 3);
	move_away(1, 2);
	fake_stop(fake_node(f, 3));
	(void)put(&w, LONG_MS);
	(void)get(&r, LONG_MS);
	RUN_UNTIL(w.calls == 1 && r.calls == 1);
	ck_assert_uint_lt(elapsed_ms(), 1000);
	ck_assert_int_eq(w.err, RFS_EIDENTITY);
	ck_assert_int_eq(r.err, RFS_EIDENTITY);
	ck_assert_int_eq(info().refused, RFS_EIDENTITY);
	ck_assert_ptr_nonnull(strstr(info().last_error, "belongs to cluster \"moved\""));
}
END_TEST

START_TEST(test_one_good_node_among_those_that_refuse_is_enough)
{
	opts.fails_refused = true;
	move_away(1, 2);
	fake_elect(f, 3);
	start(1, 3);
	put_and_wait();
	ck_assert_int_eq(info().refused, 0);
}
END_TEST

START_TEST(test_a_client_that_keeps_trying_continues_when_it_is_no_longer_refused)
{
	struct got g;

	move_away(1, 3);
	start(1, 3);
	(void)put(&g, 300);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, RFS_ENOQUORUM);
	ck_assert_ptr_nonnull(strstr(info().last_error, "belongs to cluster \"moved\""));
	for (uint64_t id = 1; id <= 3; id++)
		memcpy(fake_node(f, id)->identity.hello.cluster, "demo", 5);
	put_and_wait();
}
END_TEST

START_TEST(test_a_cancelled_request_never_calls_back)
{
	struct got a, b, queued, sent;
	struct client_req *r;

	start(1, 3);
	client_cancel(put(&queued, LONG_MS));
	put_and_wait();
	fake_node(f, 1)->frozen = true;
	r = put(&sent, LONG_MS);
	RUN_UNTIL(fake_node(f, 1)->waiting != NULL);
	client_cancel(r);
	fake_thaw(fake_node(f, 1));
	put_and_wait();
	/* Cancel a request in the callback of another request, when both answers have already
	 * arrived. */
	(void)get(&a, LONG_MS);
	a.to_cancel = get(&b, LONG_MS);
	RUN_UNTIL(a.calls == 1);
	put_and_wait();
	ck_assert_uint_eq(queued.calls + sent.calls + b.calls, 0);
	ck_assert_uint_eq(info().inflight, 0);
}
END_TEST

START_TEST(test_a_request_that_has_expired_can_be_cancelled_from_a_callback)
{
	struct got a, b;

	fake_elect(f, 0);
	start(1, 3);
	(void)get(&a, 50);
	a.to_cancel = get(&b, 50);
	RUN_UNTIL(a.calls == 1);
	fake_elect(f, 1);
	put_and_wait();
	ck_assert_uint_eq(b.calls, 0);
}
END_TEST

static void resubmit(void *ctx, const struct fs_result *r)
{
	struct got *g = ctx;

	if (++g->calls == 1) {
		ck_assert_int_eq(r->err, RFS_ESHUTDOWN);
		(void)get(g + 1, LONG_MS);
	}
}

START_TEST(test_close_ends_all_requests_and_the_session)
{
	struct got w, q, r[2] = {0};
	struct fs_op op = {.kind = FS_OP_STATFS};

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->drops_unapplied = false;
	(void)put(&w, LONG_MS);
	(void)put(&q, LONG_MS);
	(void)client_submit(client, &op, LONG_MS, resubmit, &r[0]);
	client_close(client, on_closed, NULL);
	ck_assert_uint_eq(w.calls + q.calls + r[0].calls, 0);
	RUN_UNTIL(n_closed == 1);
	ck_assert_int_eq(w.err, RFS_ESHUTDOWN);
	ck_assert_int_eq(q.err, RFS_ESHUTDOWN);
	ck_assert_uint_eq(r[0].calls, 1);
	ck_assert_int_eq(r[1].err, RFS_ESHUTDOWN);
	ck_assert_uint_eq(r[1].calls, 1);
	ck_assert_uint_eq(f->n_closed, 1);
	ck_assert_uint_lt(elapsed_ms(), 500);
}
END_TEST

START_TEST(test_close_waits_a_second_for_a_silent_leader_at_most)
{
	struct got g;

	start(1, 3);
	put_and_wait();
	fake_node(f, 1)->frozen = true;
	(void)put(&g, LONG_MS);
	RUN_UNTIL(fake_node(f, 1)->waiting != NULL);
	client_close(client, on_closed, NULL);
	RUN_UNTIL(n_closed == 1);
	ck_assert_int_eq(g.err, RFS_ESHUTDOWN);
	ck_assert_uint_ge(elapsed_ms(), 900);
	ck_assert_uint_lt(elapsed_ms(), 1500);
}
END_TEST

START_TEST(test_close_without_any_node_is_quick)
{
	start(1, 3);
	client_close(client, on_closed, NULL);
	RUN_UNTIL(n_closed == 1);
	ck_assert_uint_lt(elapsed_ms(), 200);
}
END_TEST

static void close_from_callback(void *ctx, const struct fs_result *r)
{
	on_answer(ctx, r);
	client_close(client, on_closed, NULL);
}

START_TEST(test_close_from_a_callback)
{
	struct fs_op op = {.kind = FS_OP_STATFS};
	struct got g = {0};

	start(1, 3);
	(void)client_submit(client, &op, LONG_MS, close_from_callback, &g);
	RUN_UNTIL(n_closed == 1);
	ck_assert_uint_eq(g.calls, 1);
}
END_TEST

/* ---- identity ---- */

START_TEST(test_the_wrong_cluster_is_refused_until_the_deadline)
{
	struct got g;

	memcpy(opts.cluster, "other", 6);
	start(1, 3);
	(void)put(&g, 300);
	RUN_UNTIL(g.calls == 1);
	ck_assert_uint_ge(elapsed_ms(), 250);
	ck_assert_int_eq(g.err, RFS_ENOQUORUM);
	ck_assert_msg(strstr(info().last_error, "belongs to cluster \"demo\"") != NULL, "%s",
	              info().last_error);
	ck_assert_uint_eq(fake_node(f, 1)->n_accepted, 0);
}
END_TEST

START_TEST(test_without_a_cluster_name_the_first_answering_cluster_is_used)
{
	struct fake_cluster *g = fake_cluster_new(&loop, "elsewhere", 1);

	g->term = 50;
	opts.cluster[0] = '\0';
	start(1, 3);
	put_and_wait();
	client_close(client, on_closed, NULL);
	RUN_UNTIL(n_closed == 1);

	n_closed = 0;
	opts.n_nodes = 0;
	opts.nodes[opts.n_nodes++] = fake_address(f, 1);
	opts.nodes[opts.n_nodes++] = fake_address(g, 1);
	opts.nodes[1].id = 0;
	client = client_new(&loop, &opts);
	put_and_wait();
	RUN_UNTIL(strstr(info().last_error, "belongs to cluster") != NULL);
	put_and_wait();
	ck_assert(g->n_effects == 0 || f->n_effects == 2);
	fake_cluster_free(g);
}
END_TEST

START_TEST(test_an_endpoint_without_an_id_gets_one)
{
	opts.nodes[opts.n_nodes] = fake_address(f, 2);
	opts.nodes[opts.n_nodes++].id = 0;
	start(1, 0);
	put_and_wait();
	ck_assert_uint_eq(info().n_nodes, 3);
	ck_assert_uint_eq(info().nodes[0].id, 2);
}
END_TEST

/* ---- surveys ---- */

static unsigned n_done;

static void on_survey_done(void *)
{
	n_done++;
}

static struct survey *survey_one(struct config_node at, uint64_t timeout_ms)
{
	return survey_start(client, &at, 1, timeout_ms, timeout_ms, on_survey_done, NULL);
}

START_TEST(test_a_survey_uses_existing_connections_or_opens_new_ones)
{
	const struct config_node nodes[2] = {fake_address(f, 1), fake_address(f, 3)};
	struct survey *s;

	n_done = 0;
	f->n_members = 0;
	start(1, 1);
	put_and_wait();
	s = survey_start(client, nodes, 2, 1000, 1000, on_survey_done, NULL);
	ck_assert_uint_eq(n_done, 0);
	RUN_UNTIL(n_done == 1);
	ck_assert(s->nodes[0].reachable && s->nodes[1].reachable);
	ck_assert_uint_eq(s->nodes[0].status.node_id, 1);
	ck_assert_uint_eq(s->nodes[1].status.node_id, 3);
	ck_assert_uint_eq(s->nodes[1].status.leader_id, 1);
	ck_assert_uint_eq(fake_node(f, 1)->n_accepted, 1);
	survey_end(s);
}
END_TEST

START_TEST(test_a_survey_of_nodes_that_do_not_answer)
{
	struct survey *frozen, *down, *alien, *dying;
	struct config_node wrong = fake_address(f, 3);

	n_done = 0;
	f->n_members = 0;
	wrong.id = 2;
	fake_stop(fake_node(f, 2));
	start(1, 1);
	put_and_wait();
	fake_node(f, 1)->frozen = true;
	fake_node(f, 3)->frozen = true;
	frozen = survey_one(fake_address(f, 3), 150);
	down = survey_one(fake_address(f, 2), 1000);
	alien = survey_one(wrong, 1000);
	dying = survey_one(fake_address(f, 1), 1000);
	RUN_UNTIL(n_done == 3);
	ck_assert_int_eq(frozen->nodes[0].err.code, -ETIMEDOUT);
	ck_assert_int_eq(down->nodes[0].err.code, -ECONNREFUSED);
	ck_assert_int_eq(alien->nodes[0].err.code, RFS_EIDENTITY);
	ck_assert(!dying->nodes[0].done);
	fake_drop_conns(fake_node(f, 1));
	RUN_UNTIL(n_done == 4);
	ck_assert_int_ne(dying->nodes[0].err.code, 0);
	(void)survey_one(fake_address(f, 3), 5000);
	client_close(client, on_closed, NULL); /* also frees all surveys */
	RUN_UNTIL(n_closed == 1);
	ck_assert_uint_eq(n_done, 4);
}
END_TEST

static void add_routes(Suite *s)
{
	TCase *t = add_tcase(s, "route", setup);

	tcase_add_test(t, test_the_leader_is_found_from_any_node);
	tcase_add_test(t, test_a_read_returns_data_and_submit_never_calls_the_callback);
	tcase_add_test(t, test_the_client_connects_to_the_leader_that_a_refusal_names);
	tcase_add_test(t, test_the_client_connects_to_a_leader_that_no_status_lists);
	tcase_add_test(t, test_without_a_named_leader_all_nodes_are_asked);
	tcase_add_test(t, test_requests_wait_for_an_election);
	tcase_add_test(t, test_a_leader_that_refuses_requests_is_not_asked_in_a_busy_loop);
	tcase_add_test(t, test_the_client_keeps_connecting_until_nodes_are_up);
	tcase_add_test(t, test_the_wrong_cluster_is_refused_until_the_deadline);
	tcase_add_test(t, test_without_a_cluster_name_the_first_answering_cluster_is_used);
	tcase_add_test(t, test_an_endpoint_without_an_id_gets_one);
	tcase_add_test(t, test_a_survey_uses_existing_connections_or_opens_new_ones);
	tcase_add_test(t, test_a_survey_of_nodes_that_do_not_answer);
}

static void add_exactly_once(Suite *s)
{
	TCase *t = add_tcase(s, "exactly once", setup);

	tcase_add_test(t, test_a_change_applied_by_a_dead_node_is_retried_and_answered_once);
	tcase_add_test(t, test_the_next_leader_gets_the_same_sequence_number);
	tcase_add_test(t, test_an_answer_given_twice_is_delivered_once);
	tcase_add_test(t, test_the_client_leaves_a_silent_leader_and_ignores_its_late_answer);
	tcase_add_test(t, test_a_late_answer_of_the_only_leader_is_accepted);
	tcase_add_test(t, test_the_client_reconnects_to_a_node_that_was_silent_for_long);
	tcase_add_test(t, test_the_lowest_outstanding_number_rises_with_the_answers);
	tcase_add_test(t, test_a_limit_reached_is_tried_again);
	tcase_add_test(t, test_after_many_replies_a_single_change_waits_and_is_then_sent);
	tcase_add_test(t, test_a_thousand_in_flight_survive_a_change_of_leader);
	tcase_add_test(t, test_eighty_mebibytes_of_requests_are_sent_one_after_the_other);
}

static void add_ends(Suite *s)
{
	TCase *t = add_tcase(s, "ends", setup);

	tcase_add_test(t, test_without_any_leader_a_deadline_means_certainly_not_done);
	tcase_add_test(t, test_a_change_refused_by_all_nodes_is_certainly_not_done);
	tcase_add_loop_test(t, test_a_cluster_with_an_old_protocol_version_is_refused_before_any_change, 0, 2);
	tcase_add_test(t, test_the_outcome_of_an_unanswered_change_is_unknown);
	tcase_add_test(t, test_the_outcome_of_a_change_lost_with_its_connection_is_unknown);
	tcase_add_test(t, test_the_outcome_is_unknown_if_the_leader_changed_meanwhile);
	tcase_add_test(t, test_the_new_leader_decides_what_the_old_one_left_unknown);
	tcase_add_test(t, test_requests_fail_at_once_if_all_answering_nodes_refuse_the_client);
	tcase_add_test(t, test_one_good_node_among_those_that_refuse_is_enough);
	tcase_add_test(t, test_a_client_that_keeps_trying_continues_when_it_is_no_longer_refused);
	tcase_add_test(t, test_a_cancelled_request_never_calls_back);
	tcase_add_test(t, test_a_request_that_has_expired_can_be_cancelled_from_a_callback);
	tcase_add_test(t, test_close_ends_all_requests_and_the_session);
	tcase_add_test(t, test_close_waits_a_second_for_a_silent_leader_at_most);
	tcase_add_test(t, test_close_without_any_node_is_quick);
	tcase_add_test(t, test_close_from_a_callback);
}

static void add_sessions(Suite *s)
{
	TCase *t = add_tcase(s, "session", setup);

	tcase_add_test(t, test_keep_alives_keep_an_idle_session);
	tcase_add_test(t, test_an_idle_client_notices_a_silent_leader);
	tcase_add_test(t, test_changes_refused_by_an_expired_session_are_repeated_in_a_new_one);
	tcase_add_test(t, test_a_change_that_one_of_two_leaders_refused_waits_for_the_other);
	tcase_add_test(t,
	               test_a_former_leaders_enospc_does_not_end_a_change_that_the_new_leader_has);
	tcase_add_test(t,
	               test_a_keep_alive_reports_the_sessions_end_and_unsent_changes_use_a_new_one);
	tcase_add_test(t, test_a_change_that_waits_for_a_session_expires_as_not_done);
	tcase_add_test(t, test_a_lost_session_open_is_repeated);
	tcase_add_test(t, test_if_no_session_can_be_opened_waiting_changes_get_that_error);
}

int main(void)
{
	Suite *s = suite_create("client");

	add_routes(s);
	add_exactly_once(s);
	add_ends(s);
	add_sessions(s);
	return run_suite(s);
}
