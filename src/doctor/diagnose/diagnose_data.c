/* Decides what may be advised when data is damaged or lost: a rebuild, a recovery, or a restore. */
#include <string.h>
#include "../../base/log.h"
#include "../../client/health/tolerance.h"
#include "../../client/health/standbys.h"
#include "../../status/facts.h"
#include "../../status/history_loss.h"
#include "advice.h"

/* A summary of the status responses of the voters on other hosts. */
struct other_voters {
	/* The number of these voters, and how many of them could vote in an election now. */
	unsigned all, voting;
	/* Set if some voter is running, but this host cannot get its status. That voter may have the newest data, or
	 * may even be following a leader. */
	bool is_any_hidden;
	/* The voter with the newest log among those on which `raftctl recover` could be run. NULL if there is none. */
	const struct survey_node *newest;
	/* `running` has the running voters that have data. `kept` has those that should stay voters after `raftctl
	 * recover`, and the standbys.
	 *
	 * `kept` omits a node that was rolled back to an old disk image. Such a node does not vote until it has heard
	 * from all voters, so it would wait for ever for the lost ones. */
	struct node_ids running, kept;
};

/* Compare two logs as an election does: by the term of the last entry, then by its index. */
static bool is_newer(const struct wire_status *a, const struct wire_status *b)
{
	if (a->last_term != b->last_term)
		return a->last_term > b->last_term;
	return a->last != b->last ? a->last > b->last : a->node_id < b->node_id;
}

/* Whether node `id` is a voter. If no node has reported the membership, every node in the cluster file is treated as a
 * voter. */
static bool is_voter(const struct survey *s, raft_id id)
{
	const struct wire_status *members = survey_membership(s);
	const struct wire_member *m = survey_member_of(members, id);

	return members == NULL || (m != NULL && !m->learner);
}

static bool can_be_recovered(const struct survey_node *n)
{
	return n->status.last != 0 && !n->status.is_witness && !n->status.is_damaged;
}

static struct other_voters find_other_voters(const struct survey *s, raft_id own)
{
	struct other_voters v = {0};

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (!n->hidden && n->at.id != own && standbys_include(s, n->at.id))
			node_ids_add(&v.kept, n->at.id);
		if (n->hidden || (own != 0 && n->at.id == own) || !is_voter(s, n->at.id))
			continue;
		v.all++;
		v.is_any_hidden |= survey_sign_of(n) == SIGN_REJECTS ||
		                   survey_sign_of(n) == SIGN_STALLS ||
		                   (!n->reachable && view_node_runs(s, n->at.id));
		if (!n->reachable || n->status.last == 0 || n->status.is_diverged)
			continue;
		v.voting += !n->status.is_rolled_back && strcmp(n->status.role, "removed") != 0;
		if (!n->status.is_witness)
			node_ids_add(&v.running, n->at.id);
		if (!n->status.is_witness && !n->status.is_rolled_back)
			node_ids_add(&v.kept, n->at.id);
		if (can_be_recovered(n) &&
		    (v.newest == NULL || is_newer(&n->status, &v.newest->status)))
			v.newest = n;
	}
	return v;
}

/* ---- a node of this host ---- */

bool diagnose_can_rebuild(const struct diagnosis *d, const struct node_facts *node)
{
	const raft_id leader = tolerance_of_survey(d->survey).leader;

	return survey_answer_of(d->survey, leader) != NULL && leader != node->at.id &&
	       refusal_of_rebuild(d->survey, node->at.id, &(struct rfs_err){0}) == 0;
}

/* Add the advice for a node with damaged or lost data if the other nodes have no majority. It never includes a rebuild,
 * because this node's data may be the only copy of some changes. */
static void advise_without_majority(struct diagnosis *d, const struct node_facts *node)
{
	const struct survey *s = d->survey;
	const struct other_voters others = find_other_voters(s, node->at.id);

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (!n->hidden && n->at.id != node->at.id)
			advise_doctor_on(d, n);
	report_explained(d->report, STEP_EXAMINE,
	                 SHELL_LINE("ls", "-l", shell_path(node->data_dir).text),
	                 "if the disk for this directory is not mounted, mount it");
	advise_if_any_running(d);
	if (others.newest != NULL || others.is_any_hidden)
		return;
	ONLY_IF(d->report, IF_ALL_DATA_IS_LOST);
	advise_restore(d);
}

