/* Checks a cluster whose Raft logs may have forked. The states that the nodes' stores have had form a tree, which
 * branches at each fork. Two nodes are on the same branch (the code says *side*) if the state of one is an ancestor of
 * the other's state. Otherwise the two nodes *differ*.
 *
 * A witness stores no files, so it is on no branch. If a majority of the nodes keeps working, the witness must follow
 * that majority or report itself as diverged. */
#include <stdlib.h>
#include "../../src/base/crc.h"
#include "../../src/base/hash.h"
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "../../src/replica/replica_priv.h"
#include "programs.h"
#include "rollbacks.h"
#include "witness.h"

/* Without faults, a node must report a difference within this time after it has arisen. */
#define REPORT_US 3000000u

struct fork_state {
	struct store_digest key;
	/* The state before the last entry; NULL for the initial state. */
	const struct fork_state *before;
	uint32_t entry_crc; /* of the last entry */
	unsigned n_entries; /* more than 1: different entries have led to this state */
	bool is_forged;
	bool is_in_ancestry; /* later stores remember it; false until a new cluster has its protocol version */
	UT_hash_handle hh;
};

static struct rollback_node *find_record(const struct sim_node *v)
{
	return &v->sim->rollbacks->nodes[v->at];
}

static bool can_fork(const struct sim_node *v)
{
	return v->sim->plan.fork + v->sim->plan.forge + v->sim->plan.recover != 0;
}

/* Returns the next node after `v` that is not the witness, or NULL. Loops can begin at the first node, which is never
 * the witness. */
static const struct sim_node *next_server(const struct sim_node *v)
{
	const struct sim_node *end = v->sim->nodes + v->sim->plan.nodes;

	while (++v < end)
		if (!node_is_witness(v))
			return v;
	return NULL;
}

/* ---- the tree of all states that the nodes have had ---- */

/* Returns NULL if no node has had the present state of `v` before. */
static struct fork_state *find_state(const struct sim_node *v)
{
	const struct store_digest key = fork_memory_state(v);
	struct fork_state *st;

	HASH_FIND(hh, v->sim->rollbacks->states, &key, sizeof(key), st);
	return st;
}

static const struct fork_state *find_ancestor(const struct fork_state *st, raft_index index)
{
	while (st != NULL && st->key.pos.index > index)
		st = st->before;
	return st;
}

/* Whether `later` is a continuation of the state `earlier`. Only checksums of the data are compared, so the logs may
 * differ in entries that had no effect. */
static bool has_data_of(const struct fork_state *later, const struct fork_state *earlier)
{
	const struct fork_state *st = find_ancestor(later, earlier->key.pos.index);

	return earlier->key.pos.index == 0 || (st != NULL && st->key.value == earlier->key.value);
}

static bool is_same_side(const struct fork_state *a, const struct fork_state *b)
{
	return a->key.pos.index < b->key.pos.index ? has_data_of(b, a) : has_data_of(a, b);
}

/* `v` has reached the state `now`, which does not continue its former state `lost`. `was_set_back`: a restart
 * had undone that state. */
static bool is_overwriting_excused(const struct sim_node *v, const struct fork_state *lost,
                                   const struct fork_state *now, bool was_set_back)
{
	if (v->sim->n_splits > 0)
		return EXCUSED(RECOVERY_LOSES_CHANGES);
	while (lost->before != NULL && !has_data_of(now, lost->before))
		lost = lost->before;
	now = find_ancestor(now, lost->key.pos.index);
	if (now == NULL)
		return false;
	/* Both branches have the same entries. The restart has only undone a forgery, or preceded one. */
	if (was_set_back && (lost->is_forged || now->is_forged))
		return EXCUSED(FORGERY_ENDS_CHECKS);
	return was_set_back && lost->key.pos.index > fork_memory_commit_at_start(v) &&
	       lost->key.pos.term != now->key.pos.term && EXCUSED(LAST_WRITE_LOOKS_UNCOMMITTED);
}

/* Record the present state of `v`. If no node has had this state before, add it to the tree as a child of
 * `before`. */
