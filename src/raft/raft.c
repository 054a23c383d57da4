/* The functions in raft.h that create a Raft node, process an event, and report the status. */
#include "raft_priv.h"

#include <stdlib.h>
#include "../base/check.h"
#include "../base/err.h"
#include "../base/mem.h"

const char *raft_role_name(enum raft_role role)
{
	switch (role) {
	case RAFT_FOLLOWER: return "follower";
	case RAFT_PRE_CANDIDATE: return "pre-candidate";
	case RAFT_CANDIDATE: return "candidate";
	case RAFT_LEADER: return "leader";
	}
	return "?";
}

/* splitmix64 (Steele, Lea, Flood: "Fast Splittable Pseudorandom Number Generators", 2014). */
uint32_t raft_random(struct raft *r, uint32_t below)
{
	uint64_t z = r->rng += 0x9e3779b97f4a7c15ull;

	z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ull;
	z = (z ^ (z >> 27)) * 0x94d049bb133111ebull;
	return (uint32_t)((z ^ (z >> 31)) % below);
}

struct raft_peer *raft_peer_find(const struct raft *r, raft_id id)
{
	for (size_t i = 0; i < r->n_peers; i++)
		if (r->peers[i].id == id)
			return &r->peers[i];
	return NULL;
}

/* ---- creation ---- */

struct raft *raft_new(const struct raft_opts *opts, const struct raft_recovered *rec,
                      uint64_t now_ms)
{
	struct raft *r = mem_zalloc(sizeof(*r));
	struct raft_pos last;

	rfs_check(opts->id != 0 && opts->election_min_ms > 0 &&
	          opts->election_max_ms >= opts->election_min_ms);
	rfs_check(opts->heartbeat_ms > 0 && opts->append_bytes_max > 0 &&
	          opts->inflight_msgs_max > 0);
	r->opts = *opts;
	r->now_ms = now_ms;
	r->rng = opts->seed;
	r->term = rec->term;
	r->vote = rec->vote;
	raft_log_init(&r->log, rec->base, rec->entries, rec->n);
	rfs_check(rec->n_unsynced <= rec->n);
	r->log.durable -= rec->n_unsynced;
	r->state_dirty = rec->is_state_unsynced;
	last = raft_log_last(&r->log);
	if (last.term > r->term) {
		/* No vote in the log's last term is on disk, so this node has not voted in it. */
		r->term = last.term;
		r->vote = 0;
		r->state_dirty = true;
	}
	r->commit = rec->applied < last.index ? rec->applied : last.index;
	if (r->commit < rec->base.index)
		r->commit = rec->base.index; /* compacted entries have been applied */
	r->handed = r->commit;
	r->applied = rec->applied;

	if (!raft_member_init(r, rec)) {
		raft_free(r);
		return NULL;
	}
	/* The first step reports this commit index to the caller in out->commit. */
	raft_commit_to(r, rec->commit < last.index ? rec->commit : last.index);
	raft_election_reset_timer(r);
	if (r->n_peers == 1 && r->peers[0].id == opts->id)
		r->elect_deadline_ms = now_ms; /* a node without peers starts an election at once */
	return r;
}

void raft_free(struct raft *r)
{
	if (r == NULL)
		return;
	raft_log_free(&r->log);
	raft_member_free(r);
	free(r->reads);
	free(r->outbox);
	free(r->ready);
	free(r->notices);
	free(r->appended);
	free(r->snapshot_to);
	free(r);
}

/* ---- messages ---- */

/* Returns NULL, or how a message violates the protocol. Such a message is ignored. */
static const char *msg_fault(struct raft *r, const struct raft_msg *m)
{
	if ((unsigned)m->kind < RAFT_MSG_PRE_VOTE || (unsigned)m->kind > RAFT_MSG_KIND_MAX)
		return "a message of an unknown kind";
	if (m->from == 0 || m->from == r->opts.id || m->to != r->opts.id)
		return "a message with a wrong sender or receiver";
	/* A new node can refuse a pre-vote before it has a term. */
	if ((m->term == 0 && m->kind != RAFT_MSG_PRE_VOTE_RESP) || m->term > RAFT_NUMBER_MAX)
		return "a message with a term out of range";
	if (m->kind == RAFT_MSG_APPEND)
		return raft_append_fault(m);
	if ((m->kind == RAFT_MSG_READ || m->kind == RAFT_MSG_READ_RESP) && m->read_ctx == 0)
		return "a read request or answer without the number of its batch";
	return NULL;
}

