/* Checks terms, votes, leaders, and the messages between nodes. */
#include <string.h>
#include "../../src/base/mem.h"
#include "watch.h"

static struct watch_term *find_term(struct sim_watch *w, raft_term term)
{
	struct watch_term *t;

	HASH_FIND(hh, w->terms, &term, sizeof(term), t);
	if (t != NULL)
		return t;
	t = mem_zalloc(sizeof(*t));
	t->term = term;
	HASH_ADD(hh, w->terms, term, sizeof(term), t);
	return t;
}

/* ---- votes ---- */

/* Check that a node votes for only one candidate in a term. A node that has lost its disk may vote
 * again, because the others ignore it until it is added to the cluster again. */
static void check_vote(struct sim_node *v, raft_term term, raft_id candidate)
{
	struct watch_vote *vote = &find_term(v->sim->watch, term)->votes[v->at];

	if (vote->incarnation != v->incarnation)
		*vote = (struct watch_vote){v->incarnation, candidate, vote->candidate};
	if (vote->candidate != candidate)
		sim_fail(v->sim, "node %u votes for node %llu and for node %llu in term %llu",
		         v->at + 1, ull(vote->candidate), ull(candidate), ull(term));
}

struct election {
	raft_id candidate;
	const struct watch_term *term;
};

static bool has_voted(const void *ctx, raft_id id)
{
	const struct election *e = ctx;
	const struct watch_vote *vote = &e->term->votes[id - 1];

	return id == e->candidate || vote->candidate == e->candidate ||
	       (vote->candidate_before == e->candidate && EXCUSED(LOST_DISK_HAS_ACKNOWLEDGED));
}

/* ---- leaders ---- */

static void check_election(struct sim_node *v, const struct raft_status *st)
{
	struct sim_watch *w = v->sim->watch;
	struct watch_term *t = find_term(w, st->term);
	const struct election election = {v->id, t};
	const struct watch_entry *e = watch_entry_at(v, st->last.index)->root->last_committed;

	for (unsigned i = 0; i < SIM_NODES_MAX; i++)
		if (i != v->at && t->led[i] == e->root)
			sim_fail(v->sim, "election safety: nodes %u and %u both lead term %llu", i + 1, v->at + 1, ull(st->term));
	t->led[v->at] = e->root;
	if (!watch_quorum(&v->conf_before, has_voted, &election))
		sim_fail(v->sim, "leader %u of term %llu was not elected", v->at + 1,
		         ull(st->term));
	/* Check only entries that were committed in earlier terms. Newer ones can exist, because
	 * this node may have learned late that it was elected. */
	while (e != e->root && e->committed_in >= st->term)
		e = e->before;
	if (e->pos.index > st->base.index && raft_term_at(v->raft, e->pos.index) != e->pos.term)
		sim_fail(v->sim, "leader completeness: leader %u of term %llu lacks entry %llu",
		         v->at + 1, ull(st->term), ull(e->pos.index));
}

/* The unacknowledged bytes sent to a follower may exceed their limit (inflight_max) only if they are a single entry. */
#define ENTRY_HEADER_BYTES 64u
#define CONF_BYTES_MAX 2048u

/* Whether any node is in a newer term than `term`. */
static bool is_outdated(const struct sim *s, raft_term term)
{
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (s->nodes[i].seen.term > term)
			return true;
	return false;
}

/* Check what leader `v` believes about the log of node `p`. */
static void check_peer(struct sim_node *v, const struct raft_status *st, const struct sim_node *p)
{
	struct raft_peer_status ps;
	bool is_harmless;

	if (!raft_get_peer(v->raft, p->id, &ps))
		return;
	if (ps.match >= ps.next)
		sim_fail(v->sim,
		         "leader %u: match index %llu is not below next index %llu of node %u",
		         v->at + 1, ull(ps.match), ull(ps.next), p->at + 1);
	if (ps.inflight_bytes > v->inflight_max &&
	    ps.inflight_bytes > v->sim->watch->entry_bytes_max + ENTRY_HEADER_BYTES)
		sim_fail(v->sim,
		         "leader %u has sent %llu unacknowledged bytes to node %u; the limit is %u",
		         v->at + 1, ull(ps.inflight_bytes), p->at + 1, v->inflight_max);
	/* Some followers may lack an entry that the leader believes they have. A follower in a
	 * newer term may have replaced it. A follower that is being removed may have lost its disk.
	 * And if the leader is outdated, it may learn late what a follower had acknowledged before
	 * it lost its disk. */
	if (ps.match <= st->base.index || p->seen.term > st->term || watch_is_durable(p, watch_entry_at(v, ps.match)))
		return;
	/* A late acknowledgement can also arrive after the node was added again. A learner's does not count. */
	is_harmless = ps.leaving || is_outdated(v->sim, st->term) ||
	              (!raft_conf_is_voter(raft_get_conf(v->raft), p->id) && !ps.caught_up);
	if (!(p->lost_before && is_harmless && EXCUSED(LOST_DISK_HAS_ACKNOWLEDGED)))
		sim_fail(v->sim,
		         "leader %u believes that node %u has entry %llu, but this node does not "
		         "have it",
		         v->at + 1, p->at + 1, ull(ps.match));
}