static void advise_new_data(struct diagnosis *d, const struct node_facts *node, bool is_proven)
{
	if (!diagnose_can_rebuild(d, node)) {
		advise_without_majority(d, node);
	} else if (is_proven) {
		advise_rebuild(d, node);
	} else {
		report_task(d->report, STEP_EXAMINE, "read the log of the leader");
		ONLY_IF(d->report, IF_LEADER_LOGS_LOSS, .node = node->at.id);
		advise_rebuild(d, node);
		ONLY_IF(d->report, IF_LEADER_LOGS_NO_LOSS);
		advise_doctor_elsewhere(d);
	}
	d->explains_no_quorum = true;
}

/* Whether node `id` has lost its data: it is a voter, but its log is empty. That is proof enough if `raftctl init` has
 * set up the cluster, because a node then receives data before it becomes a voter. If the cluster is set up by hand,
 * all voters begin with an empty log. In that case, an empty log counts as a loss only if the cluster has a quorum. */
static bool has_lost_data(const struct facts *f, raft_id id)
{
	const struct survey_node *n = facts_answer_of(f, id);

	return n != NULL && n->status.last == 0 && is_voter(f->survey, id) &&
	       (f->has_record || tolerance_of_survey(f->survey).has_quorum);
}

/* Whether the node keeps exiting because its data is corrupt. An old failure does not count if the node has been
 * restarted and has kept running, because the data may have been repaired. */
static bool has_damaged_data(const struct facts *f, const struct node_facts *node)
{
	if (node->lock.failure.code != RFS_ECORRUPT)
		return false;
	if (facts_answer_of(f, node->at.id) != NULL)
		return node->starts >= FACTS_LOOP_STARTS;
	return !node->lock.is_held || node->starts > 0;
}

static void advise_moving_store(struct diagnosis *d, const struct node_facts *node)
{
	const struct shell_arg store = shell_format("%s/store", shell_path(node->data_dir).text);
	struct shell_line command = SHELL_LINE("mv", store.text, store.text);

	SHELL_ADD_SYNTAX(&command, ".damaged-$(date -u +%Y%m%dT%H%M%SZ)");
	report_explained(d->report, STEP_FIX, command,
	                 "moves the store aside, so that the node builds a new one from its log");
}

/* Advise restarting a node whose store (its database) is damaged, but whose log is intact. That helps if the node can
 * get a new store from the other nodes, or build one from its log. Returns whether advice was added. */
static bool advise_new_store(struct diagnosis *d, const struct node_facts *node)
{
	const enum repair_failure why = node->lock.failure.repair_failure;
	const bool has_source = diagnose_can_rebuild(d, node);

	if (why == REPAIR_NOT_THE_CAUSE || (!has_source && why == REPAIR_NEEDS_COPY))
		return false;
	if (!has_source)
		advise_moving_store(d, node);
	advise_node_start(d, node);
	advise_doctor(d, "run this again once the node is running");
	d->explains_no_quorum = true;
	return true;
}

/* Whether `n` is a permanent learner that has lost its data. An empty log is not proof, because a new learner has one
 * too. So also require that the leader has an earlier acknowledgement from `n`, or that one of the two refuses the
 * other. */
static bool has_learner_lost_data(const struct survey *s, const struct survey_node *n)
{
	const struct wire_status *st = view_members(s);
	const struct wire_member *m = survey_member_of(st, n->at.id), *back;

	if (!n->reachable || n->status.last != 0 || m == NULL || !m->learner || m->promote ||
	    view_health_of(s, m->id) != NODE_CUT_OFF)
		return false;
	back = survey_member_of(&n->status, st->node_id);
	return m->match > 0 || m->is_refused || (back != NULL && back->is_refused);
}

bool diagnose_empty_learner(struct diagnosis *d, const struct survey_node *n)
{
	const struct node_facts *own = facts_own_node(d->facts, n->at.id);

	if (!d->has_quorum || !has_learner_lost_data(d->survey, n))
		return false;
	report_add(d->report, FINDING_PROBLEM,
	           "node %llu is a learner, but has no data, and receives none", ull(n->at.id));
	if (own != NULL)
		advise_rebuild(d, own);
	else if (facts_is_managed(d->facts))
		advise_doctor_on(d, n);
	else
		ADVISE(d, STEP_REBUILD_THERE, .on = step_host_of(&n->at));
	return true;
}

