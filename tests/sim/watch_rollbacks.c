/* Checks that nodes do not vote after they were rolled back to an old disk image, or have diverged. Also checks that no
 * node reports either without a cause. */
#include <stdio.h>
#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/replica/replica_priv.h"
#include "certs.h"
#include "rollbacks.h"
#include "watch.h"

static bool has_gone_back(const struct sim_node *v)
{
	return v->sim->rollbacks != NULL && v->sim->rollbacks->nodes[v->at].has_gone_back;
}

static void check_alarms(const struct sim_node *v, bool differs, bool is_rolled_back)
{
	if ((differs || is_rolled_back) && v->sim->is_forked && EXCUSED(ANY_ALERT_AFTER_FORK))
		return;
	if (differs)
		sim_fail(v->sim, "node %u reports a difference, but the history has not forked",
		         v->at + 1);
	if (is_rolled_back && !has_gone_back(v))
		sim_fail(v->sim, "node %u reports a rollback, but has not gone back", v->at + 1);
}

/* Check that `v` is allowed to vote for `candidate`. A rolled-back node has lost log entries, so two rules apply until
 * it has them again. It may vote only after it has heard from all voters. And the candidate must have the lost
 * entries. */
static void check_vote(const struct sim_node *v, const struct sim_node *candidate)
{
	const struct raft_conf *conf = raft_get_conf(v->raft);
	const struct rollback_node *n;

	/* A diverged node must not vote. But a node sends a vote only after writing it to disk, and may find out that
	 * it has diverged in between. So allow votes for the terms before that. */
	if (replica_is_diverged(v->replica) && raft_get_status(v->raft).term > v->seen.sound_term)
		sim_fail(v->sim, "node %u votes, although it is diverged", v->at + 1);
	if (!has_gone_back(v))
		return;
	n = &v->sim->rollbacks->nodes[v->at];
	if (n->forgotten == NULL || watch_contains(v->seen.durable, n->forgotten) ||
	    (n->is_unreached && EXCUSED(ROLLBACK_NEEDS_LEADER)))
		return;
	for (unsigned i = 0; i < conf->n_voters; i++)
		if (conf->voters[i] != v->id &&
		    !certs_is_outside(&v->sim->nodes[conf->voters[i] - 1]) &&
		    (n->heard >> (conf->voters[i] - 1) & 1) == 0)
			sim_fail(v->sim, "node %u votes, although it has forgotten entry %llu",
			         v->at + 1, ull(n->forgotten->pos.index));
	if (!watch_contains(candidate->seen.durable, n->forgotten))
		sim_fail(v->sim,
		         "node %u votes for node %u, and both lack the committed entry %llu",
		         v->at + 1, candidate->at + 1, ull(n->forgotten->pos.index));
}

/* The excuse MAJORITY_NEVER_HEARD_OF_DISK holds only if each node passes on the disks that it knows. */
static void check_shared_disks(const struct sim_node *v, const struct wire_comparison *m)
{
	size_t n_known = 0;

	for (raft_id id = 1; id <= v->sim->plan.nodes; id++)
		n_known += id != v->id && raft_conf_is_voter(raft_get_conf(v->raft), id) &&
		           incarnations_find(v->replica->incarnations, id) != 0;
	if (m->n_voters < n_known)
		sim_fail(v->sim, "node %u does not pass on the incarnation of a voter", v->at + 1);
}

/* A rebuilt node that catches up cannot confirm a member list that means its former self, which may have voted for later
 * lists. A verdict would otherwise be sure that there is no quorum. */
static void check_confirmed_members(const struct sim_node *v, const struct wire_comparison *m)
{
	const struct raft_member *own = raft_conf_member(raft_get_conf(v->raft), v->id);

	if (own == NULL || own->incarnation == 0 || own->incarnation == v->incarnation)
		return;
	sim_trace(v->sim, "node %u: reports while its members include its former self", v->at + 1);
	if (m->health.conf_index <= raft_get_status(v->raft).conf_index)
		sim_fail(v->sim, "node %u confirms the members of its former self", v->at + 1);
}

