/* Decides what may be advised when data is damaged or lost: a rebuild, a recovery, or a restore. */
#include <string.h>
#include "../../base/log.h"
#include "../../client/tolerance.h"
#include "../../model/repair_failure.h"
#include "advice.h"

/* A summary of the answers of the voters on other hosts. */
struct other_voters {
	unsigned all, with_data;
	bool some_refuse;                 /* so the cluster may work without this host */
	const struct survey_node *newest; /* has the newest log; NULL: none has data */
	struct buf ids;                   /* of those with data, such as "4,5"; ends with a NUL */
};

/* As in an election, the term of the last entry counts. Nodes before 0.4.0 report only their own term. */
static bool is_newer(const struct wire_status *a, const struct wire_status *b)
{
	const bool is_known = a->last_term != 0 && b->last_term != 0;
	const uint64_t term_a = is_known ? a->last_term : a->term;
	const uint64_t term_b = is_known ? b->last_term : b->term;

	if (term_a != term_b)
		return term_a > term_b;
	return a->last != b->last ? a->last > b->last : a->node_id < b->node_id;
}

/* While the members are not known, each node of the cluster file counts as a voter. */
static bool is_voter(const struct survey *s, raft_id id)
{
	const struct wire_status *members = survey_membership(s);
	const struct wire_member *m = survey_member_of(members, id);

	return members == NULL || (m != NULL && !m->learner);
}

/* The caller frees `ids`. */
static struct other_voters find_other_voters(const struct survey *s, raft_id own)
{
	struct other_voters v = {0};

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (n->hidden || n->at.id == own || !is_voter(s, n->at.id))
			continue;
		v.all++;
		v.some_refuse |= n->err.code == RFS_EIDENTITY || n->err.code == RFS_EVERSION;
		if (!n->reachable || n->status.last == 0 || n->status.is_damaged ||
		    n->status.is_diverged || n->status.is_rolled_back)
			continue;
		v.with_data++;
		if (n->status.is_witness) /* it helps to a majority, but cannot be recovered */
			continue;
		buf_printf(&v.ids, "%s%llu", v.ids.len > 0 ? "," : "", ull(n->at.id));
		if (v.newest == NULL || is_newer(&n->status, &v.newest->status))
			v.newest = n;
	}
	buf_put_u8(&v.ids, 0);
	return v;
}

/* ---- a node of this host ---- */

static bool can_rebuild(const struct survey *s, raft_id id, const struct other_voters *others)
{
	struct survey_leader leader;

	survey_get_leader(s, &leader);
	return leader.known && leader.id != id &&
	       2 * others->with_data > others->all + is_voter(s, id);
}

/* The data of this node may be the only copy of some changes. */
static void advise_without_majority(struct diagnosis *d, const struct node_facts *node,
                                    const struct other_voters *others)
{
	const struct survey *s = d->facts->survey;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (!n->hidden && n->at.id != node->at.id)
			advise_doctor_on(d, n);
	report_step(d->report, "ls -l %s  # if its disk is not mounted, mount it",
	            words_quote(node->data_dir).text);
	if (others->newest != NULL || others->some_refuse)
		return;
	report_only_if(d->report, "the data of all nodes is lost for good");
	advise_restore(d);
}

static void advise_new_data(struct diagnosis *d, const struct node_facts *node, bool is_proven)
{
	const struct survey *s = d->facts->survey;
	struct other_voters others = find_other_voters(s, node->at.id);

	if (!can_rebuild(s, node->at.id, &others)) {
		advise_without_majority(d, node, &others);
	} else if (is_proven) {
		advise_rebuild(d, node);
	} else {
		report_step(d->report, "# read the log of the leader");
		report_only_if(d->report, "it says that node %llu has lost its data",
		               ull(node->at.id));
		advise_rebuild(d, node);
	}
	buf_free(&others.ids);
	d->explains_no_quorum = true;
}

void diagnose_unreadable_data(struct diagnosis *d, const struct node_facts *node)
{
	struct other_voters others;

	if (d->facts->survey == NULL)
		return;
	others = find_other_voters(d->facts->survey, node->at.id);
	if (can_rebuild(d->facts->survey, node->at.id, &others)) {
		report_only_if(d->report, "the disk works, and the node fails again");
		advise_rebuild(d, node);
	}
	buf_free(&others.ids);
}

void diagnose_stuck_data(struct diagnosis *d, const struct node_facts *node)
{
	struct other_voters others = find_other_voters(d->facts->survey, node->at.id);

	if (can_rebuild(d->facts->survey, node->at.id, &others))
		advise_rebuild(d, node);
	buf_free(&others.ids);
}

/* With init and join, a node gets its vote after its first data. A cluster that was set up by hand
 * begins with voters whose logs are empty. */