bool diagnose_node_data(struct diagnosis *d, const struct node_facts *node)
{
	const struct facts *f = d->facts;
	bool is_damaged = has_damaged_data(f, node);

	if (f->survey == NULL || !(is_damaged || has_lost_data(f, node->at.id)))
		return false;
	if (is_damaged)
		report_add(d->report, FINDING_PROBLEM, "the data of node %llu is damaged: %s",
		           ull(node->at.id), node->lock.failure.msg);
	else
		report_add(d->report, FINDING_PROBLEM, "node %llu is a voter, but has no data",
		           ull(node->at.id));
	if (!is_damaged || !advise_new_store(d, node))
		advise_new_data(d, node, is_damaged || f->has_record);
	return true;
}

/* ---- damage that running nodes have found in their stores ---- */

/* Whether this host runs a node that becomes a voter if `standby` takes over. A takeover locks out all other nodes, so
 * on their hosts the command could not show its result. */
static bool is_at_site_of(const struct diagnosis *d, const struct survey_node *standby)
{
	const struct wire_status *st = &standby->status;

	for (size_t i = 0; i < d->facts->n_nodes; i++)
		if (standbys_may_take_over(st, survey_member_of(st, d->facts->nodes[i].at.id)))
			return true;
	return false;
}

static void refer_to_standby(struct diagnosis *d, const struct survey_node *standby)
{
	advise_doctor_on(d, standby);
	report_remark(d->report, "shows how this standby can take over");
}

/* Whether the damaged node `n` is a voter, and no voter that could send it an intact store is known to run. */
static bool is_last_server(const struct survey *s, const struct survey_node *n)
{
	const struct other_voters others = find_other_voters(s, n->at.id);

	return is_voter(s, n->at.id) && others.newest == NULL && !others.is_any_hidden;
}

/* Report a damaged node that only a voter which does not run could repair. Together with a witness, the node can still
 * win elections. A takeover refuses to run beside a leader, so the node must be stopped first. */
static void report_damaged_last_server(struct diagnosis *d, const struct survey_node *n,
                                       const struct survey_node *standby)
{
	report_add(d->report, FINDING_PROBLEM,
	           "the store of node %llu is damaged, and no other voter with intact data "
	           "responds: %s",
	           ull(n->at.id), n->status.damage);
	for (size_t i = 0; i < d->n_sorted; i++)
		if (d->sorted[i] != n && is_voter(d->survey, d->sorted[i]->at.id) &&
		    !d->sorted[i]->status.is_witness)
			advise_doctor_on(d, d->sorted[i]);
	advise_doctor(d, "run this again once another voter has its data");
	advise_if_any_running(d);
	ONLY_IF(d->report, IF_OTHER_SERVERS_ARE_LOST, .node = n->at.id);
	if (is_at_site_of(d, standby)) {
		ADVISE(d, STEP_STOP_THERE, .on = step_host_of(&n->at));
		ADVISE(d, STEP_TAKE_OVER);
	} else {
		refer_to_standby(d, standby);
	}
	d->explains_no_quorum = true;
}

/* Report a node whose store is damaged. The node replaces the store automatically, with a copy from the leader. If no
 * copy is available yet, this is only a warning, because the user must first solve the problem that prevents the
 * copy. */
static void report_damaged_store(struct diagnosis *d, const struct survey_node *n)
{
	const struct survey_node *leader = survey_answer_of(d->survey, n->status.leader_id);
	const struct tolerance t = tolerance_of_survey(d->survey);
	const bool has_source = leader != NULL && !leader->status.is_damaged &&
	                        t.connected == t.voters &&
	                        view_health_of(d->survey, n->at.id) != NODE_CUT_OFF;

	report_add(d->report, has_source ? FINDING_PROBLEM : FINDING_WARNING,
	           "the store of node %llu is damaged: %s", ull(n->at.id), n->status.damage);
	if (has_source && strverscmp(leader->status.version, "0.3") < 0)
		report_task(d->report, STEP_FIX,
		            "upgrade node %llu: its release cannot send a copy of the store",
		            ull(leader->at.id));
	else if (has_source)
		advise_doctor(d, "run this again once the node has received an intact copy");
	else
		advise_doctor(d, "run this again once the node has received an intact copy. First "
		                 "solve the other problems");
}

static void report_replaced_store(struct diagnosis *d, const struct survey_node *n)
{
	const struct wire_status *st = &n->status;

	report_add(d->report, FINDING_WARNING, "node %llu has replaced its damaged store%s%s",
	           ull(n->at.id), st->damage[0] != '\0' ? ": " : "", st->damage);
	if (facts_own_node(d->facts, n->at.id) == NULL) {
		advise_doctor_on(d, n);
		return;
	}
	ADVISE(d, STEP_CHECK_DISK);
	report_explained(d->report, STEP_FIX,
	                 SHELL_LINE("rm", "-r", shell_path(st->set_aside).text),
	                 "deletes the damaged store");
}

