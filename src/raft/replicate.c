/* The leader sends log entries to its peers and advances the commit index (section 5.3; thesis 10.2
 * for pipelining and for writing to disk in parallel).
 *
 * At first the leader does not know which entries a peer has. It probes: it sends one message at a
 * time until the peer accepts one. Then it replicates: it sends further messages without waiting
 * for answers, within the limits of raft_opts. After a rejection or a lost connection it probes
 * again.
 *
 * While replicating, the leader does not resend entries on a timer. The position in a heartbeat is
 * that of the last entry sent. If an APPEND was lost, the peer rejects the next heartbeat, and its
 * hint tells where to continue. A peer with a slow disk accepts the heartbeat and gets no entry
 * twice.
 *
 * A commit needs only the fastest peers. A peer is spare if it answers quickly, but later than a
 * quorum. The leader sends small entries to a spare peer in groups, which saves the peer most of its
 * disk syncs. If a faster peer fails, a commit is late by at most raft_opts.spare_delay_ms. The spare
 * peer then acknowledges first, and is no longer spare. A standby always gets its entries in groups.
 *
 * Only raft_leader_flush() sends messages. The other functions only prepare that. */
#include "raft_priv.h"

#include "../base/check.h"
#include "../base/err.h"
#include "../base/mem.h"

/* A peer may reject a probe, so a probe carries few entries. It carries some because the first
 * probe of a new leader is usually accepted, which then saves a round trip. */
#define PROBE_BYTES_MAX  4096u
#define SPARE_QUICK_PART 4u /* a quick answer takes at most a quarter of spare_delay_ms */

static raft_index last_index(const struct raft *r)
{
	return raft_log_last(&r->log).index;
}

void raft_leader_probe(struct raft *r, struct raft_peer *p, raft_index next)
{
	if (next <= r->log.base.index)
		next = r->log.base.index + 1;
	if (next <= p->match)
		next = p->match + 1;
	p->next = next;
	p->replicating = false;
	p->snapshot = false;
	p->probe_sent = false;
	p->n_flight = 0;
	/* Unacknowledged messages may be lost: send the commit index and the read round again. */
	p->commit_sent = p->match < r->commit ? p->match : r->commit;
	p->round_sent = p->round;
}

static void replicate_from(struct raft_peer *p, raft_index next)
{
	p->next = next > p->match ? next : p->match + 1;
	p->flight_from = p->next - 1;
	p->replicating = true;
	p->snapshot = false;
	p->probe_sent = false;
	p->n_flight = 0;
}

void raft_leader_start_peer(struct raft *r, struct raft_peer *p)
{
	if (p->flight == NULL)
		p->flight = mem_calloc(r->opts.inflight_msgs_max, sizeof(*p->flight));
	p->match = p->id == r->opts.id ? r->log.durable : 0;
	p->round = 0;
	p->is_spare = false;
	p->heard_ms = r->now_ms;
	p->sent_ms = r->now_ms;
	p->asked_ms = r->now_ms;
	raft_leader_probe(r, p, last_index(r) + 1);
	raft_learner_start(r, p);
	raft_witness_start_peer(r, p);
}

void raft_leader_start(struct raft *r)
{
	struct raft_entry noop = {.kind = RAFT_ENTRY_NOOP};

	r->term_start = last_index(r) + 1;
	for (size_t i = 0; i < r->n_peers; i++)
		raft_leader_start_peer(r, &r->peers[i]);
	/* A new leader appends an entry without content. When this entry is committed, those of
	 * earlier terms are, too (5.4.2), and the leader knows the commit index (section 8). */
	rfs_check(raft_leader_propose(r, &noop, 1) == 0);
}

int raft_leader_propose(struct raft *r, const struct raft_entry *entries, size_t n)
{
	struct raft_pos pos = raft_log_last(&r->log);
	uint64_t waiting = raft_log_bytes(&r->log, r->commit, pos.index), bytes = 0;

	if (r->role != RAFT_LEADER)
		return RFS_ENOTLEADER;
	if (r->transfer != 0)
		return RFS_EBUSYLIMIT;
	for (size_t i = 0; i < n; i++) {
		rfs_check(entries[i].len <= RAFT_ENTRY_BYTES_MAX &&
		          entries[i].kind != RAFT_ENTRY_CONFIG);
		bytes += entries[i].len;
	}
	/* Accept entries without payload, and any batch while no other payload is uncommitted. */
	if (waiting > 0 && bytes > 0 && waiting + bytes > r->opts.uncommitted_bytes_max)
		return RFS_EBUSYLIMIT;
	if (n == 0)
		return 0;
	r->appended = mem_grow(r->appended, &r->cap_appended, n, sizeof(*r->appended));
	for (size_t i = 0; i < n; i++) {
		r->appended[i] = entries[i];
		r->appended[i].pos = (struct raft_pos){pos.index + 1 + i, r->term};
	}
	raft_append(r, r->appended, n);
	return 0;
}

