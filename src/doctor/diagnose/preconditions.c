/* Keeps doctor from advising a command that would fail now.
 *
 * The checks decide which steps repair a fault. This file then asks the commands' own refusal functions (refusals.h).
 * If one refuses, the advice ends before that command. It names what must be repaired first, and asks the user to run
 * doctor again. Each *branch*, the steps that share a condition, is judged separately. */
#include <errno.h>
#include <stdlib.h>
#include "../../base/log.h"
#include "../../client/health/tolerance.h"
#include "advice.h"

/* A follower can forward a request, but a node on this host needs its own connection to the leader. */
static int refusal_of_own_node(const struct survey *s, raft_id id, struct rfs_err *err)
{
	const raft_id leader = tolerance_of_survey(s).leader;

	if (survey_answer_of(s, leader) != NULL)
		return 0;
	return rfs_err_set(err, RFS_ENOQUORUM,
	                   "node %llu needs a direct connection to the leader, node %llu", ull(id),
	                   ull(leader));
}

/* A full voter can commit a change of the members only while its reserve lasts. If it ends in the middle of a rebuild, the
 * node has already given up its data. So advise freeing space first. */
static int refusal_of_full_voters(const struct survey *s, raft_id id, struct rfs_err *err)
{
	struct view v;
	node_set node;

	view_init(&v, s);
	node = view_find(&v, id) != NULL ? view_find(&v, id)->bit : 0;
	if (tolerance_survives(&v, node, NEED_WRITES))
		return 0;
	for (const struct view_node *n = v.nodes; n < v.nodes + v.n; n++)
		if (n->id != id && !n->member->learner && n->health == NODE_DISK_FULL)
			return rfs_err_set(err, -ENOSPC,
			                   "the majority needs node %llu, whose disk is full",
			                   ull(n->id));
	return 0;
}

/* The steps that need a leader which this host reaches. A takeover or recovery needs the opposite, which
 * diagnose_lost_majority() checks. A host that must join or rejoin cannot query the cluster. */
static const struct precondition {
	enum step_kind kind;
	const char *action;
	refusal_fn *refusal; /* for the node of the step; NULL: the leader is enough */
} preconditions[] = {
        {STEP_REBUILD, "rebuild the node", refusal_of_rebuild},
        {STEP_REBUILD, "rebuild the node", refusal_of_own_node},
        {STEP_REBUILD, "rebuild the node", refusal_of_full_voters},
        {STEP_REBUILD_THERE, "rebuild the node", refusal_of_rebuild},
        {STEP_REBUILD_THERE, "rebuild the node", refusal_of_full_voters},
        {STEP_ADD_OR_STOP_NODE, "add the node", refusal_of_own_node},
        {STEP_ADD_OR_STOP_NODE, "add the node", refusal_of_full_voters},
        {STEP_REMOVE_MEMBER, "remove the node", refusal_of_removal},
        {STEP_JOIN_NEW_HOST, "replace the host", refusal_of_removal},
        {STEP_MERGE, "merge the changes", NULL},
        {STEP_CLOSE_SPLIT, "close the split", NULL},
};

/* Whether this host cannot judge `step`, because it runs on any host whose node works. That host may reach nodes that
 * this one does not. */
static bool runs_on_working_host(const struct step *step)
{
	return step->on.name != NULL && step->on.node == 0 && step->kind != STEP_JOIN_NEW_HOST;
}

/* Returns the precondition of `step` if it does not hold, and otherwise NULL. */
static const struct precondition *find_unmet(const struct survey *s, const struct step *step,
                                             struct rfs_err *why)
{
	const raft_id id = step->node != 0 ? step->node : step->on.node;

	for (size_t i = 0; i < sizeof(preconditions) / sizeof(preconditions[0]); i++) {
		const struct precondition *p = &preconditions[i];

		if (p->kind != step->kind || runs_on_working_host(step))
			continue;
		if (refusal_of_request(s, id, why) != 0 ||
		    (p->refusal != NULL && id != 0 && p->refusal(s, id, why) != 0))
			return p;
	}
	return NULL;
}

/* Whether `step` is useless or harmful without the command that follows it. */
static bool only_prepares(const struct step *step)
{
	return step->kind == STEP_STOP_NODE || step->kind == STEP_STOP_EXCLUDED ||
	       step->kind == STEP_GET_TOKEN;
}

/* Whether the latest finding already has such a step for the host of `n`, in this branch or without a condition. */
static bool is_advised(const struct report *r, enum step_kind kind, const struct survey_node *n)
{
	const struct finding *f = &r->findings[r->latest];

	for (const struct advice *a = f->steps; a < f->steps + f->n_steps; a++)
		if (a->step.kind == kind && a->step.on.node == n->at.id &&
		    (a->only_if.kind == IF_NONE || a->only_if.kind == r->only_if.kind))
			return true;
	return false;
}

/* Advise opening the way to each node that runs but does not respond. Unless that is the whole cause, also advise
 * running doctor on the other hosts, where it sees why their nodes do not work. */
static void advise_repairing_cluster(struct diagnosis *d)
{
	const bool only_lacks_route =
	        d->has_quorum && !tolerance_of_survey(d->survey).reaches_leader;

	for (size_t i = 0; i < d->n_sorted; i++) {
		const struct survey_node *n = d->sorted[i];
		const bool is_blocked = !n->reachable && view_node_runs(d->survey, n->at.id);

		if (facts_own_node(d->facts, n->at.id) != NULL)
			continue;
		if (is_blocked && !is_advised(d->report, STEP_OPEN_PORT, n))
			advise_opening_port(d, n);
		if (!only_lacks_route && !is_advised(d->report, STEP_DOCTOR_THERE, n))
			advise_doctor_on(d, n);
	}
}

static void revise_branch(struct diagnosis *d, const struct advice *steps, size_t n)
{
	const struct precondition *unmet = NULL;
	struct rfs_err why = {0};
	size_t possible = 0;

	while (possible < n && (unmet = find_unmet(d->survey, &steps[possible].step, &why)) == NULL)
		possible++;
	report_only_if(d->report, steps[0].only_if);
	for (size_t i = 0; i < possible; i++)
		if (unmet == NULL || !only_prepares(&steps[i].step))
			report_keep_step(d->report, &steps[i]);
	if (unmet == NULL)
		return;
	advise_repairing_cluster(d);
	ADVISE(d, STEP_DOCTOR_AGAIN);
	report_remark(d->report, "shows how to %s, once that is possible", unmet->action);
	report_remark(d->report, "it is not possible now, because %s", why.msg);
}

void diagnose_preconditions(struct diagnosis *d)
{
	for (size_t i = 0; i < d->report->n_findings; i++) {
		size_t n, begin = 0;
		struct advice *steps = report_take_steps(d->report, i, &n);

		for (size_t end = 1; end <= n; end++) {
			if (end < n && !steps[end].begins_branch)
				continue;
			revise_branch(d, &steps[begin], end - begin);
			begin = end;
		}
		free(steps);
	}
}