/* Warn if the history of old file versions is full, or has lost recent versions. */
static void check_history(struct diagnosis *d)
{
	const struct wire_status *st = survey_newest_status(d->survey);

	if (st != NULL && st->history.is_full) {
		report_add(d->report, FINDING_WARNING,
		           "the history is full, so new versions are not being kept");
		report_explained(d->report, STEP_FIX, SHELL_LITERAL("raftctl history"),
		                 "then delete snapshots, or raise --bytes");
	}
	if (st != NULL && st->history.lost_ns != 0) {
		const struct history_loss loss = history_loss_of(&st->history);

		report_add(d->report, FINDING_WARNING, "%s", loss.what);
		report_explained(d->report, STEP_EXAMINE, SHELL_LITERAL("raftctl log --since 1d"),
		                 "shows the affected files. If you need the lost versions, get "
		                 "them from a backup");
		report_explained(
		        d->report, STEP_FIX,
		        report_on_cluster(d->report, shell_line_of_syntax(loss.command)),
		        "helps to prevent this in the future, but the history never gets more "
		        "than 1/16 of the disk");
	}
}

void diagnose_stores(struct diagnosis *d)
{
	const struct survey_node *standby =
	        standbys_plan_takeover(d->survey, &(struct wire_admin){0}, &(struct rfs_err){0});
	bool is_intact = true, is_checked = false;

	for (size_t i = 0; i < d->n_sorted; i++) {
		const struct wire_status *st = &d->sorted[i]->status;

		if (st->is_damaged && standby != NULL && is_last_server(d->survey, d->sorted[i]))
			report_damaged_last_server(d, d->sorted[i], standby);
		else if (st->is_damaged)
			report_damaged_store(d, d->sorted[i]);
		else if (status_keeps_damaged_store(st))
			report_replaced_store(d, d->sorted[i]);
		is_intact &= !st->is_damaged && !status_keeps_damaged_store(st);
		is_checked |= st->checked_s != 0;
	}
	if (is_intact && !d->facts->host.is_witness)
		report_add(d->report, is_checked ? FINDING_OK : FINDING_SKIPPED, "%s",
		           is_checked ? "no responding node has found damage in its store"
		                      : "no responding node has checked its store yet");
	check_history(d);
}

/* ---- a lost majority ---- */

/* Count the voters that will not vote for `candidate`, because their log is newer. `candidate` has the newest log among
 * the nodes that can lead, so these voters are witnesses, or nodes with a damaged store. */
static unsigned count_voters_ahead(const struct survey *s, const struct wire_status *candidate)
{
	unsigned count = 0;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct wire_status *st = &n->status;

		count += !n->hidden && n->reachable && is_voter(s, n->at.id) && st->last != 0 &&
		         !st->is_diverged && !st->is_rolled_back && is_newer(st, candidate) &&
		         (st->last != candidate->last || st->last_term != candidate->last_term);
	}
	return count;
}

/* Whether a membership change is in progress, and the nodes that have reported do not form a majority. A joint
 * configuration needs a majority of both the old and the new voters. */
static bool lacks_joint_majority(const struct survey *s)
{
	struct view v;

	view_init(&v, s);
	return v.old_voters != v.new_voters && !view_is_majority(&v, v.reported);
}

/* Whether the voters that respond would be unable to elect a leader even if all connections between them worked. */
static bool is_election_impossible(const struct survey *s, const struct other_voters *all)
{
	return 2 * (all->voting - count_voters_ahead(s, &all->newest->status)) <= all->all ||
	       all->newest->status.is_rolled_back ||
	       view_awaits_recovered_node(&all->newest->status.reports[0]);
}

/* Returns the standby that `raftctl takeover` would choose. Returns NULL if no takeover is possible, or if the log of
 * `voter` is at least as new as the standby's. `voter` may be NULL. */
static const struct survey_node *find_standby_ahead(const struct survey *s,
                                                    const struct survey_node *voter)
{
	struct rfs_err why = {0};
	const struct survey_node *n = standbys_plan_takeover(s, &(struct wire_admin){0}, &why);

	if (n == NULL || refusal_of_recovery(s, n->at.id, &why) != 0)
		return NULL;
	if (n == voter) /* an unfinished switchover has made this standby a voter */
		return n;
	return voter == NULL || survey_has_newer_log(n, (struct raft_pos){voter->status.last,
	                                                                  voter->status.last_term})
	               ? n
	               : NULL;
}

