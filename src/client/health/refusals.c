/* Computes whether the cluster would still work without a given node (tolerance.h), and writes the error message if
 * not. */
#include "refusals.h"

#include <errno.h>
#include "../../base/log.h"
#include "poor_links.h"
#include "warnings.h"

/* ---- whether the cluster works without one node ---- */

/* Initialize the view of the cluster, and return the bit of node `id` in a node_set. A health report may not have been
 * relayed yet, and missing information is no reason to refuse a command. So assume that the working nodes without a report
 * are connected to each other. */
static node_set init_view_for(struct view *v, const struct survey *s, raft_id id)
{
	node_set unreported = 0;

	view_init(v, s);
	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		unreported |= n->health == NODE_WORKS ? n->bit & ~v->reported : 0;
	for (struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		n->links |= (n->bit & unreported) != 0 ? unreported : 0;
	return view_find(v, id) != NULL ? view_find(v, id)->bit : 0;
}

/* Refuse the command: set `err` to the text `effect`, followed by the faults of all voters other than `id`. */
static int refuse(const struct view *v, raft_id id, const char *effect, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf text = {0}, links = {0};
	const char *before = ": ";

	buf_printf(&text, "%s", effect);
	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++) {
		if (n->id == id || n->member->learner || n->health == NODE_WORKS)
			continue;
		buf_printf(&text, "%snode %llu %s", before, ull(n->id),
		           warnings_of_node(v->survey, n->id));
		before = ", and ";
	}
	for (struct poor_link l = {0}; poor_links_next(v, &l);) {
		if (!l.report.is_unreliable)
			continue;
		buf_printf(&text, "%s", before);
		poor_link_describe(&l, &text);
		before = ", and ";
	}
	if (warnings_put_links(v->survey, &links))
		buf_printf(&text, "%s%s", before, (const char *)links.data);
	if (v->members == NULL)
		buf_printf(&text, ": no other node responds");
	(void)rfs_err_set(err, RFS_ENOQUORUM, "%s", (const char *)text.data);
	return RFS_ENOQUORUM;
}

/* Returns what the cluster must still be able to do after the raftctl command. A cluster that accepts writes now must
 * still accept them. Any other cluster, such as one with full disks, must only be able to commit log entries. */
static enum tolerance_need find_need(const struct view *v)
{
	return tolerance_survives(v, 0, NEED_WRITES) ? NEED_WRITES : NEED_COMMITS;
}

static bool do_all_voters_run(const struct view *v)
{
	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		if (!n->member->learner && !n->runs)
			return false;
	return true;
}

int refusal_of_request(const struct survey *s, raft_id id, struct rfs_err *err)
{
	const struct tolerance t = tolerance_of_survey(s);
	struct view v;

	(void)init_view_for(&v, s, id);
	if (!t.has_quorum)
		return refuse(&v, 0, "this host finds no leader with a majority", err);
	if (!t.reaches_leader)
		return rfs_err_set(err, RFS_ENOQUORUM,
		                   "this host cannot reach the leader, node %llu", ull(t.leader));
	if (!tolerance_survives(&v, 0, NEED_COMMITS))
		return refuse(&v, 0, "too few voters can store a change", err);
	return 0;
}

int refusal_of_restart(const struct survey *s, raft_id id, struct rfs_err *err)
{
	struct view v;
	const node_set node = init_view_for(&v, s, id);

	if ((node & (v.old_voters | v.new_voters)) == 0 || !view_find(&v, id)->runs ||
	    tolerance_survives(&v, node, find_need(&v)))
		return 0;
	/* If all voters are already running, waiting cannot make the restart safer. Then allow the restart in two
	 * cases: the other voters are too few for a majority, or the cluster cannot commit anyway. */
	if (do_all_voters_run(&v) &&
	    (!view_is_majority(&v, ~node) ||
	     (v.leader == NULL && !tolerance_survives(&v, 0, NEED_COMMITS))))
		return 0;
	return refuse(&v, id, "the cluster would stop during the restart", err);
}

/* Whether removing the nodes in `removed` would stop all voters from serving. That happens if a remaining voter has
 * diverged (its data conflicts with the others'), and the voters with matching data are not a majority. A witness has
 * no data, so it never counts as matching. */
