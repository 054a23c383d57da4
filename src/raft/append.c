/* A follower receives AppendEntries messages (APPEND; section 5.3, figure 2) and acknowledges
 * durable entries.
 *
 * `verified` is the last index at which the log is known to match the leader's log of this term.
 * Only an APPEND of that leader raises it. Verified entries are not truncated during the term,
 * because a leader only appends to its log.
 *
 * An acknowledgement names the lower of `verified` and the durable index. Entries above it may come
 * from an earlier leader, or are not on disk yet. */
#include "raft_priv.h"

#include "../base/check.h"

const char *raft_append_fault(const struct raft_msg *m)
{
	struct raft_pos prev = m->pos;
	struct raft_conf c;

	if (m->n > 0 && m->entries == NULL)
		return "an AppendEntries without the entries that it announces";
	if (prev.index >= RAFT_NUMBER_MAX || m->n >= RAFT_NUMBER_MAX)
		return "an AppendEntries with an index out of range";
	if (prev.term > m->term || (prev.index == 0) != (prev.term == 0))
		return "an AppendEntries with an impossible previous position";
	for (size_t i = 0; i < m->n; i++) {
		const struct raft_entry *e = &m->entries[i];

		if (e->pos.index != prev.index + 1)
			return "an AppendEntries with a gap between its entries";
		if (e->pos.term < prev.term || e->pos.term == 0 || e->pos.term > m->term)
			return "an AppendEntries with an entry whose term is impossible";
		if (e->len > RAFT_ENTRY_BYTES_MAX)
			return "an AppendEntries with an entry that exceeds the size limit";
		if (e->kind == RAFT_ENTRY_CONFIG && !raft_conf_decode(&c, e->data, e->len))
			return "an AppendEntries with an invalid list of members";
		prev = e->pos;
	}
	return NULL;
}

static void send_accept(struct raft *r, raft_id leader)
{
	raft_index index = r->verified < r->log.durable ? r->verified : r->log.durable;
	struct raft_msg *m = raft_send(r, RAFT_MSG_APPEND_RESP, leader);

	/* Acknowledge at least the log's base: it is committed, so every leader has it. */
	if (index < r->log.base.index)
		index = r->log.base.index;
	m->pos = (struct raft_pos){index, raft_log_term(&r->log, index)};
	m->last = r->verified > index ? r->verified : index;
	m->round = r->round_seen;
	r->ack_owed = r->verified > r->log.durable;
}

static void send_reject(struct raft *r, const struct raft_msg *append)
{
	struct raft_msg *m = raft_send(r, RAFT_MSG_APPEND_RESP, append->from);

	m->reject = true;
	m->pos = raft_log_search(&r->log, append->pos.index, append->pos.term);
	m->last = append->pos.index;
	m->round = append->term == r->term ? r->round_seen : 0;
}

/* Find the first entry of message `m` that the log does not have yet. `*skip` is the number of
 * entries before it. Returns NULL, or how `m` violates the protocol. */
static const char *find_new_entries(const struct raft *r, const struct raft_msg *m, size_t *skip)
{
	raft_index last = raft_log_last(&r->log).index;

	for (*skip = 0; *skip < m->n; (*skip)++) {
		struct raft_pos pos = m->entries[*skip].pos;

		if (pos.index > last)
			return NULL;
		if (pos.index < r->log.base.index || raft_log_term(&r->log, pos.index) == pos.term)
			continue;
		if (pos.index <= r->commit)
			return "an AppendEntries that would replace a committed entry";
		if (pos.index <= r->verified)
			return "an AppendEntries that contradicts an earlier one of this leader";
		return NULL;
	}
	return NULL;
}

/* Append the entries of `m` that the log lacks. Returns false if `m` was rejected or ignored. */
static bool append_new_entries(struct raft *r, const struct raft_msg *m)
{
	const char *fault;
	size_t skip;

	if (m->pos.index >= r->log.base.index &&
	    raft_log_term(&r->log, m->pos.index) != m->pos.term) {
		if (m->pos.index <= r->commit)
			raft_note_protocol(r, m->from,
			                   "an AppendEntries that contradicts a committed entry");
		else
			send_reject(r, m);
		return false;
	}
	fault = find_new_entries(r, m, &skip);
	if (fault != NULL) {
		raft_note_protocol(r, m->from, fault);
		return false;
	}
	if (skip < m->n)
		raft_append(r, m->entries + skip, m->n - skip);
	if (m->pos.index + m->n > r->verified)
		r->verified = m->pos.index + m->n;
	return true;
}

void raft_recv_append(struct raft *r, const struct raft_msg *m)
{
	bool news;

	if (m->term < r->term) {
		/* The sender is a leader of an old term. This answer has the newer term, so the
		 * leader steps down. Otherwise this node could never follow it. */
		send_reject(r, m);
		return;
	}
	if (m->term == r->led_term ||
	    (m->term == r->term && r->leader != 0 && r->leader != m->from)) {
		raft_note_protocol(r, m->from, "a second leader in the same term");
		/* Rolled-back voters have elected both. A former leader could never follow in this
		 * term, so it ends the term. */
		if (m->term == r->led_term && m->term == r->term && r->role != RAFT_LEADER &&
		    r->term < RAFT_NUMBER_MAX)
			raft_become_follower(r, r->term + 1, 0);
		return;
	}
	raft_become_follower(r, m->term, m->from);
	r->leader_heard_ms = r->now_ms;
	r->has_yielded = false;
	raft_election_reset_timer(r);
	news = m->round > r->round_seen;
	if (news)
		r->round_seen = m->round;
	if (!append_new_entries(r, m))
		return;
	raft_commit_to(r, m->commit < r->verified ? m->commit : r->verified);
	/* Heartbeats and new read rounds are answered at once, entries when they are durable. */
	r->ack_owed = true;
	if (m->n == 0 || news || r->log.durable >= m->pos.index + m->n)
		send_accept(r, m->from);
}

void raft_follower_log_durable(struct raft *r)
{
	if (r->ack_owed && r->leader != 0 && r->role == RAFT_FOLLOWER)
		send_accept(r, r->leader);
}