/* For the situations of kept plans. */
static void trace_news(const struct sim_node *v, raft_id from, const struct wire_comparison *m)
{
	const struct raft_conf *conf = raft_get_conf(v->raft);

	for (const struct wire_incarnation *voter = m->voters; voter < m->voters + m->n_voters;
	     voter++)
		if (voter->id != v->id && raft_conf_is_voter(conf, voter->id) &&
		    incarnations_find(v->replica->incarnations, voter->id) == 0)
			sim_trace(v->sim, "node %u: hears of node %llu before meeting it",
			          v->at + 1, ull(voter->id));
	if (m->last.index == 0 && !raft_conf_is_member(conf, from) &&
	    raft_pos_is_older(raft_get_status(v->raft).last, m->your_held))
		sim_trace(v->sim, "node %u: an empty non-member reports its rollback", v->at + 1);
}

void watch_rollbacks_sent(const struct sim_node *v, raft_id to, const struct wire_message *m)
{
	struct sim *s = v->sim;

	if (m->type == FRAME_RAFT && m->raft->kind == RAFT_MSG_VOTE)
		check_vote(v, v);
	if (m->type == FRAME_RAFT && m->raft->kind == RAFT_MSG_VOTE_RESP && !m->raft->reject)
		check_vote(v, &s->nodes[to - 1]);
	if (m->type != FRAME_COMPARISON)
		return;
	check_shared_disks(v, m->comparison);
	check_confirmed_members(v, m->comparison);
	fork_memory_sent(v, to, m->comparison);
	check_alarms(v, m->comparison->differs_at != 0, m->comparison->is_rolled_back);
	if (s->rollbacks != NULL && s->rollbacks->leader != NULL && s->rollbacks->leader->id == to)
		s->rollbacks->nodes[v->at].challenge = m->comparison->challenge;
}

static void note_reported_log(const struct sim_node *leader, const struct sim_message *m)
{
	struct rollback_node *sender = &leader->sim->rollbacks->nodes[m->from - 1];

	if (!sender->is_unreached || m->connection < sender->first_connection)
		return;
	sender->reported_term = leader->seen.term;
	sender->reported_last = m->wire.comparison->last.index;
}

bool watch_rollbacks_is_loss_known(const struct sim_node *v, raft_term term, raft_index index)
{
	const struct rollback_node *n = has_gone_back(v) ? &v->sim->rollbacks->nodes[v->at] : NULL;

	return n != NULL && !v->lost && n->reported_term == term && n->reported_last < index;
}

/* Returns the furthest progress that a peer has reported for this node, or, with `with_missed`, has demanded of it. */
static struct node_progress find_report(const struct lineage_records *rs, bool with_missed)
{
	struct node_progress report = {0};

	for (const struct peer_record *p = rs->peers; p < rs->peers + rs->n_peers; p++) {
		if (p->ours.term > report.term)
			report.term = p->ours.term;
		if (raft_pos_is_older(report.held, p->ours.held))
			report.held = p->ours.held;
		if (with_missed && raft_pos_is_older(report.held, p->missed))
			report.held = p->missed;
	}
	return report;
}

/* Like find_report(), for the file `lineage`. Reading a copy of the file uses up no injected fault. */
static struct node_progress read_report(const struct sim_node *v, bool with_missed)
{
	const struct core *core = v->replica->core;
	struct lineage_records rs = {0};
	char path[CORE_DIR_MAX + 64];
	struct buf read = {0};
	struct memfs *copy;
	size_t size;
	void *bytes;

	(void)snprintf(path, sizeof(path), "%s/%s", core_dir(core), core_opts(core)->lineage_name);
	size = memfs_file_size(v->disk, path);
	if (size == 0)
		return (struct node_progress){0};
	bytes = mem_zalloc(size);
	memfs_peek(v->disk, path, 0, bytes, size);
	copy = memfs_new(0);
	rfs_check(memfs_ops(copy)->mkdir(memfs_ops(copy)->ctx, core_dir(core)) == 0);
	rfs_check(file_replace(memfs_ops(copy), core_dir(core), core_opts(core)->lineage_name,
	                       bytes, size, &(struct rfs_err){0}) == 0);
	if (lineage_format_read(memfs_ops(copy), path, &read, &rs) != 0)
		rs.n_peers = 0;
	buf_free(&read);
	memfs_free(copy);
	free(bytes);
	return find_report(&rs, with_missed);
}