/* ---- commit ---- */

static uint64_t peer_match(const void *ctx, raft_id id)
{
	const struct raft_peer *p = raft_peer_find(ctx, id);

	return p != NULL ? p->match : 0;
}

/* Only an entry of the leader's own term is committed by counting replicas. That also commits all
 * entries before it (section 5.4.2, figure 8). */
static void advance_commit(struct raft *r)
{
	raft_index index = raft_conf_quorum(&r->conf, peer_match, r);

	if (index < r->term_start || index <= r->commit)
		return;
	rfs_check(raft_log_term(&r->log, index) == r->term);
	raft_commit_to(r, index);
}

void raft_leader_log_durable(struct raft *r)
{
	struct raft_peer *self = raft_peer_find(r, r->opts.id);

	if (self == NULL)
		return;
	self->match = r->log.durable;
	if (self->next <= self->match)
		self->next = self->match + 1;
	advance_commit(r);
	raft_reads_release(r);
}

/* ---- answers ---- */

/* Like peer_match(), but count all entries of the leader, even those that it is still syncing. A
 * peer is not needed just because the leader's disk is slower. */
static uint64_t match_or_own_last(const void *ctx, raft_id id)
{
	const struct raft *r = ctx;

	return id == r->opts.id ? last_index(r) : peer_match(r, id);
}

/* Whether this acknowledgement makes the peer spare: it came quickly, but later than those of a
 * quorum. A slow peer is never spare. The times of slow disks vary by milliseconds, so each commit
 * should use whichever peers are fastest at that moment. */
static bool shows_spare_peer(const struct raft *r, const struct raft_peer *p, raft_index index)
{
	return index + 1 >= p->next &&
	       r->now_ms - p->sent_ms <= r->opts.spare_delay_ms / SPARE_QUICK_PART &&
	       index <= raft_conf_quorum(&r->conf, match_or_own_last, r);
}

static void handle_accept(struct raft *r, struct raft_peer *p, const struct raft_msg *m)
{
	if (m->pos.index < r->log.base.index)
		return; /* the peer needs entries that the log no longer contains */
	if (m->pos.index > p->match) {
		if (m->pos.term == 0 || raft_log_term(&r->log, m->pos.index) != m->pos.term) {
			raft_note_protocol(r, p->id,
			                   "an acknowledgement of an entry that the leader's log "
			                   "does not contain");
			return;
		}
		p->is_spare = shows_spare_peer(r, p, m->pos.index);
		p->match = m->pos.index;
	}
	while (p->n_flight > 0 && p->flight[p->flight_head] <= p->match) {
		p->flight_head = (p->flight_head + 1) % r->opts.inflight_msgs_max;
		p->n_flight--;
	}
	if (!p->replicating)
		replicate_from(p, m->last <= last_index(r) ? m->last + 1 : 0);
	else if (p->next <= p->match)
		p->next = p->match + 1;
	raft_learner_acked(r, p);
	raft_witness_note_ack(r, p);
	advance_commit(r);
}

/* The peer has rejected an APPEND: its log lacks the leader's entry `m->last`. `m->pos` is a hint
 * where to probe next: the peer's last entry up to that index whose term is at most the leader's
 * term there. The peer's later entries differ. The hint does not count as replicated. */
static void handle_reject(struct raft *r, struct raft_peer *p, const struct raft_msg *m)
{
	raft_index next;

	/* Ignore a late rejection: the peer has the entry by now, or another one is probed. */
	if (m->last <= p->match || m->last >= p->next ||
	    (!p->replicating && m->last != p->next - 1))
		return;
	if (p->snapshot)
		return;
	/* The peer lacks entries that this log no longer contains, and needs a snapshot. */
	if (m->last <= r->log.base.index || m->pos.index < r->log.base.index) {
		raft_snapshot_begin(r, p);
		return;
	}
	next = raft_log_search(&r->log, m->pos.index, m->pos.term).index + 1;
	raft_leader_probe(r, p, next < m->last ? next : m->last);
}