static bool would_all_diverge(const struct view *v, node_set removed)
{
	unsigned voters = 0, agreeing = 0, diverged = 0;

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++) {
		if ((n->bit & v->new_voters & ~removed) == 0)
			continue;
		voters++;
		diverged += n->health == NODE_DIVERGED;
		agreeing += n->health != NODE_DIVERGED && !n->member->is_witness;
	}
	return diverged > 0 && 2 * agreeing <= voters;
}

int refusal_of_rebuild(const struct survey *s, raft_id id, struct rfs_err *err)
{
	struct view v;
	const node_set node = init_view_for(&v, s, id);

	if (tolerance_survives(&v, node, find_need(&v)) && !would_all_diverge(&v, node))
		return 0;
	return refuse(&v, id, "the other nodes have no majority without this one", err);
}

static bool has_voter_with_data(const struct view *v)
{
	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		if ((n->bit & (v->old_voters | v->new_voters)) != 0 && !n->member->is_witness)
			return true;
	return false;
}

static int refuse_last_voter(const struct view *v, raft_id id, struct rfs_err *err)
{
	bool has_standby = false, is_standby_heard = false;

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++) {
		has_standby |= wire_member_is_standby(n->member);
		is_standby_heard |= wire_member_is_standby(n->member) && n->runs;
	}
	if (is_standby_heard)
		return rfs_err_set(err, -EBUSY,
		                   "node %llu is the last voter. To continue on the standbys, "
		                   "first run 'raftctl switchover'",
		                   ull(id));
	if (has_standby)
		return rfs_err_set(
		        err, -EBUSY,
		        "node %llu is the last voter, and no standby can be reached from here. If "
		        "a standby has taken over, restore the link, and run 'raftctl doctor'",
		        ull(id));
	return rfs_err_set(err, -EBUSY,
	                   "node %llu is the last node, so the cluster would cease to exist",
	                   ull(id));
}

int refusal_of_removal(const struct survey *s, raft_id id, struct rfs_err *err)
{
	struct view v;
	const node_set member = init_view_for(&v, s, id);
	const node_set node = member & (v.old_voters | v.new_voters);
	const enum tolerance_need need = find_need(&v);

	if (would_all_diverge(&v, node))
		return refuse(&v, id, "the other voters would have no majority with the same data",
		              err);
	/* Removing a node is harmless if it does not vote, or if the leader does not reach it anyway. */
	if (v.leader != NULL && (v.leader->links & node) == 0)
		return 0;
	v.old_voters &= ~node;
	v.new_voters &= ~node;
	if (node != 0 && !has_voter_with_data(&v))
		return refuse_last_voter(&v, id, err);
	if (tolerance_survives(&v, node, need))
		return 0;
	if (v.leader == NULL && tolerance_of_survey(s).is_partial)
		return refuse(
		        &v, id,
		        "only the leader can remove a node, and this host cannot reach a leader",
		        err);
	return refuse(&v, id, "the other voters would have no working majority", err);
}

/* ---- whether `raftctl recover` may run ---- */

static bool has_leader_contact(const struct wire_health *report)
{
	return report->leader_id != 0 && (report->leader_id == report->id ||
	                                  wire_find_contact(report, report->leader_id) != NULL);
}

/* Check the reports of all nodes, not only of members, because the lists of members may be out of date. */
bool refusals_find_leader_contact(const struct survey *s, struct wire_health *report)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (!n->reachable)
			continue;
		*report = n->status.reports[0];
		for (size_t i = 1; i < n->status.n_reports && !has_leader_contact(report); i++)
			if (survey_answer_of(s, n->status.reports[i].id) == NULL)
				*report = n->status.reports[i];
		if (has_leader_contact(report))
			return true;
	}
	return false;
}

/* While the members are unknown, every node counts as a voter. */
static bool may_vote(const struct survey *s, raft_id id)
{
	const struct wire_member *m = survey_member_of(view_members(s), id);

	return m == NULL || !m->learner;
}

/* Whether a majority of the voters rejects this host's connections. Those nodes are running, so they may have a
 * leader. */
