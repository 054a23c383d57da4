/* A takeover or recovery can split a cluster into two sides. One side wins and continues the cluster, and the nodes of
 * the losing side stop serving. This file reports such a stopped node, and advises the user to join it to the winning
 * side. As an alternative, the advice shows how to continue the cluster on the losing side. */
#include <string.h>
#include "../../base/log.h"
#include "../../client/health/splits.h"
#include "advice.h"

static bool is_witness(const struct diagnosis *d, const struct node_facts *node)
{
	return node->at.is_witness || d->facts->host.is_witness;
}

static void report_cause(struct diagnosis *d, const struct node_facts *node)
{
	const struct fence_facts *f = &node->fence;
	SCOPED(buf_free) struct buf text = {0};

	buf_printf(&text, "node %llu no longer serves requests, because ", ull(node->at.id));
	if (f->has_yielded)
		buf_printf(&text, "a takeover or recovery split the cluster, and an administrator "
		                  "kept the other side by running 'raftctl rejoin'");
	else if (f->founder == 0)
		buf_printf(&text, "a takeover or recovery excluded it");
	else if (f->is_takeover)
		buf_printf(&text, "standby node %llu took over", ull(f->founder));
	else
		buf_printf(&text,
		           "'raftctl recover' excluded it, and the cluster continues on node %llu",
		           ull(f->founder));
	if (f->changes.node != 0 && f->changes.count == 0)
		buf_printf(&text, ". The winning side of the split may be missing some of this "
		                  "node's changes");
	else if (f->changes.node != 0)
		buf_printf(&text,
		           ". The winning side of the split is missing %s%llu of this node's "
		           "changes, which were made after log entry %llu",
		           f->changes.is_partial ? "at least " : "", ull(f->changes.count),
		           ull(f->changes.common));
	else if (f->is_filed)
		buf_printf(&text,
		           ". The winning side of the split has all of this node's file changes");
	if (f->founder_was_at[0] != '\0' && !f->has_yielded)
		buf_printf(
		        &text,
		        ". But node %llu has another address there, so that may be a clone. If it "
		        "is, skip the steps below, and start the original at %s. This node then "
		        "serves again",
		        ull(f->founder), f->founder_was_at);
	report_add(d->report, FINDING_PROBLEM, "%s", (const char *)text.data);
}

/* Suggest a `raftctl merge` command that applies the changes that the winning side of a split is missing. The user
 * needs this suggestion only if release 1.1.0 made the takeover, so that nothing records unmerged changes.
 * Otherwise a later run of doctor finds the recorded changes and prints the command. */
static void advise_merging_by_hand(struct diagnosis *d, const struct split_changes *c)
{
	ADVISE(d, STEP_MERGE, .after = c->common);
	report_remark(d->report,
	              "BACKUP is the file %s in the old data directory, which the "
	              "rebuild renames and keeps",
	              split_backup_name(c->newest).text);
}

/* This host's node is on the losing side of a split, and can be rebuilt only while the winning side works. So if no
 * quorum responds, advise running doctor on each node of the winning side that does not respond. The advice covers only
 * the nodes that doctor otherwise does not show (n->hidden), for example because this host's member list lacks them. */
static void advise_starting_winners(struct diagnosis *d, const struct fence_facts *f)
{
	const struct survey *s = d->survey;

	if (s == NULL || d->has_quorum)
		return;
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		for (size_t i = 0; i < f->n_winners; i++)
			if (n->hidden && n->at.id == f->winners[i].id &&
			    survey_answer_of(s, n->at.id) == NULL)
				advise_doctor_on(d, n);
}

static const struct survey_node *find_running(const struct survey *s, raft_id id)
{
	for (size_t i = 0; s != NULL && i < s->n; i++)
		if (s->nodes[i].at.id == id && survey_sign_of(&s->nodes[i]) <= SIGN_REJECTS)
			return &s->nodes[i];
	return NULL;
}

/* Whether the side that this host rejoins may list a node with its id. That is so if the winning side does. If that
 * side was asked and does not run, a third side may be the one that works, and may still have this node as a member. */
static bool may_be_listed(const struct diagnosis *d, const struct node_facts *node)
{
	const struct fence_facts *f = &node->fence;
	const struct survey *s = d->survey;
	bool was_asked = false, does_run = false;

	for (size_t i = 0; i < f->n_winners; i++) {
		if (f->winners[i].id == node->at.id)
			return true;
		for (size_t k = 0; s != NULL && k < s->n; k++)
			was_asked |= s->nodes[k].at.id == f->winners[i].id;
		does_run |= find_running(s, f->winners[i].id) != NULL;
	}
	return was_asked && !does_run;
}