void raft_recv_append_resp(struct raft *r, const struct raft_msg *m)
{
	struct raft_peer *p = raft_peer_find(r, m->from);

	/* An answer with a newer term has already made this node a follower: see raft.c. */
	if (r->role != RAFT_LEADER || m->term != r->term)
		return;
	if (m->round > r->round) {
		raft_note_protocol(r, p->id, "a confirmation of a read round that has not begun");
		/* This leader was rolled back. The peer repeats that round until the term ends. */
		raft_become_follower(r, r->term, 0);
		return;
	}
	p->heard_ms = r->now_ms;
	/* Even a rejection confirms the read round: the peer was in this term at that time. */
	if (m->round > p->round)
		p->round = m->round;
	if (m->reject)
		handle_reject(r, p, m);
	else
		handle_accept(r, p, m);
	raft_reads_release(r);
}

void raft_leader_peer_down(struct raft *r, raft_id id)
{
	struct raft_peer *p = raft_peer_find(r, id);

	if (p != NULL)
		p->had_short_lap = false;
	if (p != NULL && id != r->opts.id && !p->snapshot)
		raft_leader_probe(r, p, p->match + 1);
}

void raft_leader_peer_forgot(struct raft *r, raft_id id)
{
	struct raft_peer *p = raft_peer_find(r, id);

	if (r->role != RAFT_LEADER || p == NULL || id == r->opts.id)
		return;
	p->match = 0;
	p->is_spare = false;
	p->caught_up = false;
	raft_leader_probe(r, p, last_index(r) + 1);
}

static uint64_t peer_heard_ms(const void *ctx, raft_id id)
{
	const struct raft *r = ctx;
	const struct raft_peer *p = raft_peer_find(r, id);

	if (id == r->opts.id)
		return r->now_ms;
	return p != NULL ? p->heard_ms : 0;
}

uint64_t raft_leader_heard_quorum(struct raft *r)
{
	return raft_conf_quorum(&r->conf, peer_heard_ms, r);
}

/* ---- sending ---- */

uint64_t raft_leader_flight_bytes(const struct raft *r, const struct raft_peer *p)
{
	raft_index from = p->match > p->flight_from ? p->match : p->flight_from;

	if (from < r->log.base.index)
		from = r->log.base.index;
	return p->replicating ? raft_log_bytes(&r->log, from, p->next - 1) : 0;
}

/* The last entry to send to `p`. A removed node gets only committed entries. If this leader
 * failed while only the removed node had an uncommitted entry, its log would be longer than the
 * others', and it would not vote for them. */
static raft_index last_index_for(const struct raft *r, const struct raft_peer *p)
{
	if (p->is_witness)
		return raft_witness_last_index(r, p);
	return p->leave_ms == 0 ? last_index(r) : r->commit;
}

static size_t min_count(size_t n, raft_index max)
{
	return n < max ? n : (size_t)max;
}

/* The last committed index that a peer can use if it has only the entries before `next`. */
static raft_index commit_index_for(const struct raft *r, raft_index next)
{
	return r->commit < next ? r->commit : next - 1;
}

/* A heartbeat is due if, for a heartbeat interval, the leader has sent the peer no APPEND, or has
 * neither received an answer nor sent an APPEND without entries. (A peer answers an APPEND with
 * entries only when they are durable, which may take long.) */
static uint64_t heartbeat_due(const struct raft *r, const struct raft_peer *p)
{
	uint64_t heard = p->heard_ms > p->asked_ms ? p->heard_ms : p->asked_ms;

	return (p->sent_ms < heard ? p->sent_ms : heard) + r->opts.heartbeat_ms + p->extra_heartbeat_ms;
}

void raft_space_heartbeats(struct raft *r, raft_id id, uint32_t extra_ms)
{
	struct raft_peer *p = raft_peer_find(r, id);

	if (p != NULL)
		p->extra_heartbeat_ms = extra_ms;
}

static uint64_t commit_due(const struct raft *r, const struct raft_peer *p)
{
	if (!p->replicating || commit_index_for(r, p->next) <= p->commit_sent)
		return UINT64_MAX;
	return p->sent_ms + r->opts.commit_delay_ms;
}

/* Whether the leader holds back unsent entries, to send them to a spare peer together with later
 * ones. It holds back none if it must send a message anyway, or if a read or a leadership transfer
 * may need them on the peer. */
static bool holds_back_entries(const struct raft *r, const struct raft_peer *p)
{
	const bool can_wait = p->is_standby || (p->is_spare && r->n_reads == 0 && r->transfer == 0);

	if (!can_wait || p->is_witness || !p->replicating || p->next > last_index(r) ||
	    heartbeat_due(r, p) <= r->now_ms ||
	    commit_due(r, p) <= r->now_ms)
		return false;
	return r->now_ms < p->sent_ms + r->opts.spare_delay_ms &&
	       raft_log_bytes(&r->log, p->next - 1, last_index(r)) < r->opts.spare_bytes;
}