bool watch_rollbacks_is_unsaved(const struct sim_node *v)
{
	struct node_progress known, saved;

	if (!v->up || !has_gone_back(v))
		return false;
	known = find_report(lineage_file_records(v->replica->lineage_file), true);
	saved = known.term + known.held.index != 0 ? read_report(v, true) : known;
	return saved.term < known.term || raft_pos_is_older(saved.held, known.held);
}

/* A node must not raise its term or append entries until its disk says that it was rolled back. */
static void check_evidence(const struct sim_node *v, struct rollback_node *n)
{
	const struct raft_status st = raft_get_status(v->raft);
	const bool has_appended =
	        st.last.index > n->evidence.held.index && st.last.index > st.base.index;

	if (!n->has_evidence || !comparison_is_rolled_back(v->replica->comparison) ||
	    (st.term <= n->evidence.term && !has_appended))
		return;
	n->has_evidence = false;
	if (read_report(v, false).term == 0)
		sim_fail(v->sim, "node %u catches up before it has saved that it was rolled back",
		         v->at + 1);
}

void watch_rollbacks_received(const struct sim_node *v, const struct sim_message *m)
{
	struct sim_rollbacks *all = v->sim->rollbacks;
	struct rollback_node *n;

	if (m->wire.type == FRAME_COMPARISON)
		trace_news(v, m->from, m->wire.comparison);
	if (all == NULL)
		return;
	n = &all->nodes[v->at];
	if (m->wire.type != FRAME_COMPARISON)
		return;
	fork_memory_received(v, m->from, m->wire.comparison);
	recoveries_watch_received(v, m->wire.comparison);
	if (all->leader == v && v->role == RAFT_LEADER)
		note_reported_log(v, m);
	if (!comparison_is_rolled_back(v->replica->comparison)) {
		const struct raft_status st = raft_get_status(v->raft);

		n->evidence = (struct node_progress){st.term, st.last};
		n->has_evidence = true;
	}
	n->heard |= 1u << (m->from - 1);
	if (all->leader != NULL && all->leader->id == m->from && n->challenge != 0 &&
	    n->challenge == m->wire.comparison->echo)
		n->is_unreached = false;
}

/* A node sends a new challenge on each connection. */
void watch_rollbacks_greeted(const struct sim_node *v, const struct sim_node *from)
{
	struct sim_rollbacks *all = v->sim->rollbacks;

	if (all != NULL && all->leader == from)
		all->nodes[v->at].challenge = 0;
}

void watch_rollbacks_turn(struct sim_node *v)
{
	struct rollback_node *n = has_gone_back(v) ? &v->sim->rollbacks->nodes[v->at] : NULL;

	fork_memory_turn(v);
	check_alarms(v, replica_is_diverged(v->replica), false);
	if (v->sim->rollbacks != NULL && v->sim->rollbacks->epoch_term != 0)
		recoveries_watch_turn(v);
	if (replica_is_diverged(v->replica) && raft_get_status(v->raft).role == RAFT_LEADER)
		sim_fail(v->sim, "node %u leads, although it is diverged", v->at + 1);
	if (n != NULL)
		check_evidence(v, n);
	if (n != NULL && n->forgotten != NULL && !n->is_unreached &&
	    watch_contains(v->seen.durable, n->forgotten))
		n->forgotten = NULL;
}

void watch_rollbacks_end(struct sim *s)
{
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		struct wire_status st = {0};

		if (!v->up)
			continue;
		replica_get_status(v->replica, &st);
		check_alarms(v, st.is_diverged, st.rollbacks > 0);
		for (size_t i = 0; i < st.n_members; i++)
			check_alarms(v, st.members[i].differs, false);
		s->totals.noticed += st.rollbacks;
	}
}

const char *watch_rollbacks_find_work(const struct sim_node *v)
{
	struct wire_status st = {0};

	if (v->sim->rollbacks == NULL)
		return NULL;
	replica_get_status(v->replica, &st);
	return st.is_diverged      ? "is still diverged"
	       : st.is_rolled_back ? "still takes itself for rolled back"
	                           : NULL;
}
