/* Elections: roles, terms and votes.
 *
 * If a node does not hear from a leader for a random time, it first asks whether it would be
 * elected (pre-vote, thesis 9.6). Only then does it begin a new term. So a node that returns from
 * a partition does not disturb the others.
 *
 * Nodes that hear from a leader reject pre-votes and votes (stickiness, thesis 4.2.3). A leader
 * that does not hear from a quorum steps down (check-quorum, thesis 6.2). Together these two rules
 * could lock out a node whose term is ahead of the leader's. Therefore such a node answers the
 * leader's APPENDs with its own term (append.c), and the leader steps down.
 *
 * Known fault: A shortened election timeout can cause repeated elections on slow links. A large write can delay the
 * heartbeats, and `raftctl lock run` may then stop its command. Keep the default `election_timeout_ms` on such
 * links. */
#include "raft_priv.h"

#include "../base/check.h"

/* Nodes that start an election early do so an eighth of election_min_ms apart. */
#define STAGGER_PART 8u

void raft_election_reset_timer(struct raft *r)
{
	uint32_t spread = r->opts.election_max_ms - r->opts.election_min_ms;

	r->elect_deadline_ms =
	        r->now_ms + r->opts.election_min_ms + (spread > 0 ? raft_random(r, spread) : 0);
	/* A slow voter lets the others go first, if they are a quorum without it and the lost leader. */
	if (r->conf.n_voters >= 5 && raft_is_slow_voter(r, r->opts.id))
		r->elect_deadline_ms += spread;
}

void raft_set_slack(struct raft *r, uint32_t slack_ms)
{
	r->opts.election_min_ms = r->opts.election_min_ms - r->slack_ms + slack_ms;
	r->opts.election_max_ms = r->opts.election_max_ms - r->slack_ms * 3 / 2 + slack_ms * 3 / 2;
	/* Count from the leader's last message, so that a slack that rises and falls cannot put an election off. */
	if (r->leader != 0 && r->elect_deadline_ms < r->leader_heard_ms + r->opts.election_min_ms &&
	    slack_ms > r->slack_ms)
		r->elect_deadline_ms += slack_ms - r->slack_ms;
	r->slack_ms = slack_ms;
}

static void set_role(struct raft *r, enum raft_role role)
{
	enum raft_role was = r->role;

	if (was == role)
		return;
	r->role = role;
	raft_note(r, RAFT_NOTE_ROLE)->was = was;
}

static void set_leader(struct raft *r, raft_id leader)
{
	if (r->leader == leader)
		return;
	raft_reads_fail(r);
	r->leader = leader;
	raft_note(r, RAFT_NOTE_LEADER)->peer = leader;
}

static void enter_term(struct raft *r, raft_term term)
{
	rfs_check(term > r->term);
	r->term = term;
	r->vote = 0;
	r->has_yielded = false;
	r->state_dirty = true;
	r->verified = 0;
	r->round_seen = 0;
	r->ack_owed = false;
	r->n_outbox = 0;
	raft_reads_fail(r);
}

void raft_become_follower(struct raft *r, raft_term term, raft_id leader)
{
	bool led = r->role == RAFT_LEADER;

	rfs_check(term >= r->term);
	if (term > r->term) {
		enter_term(r, term);
		raft_note(r, RAFT_NOTE_TERM);
	}
	if (led)
		raft_transfer_end(r, r->term > r->led_term ? NULL : "the leader stepped down");
	set_role(r, RAFT_FOLLOWER);
	set_leader(r, leader);
	if (!led)
		return;
	raft_member_drop_removed(r, true);
	raft_election_reset_timer(r);
}

/* ---- standing for election ---- */

static uint64_t peer_vote(const void *ctx, raft_id id)
{
	const struct raft_peer *p = raft_peer_find(ctx, id);

	return p != NULL ? p->vote : RAFT_VOTE_REFUSED;
}

static bool election_is_won(const struct raft *r)
{
	return raft_conf_quorum(&r->conf, peer_vote, r) >= RAFT_VOTE_GRANTED;
}