static void advise_following(struct diagnosis *d, const struct node_facts *node)
{
	const struct fence_facts *f = &node->fence;
	const bool has_host = d->facts->has_record;

	if (has_host && !f->is_member) {
		if (may_be_listed(d, node))
			advise_freeing_id(d);
		advise_rejoining(d);
		return;
	}
	if (has_host && f->has_record && !is_witness(d, node))
		ADVISE(d, STEP_REJOIN_IF_WINNER_REPLACED, .node = f->founder,
		       .role = advice_role_to_rejoin(d->facts));
	if (!f->is_filed && !is_witness(d, node)) {
		if (!node->lock.is_held)
			advise_node_resume(d, node);
		ADVISE(d, STEP_REACH_WINNERS);
		if (!facts_is_managed(d->facts))
			ADVISE(d, STEP_UPDATE_ADDRESSES);
		advise_doctor(d, "run this again once the winning side has recorded the unmerged "
		                 "changes of this node");
		return;
	}
	if (!has_host)
		advise_starting_winners(d, f);
	advise_rebuild(d, node);
	if (f->changes.node != 0 && f->has_record)
		advise_doctor(
		        d, "prints the command that merges the missing changes into the cluster");
	else if (f->changes.node != 0)
		advise_merging_by_hand(d, &f->changes);
}

/* Advise running doctor on each *companion* that rejects this host's certificate. A companion is a node that was on the
 * same side of the split as this host. The user may have to continue the repair on the companion's host, for either of
 * two reasons:
 *   - `raftctl recover` may already have run on the companion.
 *   - `raftctl recover` refuses to run on this host if most voters reject this host's certificate. */
static void refer_to_companions(struct diagnosis *d, const struct fence_facts *f)
{
	for (size_t i = 0; i < f->n_companions; i++) {
		const struct survey_node *n = find_running(d->survey, f->companions[i]);

		if (n == NULL || survey_sign_of(n) != SIGN_REJECTS)
			continue;
		ADVISE(d, STEP_DOCTOR_THERE, .on = step_host_of(&n->at));
		report_remark(d->report,
		              "continue there if 'raftctl recover' refuses to run on this host");
	}
}

static void advise_continuing(struct diagnosis *d, const struct node_facts *node)
{
	struct node_ids kept = {0};

	for (size_t i = 0; i < node->fence.n_companions; i++)
		if (find_running(d->survey, node->fence.companions[i]) != NULL)
			node_ids_add(&kept, node->fence.companions[i]);
	ONLY_IF(d->report, IF_KEEPING_LOSING_SIDE);
	refer_to_companions(d, &node->fence);
	advise_recover(d, node, &kept);
	advise_doctor(d, "shows what is left to merge");
}

/* Whether the cluster's member list is known, and does not contain node `id`. Doctor needs this check because a node on
 * the losing side of a split does not always know that it is no longer a member. */
static bool is_unlisted(const struct survey *s, raft_id id)
{
	return s != NULL && view_members(s) != NULL &&
	       survey_member_of(view_members(s), id) == NULL;
}

static bool report_own_node(struct diagnosis *d, const struct node_facts *node)
{
	const struct fence_facts *f = &node->fence;
	const struct survey_node *answer = facts_answer_of(d->facts, node->at.id);

	if (!f->has_stopped || (answer != NULL && !answer->status.split.has_stopped))
		return false;
	if (f->save_error[0] != '\0' && node->lock.is_held) {
		report_add(
		        d->report, FINDING_PROBLEM,
		        "node %llu stopped serving after a takeover or recovery split the cluster. "
		        "Some changes exist only on this node, and it cannot back them up: %s",
		        ull(node->at.id), f->save_error);
		ADVISE(d, STEP_FREE_SPACE_FOR_BACKUP, .node = node->at.id);
		return true;
	}
	if (f->will_follow && (d->has_quorum || !is_unlisted(d->survey, node->at.id)))
		return false;
	report_cause(d, node);
	advise_following(d, node);
	if (!is_witness(d, node))
		advise_continuing(d, node);
	return true;
}

bool diagnose_fence(struct diagnosis *d)
{
	const struct survey_node *stopped =
	        d->survey != NULL ? splits_find_stopped(d->survey) : NULL;

	for (size_t i = 0; i < d->facts->n_nodes; i++)
		if (report_own_node(d, &d->facts->nodes[i]))
			return true;
	if (stopped == NULL || d->has_quorum || d->facts->n_nodes > 0 ||
	    strcmp(stopped->status.role, "removed") != 0)
		return false;
	report_add(d->report, FINDING_PROBLEM,
	           "node %llu stopped serving after a takeover or recovery split the cluster, and "
	           "this host gets no response from the nodes that took over (the winning side)",
	           ull(stopped->at.id));
	advise_doctor_on(d, stopped);
	if (d->facts->has_record) {
		ONLY_IF(d->report, IF_WINNERS_WORK);
		advise_rejoining(d);
	}
	return true;
}
