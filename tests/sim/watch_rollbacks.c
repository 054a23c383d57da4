/* Checks that nodes do not vote after they were rolled back to an old disk image, or have diverged. Also checks that no
 * node reports either without a cause. */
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

void watch_rollbacks_sent(const struct sim_node *v, raft_id to, const struct wire_message *m)
{
	struct sim *s = v->sim;

	if (m->type == FRAME_RAFT && m->raft->kind == RAFT_MSG_VOTE)
		check_vote(v, v);
	if (m->type == FRAME_RAFT && m->raft->kind == RAFT_MSG_VOTE_RESP && !m->raft->reject)
		check_vote(v, &s->nodes[to - 1]);
	if (m->type != FRAME_COMPARISON)
		return;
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

void watch_rollbacks_received(const struct sim_node *v, const struct sim_message *m)
{
	struct sim_rollbacks *all = v->sim->rollbacks;
	struct rollback_node *n;

	if (all == NULL)
		return;
	n = &all->nodes[v->at];
	if (m->wire.type != FRAME_COMPARISON)
		return;
	fork_memory_received(v, m->from, m->wire.comparison);
	recoveries_watch_received(v, m->wire.comparison);
	if (all->leader == v && v->role == RAFT_LEADER)
		note_reported_log(v, m);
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
