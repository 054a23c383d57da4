/* Tests that voters on slow links do not split the vote when they replace a dead leader. */
#include <check.h>
#include <stdlib.h>
#include "../../src/raft/raft.h"

constexpr uint32_t ELECTION_MIN_MS = 500; /* these two are the defaults */
constexpr uint32_t ELECTION_MAX_MS = 1000;
constexpr uint64_t DELAY_MS = 150; /* one way */
constexpr unsigned VOTERS_MAX = 5;
constexpr size_t MESSAGES_MAX = 256;

/* Returns a follower of node 1 in term 1, which last heard from it at the time 0. */
static struct raft *new_follower(raft_id id, unsigned n_voters, uint64_t seed, uint32_t spread_ms)
{
	const struct raft_opts opts = {.id = id,
	                               .seed = seed,
	                               .election_min_ms = ELECTION_MIN_MS,
	                               .election_max_ms = ELECTION_MIN_MS + spread_ms,
	                               .heartbeat_ms = 100,
	                               .append_bytes_max = 8,
	                               .inflight_bytes_max = 16,
	                               .inflight_msgs_max = 3,
	                               .uncommitted_bytes_max = 64};
	const struct raft_recovered disk = {
	        .term = 1, .conf = {.voters = {1, 2, 3, 4, 5}, .n_voters = n_voters}};
	const struct raft_msg heartbeat = {RAFT_MSG_APPEND, .from = 1, .to = id, .term = 1};
	struct raft *r = raft_new(&opts, &disk, 0);
	struct raft_out out;

	raft_step(r, &(struct raft_event){.kind = RAFT_EV_TICK}, &out);
	raft_step(r, &(struct raft_event){RAFT_EV_MSG, .msg = &heartbeat}, &out);
	return r;
}

/* ---- a cluster ---- */

struct cluster {
	struct raft *nodes[VOTERS_MAX + 1]; /* by id; NULL: the node is dead */
	uint64_t now_ms;
	struct raft_msg messages[MESSAGES_MAX];
	uint64_t arrival_ms[MESSAGES_MAX];
	size_t n_sent, n_delivered;
};

static void step_node(struct cluster *c, raft_id id, struct raft_event event)
{
	struct raft_out out;

	if (c->nodes[id] == nullptr)
		return;
	do {
		event.now_ms = c->now_ms;
		raft_step(c->nodes[id], &event, &out);
		for (size_t i = 0; i < out.n_msgs; i++) {
			ck_assert_uint_lt(c->n_sent, MESSAGES_MAX);
			c->messages[c->n_sent] = out.msgs[i];
			c->arrival_ms[c->n_sent++] = c->now_ms + DELAY_MS;
		}
		event = (struct raft_event){RAFT_EV_STATE_DURABLE,
		                            .durable.epoch = out.state_epoch};
	} while (out.state_changed);
}

/* Returns the term of the first leader, or 0 if there is none by `limit_ms`. */
static raft_term await_leader(struct cluster *c, uint64_t limit_ms)
{
	for (; c->now_ms <= limit_ms; c->now_ms++) {
		while (c->n_delivered < c->n_sent && c->arrival_ms[c->n_delivered] <= c->now_ms) {
			const struct raft_msg *m = &c->messages[c->n_delivered++];

			step_node(c, m->to, (struct raft_event){RAFT_EV_MSG, .msg = m});
		}
		for (raft_id id = 1; id <= VOTERS_MAX; id++) {
			if (c->nodes[id] == nullptr)
				continue;
			if (raft_get_status(c->nodes[id]).role == RAFT_LEADER)
				return raft_get_status(c->nodes[id]).term;
			step_node(c, id, (struct raft_event){.kind = RAFT_EV_TICK});
		}
	}
	return 0;
}

/* With three or four voters, the new leader needs the votes of all survivors. */
START_TEST(test_election_on_slow_links_needs_only_one_term)
{
	const unsigned n_voters = (unsigned)_i;

	for (uint64_t seed = 0; seed < 200; seed++) {
		struct cluster c = {};

		for (raft_id id = 2; id <= n_voters; id++)
			c.nodes[id] = new_follower(id, n_voters, seed * VOTERS_MAX + id,
			                           ELECTION_MAX_MS - ELECTION_MIN_MS);
		/* A pre-vote and a vote take two round trips. A pre-candidate may yield to one that began later. */
		ck_assert_uint_eq(await_leader(&c, ELECTION_MAX_MS + 5 * DELAY_MS), 2);
		for (raft_id id = 2; id <= n_voters; id++)
			raft_free(c.nodes[id]);
	}
}
END_TEST