static bool does_majority_refuse(const struct survey *s, raft_id id)
{
	size_t all = may_vote(s, id), refusing = 0;

	/* If the list of members comes from a node that stopped serving after a split, it names the voters of the
	 * losing side. Their refusals then say nothing about a working majority. */
	if (view_members(s) != NULL && view_members(s)->split.has_stopped)
		return false;
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (n->hidden || n->at.id == id || !may_vote(s, n->at.id))
			continue;
		all++;
		refusing += survey_sign_of(n) == SIGN_REJECTS;
	}
	return 2 * refusing > all;
}

/* Find a voter that is running but does not respond, and so cannot report whether it has a leader. Returns NULL if
 * there is none. Also returns NULL if so many voters are known to be stopped that the rest cannot form a majority
 * without node `id`. */
static const struct survey_node *find_stalled_voter(const struct survey *s, raft_id id)
{
	const struct survey_node *stalled = NULL;
	/* While the members are unknown, do not count node `id` as a voter, because it may be a standby. */
	size_t all = view_members(s) != NULL && may_vote(s, id), may_run = 0;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (n->hidden || n->at.id == id || !may_vote(s, n->at.id))
			continue;
		all++;
		may_run += survey_sign_of(n) != SIGN_PORT_CLOSED;
		if (stalled == NULL && survey_sign_of(n) == SIGN_STALLS)
			stalled = n;
	}
	return 2 * may_run > all ? stalled : NULL;
}

/* Like find_stalled_voter(), but count the `voters` instead of those that the responding nodes list. */
static const struct survey_node *find_stalled_among(const struct survey *s, raft_id id,
                                                    const raft_id *voters, size_t n_voters)
{
	const struct survey_node *stalled = NULL;
	size_t may_run = 0;

	for (const raft_id *voter = voters; voter < voters + n_voters; voter++) {
		bool is_stopped = true;

		for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
			if (n->at.id != *voter || n->at.id == id)
				continue;
			is_stopped &= survey_sign_of(n) == SIGN_PORT_CLOSED;
			if (stalled == NULL && survey_sign_of(n) == SIGN_STALLS)
				stalled = n;
		}
		may_run += !is_stopped;
	}
	return 2 * may_run > n_voters ? stalled : NULL;
}

static bool has_stopped(const struct view *v, raft_id id)
{
	const struct survey_node *n = survey_answer_of(v->survey, id);

	return n != NULL && n->status.split.has_stopped;
}

/* Whether a majority of the voters runs without node `id`. It can elect a leader, even if it has none right now. */
static bool does_majority_run(const struct view *v, raft_id id)
{
	node_set running = 0;

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		if (n->id != id && n->runs && n->health != NODE_DIVERGED &&
		    !has_stopped(v, n->id) && !view_awaits_recovered_node(&n->report) &&
		    (n->report.id == 0 || n->report.last.index != 0))
			running |= n->bit;
	return view_is_majority(v, running);
}

static int judge_recovery(const struct survey *s, raft_id id, const struct survey_node *stalled,
                          struct rfs_err *err)
{
	struct wire_health contact;
	struct view v;

	view_init(&v, s);
	if (does_majority_run(&v, id) || does_majority_refuse(s, id))
		return rfs_err_set(err, -EBUSY,
		                   "a majority of the voters is running without this node");
	if (stalled != NULL)
		return rfs_err_set(err, -EBUSY,
		                   "node %llu accepts connections, so it is running and may belong "
		                   "to a working majority. The link to it may have an MTU black "
		                   "hole, or its process may be frozen",
		                   ull(stalled->at.id));
	if (!refusals_find_leader_contact(s, &contact))
		return 0;
	if (contact.id == contact.leader_id)
		return rfs_err_set(err, -EAGAIN, "node %llu is the leader of the cluster",
		                   ull(contact.id));
	return rfs_err_set(err, -EAGAIN, "node %llu is in contact with the leader, node %llu",
	                   ull(contact.id), ull(contact.leader_id));
}

int refusal_of_recovery(const struct survey *s, raft_id id, struct rfs_err *err)
{
	return judge_recovery(s, id, find_stalled_voter(s, id), err);
}

int refusal_of_offline_recovery(const struct survey *s, raft_id id, const raft_id *voters,
                                size_t n_voters, struct rfs_err *err)
{
	const struct survey_node *stalled = find_stalled_voter(s, id);

	if (stalled == NULL)
		stalled = find_stalled_among(s, id, voters, n_voters);
	return judge_recovery(s, id, stalled, err);
}