static void record_state(struct sim_node *v, const struct fork_state *before)
{
	struct sim_rollbacks *all = v->sim->rollbacks;
	struct rollback_node *n = find_record(v);
	const struct store_digest key = fork_memory_state(v);
	const bool was_set_back = n->state != n->best;
	struct fork_state *st;

	if (node_is_witness(v))
		return;
	st = find_state(v);
	if (st == NULL) {
		st = mem_zalloc(sizeof(*st));
		*st = (struct fork_state){.key = key,
		                          .before = before,
		                          .is_in_ancestry =
		                                  store_version(v->store) >= FS_VERSION_MIN};
		HASH_ADD(hh, all->states, key, sizeof(key), st);
	}
	n->state = st;
	if (n->best != NULL && key.pos.index < n->best->key.pos.index)
		return;
	/* An entry that overwrites the only difference joins two branches, so `st` can have a second parent. */
	if (n->best != NULL && before != n->best && !has_data_of(st, n->best)) {
		sim_trace(v->sim, "node %u: has silently lost its state after entry %llu",
		          v->at + 1, ull(n->best->key.pos.index));
		if (!is_overwriting_excused(v, n->best, st, was_set_back))
			sim_fail(v->sim, "node %u has lost applied entries without a report",
			         v->at + 1);
		v->sim->totals.overwritten++;
		n->has_changed_side = true;
	}
	n->best = st;
}

void watch_forks_free(struct sim_rollbacks *all)
{
	struct fork_state *st = all->states, *next;

	for (unsigned i = 0; i < SIM_NODES_MAX; i++)
		free(all->nodes[i].memory);
	HASH_CLEAR(hh, all->states);
	for (; st != NULL; st = next) {
		next = st->hh.next;
		free(st);
	}
}

static void record_opened_store(struct sim_node *v)
{
	const struct fork_state *st;

	record_state(v, NULL);
	if (node_is_witness(v))
		return;
	st = find_record(v)->state->before;
	while (st != NULL && st->is_in_ancestry && fork_memory_inherit(v, st->key))
		st = st->before;
}

void watch_forks_started(struct sim_node *v)
{
	if (!can_fork(v))
		return;
	/* The faults last until the last stopped node is back. */
	if (!v->sim->rollbacks->is_judged)
		v->sim->rollbacks->quiet_since_us = v->sim->now_us;
	fork_memory_started(v);
	if (replica_is_damaged(v->replica) && EXCUSED(DAMAGED_STORE_FORGETS))
		return;
	find_record(v)->state = NULL; /* a crash can undo a forgery at the same index */
	record_opened_store(v);
}

static uint32_t sum_entry(const struct raft_entry *e)
{
	return e->len > 0 ? crc32c(0, e->data, e->len) : 0;
}

void watch_forks_applied(struct sim_node *v, const struct raft_entry *e)
{
	struct fork_state *st;

	if (!can_fork(v))
		return;
	fork_memory_applied(v);
	record_state(v, find_record(v)->state);
	if (node_is_witness(v))
		return;
	st = find_state(v);
	st->n_entries += st->n_entries == 0 || st->entry_crc != sum_entry(e);
	st->entry_crc = sum_entry(e);
}

/* Two different entries with the same index and term prove a fork, even to a node that has not applied its own. */
static void check_replaced_log(const struct sim_node *v, raft_index applied)
{
	const struct raft_pos last = raft_get_status(v->raft).last;
	const struct fork_state *st = find_ancestor(find_record(v)->state, last.index);
	struct raft_entry e;

	if (last.index > applied && st != NULL && st->key.pos.index == last.index &&
	    st->key.pos.term == last.term && st->n_entries == 1 &&
	    wal_read(core_wal(v->replica->core), last.index, 1, 1, &e, &(struct rfs_err){0}) == 1 &&
	    sum_entry(&e) != st->entry_crc &&
	    !(replica_is_damaged(v->replica) && EXCUSED(DAMAGED_STORE_FORGETS)))
		sim_fail(v->sim,
		         "node %u installs a snapshot with another entry %llu of the same term",
		         v->at + 1, ull(last.index));
}

void watch_forks_installed(struct sim_node *v)
{
	raft_index applied;

	if (!can_fork(v))
		return;
	applied = fork_memory_state(v).pos.index;
	fork_memory_installed(v);
	record_opened_store(v);
	check_replaced_log(v, applied);
}