/* ---- node 3 of five, whose election timeout is exactly ELECTION_MIN_MS ---- */

static enum raft_role receive_at(struct raft *r, uint64_t now_ms, struct raft_msg m)
{
	struct raft_out out;

	m.to = 3;
	raft_step(r, &(struct raft_event){RAFT_EV_MSG, .now_ms = now_ms, .msg = &m}, &out);
	return raft_get_status(r).role;
}

static enum raft_role tick_at(struct raft *r, uint64_t now_ms)
{
	struct raft_out out;

	raft_step(r, &(struct raft_event){RAFT_EV_TICK, .now_ms = now_ms}, &out);
	return raft_get_status(r).role;
}

static struct raft_msg pre_vote_of(raft_id asker, raft_term term)
{
	return (struct raft_msg){RAFT_MSG_PRE_VOTE, .from = asker, .term = term};
}

START_TEST(test_pre_candidate_yields_to_a_newer_log_or_a_lower_id)
{
	static const struct {
		raft_id asker;
		struct raft_pos last;
		enum raft_role role;
	} cases[] = {
	        {2, {0, 0}, RAFT_FOLLOWER},
	        {4, {0, 0}, RAFT_PRE_CANDIDATE},
	        {4, {1, 1}, RAFT_FOLLOWER},
	};
	struct raft *r = new_follower(3, 5, 1, 0);
	struct raft_msg m = pre_vote_of(cases[_i].asker, 2);

	m.pos = cases[_i].last;
	ck_assert_int_eq(tick_at(r, 500), RAFT_PRE_CANDIDATE);
	ck_assert_int_eq(receive_at(r, 510, m), cases[_i].role);
	raft_free(r);
}
END_TEST

/* Node 2 receives no messages, so it keeps asking. */
START_TEST(test_asker_that_cannot_win_postpones_an_election_only_once)
{
	struct raft *r = new_follower(3, 5, 1, 0);

	ck_assert_int_eq(receive_at(r, 500, pre_vote_of(2, 2)), RAFT_FOLLOWER);
	ck_assert_int_eq(receive_at(r, 999, pre_vote_of(2, 2)), RAFT_FOLLOWER);
	ck_assert_int_eq(tick_at(r, 999), RAFT_FOLLOWER);
	ck_assert_int_eq(tick_at(r, 1000), RAFT_PRE_CANDIDATE);
	ck_assert_int_eq(receive_at(r, 1010, pre_vote_of(2, 2)), RAFT_PRE_CANDIDATE);
	raft_free(r);
}
END_TEST

START_TEST(test_voter_yields_again_after_a_heartbeat_or_in_a_new_term)
{
	static const struct raft_msg news[] = {
	        {RAFT_MSG_APPEND, .from = 1, .term = 1},
	        {RAFT_MSG_VOTE, .from = 2, .term = 2},
	};
	struct raft *r = new_follower(3, 5, 1, 0);

	ck_assert_int_eq(receive_at(r, 500, pre_vote_of(2, 2)), RAFT_FOLLOWER);
	ck_assert_int_eq(receive_at(r, 600, news[_i]), RAFT_FOLLOWER);
	ck_assert_int_eq(receive_at(r, 1100, pre_vote_of(2, news[_i].term + 1)), RAFT_FOLLOWER);
	ck_assert_int_eq(tick_at(r, 1599), RAFT_FOLLOWER);
	ck_assert_int_eq(tick_at(r, 1600), RAFT_PRE_CANDIDATE);
	raft_free(r);
}
END_TEST

START_TEST(test_refused_pre_vote_postpones_nothing)
{
	struct raft *r = new_follower(3, 5, 1, 0);

	ck_assert_int_eq(receive_at(r, 499, pre_vote_of(2, 2)), RAFT_FOLLOWER);
	ck_assert_int_eq(tick_at(r, 500), RAFT_PRE_CANDIDATE);
	raft_free(r);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("raft_election");
	TCase *t = tcase_create("election");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_set_timeout(t, 60);
	tcase_add_loop_test(t, test_election_on_slow_links_needs_only_one_term, 3, VOTERS_MAX + 1);
	tcase_add_loop_test(t, test_pre_candidate_yields_to_a_newer_log_or_a_lower_id, 0, 3);
	tcase_add_test(t, test_asker_that_cannot_win_postpones_an_election_only_once);
	tcase_add_loop_test(t, test_voter_yields_again_after_a_heartbeat_or_in_a_new_term, 0, 2);
	tcase_add_test(t, test_refused_pre_vote_postpones_nothing);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