/* Whether the term in message `m` has begun. A pre-vote only asks about a future term. */
static bool term_has_begun(const struct raft_msg *m)
{
	return m->kind != RAFT_MSG_PRE_VOTE && (m->kind != RAFT_MSG_PRE_VOTE_RESP || m->reject);
}

/* Whether to ignore a message because its sender is not a known peer.
 *
 * Messages of leaders and candidates are accepted from unknown nodes, because this node's
 * configuration may be older than theirs, or empty (section 6). But while this node hears from its
 * leader, no unknown node can start a newer term and so depose the leader. An unknown node that
 * really leads is accepted once the old leader is silent.
 *
 * Answers to votes and APPENDs are accepted only from peers. Such an answer of an unknown node is
 * late: the node has been removed since, and its term does not matter. */
static bool sender_is_unknown(struct raft *r, const struct raft_msg *m)
{
	if (raft_peer_find(r, m->from) != NULL)
		return false;
	switch (m->kind) {
	case RAFT_MSG_PRE_VOTE: return false;
	case RAFT_MSG_VOTE:
	case RAFT_MSG_APPEND:
	case RAFT_MSG_READ_RESP:
	case RAFT_MSG_TIMEOUT_NOW:
		return m->term > r->term && m->from != r->leader && raft_hears_from_leader(r);
	case RAFT_MSG_PRE_VOTE_RESP:
	case RAFT_MSG_VOTE_RESP:
	case RAFT_MSG_APPEND_RESP: return true;
	case RAFT_MSG_READ: return m->term > r->term;
	}
	return true;
}

static void recv_msg(struct raft *r, const struct raft_msg *m)
{
	const char *fault = msg_fault(r, m);

	if (fault != NULL) {
		raft_note_protocol(r, m->from, fault);
		return;
	}
	if (sender_is_unknown(r, m))
		return;
	/* A newer term makes this node a follower; for VOTE and APPEND, only after more checks. */
	if (m->term > r->term && term_has_begun(m) && m->kind != RAFT_MSG_VOTE &&
	    m->kind != RAFT_MSG_APPEND)
		raft_become_follower(r, m->term, 0);
	switch (m->kind) {
	case RAFT_MSG_PRE_VOTE:
	case RAFT_MSG_VOTE: raft_recv_vote(r, m); break;
	case RAFT_MSG_PRE_VOTE_RESP:
	case RAFT_MSG_VOTE_RESP: raft_recv_vote_resp(r, m); break;
	case RAFT_MSG_APPEND: raft_recv_append(r, m); break;
	case RAFT_MSG_APPEND_RESP: raft_recv_append_resp(r, m); break;
	case RAFT_MSG_READ: raft_recv_read(r, m); break;
	case RAFT_MSG_READ_RESP: raft_recv_read_resp(r, m); break;
	case RAFT_MSG_TIMEOUT_NOW: raft_recv_timeout_now(r, m); break;
	}
}

/* ---- events ---- */

static void handle_state_durable(struct raft *r, uint64_t epoch)
{
	if (epoch <= r->state_durable || epoch > r->state_epoch)
		return;
	r->state_durable = epoch;
	if (raft_state_is_durable(r))
		raft_election_state_durable(r);
}

static void handle_log_durable(struct raft *r, uint64_t epoch, struct raft_pos pos)
{
	if (!raft_log_set_durable(&r->log, epoch, pos))
		return;
	if (r->role == RAFT_LEADER)
		raft_leader_log_durable(r);
	else
		raft_follower_log_durable(r);
}

static void handle_peer_down(struct raft *r, raft_id id)
{
	if (r->role == RAFT_LEADER)
		raft_leader_peer_down(r, id);
	else if (id == r->leader)
		raft_reads_fail(r);
}