void watch_forks_restored(struct sim_node *v)
{
	if (!can_fork(v))
		return;
	fork_memory_restored(v);
	find_record(v)->best = NULL;
	if (v->up)
		record_state(v, NULL);
}

void watch_forks_forged(struct sim_node *v)
{
	fork_memory_applied(v);
	find_record(v)->best = NULL;
	record_state(v, find_record(v)->state->before);
	find_state(v)->is_forged = true;
}

/* ---- checking that the nodes detect and report a fork ---- */

static bool reports_difference(const struct sim_node *v, const struct sim_node *other)
{
	struct wire_status st = {0};

	replica_get_status(v->replica, &st);
	for (size_t i = 0; i < st.n_members; i++)
		if (st.members[i].id == other->id)
			return st.members[i].differs;
	return false;
}

static enum recall recall_state_of(const struct sim_node *v, const struct sim_node *other)
{
	const struct store_digest *state = &find_record(other)->state->key;

	return fork_memory_recall(v, state->pos, state->value);
}

/* Whether `v` has reported every node whose state differs from its own. If it agrees with no majority, it must
 * report itself as diverged. */
static bool has_reported(const struct sim_node *v)
{
	const struct sim *s = v->sim;
	unsigned n_same = 0;

	if (replica_is_diverged(v->replica) || node_is_witness(v))
		return true;
	for (const struct sim_node *o = s->nodes; o != NULL; o = next_server(o))
		if (is_same_side(find_record(v)->state, find_record(o)->state))
			n_same++;
		else if (!replica_is_diverged(o->replica) && !reports_difference(v, o))
			return false;
	return n_same > s->plan.nodes / 2;
}

/* Whether the state of `v` shows the other nodes which branch of a fork `v` is on. It does not if `v` has applied no
 * entries. It also does not if a restart has set `v` back to an earlier state: the other nodes then still remember the
 * differences that they found before the restart. */
static bool shows_side(const struct sim_node *v)
{
	const struct rollback_node *n = find_record(v);

	return n->state == n->best && n->state->key.pos.index != 0 && !n->has_changed_side;
}

/* Whether `v` must recognize the state of `other` as one of its own earlier states.
 *
 * If `v` once found that `other` differed at some log index, `v` needs a stronger proof: equal checksums of their data
 * at that index or a later one. */
static bool remembers_state_of(const struct sim_node *v, const struct sim_node *other)
{
	const raft_index differs_at = fork_memory_sent_difference(v, other->id);
	const enum recall recall = recall_state_of(v, other);

	if (!reports_difference(v, other))
		return recall != RECALL_NOTHING;
	return recall == RECALL_DIGEST && differs_at != 0 &&
	       find_record(other)->state->key.pos.index >= differs_at;
}

static bool can_see_agreement(const struct sim_node *a, const struct sim_node *b)
{
	return is_same_side(find_record(a)->state, find_record(b)->state) &&
	       (remembers_state_of(a, b) || remembers_state_of(b, a));
}

static bool has_majority(const struct sim_node *v)
{
	const struct sim *s = v->sim;
	unsigned n_same = 0;

	for (const struct sim_node *o = s->nodes; o != NULL; o = next_server(o)) {
		const bool sees_agreement = can_see_agreement(v, o);

		/* `v` once found that `o` differed. They agree now, but neither can prove it. `v` therefore still
		 * distrusts every node with the state of `o`, so do not expect `v` to find a majority. */
		if (!sees_agreement && reports_difference(v, o) &&
		    is_same_side(find_record(v)->state, find_record(o)->state))
			return false;
		n_same += shows_side(o) && sees_agreement;
	}
	return shows_side(v) && n_same > s->plan.nodes / 2;
}

static bool is_serving(const struct sim_node *v)
{
	return !replica_is_diverged(v->replica);
}

/* Whether one branch of the fork has a majority of the nodes. Nodes for which counts() returns false are left out. A
 * node that has not reached the fork yet counts for every branch. The exception is a branch on which a node has already
 * marked it as different. */
static bool has_side_of(const struct sim *s, bool (*counts)(const struct sim_node *v))
{
	for (const struct sim_node *v = s->nodes; v != NULL; v = next_server(v)) {
		const struct fork_state *newest = find_record(v)->state;
		unsigned n = 0;

		for (const struct sim_node *o = s->nodes; o != NULL; o = next_server(o))
			n += counts(o) && !reports_difference(v, o) &&
			     has_data_of(newest, find_record(o)->state);
		if (n > s->plan.nodes / 2)
			return true;
	}
	return false;
}

