/* Remembers the term and the log position of each other node, and checks this node's own against what the others
 * remember. */
#include "rollback.h"

#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"

struct rollback {
	struct core *core;
	struct lineage_records *records;
	bool is_behind;
	uint64_t count;
};

struct rollback *rollback_new(struct core *core, struct lineage_records *records)
{
	struct rollback *rb = mem_zalloc(sizeof(*rb));

	rb->core = core;
	rb->records = records;
	return rb;
}

void rollback_free(struct rollback *rb)
{
	free(rb);
}

static void raise_progress(struct node_progress *p, raft_term term, struct raft_pos held)
{
	p->term = max_u64(p->term, term);
	if (raft_pos_is_older(p->held, held))
		p->held = held;
}

/* ---- the other nodes ---- */

/* Returns the position of the last entry that peer `id` has acknowledged to this leader, but not beyond `index_max`.
 * Returns zeros if that is not known. */
static struct raft_pos acknowledged_by(const struct rollback *rb, raft_id id, raft_index index_max)
{
	struct raft_peer_status peer;
	struct raft_pos pos = {0};

	if (!raft_get_peer(core_raft(rb->core), id, &peer) || peer.leaving)
		return pos;
	pos.term = raft_term_at(core_raft(rb->core), min_u64(peer.match, index_max));
	pos.index = pos.term != 0 ? min_u64(peer.match, index_max) : 0;
	return pos;
}

/* On a leader, record the last committed entry that each peer has acknowledged. That is more recent than what the peers
 * report in their periodic messages. */
static void remember_acknowledgements(struct rollback *rb, raft_index commit)
{
	for (size_t i = 0; i < rb->records->n_peers; i++) {
		struct peer_record *peer = &rb->records->peers[i];
		const struct raft_pos held = acknowledged_by(rb, peer->id, commit);

		if (peer->differs_at == 0)
			raise_progress(&peer->theirs, held.term, held);
	}
}

/* Whether peer `id`, whose log now ends at `last`, has lost entries that it had acknowledged. The indexes alone are
 * compared too, because this leader no longer knows the term of an entry that it has compacted. */
static bool counts_lost_entries(const struct rollback *rb, raft_id id, struct raft_pos last)
{
	struct raft_peer_status peer;

	return raft_get_peer(core_raft(rb->core), id, &peer) &&
	       (last.index < peer.match ||
	        raft_pos_is_older(last, acknowledged_by(rb, id, UINT64_MAX)));
}

void rollback_check_log_end(struct rollback *rb, raft_id id, struct raft_pos last)
{
	if (!counts_lost_entries(rb, id, last))
		return;
	remember_acknowledgements(rb, core_status(rb->core).commit);
	(void)core_step(rb->core, (struct raft_event){.kind = RAFT_EV_PEER_FORGOT, .peer = id});
}

/* ---- this node ---- */

static bool is_behind(const struct raft_status *st, const struct node_progress *remembered)
{
	return st->term < remembered->term || raft_pos_is_older(st->last, remembered->held);
}

/* Whether this leader was rolled back within its term. All entries of the term come from this leader, so a peer cannot
 * have more of them: neither in its log, which ends at `last`, nor among those that it has applied.
 *
 * That proves nothing once the leader has appended other entries since the rollback. But a peer that is still in this
 * term also applies no more than this leader has committed. */
static bool has_forgotten_entries(const struct raft_status *st, const struct node_progress *peer,
                                  struct raft_pos last)
{
	const raft_index may_apply = peer->term == st->term ? st->commit : st->last.index;

	if (st->role != RAFT_LEADER)
		return false;
	return (last.term == st->term && last.index > st->last.index) ||
	       (peer->held.term == st->term && peer->held.index > may_apply);
}

/* Whether the leader was rolled back as well. Suppose that a peer remembers this node with committed entry 90 of the
 * leader's term, but the leader's log ends at entry 80. Then the leader has lost entries, and this node could never
 * catch up in that term. */
static bool has_leader_gone_back(const struct rollback *rb, const struct wire_comparison *leaders)
{
	for (size_t i = 0; i < rb->records->n_peers; i++) {
		const struct raft_pos held = rb->records->peers[i].ours.held;

		if (held.term == leaders->term && held.index > leaders->last.index)
			return true;
	}
	return false;
}

static void forget_leader(struct rollback *rb)
{
	for (size_t i = 0; i < rb->records->n_peers; i++)
		rb->records->peers[i].led_to = (struct raft_pos){0};
}