static void dispatch_event(struct raft *r, const struct raft_event *ev)
{
	switch (ev->kind) {
	case RAFT_EV_TICK:
		raft_election_tick(r);
		if (r->role != RAFT_LEADER)
			raft_reads_expire(r);
		break;
	case RAFT_EV_FLUSH:
		if (r->role == RAFT_LEADER)
			raft_leader_flush(r);
		break;
	case RAFT_EV_MSG: recv_msg(r, ev->msg); break;
	case RAFT_EV_PROPOSE:
		r->out->error = raft_leader_propose(r, ev->propose.entries, ev->propose.n);
		break;
	case RAFT_EV_READ: raft_read_local(r, ev->read_ctx); break;
	case RAFT_EV_LOG_DURABLE: handle_log_durable(r, ev->durable.epoch, ev->durable.pos); break;
	case RAFT_EV_STATE_DURABLE: handle_state_durable(r, ev->durable.epoch); break;
	case RAFT_EV_CAMPAIGN: raft_campaign(r, ev->force); break;
	case RAFT_EV_PEER_DOWN: handle_peer_down(r, ev->peer); break;
	case RAFT_EV_SNAPSHOT_STATUS:
		raft_snapshot_status(r, ev->snapshot.peer, ev->snapshot.pos);
		break;
	case RAFT_EV_SNAPSHOT_INSTALLED:
		r->out->error = raft_snapshot_installed(r, ev->snapshot.pos, ev->snapshot.conf,
		                                        ev->snapshot.conf_index);
		break;
	case RAFT_EV_LOG_CUT: raft_log_was_cut(r, ev->snapshot.pos); break;
	case RAFT_EV_CHANGE: r->out->error = raft_member_change(r, ev->conf); break;
	case RAFT_EV_TRANSFER: r->out->error = raft_transfer_begin(r, ev->peer); break;
	case RAFT_EV_DISK: raft_election_disk(r, ev->stalled); break;
	case RAFT_EV_STATE_LOST: r->lacks_state = true; break;
	case RAFT_EV_ABSTAIN: raft_election_abstain(r, &ev->abstention); break;
	case RAFT_EV_PEER_FORGOT: raft_leader_peer_forgot(r, ev->peer); break;
	case RAFT_EV_FORKED: raft_commit_to(r, ev->snapshot.pos.index); break;
	}
}

static void check_invariants(const struct raft *r, raft_term term, raft_index commit)
{
	raft_index last = raft_log_last(&r->log).index;

	rfs_check(r->term >= term);
	rfs_check(r->commit >= commit && r->commit <= last);
	rfs_check(r->handed <= r->commit);
	rfs_check(r->log.durable >= r->log.base.index && r->log.durable <= last);
	rfs_check(r->verified <= last);
	rfs_check(r->transfer == 0 || r->role == RAFT_LEADER);
	if (r->role != RAFT_LEADER)
		return;
	rfs_check(r->leader == r->opts.id && r->vote == r->opts.id && raft_state_is_durable(r));
	for (size_t i = 0; i < r->n_peers; i++) {
		const struct raft_peer *p = &r->peers[i];

		rfs_check(p->match < p->next && p->match <= last && p->next <= last + 1);
		rfs_check(p->next > r->log.base.index);
		rfs_check(!p->snapshot || !p->replicating);
	}
}

void raft_step(struct raft *r, const struct raft_event *ev, struct raft_out *out)
{
	raft_term term = r->term;
	raft_index commit = r->commit;

	if (ev->now_ms > r->now_ms)
		r->now_ms = ev->now_ms;
	raft_out_begin(r, out);
	dispatch_event(r, ev);
	raft_member_advance(r);
	raft_out_end(r);
	check_invariants(r, term, commit);
}

/* ---- status ---- */

struct raft_status raft_get_status(const struct raft *r)
{
	struct raft_pos last = raft_log_last(&r->log);

	return (struct raft_status){
	        .id = r->opts.id,
	        .leader = r->leader,
	        .role = r->role,
	        .term = r->term,
	        .vote = r->vote,
	        .base = r->log.base,
	        .last = last,
	        .durable = r->log.durable,
	        .commit = r->commit,
	        .uncommitted_bytes = raft_log_bytes(&r->log, r->commit, last.index),
	        .conf_index = raft_conf_index(r),
	        .transfer = r->transfer,
	        .is_term_durable = raft_state_is_durable(r),
	};
}

bool raft_get_peer(const struct raft *r, raft_id id, struct raft_peer_status *st)
{
	const struct raft_peer *p = raft_peer_find(r, id);

	if (r->role != RAFT_LEADER || p == NULL)
		return false;
	*st = (struct raft_peer_status){
	        .id = id,
	        .match = p->match,
	        .next = p->next,
	        .replicating = p->replicating,
	        .snapshot = p->snapshot,
	        .inflight_bytes = raft_leader_flight_bytes(r, p),
	        .heard_ms = p->heard_ms,
	        .keeps_up = raft_keeps_up(r, p),
	        .caught_up = raft_learner_caught_up(r, p),
	        .leaving = p->leave_ms != 0,
	};
	return true;
}

const struct raft_conf *raft_get_conf(const struct raft *r)
{
	return &r->conf;
}

raft_term raft_term_at(const struct raft *r, raft_index index)
{
	return raft_log_term(&r->log, index);
}