/* Whether the log of `v` has gone on in a later term without the last entry that `other` has applied. */
static bool has_skipped_entry_of(const struct sim_node *v, const struct sim_node *other)
{
	const struct raft_pos pos = find_record(other)->best->key.pos,
	                      last = raft_get_status(v->raft).last;
	const struct fork_state *own = find_ancestor(find_record(v)->best, pos.index);

	if (own != NULL && own->key.pos.index == pos.index)
		return own->key.pos.term != pos.term;
	return last.term > pos.term && raft_term_at(v->raft, pos.index) != pos.term;
}

/* Whether `a` and `b` conflict in their data or in their logs. */
static bool have_conflict(const struct sim_node *a, const struct sim_node *b)
{
	return !is_same_side(find_record(a)->best, find_record(b)->best) ||
	       has_skipped_entry_of(a, b) || has_skipped_entry_of(b, a);
}

/* Whether `v` has never reached the fork, so that its data fits two branches. */
static bool is_before_fork(const struct sim_node *v)
{
	for (const struct sim_node *a = v->sim->nodes; a != NULL; a = next_server(a))
		for (const struct sim_node *b = a; b != NULL; b = next_server(b))
			if (have_conflict(a, b) && !have_conflict(v, a) && !have_conflict(v, b))
				return true;
	return false;
}

/* Whether a majority has applied entries of one branch, whatever these nodes remember of that. */
static bool has_branch_with_majority(const struct sim *s)
{
	for (const struct sim_node *v = s->nodes; v != NULL; v = next_server(v)) {
		unsigned n = 0;

		for (const struct sim_node *o = s->nodes; o != NULL; o = next_server(o))
			n += !have_conflict(v, o) && !is_before_fork(o);
		if (n > s->plan.nodes / 2 && !is_before_fork(v))
			return true;
	}
	return false;
}

/* Check that the cluster has a reason to serve nothing. */
static void check_split(struct sim *s)
{
	if (has_side_of(s, has_majority))
		sim_fail(s, "too many nodes are diverged, although a majority agrees");
	if (has_branch_with_majority(s))
		sim_fail(s, "a majority is on one branch, but its nodes cannot prove that");
	if (!EXCUSED(FORK_LEAVES_NO_MAJORITY))
		sim_fail(s, "no majority has the same data");
}

static uint64_t time_to_report_us(const struct sim_node *v)
{
	return v->clock.rate < 1000 && EXCUSED(NODES_USE_OWN_CLOCKS)
	               ? REPORT_US * 1000ull / v->clock.rate
	               : REPORT_US;
}

/* Returns whether all nodes are running and have reported with which nodes they disagree. Fails the simulation if that
 * takes too long. */
static bool await_reports(struct sim *s)
{
	const uint64_t quiet_us = s->last_hang_ends_us > s->rollbacks->quiet_since_us &&
	                                          EXCUSED(DELAYS_OUTLAST_FAULTS)
	                                  ? s->last_hang_ends_us
	                                  : s->rollbacks->quiet_since_us;
	bool have_all_reported = true;

	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (!v->up || v->lost)
			return false;
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		struct rollback_node *n = find_record(v);

		if (has_reported(v)) {
			n->reported_us = s->now_us;
			continue;
		}
		if (s->now_us > max_u64(n->reported_us, quiet_us) + time_to_report_us(v))
			sim_fail(s, "node %u has not reported a difference in time", v->at + 1);
		have_all_reported = false;
	}
	return have_all_reported;
}

/* Count the diverged nodes. If a majority agrees, restart them with empty disks, as `raftctl rebuild` does. */
static void rebuild_diverged_nodes(struct sim *s)
{
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		/* A rebuilt node must not diverge again, and a second rebuild would hide that. */
		if (!replica_is_diverged(v->replica) || find_record(v)->is_rebuilt)
			continue;
		s->totals.diverged++;
		if (s->rollbacks->is_split)
			continue;
		node_crash(v, END_KILL);
		node_wipe(v);
		find_record(v)->is_rebuilt = true;
		find_record(v)->best = NULL;
		node_start(v);
	}
}

