/* Tracks the applied entries, restarts and Raft snapshots of each node, and checks the node's comparison messages
 * against that record. See fork_memory.h. */
#include "fork_memory.h"

#include <string.h>
#include "../../src/base/mem.h"
#include "rollbacks.h"
#include "witness.h"

/* These limits are deliberately not taken from the product's headers, so that the simulator notices a change there. */
#define DIGESTS 16384u
#define TERMS   256u
/* A node saves its terms once a second, and checks that timer every 250 ms. */
#define SAVE_US 1300000u

struct span {
	raft_term term;
	raft_index first, last;
};

struct terms {
	struct span at[TERMS]; /* the oldest first */
	size_t n;
};

/* The part of the model that is reset when the node's process restarts. */
struct process {
	bool compares; /* the node has sent a comparison, so it has finished replaying its log */
	/* The deadline, on the node's clock, by which the node must have begun to write the terms in fork_memory.saving
	 * to disk. 0: no deadline is set. */
	uint64_t save_by_us;
	raft_index first_applied; /* the applied index when the node last opened a store */
	raft_index first_commit;  /* the commit index when the process started */
	/* The node had applied the entry `applied` when its log ended at `last`. Once a later entry is durable, the log
	 * also records that `applied` is committed. */
	struct {
		raft_index applied, last;
	} unlogged;
	struct {
		struct raft_pos pos; /* of the state in the peer's last comparison */
		enum recall recall;
		uint64_t incarnation; /* of the peer, when it sent `pos` */
		raft_index sent_difference;
		bool has_reported; /* the peer's last comparison reported a difference */
		/* Set if this node is the leader, and the peer's last comparison showed more entries of the leader's
		 * term than the leader has: that term, and the `echo` field of the comparison. */
		raft_term outrun_term;
		uint64_t echo;
	} peers[SIM_NODES_MAX];
};

struct fork_memory {
	uint64_t incarnation;
	struct process process;
	struct store_digest state;
	raft_index opened; /* the node must know its digests from this index on */
	uint64_t digests[DIGESTS];
	/* The log on disk records that the entries up to this index are committed. */
	raft_index logged;
	struct terms applied; /* all applied terms; the node cannot remember more than these */
	struct terms known;   /* the terms that the node must remember now */
	/* The terms that must survive a crash: `saved` already, and `saving` after process.save_by_us. */
	struct terms saving, saved;
};

static struct fork_memory *find_model(const struct sim_node *v)
{
	return v->sim->rollbacks != NULL && !v->is_clone ? v->sim->rollbacks->nodes[v->at].memory
	                                                 : NULL;
}

/* ---- terms ---- */

static void add_position(struct terms *t, struct raft_pos pos)
{
	struct span *newest = t->n > 0 ? &t->at[t->n - 1] : NULL;

	if (newest != NULL && (pos.index <= newest->last || pos.term < newest->term))
		return;
	if (newest != NULL && pos.term == newest->term) {
		newest->last = pos.index;
		return;
	}
	if (t->n == TERMS)
		memmove(t->at, t->at + 1, --t->n * sizeof(*t->at));
	t->at[t->n++] = (struct span){pos.term, pos.index, pos.index};
}

/* Returns what the spans in `t`, from the term `oldest` on, say about `pos`. Terms never decrease along a log, so a
 * span can also prove that a position outside of it was never in this log. */
static enum recall recall_term(const struct terms *t, raft_term oldest, struct raft_pos pos)
{
	for (size_t i = t->n; i-- > 0 && t->at[i].term >= oldest;) {
		const struct span *s = &t->at[i];

		if ((s->term < pos.term && s->last >= pos.index) ||
		    (s->term > pos.term && s->first <= pos.index))
			return RECALL_OTHER;
		if (s->first <= pos.index && pos.index <= s->last)
			return RECALL_TERM;
	}
	return RECALL_NOTHING;
}

/* ---- the events of a node ---- */

void fork_memory_applied(struct sim_node *v)
{
	struct fork_memory *m = find_model(v);

	store_get_digest(v->store, &m->state);
	if (m->state.pos.index == 0)
		return;
	m->digests[m->state.pos.index % DIGESTS] = m->state.value;
	add_position(&m->applied, m->state.pos);
	/* After a restart, a node may continue on another branch of a fork, and still keep the terms of the first
	 * branch. So require the new position only if it fits the recorded terms. */
	if (recall_term(&m->applied, 0, m->state.pos) == RECALL_TERM)
		add_position(&m->known, m->state.pos);
}

void fork_memory_installed(struct sim_node *v)
{
	struct fork_memory *m = find_model(v);

	m->opened = m->process.first_applied = store_applied(v->store).index;
	fork_memory_applied(v);
}