static void clear_votes(struct raft *r)
{
	for (size_t i = 0; i < r->n_peers; i++)
		r->peers[i].vote = RAFT_VOTE_PENDING;
}

static void vote_for_self(struct raft *r)
{
	struct raft_peer *self = raft_peer_find(r, r->opts.id);

	if (self != NULL)
		self->vote = RAFT_VOTE_GRANTED;
}

static void ask_voters(struct raft *r, enum raft_msg_kind kind, raft_term term)
{
	for (size_t i = 0; i < r->n_peers; i++) {
		raft_id id = r->peers[i].id;

		if (id == r->opts.id || !raft_conf_is_voter(&r->conf, id))
			continue;
		struct raft_msg *m = raft_send(r, kind, id);

		m->term = term;
		m->pos = raft_log_last(&r->log);
		m->force = kind == RAFT_MSG_VOTE && r->force;
	}
}

static void become_leader(struct raft *r)
{
	struct raft_notice *n;
	unsigned votes = 0, voters = 0;

	/* VOTEs are sent only when this node's vote for itself is durable. */
	rfs_check(r->role == RAFT_CANDIDATE && r->vote == r->opts.id && raft_state_is_durable(r));
	for (size_t i = 0; i < r->n_peers; i++) {
		voters += raft_conf_is_voter(&r->conf, r->peers[i].id);
		votes += raft_conf_is_voter(&r->conf, r->peers[i].id) &&
		         r->peers[i].vote == RAFT_VOTE_GRANTED;
	}
	r->role = RAFT_LEADER;
	r->led_term = r->term;
	n = raft_note(r, RAFT_NOTE_ROLE);
	n->was = RAFT_CANDIDATE;
	n->votes = votes;
	n->voters = voters;
	set_leader(r, r->opts.id);
	raft_leader_start(r);
}

/* Begin a new term as a candidate (section 5.2). Only when the hard state is durable, the
 * candidate's own vote counts and the VOTE messages are sent: see raft_election_state_durable(). */
void raft_campaign(struct raft *r, bool force)
{
	if (r->role == RAFT_LEADER || !raft_may_stand(r) || r->term >= RAFT_NUMBER_MAX)
		return;
	enter_term(r, r->term + 1);
	r->vote = r->opts.id;
	r->force = force;
	clear_votes(r);
	set_role(r, RAFT_CANDIDATE);
	set_leader(r, 0);
	raft_election_reset_timer(r);
	ask_voters(r, RAFT_MSG_VOTE, r->term);
}

static void start_pre_vote(struct raft *r)
{
	clear_votes(r);
	vote_for_self(r);
	if (election_is_won(r)) {
		raft_campaign(r, false);
		return;
	}
	set_role(r, RAFT_PRE_CANDIDATE);
	ask_voters(r, RAFT_MSG_PRE_VOTE, r->term + 1);
}

void raft_election_state_durable(struct raft *r)
{
	if (r->role != RAFT_CANDIDATE)
		return;
	vote_for_self(r);
	raft_election_reset_timer(r); /* the VOTE messages are sent only now */
	if (election_is_won(r))
		become_leader(r);
}

void raft_election_tick(struct raft *r)
{
	if (r->role == RAFT_LEADER) {
		raft_transfer_tick(r);
		raft_member_drop_removed(r, false);
		if (r->now_ms - raft_leader_heard_quorum(r) < r->opts.election_max_ms)
			return;
		raft_note(r, RAFT_NOTE_QUORUM_LOST);
		/* The leader steps down, but stays in its term, so it must keep its vote. */
		raft_become_follower(r, r->term, 0);
		return;
	}
	if (r->now_ms < r->elect_deadline_ms)
		return;
	raft_election_reset_timer(r);
	set_leader(r, 0);
	/* Do not start another election if the disk is so slow that the VOTE messages of this one
	 * are not sent yet. */
	if (r->role == RAFT_CANDIDATE && !raft_state_is_durable(r))
		return;
	if (raft_may_ask(r) && r->term < RAFT_NUMBER_MAX)
		start_pre_vote(r);
}

/* While the disk hangs, a node does not lead if there is another voter. A leader first asks another
 * voter to start an election, so that the others need not wait for the election timeout. The term
 * and the vote stay the same. */