/* Returns the server on which `raftctl status` would advise to run `raftctl recover`, or NULL. That advice is for a
 * cluster without a leader, in which the witness (the voter without files) has a newer log than all servers. It names
 * the server with the newest log, among those that have not diverged. */
static struct sim_node *find_server_to_recover(struct sim *s)
{
	const struct sim_node *witness = &s->nodes[SIM_WITNESS - 1], *best = NULL;

	if (s->plan.witness == 0 || s->plan.fork == 0 || !is_serving(witness))
		return NULL;
	for (const struct sim_node *v = s->nodes; v != NULL; v = next_server(v)) {
		if (node_leads(v))
			return NULL;
		if (is_serving(v) &&
		    (best == NULL || raft_pos_is_older(raft_get_status(best->raft).last,
		                                       raft_get_status(v->raft).last)))
			best = v;
	}
	return best != NULL && raft_pos_is_older(raft_get_status(best->raft).last,
	                                         raft_get_status(witness->raft).last)
	               ? &s->nodes[best->at]
	               : NULL;
}

/* Whether the servers that have not diverged have applied different numbers of entries. */
static bool is_any_lagging(const struct sim *s)
{
	const struct sim_node *first = NULL;

	for (const struct sim_node *v = s->nodes; v != NULL; v = next_server(v)) {
		if (!is_serving(v))
			continue;
		first = first != NULL ? first : v;
		if (store_applied(v->store).index != store_applied(first->store).index)
			return true;
	}
	return false;
}

static void trace_nodes(const struct sim *s)
{
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		struct wire_status st = {0};

		if (v->up)
			replica_get_status(v->replica, &st);
		sim_trace(s,
		          "node %u: is in term %llu, has entry %llu of term %llu, and has applied "
		          "%llu%s%s",
		          v->at + 1, ull(st.term), ull(st.last), ull(st.last_term), ull(st.applied),
		          st.is_diverged ? "; diverged" : "",
		          st.is_rolled_back ? "; rolled back" : "");
	}
}

void watch_forks_judge(struct sim *s)
{
	struct sim_rollbacks *all = s->rollbacks;

	if (s->verbose && s->now_us % REPORT_US == 0)
		trace_nodes(s);
	if (all->is_split || !await_reports(s) || s->now_us < all->quiet_since_us + REPORT_US)
		return;
	all->is_split = !has_side_of(s, is_serving);
	if (all->is_split)
		check_split(s);
	if (!all->is_split && find_server_to_recover(s) != NULL &&
	    EXCUSED(ONLY_WITNESS_IS_CURRENT)) {
		struct sim_node *chosen = find_server_to_recover(s);

		/* A diverged node might not follow the recovered one, so doctor lets it join again without its data. */
		rebuild_diverged_nodes(s);
		(void)recoveries_recover(chosen, false);
		return;
	}
	/* The majority must serve the clients before any diverged node is rebuilt. And a node that lags shows only later
	 * whether it differs. */
	if (!all->is_split && (!programs_done(s) || is_any_lagging(s)))
		return;
	all->is_judged = true;
	s->totals.splits += all->is_split;
	rebuild_diverged_nodes(s);
}

/* The last state should continue every state that a node has had. */
static void check_losses(struct sim *s)
{
	for (const struct fork_state *st = s->rollbacks->states; st != NULL; st = st->hh.next) {
		if (has_data_of(find_record(s->nodes)->state, st))
			continue;
		if (s->n_splits > 0      ? EXCUSED(RECOVERY_LOSES_CHANGES)
		    : s->plan.forge != 0 ? EXCUSED(FORGERY_ENDS_CHECKS)
		                         : EXCUSED(ROLLBACK_LOSES_CHANGES))
			return;
		sim_fail(s, "the committed entry %llu is lost", ull(st->key.pos.index));
	}
}

void watch_forks_end(struct sim *s)
{
	if (s->rollbacks->is_split) {
		hosts_kill_all(s);
		return;
	}
	for (const struct sim_node *v = s->nodes; v != NULL; v = next_server(v))
		if (find_record(v)->state != find_record(s->nodes)->state)
			sim_fail(s, "nodes 1 and %u end with different states", v->at + 1);
	check_losses(s);
}