static const struct survey_node *find_newest_member(const struct survey *s,
                                                    const struct survey_node *newest)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && can_be_recovered(n) &&
		    survey_member_of(view_members(s), n->at.id) != NULL &&
		    is_newer(&n->status, &newest->status))
			newest = n;
	return newest;
}

/* Find the node to recover if the standby that took over was lost before the other standbys became voters. Returns the
 * member with the newest log, or NULL if the cluster is not in that state. */
static const struct survey_node *find_heir(const struct survey *s)
{
	const struct wire_status *st = view_members(s);
	const struct wire_member *m = st != NULL ? survey_member_of(st, st->node_id) : NULL;

	if (m == NULL || !m->promote || !st->split.has_record ||
	    !can_be_recovered(survey_answer_of(s, m->id)))
		return NULL;
	return find_newest_member(s, survey_answer_of(s, m->id));
}

/* Advise `raftctl recover` on `survivor` with the steps before and after it, or refer the user to its host. */
static void advise_recovering(struct diagnosis *d, const struct survey_node *survivor)
{
	const struct node_facts *own = facts_own_node(d->facts, survivor->at.id);
	const struct other_voters others = find_other_voters(d->survey, survivor->at.id);

	if (own == NULL) {
		advise_doctor_on(d, survivor);
		return;
	}
	if (others.running.n > 0)
		ADVISE(d, STEP_PAUSE_NODES, .nodes = others.running);
	advise_recover(d, own, &others.kept);
	advise_adding_hosts(d);
}

void diagnose_lost_majority(struct diagnosis *d)
{
	struct other_voters all = find_other_voters(d->survey, 0);
	const struct survey_node *standby = find_standby_ahead(d->survey, all.newest);

	if (all.newest == NULL && standby == NULL)
		all.newest = find_heir(d->survey);
	if ((all.newest == NULL && standby == NULL) || all.is_any_hidden ||
	    (all.newest != NULL && !is_election_impossible(d->survey, &all) &&
	     !lacks_joint_majority(d->survey)) ||
	    refusals_find_leader_contact(d->survey, &(struct wire_health){0}))
		return;
	ONLY_IF(d->report, standbys_are_switching(view_members(d->survey))
	                           ? IF_SWITCHOVER_IS_ABANDONED
	                           : IF_MAJORITY_IS_LOST);
	/* A stopped node refuses a takeover. */
	if (standby != NULL && standby->status.split.has_stopped) {
		all.newest = find_newest_member(d->survey, standby);
	} else if (standby != NULL) {
		if (is_at_site_of(d, standby))
			ADVISE(d, STEP_TAKE_OVER);
		else
			refer_to_standby(d, standby);
		return;
	}
	advise_recovering(d, all.newest);
}

/* ---- a learner that blocks the elections ---- */

/* Returns the learner with the newest log if that log is newer than the log of `voter`. Otherwise returns NULL. */
static const struct survey_node *find_learner_ahead(const struct survey *s,
                                                    const struct survey_node *voter)
{
	const struct survey_node *newest = voter;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct wire_status *st = &n->status;

		if (!n->hidden && n->reachable && !is_voter(s, n->at.id) && !st->is_diverged &&
		    st->last != 0 && is_newer(st, &newest->status) &&
		    (st->last != voter->status.last || st->last_term != voter->status.last_term))
			newest = n;
	}
	return newest != voter ? newest : NULL;
}

void diagnose_learner_ahead(struct diagnosis *d)
{
	const struct other_voters all = find_other_voters(d->survey, 0);
	const struct survey_node *learner, *survivor;

	if (all.newest == NULL || !is_election_impossible(d->survey, &all) ||
	    refusals_find_leader_contact(d->survey, &(struct wire_health){0}))
		return;
	learner = find_learner_ahead(d->survey, all.newest);
	if (learner == NULL)
		return;
	survivor = can_be_recovered(learner) ? learner : all.newest;
	report_add(d->report, FINDING_PROBLEM,
	           "no majority: node %llu has changes that no voter has, but it is a learner and "
	           "cannot lead. Voters that were rolled back do not elect a node that may be "
	           "missing acknowledged changes. Recovering node %llu %s these changes",
	           ull(learner->at.id), ull(survivor->at.id),
	           survivor == learner ? "keeps" : "discards");
	report_about(d->report, TOPIC_NO_QUORUM, (struct node_ids){0});
	advise_doctor(d, "run this again in a minute");
	ONLY_IF(d->report, IF_NO_LEADER_YET);
	advise_recovering(d, survivor);
	d->explains_no_quorum = true;
}