/* The number of entries that the next message to `p` may contain. 0: send no entries now. */
static size_t count_sendable(const struct raft *r, const struct raft_peer *p)
{
	uint64_t bytes_max = r->opts.append_bytes_max;
	uint64_t flight = raft_leader_flight_bytes(r, p);
	raft_index end = last_index_for(r, p);
	size_t n;

	if (p->next > end || holds_back_entries(r, p))
		return 0;
	if (!p->replicating) {
		if (p->probe_sent)
			return 0;
		n = raft_log_fit(&r->log, p->next,
		                 bytes_max < PROBE_BYTES_MAX ? bytes_max : PROBE_BYTES_MAX);
		return min_count(n, end - p->next + 1);
	}
	if (p->n_flight >= r->opts.inflight_msgs_max)
		return 0;
	if (flight > 0 && flight >= r->opts.inflight_bytes_max)
		return 0;
	if (bytes_max > r->opts.inflight_bytes_max - flight)
		bytes_max = r->opts.inflight_bytes_max - flight;
	n = raft_log_fit(&r->log, p->next, bytes_max);
	return n == 0 && flight == 0 ? 1 : min_count(n, end - p->next + 1);
}

static bool round_due(const struct raft *r, const struct raft_peer *p)
{
	return p->round_sent < r->round && r->n_reads > 0 && raft_conf_is_voter(&r->conf, p->id) &&
	       (!p->is_witness || raft_needs_witness(r));
}

static void send_append(struct raft *r, struct raft_peer *p, size_t n)
{
	struct raft_msg *m = raft_send(r, RAFT_MSG_APPEND, p->id);

	m->pos = (struct raft_pos){p->next - 1, raft_log_term(&r->log, p->next - 1)};
	m->commit = r->commit;
	m->round = r->round;
	m->first = p->next;
	m->n = n;
	p->round_sent = r->round;
	p->sent_ms = r->now_ms;
	if (n == 0)
		p->asked_ms = r->now_ms;
	if (commit_index_for(r, p->next + n) > p->commit_sent)
		p->commit_sent = commit_index_for(r, p->next + n);
	if (!p->replicating) {
		p->probe_sent = true;
		return;
	}
	p->next += n;
	if (n > 0)
		p->flight[(p->flight_head + p->n_flight++) % r->opts.inflight_msgs_max] =
		        p->next - 1;
}

static void flush_peer(struct raft *r, struct raft_peer *p)
{
	bool beat = heartbeat_due(r, p) <= r->now_ms;
	bool sent = false;
	size_t n;

	raft_witness_release(r, p);
	if (!p->replicating && !p->probe_sent) {
		send_append(r, p, count_sendable(r, p));
		sent = true;
	}
	while ((n = count_sendable(r, p)) > 0) {
		send_append(r, p, n);
		sent = true;
	}
	if ((beat && heartbeat_due(r, p) <= r->now_ms) ||
	    (!sent && commit_due(r, p) <= r->now_ms) || round_due(r, p))
		send_append(r, p, 0);
}

void raft_leader_flush(struct raft *r)
{
	raft_reads_start_round(r);
	for (size_t i = 0; i < r->n_peers; i++)
		if (r->peers[i].id != r->opts.id)
			flush_peer(r, &r->peers[i]);
	raft_transfer_flush(r);
	raft_reads_release(r); /* a leader that is the only voter can answer reads at once */
}

bool raft_leader_wants_flush(const struct raft *r)
{
	if (raft_reads_want_round(r) || raft_transfer_wants_flush(r))
		return true;
	for (size_t i = 0; i < r->n_peers; i++) {
		const struct raft_peer *p = &r->peers[i];

		if (p->id == r->opts.id)
			continue;
		if ((!p->replicating && !p->probe_sent) || count_sendable(r, p) > 0 ||
		    round_due(r, p) || heartbeat_due(r, p) <= r->now_ms ||
		    commit_due(r, p) <= r->now_ms)
			return true;
	}
	return false;
}

uint64_t raft_leader_deadline(const struct raft *r)
{
	uint64_t due = raft_conf_quorum(&r->conf, peer_heard_ms, r) + r->opts.election_max_ms;

	for (size_t i = 0; i < r->n_peers; i++) {
		const struct raft_peer *p = &r->peers[i];

		if (p->id == r->opts.id)
			continue;
		if (heartbeat_due(r, p) < due)
			due = heartbeat_due(r, p);
		if (commit_due(r, p) < due)
			due = commit_due(r, p);
		if (holds_back_entries(r, p) && p->sent_ms + r->opts.spare_delay_ms < due)
			due = p->sent_ms + r->opts.spare_delay_ms;
	}
	return raft_transfer_deadline(r) < due ? raft_transfer_deadline(r) : due;
}