void raft_election_disk(struct raft *r, bool stalled)
{
	bool stops =
	        stalled && !r->stalled && r->role != RAFT_FOLLOWER && raft_transfer_possible(r);

	r->stalled = stalled;
	if (!stops)
		return;
	if (r->role == RAFT_LEADER)
		raft_transfer_leave(r);
	raft_become_follower(r, r->term, 0);
}

bool raft_abstains(const struct raft *r, raft_term term, struct raft_pos last)
{
	/* A node without a configuration is joining an existing cluster. A candidate with an empty log is then a founder
	 * that has lost its disk, and would found a second cluster. */
	if (r->conf.n_voters == 0 && last.index == 0)
		return true;
	return term <= r->abstention.term || raft_pos_is_older(last, r->abstention.floor);
}

void raft_election_abstain(struct raft *r, const struct raft_abstention *abstention)
{
	r->abstention = *abstention;
	if (abstention->own_term > r->term && abstention->own_term <= RAFT_NUMBER_MAX)
		raft_become_follower(r, abstention->own_term, 0);
	else if (r->role != RAFT_FOLLOWER &&
	         raft_abstains(r, r->term + (r->role == RAFT_PRE_CANDIDATE), raft_log_last(&r->log)))
		raft_become_follower(r, r->term, 0);
}

/* ---- voting ---- */

bool raft_hears_from_leader(const struct raft *r)
{
	return r->role == RAFT_LEADER ||
	       (r->leader != 0 && r->now_ms - r->leader_heard_ms < r->opts.election_min_ms);
}

/* Section 5.4.1: a voter rejects a candidate whose log is older than its own. */
static bool log_is_behind(const struct raft *r, struct raft_pos theirs)
{
	return raft_pos_is_older(theirs, raft_log_last(&r->log));
}

static void note_vote(struct raft *r, const struct raft_msg *m, const char *refused)
{
	struct raft_notice *n =
	        raft_note(r, refused == NULL ? RAFT_NOTE_VOTE_GRANTED : RAFT_NOTE_VOTE_REFUSED);

	n->peer = m->from;
	n->term = m->term;
	n->pre = m->kind == RAFT_MSG_PRE_VOTE;
	n->text = refused;
}

/* Node `asker` has noticed the leader's silence first, but its log is behind. This node could win, so
 * it does not wait for the rest of its own timeout. Other voters can be in the same position. They
 * start one after the other, in the order of their ids, so that they do not split the vote. */
static void shorten_election_timer(struct raft *r, raft_id asker)
{
	uint64_t at_ms = r->now_ms;

	for (size_t i = 0; i < r->n_peers; i++) {
		raft_id id = r->peers[i].id;

		if (id < r->opts.id && id != asker && id != r->leader &&
		    raft_conf_is_voter(&r->conf, id))
			at_ms += r->opts.election_min_ms / STAGGER_PART;
	}
	if (at_ms < r->elect_deadline_ms)
		r->elect_deadline_ms = at_ms;
}

/* This node has granted the pre-vote `m`, so the asker is about to become a candidate. Its VOTE takes a round trip to
 * arrive, and an election that this node starts meanwhile would split the vote. So this node postpones its election. Of
 * two pre-candidates, the one with the newer log continues, or else the one with the lower id.
 *
 * The asker may be unable to win, for example if it receives no messages. So a node yields only once, until it enters
 * a new term or hears from a leader. */
static void yield_to_asker(struct raft *r, const struct raft_msg *m)
{
	const bool asker_goes_first =
	        raft_pos_is_older(raft_log_last(&r->log), m->pos) || m->from < r->opts.id;

	if (r->has_yielded || (r->role == RAFT_PRE_CANDIDATE && !asker_goes_first))
		return;
	r->has_yielded = true;
	if (r->role == RAFT_PRE_CANDIDATE)
		raft_become_follower(r, r->term, 0);
	/* Adding the same time on all voters keeps their deadlines apart. */
	if (r->elect_deadline_ms < r->now_ms + r->opts.election_min_ms)
		r->elect_deadline_ms += r->opts.election_min_ms;
}