static bool has_lost_data(const struct facts *f, raft_id id)
{
	const struct survey_node *n = facts_answer_of(f, id);

	return n != NULL && n->status.last == 0 && is_voter(f->survey, id) &&
	       (f->has_record || tolerance_of_survey(f->survey).has_quorum);
}

/* A node that is still in its first start since the failure may have been repaired. */
static bool has_damaged_data(const struct facts *f, const struct node_facts *node)
{
	if (node->lock.failure.code != RFS_ECORRUPT)
		return false;
	if (facts_answer_of(f, node->at.id) != NULL)
		return node->starts >= FACTS_LOOP_STARTS;
	return !node->lock.is_held || node->starts > 0;
}

/* Returns false unless the node has stopped only because of its store, and a start can repair that. */
static bool advise_new_store(struct diagnosis *d, const struct node_facts *node)
{
	const char *why = node->lock.failure.msg;
	struct other_voters others = find_other_voters(d->facts->survey, node->at.id);
	const bool has_source = can_rebuild(d->facts->survey, node->at.id, &others);

	buf_free(&others.ids);
	if (strstr(why, REPAIR_FAILED) == NULL ||
	    (!has_source && strstr(why, REPAIR_WHOLE_LOG) == NULL))
		return false;
	if (!has_source)
		report_step(
		        d->report,
		        "mv %s/store %s/store.damaged-$(date -u +%%Y%%m%%dT%%H%%M%%SZ)  # the node "
		        "builds a new one from its log",
		        words_quote(node->data_dir).text, words_quote(node->data_dir).text);
	advise_node_start(d, node);
	report_step(d->report, "raftctl doctor  # again, when the node runs");
	d->explains_no_quorum = true;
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

/* ---- stores that the nodes have checked ---- */

static void report_damaged_store(struct diagnosis *d, const struct survey_node *n)
{
	const struct survey *s = d->facts->survey;
	const struct survey_node *leader = survey_answer_of(s, n->status.leader_id);
	const bool has_source = leader != NULL && !leader->status.is_damaged;

	report_add(d->report, FINDING_PROBLEM, "the store of node %llu is damaged: %s",
	           ull(n->at.id), n->status.damage);
	if (has_source && strverscmp(leader->status.version, "0.3") < 0)
		report_step(d->report, "# upgrade node %llu: its release sends no copy",
		            ull(leader->at.id));
	else if (has_source)
		report_step(d->report, "raftctl doctor  # again, when the node has got its copy");
	else
		report_step(
		        d->report,
		        "raftctl doctor  # on %s, again in a minute. Start the nodes that are down",
		        n->at.host);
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
	report_step(d->report, "dmesg | tail -n 30  # shows errors of the disk");
	report_step(d->report, "rm -r %s  # deletes the damaged store",
	            words_quote(st->set_aside).text);
}

void diagnose_stores(struct diagnosis *d)
{
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	const size_t n = ctl_sort_nodes(d->facts->survey, nodes);
	bool is_intact = true, is_checked = false;

	for (size_t i = 0; i < n; i++) {
		const struct wire_status *st = &nodes[i]->status;

		if (st->is_damaged)
			report_damaged_store(d, nodes[i]);
		else if (ctl_keeps_damaged_store(st))
			report_replaced_store(d, nodes[i]);
		is_intact &= !st->is_damaged && !ctl_keeps_damaged_store(st);
		is_checked |= st->checked_s != 0;
	}
	if (is_intact && !d->facts->host.is_witness)
		report_add(d->report, is_checked ? FINDING_OK : FINDING_SKIPPED, "%s",
		           is_checked ? "no node that answers has found damage in its store"
		                      : "no node that answers has checked its store yet");
	diagnose_history(d);
}

/* ---- the majority ---- */

void diagnose_lost_majority(struct diagnosis *d)
{
	const struct facts *f = d->facts;
	const struct survey_node *own =
	        f->n_nodes > 0 ? facts_answer_of(f, f->nodes[0].at.id) : NULL;
	struct other_voters others;

	if (own == NULL || own->status.last == 0 || own->status.leader_id != 0 ||
	    own->status.is_witness || !is_voter(f->survey, own->at.id))
		return;
	others = find_other_voters(f->survey, own->at.id);
	if (!others.some_refuse &&
	    (tolerance_awaits_data(f->survey) || 2 * (others.with_data + 1) <= others.all + 1 ||
	     tolerance_awaits_recovered_node(&own->status))) {
		report_only_if(d->report,
		               "the data of those nodes is lost for good, and no other host "
		               "has a leader");
		if (others.newest != NULL && is_newer(&others.newest->status, &own->status))
			advise_doctor_on(d, others.newest);
		else
			advise_recover(d, &f->nodes[0], (const char *)others.ids.data);
	}
	buf_free(&others.ids);
}