bool fork_memory_inherit(struct sim_node *v, struct store_digest ancestor)
{
	struct fork_memory *m = find_model(v);

	if (ancestor.pos.index + 1 != m->opened ||
	    m->state.pos.index - ancestor.pos.index >= DIGESTS)
		return false;
	m->opened = ancestor.pos.index;
	m->digests[m->opened % DIGESTS] = ancestor.value;
	return true;
}

void fork_memory_started(struct sim_node *v)
{
	struct fork_memory *m = find_model(v);

	if (m == NULL)
		m = v->sim->rollbacks->nodes[v->at].memory = mem_zalloc(sizeof(*m));
	if (v->sim->present != NULL)
		v->sim->present->rollbacks->nodes[v->at].replayed_memory = m;
	/* Expect no saved terms if the disk is new or damaged, or after `raftctl recover`, which deletes them. */
	if (m->incarnation != v->incarnation || (v->rotten && EXCUSED(DAMAGED_STORE_FORGETS)) ||
	    raft_has_recovery_between(m->state.pos.term, store_applied(v->store).term))
		m->applied.n = m->saved.n = 0;
	m->process = (struct process){.first_commit = raft_get_status(v->raft).commit};
	if (m->incarnation == v->incarnation && m->process.first_commit < m->logged &&
	    m->process.first_commit < raft_get_status(v->raft).durable)
		sim_fail(v->sim, "node %u has forgotten that entry %llu is committed", v->at + 1,
		         ull(m->logged));
	if (m->logged > store_applied(v->store).index)
		sim_trace(v->sim, "node %u: must know that entry %llu is committed", v->at + 1,
		          ull(m->logged));
	m->incarnation = v->incarnation;
	m->logged = 0;
	m->known = m->saved;
	fork_memory_installed(v);
}

void fork_memory_restored(struct sim_node *v)
{
	struct rollback_node *n = &v->sim->rollbacks->nodes[v->at];

	if (v->has_started)
		*n->memory = *n->replayed_memory;
	else if (n->memory != NULL)
		n->memory->logged = n->memory->applied.n = n->memory->saved.n = 0;
}

static bool is_writing_file(const struct sim_node *v)
{
	for (const struct sim_job *job = v->jobs; job < v->jobs + NODE_JOBS_MAX; job++)
		if (job->job != NULL && job->job->kind == REPLICA_JOB_WRITE)
			return true;
	return false;
}

static void follow_log_writes(const struct sim_node *v, struct fork_memory *m)
{
	const struct raft_status st = raft_get_status(v->raft);
	struct process *p = &m->process;

	if (st.durable > p->unlogged.last)
		m->logged = p->unlogged.applied;
	else if (st.last.index > p->unlogged.last)
		return;
	p->unlogged.last = st.last.index;
	if (v->store != NULL)
		p->unlogged.applied = m->state.pos.index;
}

/* Update what the node must have saved. Terms count as saved once the node has run for SAVE_US with a working disk, and
 * the disk has finished its writes. */
void fork_memory_turn(struct sim_node *v)
{
	struct fork_memory *m = find_model(v);

	if (m == NULL)
		return;
	follow_log_writes(v, m);
	if (!m->process.compares || v->full || v->disk_faulty || v->dying) {
		m->process.save_by_us = 0;
		return;
	}
	if (node_now_us(v) < m->process.save_by_us || is_writing_file(v))
		return;
	if (m->process.save_by_us != 0)
		m->saved = m->saving;
	m->saving = m->known;
	m->process.save_by_us = node_now_us(v) + SAVE_US;
}

/* ---- what a node must know ---- */

struct store_digest fork_memory_state(const struct sim_node *v)
{
	return find_model(v)->state;
}

enum recall fork_memory_recall(const struct sim_node *v, struct raft_pos pos, uint64_t digest)
{
	const struct fork_memory *m = find_model(v);
	const raft_term logged = raft_term_at(v->raft, pos.index);
	const enum recall by_term = recall_term(&m->known, m->applied.at[0].term, pos);

	if (pos.index == 0 || pos.index > m->state.pos.index ||
	    (v->spoiled && EXCUSED(DAMAGED_STORE_FORGETS)))
		return RECALL_NOTHING;
	if (by_term == RECALL_OTHER || (logged != 0 && logged != pos.term))
		return RECALL_OTHER;
	if (digest == 0 || node_is_witness(v) || pos.index < m->opened ||
	    m->state.pos.index - pos.index >= DIGESTS)
		return logged != 0 ? RECALL_TERM : by_term;
	return m->digests[pos.index % DIGESTS] == digest ? RECALL_DIGEST : RECALL_OTHER;
}

raft_index fork_memory_commit_at_start(const struct sim_node *v)
{
	return find_model(v)->process.first_commit;
}

raft_index fork_memory_sent_difference(const struct sim_node *v, raft_id to)
{
	return find_model(v)->process.peers[to - 1].sent_difference;
}