static void check_leader(struct sim_node *v, const struct raft_status *st)
{
	if (v->seen.led_term != st->term)
		check_election(v, st);
	else if (st->last.index < v->seen.led_last)
		sim_fail(v->sim, "leader append-only: the log of leader %u has become shorter",
		         v->at + 1);
	/* If a leader has more uncommitted bytes than plan.uncommitted_bytes, it may append only
	 * configurations. */
	else if (v->seen.led_bytes > v->sim->plan.uncommitted_bytes &&
	         st->uncommitted_bytes > v->seen.led_bytes + CONF_BYTES_MAX)
		sim_fail(v->sim,
		         "leader %u has %llu uncommitted bytes, which is above the limit, but "
		         "accepts more",
		         v->at + 1, ull(v->seen.led_bytes));
	v->seen.led_term = st->term;
	v->seen.led_last = st->last.index;
	v->seen.led_bytes = st->uncommitted_bytes;
	for (unsigned i = 0; i < v->sim->plan.nodes; i++)
		if (i != v->at)
			check_peer(v, st, &v->sim->nodes[i]);
}

/* ---- every step ---- */

void watch_step(struct sim_node *v, const struct raft_status *st)
{
	struct sim_seen *seen = &v->seen;

	if (st->term < seen->term)
		sim_fail(v->sim, "node %u: its term went from %llu to %llu", v->at + 1,
		         ull(seen->term), ull(st->term));
	if (st->term == seen->term && seen->vote != 0 && st->vote != seen->vote)
		sim_fail(v->sim,
		         "node %u: its vote in term %llu changed from node %llu to node %llu",
		         v->at + 1, ull(st->term), ull(seen->vote), ull(st->vote));
	seen->vote = st->vote;
	seen->term = st->term;
	watch_log_step(v, st);
	if (st->role == RAFT_LEADER)
		check_leader(v, st);
}

void watch_message(struct sim_node *v, const struct raft_msg *m)
{
	bool pre = m->kind == RAFT_MSG_PRE_VOTE || m->kind == RAFT_MSG_PRE_VOTE_RESP;

	if (m->kind == RAFT_MSG_PRE_VOTE_RESP && v->conf_now.n_voters == 0 && v->sim->nodes[m->to - 1].lost)
		sim_trace(v->sim, "node %u: is joining, and a node without data asks for its vote", v->at + 1);
	if (!pre && m->term > v->seen.spoken_term)
		v->seen.spoken_term = m->term;
	if (m->kind == RAFT_MSG_VOTE_RESP && !m->reject)
		check_vote(v, m->term, m->to);
	if (m->kind == RAFT_MSG_VOTE)
		check_vote(v, m->term, v->id);
	if (m->kind == RAFT_MSG_APPEND_RESP && !m->reject && m->pos.index > 0 &&
	    !watch_is_durable(v, watch_entry_of(v, m->pos)))
		sim_fail(v->sim, "node %u acknowledges entry %llu, which is not on its disk",
		         v->at + 1, ull(m->pos.index));
}

void watch_lead_started(struct sim_node *v, const struct raft_status *st)
{
	const struct watch_vote *vote = &find_term(v->sim->watch, st->term)->votes[v->at];

	if (st->term < v->seen.spoken_term)
		sim_fail(
		        v->sim,
		        "node %u restarts in term %llu, but has already sent messages in term %llu",
		        v->at + 1, ull(st->term), ull(v->seen.spoken_term));
	if (vote->incarnation == v->incarnation && vote->candidate != st->vote)
		sim_fail(v->sim,
		         "node %u voted for node %llu in term %llu, but after a restart its vote "
		         "is for node %llu",
		         v->at + 1, ull(vote->candidate), ull(st->term), ull(st->vote));
	if (st->is_term_durable && v->full) /* it may send messages of this term at any time */
		v->seen.spoken_term = st->term;
	v->seen.term = st->term;
	v->seen.vote = st->vote;
	v->seen.led_term = 0;
}

void watch_lead_restored(struct sim_node *v)
{
	for (struct watch_term *t = v->sim->watch->terms; t != NULL; t = t->hh.next)
		if (t->term >= v->seen.term && EXCUSED(ROLLBACK_FORGETS_VOTES))
			t->votes[v->at].incarnation = 0;
}