/* Answer a pre-vote. This changes neither the term nor the vote of this node. */
static void recv_pre_vote(struct raft *r, const struct raft_msg *m)
{
	const char *refused = NULL;
	struct raft_msg *resp;

	if (m->term <= r->term)
		refused = "its term is old";
	else if (raft_hears_from_leader(r))
		refused = "the leader is alive";
	else if (r->stalled)
		refused = "the disk of this voter hangs";
	else if (raft_abstains(r, m->term, m->pos))
		refused = "this voter abstains";
	else if (log_is_behind(r, m->pos))
		refused = "its log is behind";
	if (r->leader != 0 && !raft_hears_from_leader(r) && log_is_behind(r, m->pos))
		shorten_election_timer(r, m->from);
	note_vote(r, m, refused);
	if (refused == NULL)
		yield_to_asker(r, m);
	resp = raft_send(r, RAFT_MSG_PRE_VOTE_RESP, m->from);
	resp->reject = refused != NULL;
	if (refused == NULL)
		resp->term = m->term;
	else
		resp->last = raft_member_removed_at(r, m->from);
}

void raft_recv_vote(struct raft *r, const struct raft_msg *m)
{
	const char *refused = NULL;
	bool again = m->term == r->term && r->vote == m->from;

	if (m->kind == RAFT_MSG_PRE_VOTE) {
		recv_pre_vote(r, m);
		return;
	}
	if (m->term < r->term) {
		refused = "its term is old";
	} else if (raft_hears_from_leader(r) && !m->force && !again) {
		/* Ignore this VOTE message and its term. If the candidate is not elected, its
		 * answer to the leader's next APPEND has the newer term, and the leader steps
		 * down. */
		note_vote(r, m, "the leader is alive");
		return;
	} else {
		if (m->term > r->term)
			raft_become_follower(r, m->term, 0);
		if (r->vote != 0 && r->vote != m->from)
			refused = "already voted for another node";
		else if (raft_abstains(r, m->term, m->pos))
			refused = "this voter abstains";
		else if (log_is_behind(r, m->pos))
			refused = "its log is behind";
	}
	if (!again)
		note_vote(r, m, refused);
	if (refused == NULL && !again) {
		r->vote = m->from;
		r->state_dirty = true;
		raft_election_reset_timer(r);
	}
	raft_send(r, RAFT_MSG_VOTE_RESP, m->from)->reject = refused != NULL;
}

void raft_recv_vote_resp(struct raft *r, const struct raft_msg *m)
{
	bool pre = m->kind == RAFT_MSG_PRE_VOTE_RESP;
	struct raft_peer *p = raft_peer_find(r, m->from);
	struct raft_notice *n;

	rfs_check(p != NULL);
	if (r->role != (pre ? RAFT_PRE_CANDIDATE : RAFT_CANDIDATE))
		return;
	/* This answers a VOTE of an earlier term: those of this term are not sent yet. */
	if (!pre && !raft_state_is_durable(r))
		return;
	/* A granted pre-vote has the term that was asked for. A rejected one has the voter's term.
	 * It may be lower than this node's term if the voter has a leader or a longer log. */
	if (pre ? !m->reject && m->term != r->term + 1 : m->term != r->term)
		return;
	/* A late rejection from an earlier attempt does not cancel a granted vote. */
	if (p->vote == RAFT_VOTE_GRANTED || (m->reject && p->vote == RAFT_VOTE_REFUSED))
		return;
	if (pre && m->reject && m->last > 0) {
		raft_member_told_removed(r, m->from, m->last);
		if (r->role == RAFT_FOLLOWER)
			return;
	}
	p->vote = m->reject ? RAFT_VOTE_REFUSED : RAFT_VOTE_GRANTED;
	n = raft_note(r, RAFT_NOTE_VOTE_RECEIVED);
	n->peer = m->from;
	n->pre = pre;
	n->term = pre ? r->term + 1 : r->term;
	n->text = m->reject ? "refused" : NULL;
	if (!election_is_won(r))
		return;
	if (pre)
		raft_campaign(r, false);
	else
		become_leader(r);
}
