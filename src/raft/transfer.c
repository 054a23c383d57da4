/* Leadership transfer (thesis 3.10). The leader rejects new proposals, sends one voter all missing
 * entries, and then asks it to start an election at once, without a pre-vote.
 *
 * The transfer succeeds when a newer term begins, whichever node leads it. If that does not
 * happen within an election timeout, the transfer has failed and the leader continues.
 *
 * Reads stay linearizable, because a quorum must confirm each read round in the old leader's term,
 * and a new leader has already moved a quorum to a newer term. */
#include "raft_priv.h"

#include <errno.h>
#include "../base/err.h"

void raft_set_slow_voters(struct raft *r, const raft_id *ids, size_t n)
{
	for (r->n_slow = 0; r->n_slow < n; r->n_slow++)
		r->slow[r->n_slow] = ids[r->n_slow];
}

bool raft_is_slow_voter(const struct raft *r, raft_id id)
{
	for (size_t i = 0; i < r->n_slow; i++)
		if (r->slow[i] == id)
			return true;
	return false;
}

static bool peer_is_reachable(const struct raft *r, const struct raft_peer *p)
{
	return r->now_ms - p->heard_ms < r->opts.election_min_ms;
}

static bool is_better_target(const struct raft *r, const struct raft_peer *p,
                             const struct raft_peer *than)
{
	if (than == NULL || peer_is_reachable(r, p) != peer_is_reachable(r, than))
		return than == NULL || peer_is_reachable(r, p);
	if (raft_is_slow_voter(r, p->id) != raft_is_slow_voter(r, than->id))
		return raft_is_slow_voter(r, than->id);
	return p->match != than->match ? p->match > than->match : p->heard_ms > than->heard_ms;
}

/* The other voter with data that has the most entries, if possible a reachable one; 0: there is no other
 * voter. In a joint configuration, only a voter of the new half is chosen. */
static raft_id find_best_voter(const struct raft *r)
{
	const struct raft_peer *best = NULL;

	for (size_t i = 0; i < r->n_peers; i++) {
		const struct raft_peer *p = &r->peers[i];

		if (p->id != r->opts.id && !p->is_witness &&
		    raft_conf_stays_voter(&r->conf, p->id) && is_better_target(r, p, best))
			best = p;
	}
	return best != NULL ? best->id : 0;
}

int raft_transfer_begin(struct raft *r, raft_id to)
{
	if (r->role != RAFT_LEADER)
		return RFS_ENOTLEADER;
	if (to == r->opts.id)
		return 0;
	if (to == 0)
		to = r->transfer != 0 ? r->transfer : find_best_voter(r);
	if (to == 0 || !raft_conf_stays_voter(&r->conf, to) || to == raft_conf_witness(&r->conf))
		return raft_conf_is_member(&r->conf, to) ? -EINVAL : -ENOENT;
	if (r->transfer != 0)
		return r->transfer == to ? 0 : -EBUSY;
	r->transfer = to;
	r->transfer_hurries = false;
	r->transfer_until_ms = r->now_ms + r->opts.election_max_ms;
	r->transfer_due_ms = r->now_ms;
	raft_note(r, RAFT_NOTE_TRANSFER)->peer = to;
	return 0;
}

void raft_hurry_transfer(struct raft *r)
{
	r->transfer_hurries = true;
}

void raft_transfer_end(struct raft *r, const char *why)
{
	struct raft_notice *n;

	if (r->transfer == 0)
		return;
	n = raft_note(r, RAFT_NOTE_TRANSFER_END);
	n->peer = r->transfer;
	n->text = why;
	r->transfer = 0;
}

void raft_transfer_leave(struct raft *r)
{
	raft_id to = find_best_voter(r);

	if (to != 0)
		raft_send(r, RAFT_MSG_TIMEOUT_NOW, to)->pos = raft_log_last(&r->log);
}

bool raft_transfer_possible(const struct raft *r)
{
	return find_best_voter(r) != 0;
}

void raft_transfer_tick(struct raft *r)
{
	if (r->transfer != 0 && r->now_ms >= r->transfer_until_ms)
		raft_transfer_end(r, "the node did not win an election in time");
}

/* When to send the next TIMEOUT_NOW; UINT64_MAX: no transfer, or its target still lacks entries. */
static uint64_t timeout_now_due(const struct raft *r)
{
	const struct raft_peer *p = r->transfer != 0 ? raft_peer_find(r, r->transfer) : NULL;
	const raft_index needed = r->transfer_hurries ? r->commit : raft_log_last(&r->log).index;

	return p != NULL && p->match >= needed ? r->transfer_due_ms : UINT64_MAX;
}

bool raft_transfer_wants_flush(const struct raft *r)
{
	return timeout_now_due(r) <= r->now_ms;
}

uint64_t raft_transfer_deadline(const struct raft *r)
{
	uint64_t due = timeout_now_due(r);

	if (r->transfer == 0)
		return UINT64_MAX;
	return due < r->transfer_until_ms ? due : r->transfer_until_ms;
}

void raft_transfer_flush(struct raft *r)
{
	if (!raft_transfer_wants_flush(r))
		return;
	r->transfer_due_ms = r->now_ms + r->opts.heartbeat_ms;
	raft_send(r, RAFT_MSG_TIMEOUT_NOW, r->transfer)->pos = raft_log_last(&r->log);
}

/* Start an election at the request of a leader of the present term or a newer one. */
void raft_recv_timeout_now(struct raft *r, const struct raft_msg *m)
{
	if (m->term < r->term || r->role == RAFT_CANDIDATE)
		return;
	if (m->term == r->led_term || (r->leader != 0 && r->leader != m->from)) {
		raft_note_protocol(r, m->from,
		                   "a leadership transfer by a node that does not lead");
		return;
	}
	raft_campaign(r, true);
}