void rollback_take_message(struct rollback *rb, struct peer_record *peer,
                           const struct wire_comparison *m)
{
	const struct raft_status st = core_status(rb->core);
	const struct node_progress remembered = {m->your_term, m->your_held};

	rfs_check(peer->differs_at == 0 && m->differs_at == 0);
	raise_progress(&peer->theirs, m->term, m->state.pos);
	if (is_behind(&st, &remembered))
		raise_progress(&peer->ours, remembered.term, remembered.held);
	if (has_forgotten_entries(&st, &peer->theirs, m->last))
		raise_progress(&peer->ours, st.term + 1, peer->theirs.held);
	if (peer->id == st.leader && m->term == st.term && has_leader_gone_back(rb, m))
		raise_progress(&peer->ours, st.term + 1, (struct raft_pos){0});
	rollback_work(rb);
	if (rb->is_behind && m->health.leader_id == peer->id && m->term >= st.term) {
		forget_leader(rb);
		peer->led_to = m->last;
	}
}

/* Whether the sender of `m` can be elected, as far as this node knows. */
static bool is_known_voter(const struct rollback *rb, raft_id id, const struct wire_comparison *m)
{
	return raft_conf_is_voter(core_conf(rb->core), id) &&
	       m->health.conf_index == core_status(rb->core).conf_index;
}

struct raft_pos rollback_needed_log(const struct rollback *rb, const struct peer_record *peer,
                                    const struct wire_comparison *m)
{
	const struct peer_record *leader = NULL;
	struct node_progress committed = {0};

	for (size_t i = 0; i < rb->records->n_peers; i++) {
		const struct peer_record *other = &rb->records->peers[i];

		raise_progress(&committed, 0, other->ours.held);
		if (other->led_to.index != 0 && other->differs_at == 0)
			leader = other;
	}
	if (leader == NULL || leader == peer || is_known_voter(rb, peer->id, m))
		return m->last;
	/* Require the peer's whole log if the leader's report cannot be trusted: the leader had lost entries itself, or
	 * there has been a newer leader since. */
	if (raft_pos_is_older(leader->led_to, committed.held) ||
	    leader->led_to.term < m->state.pos.term)
		return m->last;
	raise_progress(&committed, 0, m->state.pos);
	return raft_pos_is_older(committed.held, m->last) ? committed.held : m->last;
}

static void begin_rollback(struct rollback *rb, const struct raft_status *st,
                           const struct peer_record *peer)
{
	rfs_check(!rb->is_behind && peer->ours.term != 0);
	rb->is_behind = true;
	rb->count++;
	log_warn("this node was rolled back, for example to a virtual machine snapshot: node %llu "
	         "saw it at entry %llu and term %llu, but it is at entry %llu and term %llu. Until "
	         "it has caught up, it votes only if all voters are reachable",
	         ull(peer->id), ull(peer->ours.held.index), ull(peer->ours.term),
	         ull(st->last.index), ull(st->term));
}

/* Whether this node's disk has every entry that the current leader has committed, and every entry that a peer remembers
 * this node to have had. */
static bool has_caught_up(const struct rollback *rb, struct raft_status st)
{
	const struct raft *raft = core_raft(rb->core);

	if (st.leader == 0 || st.durable < st.commit || raft_term_at(raft, st.commit) != st.term)
		return false;
	st.last = (struct raft_pos){st.commit, st.term};
	for (size_t i = 0; i < rb->records->n_peers; i++)
		if (is_behind(&st, &rb->records->peers[i].ours))
			return false;
	return true;
}

void rollback_work(struct rollback *rb)
{
	const struct raft_status st = core_status(rb->core);
	const struct peer_record *peer_ahead = NULL;

	if (st.role == RAFT_LEADER)
		remember_acknowledgements(rb, st.commit);
	for (size_t i = 0; i < rb->records->n_peers; i++)
		if (rb->records->peers[i].ours.term != 0)
			peer_ahead = &rb->records->peers[i];
	if (peer_ahead == NULL) {
		/* No peer remembers a later state of this node. If one did earlier, its report was discarded because
		 * its data conflicts with this node's. */
		rb->is_behind = false;
	} else if (!rb->is_behind) {
		begin_rollback(rb, &st, peer_ahead);
	} else if (has_caught_up(rb, st)) {
		log_info("this node has caught up after being rolled back, and votes again");
		for (size_t i = 0; i < rb->records->n_peers; i++)
			rb->records->peers[i].ours = (struct node_progress){0};
		rb->is_behind = false;
	}
	if (!rb->is_behind)
		forget_leader(rb);
}

raft_term rollback_own_term(const struct rollback *rb)
{
	raft_term term = 0;

	for (size_t i = 0; i < rb->records->n_peers; i++)
		term = max_u64(term, rb->records->peers[i].ours.term);
	return term;
}

bool rollback_is_behind(const struct rollback *rb)
{
	return rb->is_behind;
}

uint64_t rollback_count(const struct rollback *rb)
{
	return rb->count;
}