/* ---- checking the comparisons ---- */

/* Whether the log of `v` lacks an entry that the sender of `c` has applied, although it would have to contain that
 * entry. A log contains all entries that were committed up to the term of its last entry (Raft paper, 5.4), so `v` can
 * detect such a fork. */
static bool lacks_committed_entry(const struct sim_node *v, const struct wire_comparison *c)
{
	const struct raft_pos last = raft_get_status(v->raft).last, pos = c->state.pos;

	return pos.index > find_model(v)->state.pos.index && last.term >= c->term &&
	       last.term > pos.term && raft_term_at(v->raft, pos.index) != pos.term &&
	       !(v->spoiled && EXCUSED(DAMAGED_STORE_FORGETS));
}

static bool is_outrun_leader(const struct sim_node *v, const struct wire_comparison *c)
{
	const struct raft_status st = raft_get_status(v->raft);

	return st.role == RAFT_LEADER && c->differs_at == 0 && c->last.term == st.term &&
	       c->last.index > st.last.index;
}

void fork_memory_received(const struct sim_node *v, raft_id from, const struct wire_comparison *c)
{
	struct fork_memory *m = find_model(v);

	/* Nodes ignore a peer that lost its disk, until that peer is added to the cluster again. */
	if (m == NULL || !m->process.compares || v->sim->nodes[from - 1].lost)
		return;
	m->process.peers[from - 1].incarnation = v->sim->nodes[from - 1].incarnation;
	m->process.peers[from - 1].pos = c->state.pos;
	m->process.peers[from - 1].recall = fork_memory_recall(v, c->state.pos, c->state.digest);
	if (c->state.pos.index >= m->opened && c->state.pos.index < m->process.first_applied)
		sim_trace(v->sim, "node %u: needs a saved digest to see that node %llu %s",
		          v->at + 1, ull(from),
		          m->process.peers[from - 1].recall == RECALL_OTHER ? "differs" : "agrees");
	if (lacks_committed_entry(v, c))
		m->process.peers[from - 1].recall = RECALL_OTHER;
	m->process.peers[from - 1].outrun_term = is_outrun_leader(v, c) ? c->last.term : 0;
	m->process.peers[from - 1].has_reported = c->differs_at != 0;
	m->process.peers[from - 1].echo = c->echo;
}

void fork_memory_refused(const struct sim_node *v, raft_id from)
{
	struct fork_memory *m = find_model(v);

	if (m == NULL)
		return;
	sim_trace(v->sim, "node %u: drops a comparison of node %llu", v->at + 1, ull(from));
	m->process.peers[from - 1].recall = RECALL_NOTHING;
	m->process.peers[from - 1].outrun_term = 0;
}

/* Check that a leader notices its own rollback. Only the leader creates the entries of its term, so a peer that has
 * more of them proves that the leader was rolled back. The proof counts only if the peer's comparison is recent, which
 * means that it echoes the leader's current challenge. */
static void check_outrun_leader(const struct sim_node *v, raft_id to,
                                const struct wire_comparison *c)
{
	const struct process *p = &find_model(v)->process;

	if (v->role == RAFT_LEADER && c->term == p->peers[to - 1].outrun_term &&
	    c->challenge == p->peers[to - 1].echo && c->differs_at == 0 && !c->is_rolled_back)
		sim_fail(v->sim, "leader %u does not notice that node %llu has more of its entries",
		         v->at + 1, ull(to));
}

void fork_memory_sent(const struct sim_node *v, raft_id to, const struct wire_comparison *c)
{
	struct fork_memory *m = find_model(v);
	enum recall recall;

	if (m == NULL || !v->up)
		return;
	check_outrun_leader(v, to, c);
	recall = m->process.peers[to - 1].recall;
	if (c->differs_at != 0 && m->process.peers[to - 1].sent_difference == 0 &&
	    recall == RECALL_NOTHING && !m->process.peers[to - 1].has_reported &&
	    v->snapshot_from == to && m->process.compares)
		sim_trace(v->sim,
		          "node %u: is the first to see that the sender of its snapshot differs",
		          v->at + 1);
	m->process.compares = true;
	m->process.peers[to - 1].recall = RECALL_NOTHING;
	m->process.peers[to - 1].sent_difference = c->differs_at;
	if (recall == RECALL_NOTHING || c->differs_at != 0 ||
	    m->process.peers[to - 1].incarnation != v->sim->nodes[to - 1].incarnation)
		return;
	if (recall == RECALL_OTHER || !c->confirms)
		sim_fail(v->sim, "node %u does not notice that node %llu %s after entry %llu",
		         v->at + 1, ull(to), recall == RECALL_OTHER ? "differs" : "agrees",
		         ull(m->process.peers[to - 1].pos.index));
}
