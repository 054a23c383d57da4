/* Decides what may be advised when data is damaged or lost: a rebuild, a recovery, or a restore. */
#include <stdio.h>
#include <string.h>
#include "../../base/log.h"
#include "../../client/tolerance.h"
#include "../core/output.h"
#include "advice.h"

/* A summary of the answers of the voters on other hosts. */
struct other_voters {
	unsigned all, with_data;
	bool some_refuse;                 /* so the cluster may work without this host */
	const struct survey_node *newest; /* has the newest log; NULL: none has data */
	char ids[SURVEY_NODES_MAX * 21];  /* of those with data, such as "4,5" */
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

static struct other_voters find_other_voters(const struct survey *s, raft_id own)
{
	struct other_voters v = {0};
	size_t len = 0;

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
		len += (size_t)snprintf(v.ids + len, sizeof(v.ids) - len, "%s%llu",
		                        len > 0 ? "," : "", ull(n->at.id));
		if (v.newest == NULL || is_newer(&n->status, &v.newest->status))
			v.newest = n;
	}
	return v;
}

/* ---- a node of this host ---- */

bool diagnose_can_rebuild(const struct diagnosis *d, const struct node_facts *node)
{
	const struct other_voters others = find_other_voters(d->survey, node->at.id);
	struct survey_leader leader;

	survey_get_leader(d->survey, &leader);
	return leader.known && leader.id != node->at.id &&
	       2 * others.with_data > others.all + is_voter(d->survey, node->at.id);
}

/* The data of this node may be the only copy of some changes. */
static void advise_without_majority(struct diagnosis *d, const struct node_facts *node)
{
	const struct survey *s = d->survey;
	const struct other_voters others = find_other_voters(s, node->at.id);

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (!n->hidden && n->at.id != node->at.id)
			advise_doctor_on(d, n);
	report_step(d->report, "ls -l %s  # if its disk is not mounted, mount it",
	            words_quote(node->data_dir).text);
	if (others.newest != NULL || others.some_refuse)
		return;
	report_only_if(d->report, "the data of all nodes is lost for good");
	advise_restore(d);
}

static void advise_new_data(struct diagnosis *d, const struct node_facts *node, bool is_proven)
{
	if (!diagnose_can_rebuild(d, node)) {
		advise_without_majority(d, node);
	} else if (is_proven) {
		advise_rebuild(d, node);
	} else {
		report_step(d->report, "# read the log of the leader");
		report_only_if(d->report, "it says that node %llu has lost its data",
		               ull(node->at.id));
		advise_rebuild(d, node);
	}
	d->explains_no_quorum = true;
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
	const bool has_source = diagnose_can_rebuild(d, node);

	if (!node->lock.has_damaged_store || (!has_source && !node->lock.has_whole_log))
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
	const struct survey *s = d->survey;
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

/* Report a history that cannot keep the newest changes. */
static void check_history(struct diagnosis *d)
{
	const struct wire_status *st = ctl_newest_status(d->survey);

	if (st != NULL && st->history.is_full) {
		report_add(d->report, FINDING_WARNING,
		           "the history is full, and keeps no new versions");
		report_step(d->report,
		            "raftctl history  # then delete snapshots, or raise --bytes");
	}
	if (st != NULL && st->history.lost_ns != 0) {
		const struct ctl_history_loss loss = ctl_history_loss(&st->history);

		report_add(d->report, FINDING_WARNING, "%s", loss.what);
		report_step(d->report, "raftctl log --since 1d  # shows the files. If you need "
		                       "them, get them from a backup");
		report_step(d->report, "%s  # for the next time", loss.command);
	}
}

void diagnose_stores(struct diagnosis *d)
{
	bool is_intact = true, is_checked = false;

	for (size_t i = 0; i < d->n_sorted; i++) {
		const struct wire_status *st = &d->sorted[i]->status;

		if (st->is_damaged)
			report_damaged_store(d, d->sorted[i]);
		else if (ctl_keeps_damaged_store(st))
			report_replaced_store(d, d->sorted[i]);
		is_intact &= !st->is_damaged && !ctl_keeps_damaged_store(st);
		is_checked |= st->checked_s != 0;
	}
	if (is_intact && !d->facts->host.is_witness)
		report_add(d->report, is_checked ? FINDING_OK : FINDING_SKIPPED, "%s",
		           is_checked ? "no node that answers has found damage in its store"
		                      : "no node that answers has checked its store yet");
	check_history(d);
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
			advise_recover(d, &f->nodes[0], others.ids);
	}
}
