/* Reports nodes whose data has diverged from that of the others, and nodes that were rolled back to an old disk image
 * (docs/guide/recovery.md).
 *
 * A divergence has two *sides*: the diverged node, and the nodes that it disagrees with. Only the user can know which
 * side has the right data. So the advice first backs up both sides, and then shows how to continue with either. Its
 * commands are meant for the host of the diverged node. */
#include <stdio.h>
#include <string.h>
#include "../../base/log.h"
#include "../../client/health/tolerance.h"
#include "../../datadir/paths.h"
#include "../../base/text.h"
#include "../../model/shown.h"
#include "advice.h"

struct sides {
	const struct survey_node *diverged;
	/* A node whose data conflicts with that of `diverged`, or NULL if no such node responds. If there is a leader,
	 * this is the leader. */
	const struct survey_node *other;
	bool has_majority;
	struct shell_arg dir; /* where the user is advised to back up the data of both nodes */
};

static bool says_differs(const struct survey_node *from, raft_id id)
{
	const struct wire_member *m = survey_member_of(&from->status, id);

	return m != NULL && m->differs;
}

static void find_other_side(const struct survey *s, struct sides *sides)
{
	const struct survey_node *own = sides->diverged;
	struct survey_leader leader;

	survey_get_leader(s, &leader);
	sides->other = leader.claims ? survey_answer_of(s, leader.id) : NULL;
	sides->has_majority = sides->other != NULL;
	for (size_t i = 0; i < s->n && sides->other == NULL; i++) {
		const struct survey_node *n = &s->nodes[i];

		if (n->reachable && !n->status.is_witness &&
		    (says_differs(own, n->at.id) || says_differs(n, own->at.id)))
			sides->other = n;
	}
}

/* Advise starting the nodes that do not respond, because any of them may decide which data has the majority. Returns
 * whether there is such a node. */
static bool advise_starting_others(struct diagnosis *d)
{
	const struct survey *s = d->survey;
	bool is_any_missing = false;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (n->hidden || n->reachable)
			continue;
		advise_doctor_on(d, n);
		is_any_missing = true;
	}
	advise_if_any_running(d);
	return is_any_missing;
}

/* ---- saving and comparing ---- */

/* Advise backing up the data of the diverged node and of the majority, and comparing the two. The node is stopped for
 * its backup, so that the backup also includes the log entries that it has not applied. */
static void advise_saving(struct diagnosis *d, const struct node_facts *node,
                          const struct sides *sides)
{
	const struct shell_arg own = shell_format("%s/node%llu", sides->dir.text, ull(node->at.id));
	const struct shell_arg other = shell_format("%s/majority", sides->dir.text);
	const struct shell_arg own_backup = shell_format("%s.backup", own.text);
	const struct shell_arg other_backup = shell_format("%s.backup", other.text);
	struct shell_line compare =
	        SHELL_LINE("diff", "-r", "--no-dereference", own.text, other.text);
	struct report *r = d->report;

	report_step(r, STEP_EXAMINE, SHELL_LINE("mkdir", "-p", "-m", "700", sides->dir.text));
	advise_node_stop(d, node);
	report_step(r, STEP_EXAMINE,
	            SHELL_LINE("raftctl", "backup", own_backup.text, "--with-history",
	                       "--from-data", node->data_dir));
	advise_node_resume(d, node);
	if (!sides->has_majority) {
		report_step(r, STEP_EXAMINE,
		            SHELL_LINE("raftctl", "extract", own_backup.text, "--list"));
		return;
	}
	report_step(r, STEP_EXAMINE,
	            SHELL_LINE("raftctl", "backup", other_backup.text, "--with-history",
	                       "--cluster", d->facts->cfg.path));
	report_explained(r, STEP_EXAMINE, SHELL_LINE("rm", "-rf", own.text, other.text),
	                 "deletes the files of an earlier comparison");
	report_step(r, STEP_EXAMINE,
	            SHELL_LINE("raftctl", "extract", own_backup.text, "--to", own.text));
	report_step(r, STEP_EXAMINE,
	            SHELL_LINE("raftctl", "extract", other_backup.text, "--to", other.text));
	SHELL_ADD_SYNTAX(&compare, " | cat -v");
	report_explained(r, STEP_EXAMINE, compare, "compares the files of the two sides");
}

/* ---- continuing with the data of the diverged node ---- */

/* Whether node `n` would still count as diverged after `raftctl recover` has been run on sides->diverged. The recovery
 * only resolves conflicts with that node, and `n` may also conflict with a third node. */
static bool would_stay_diverged(const struct sides *sides, const struct survey_node *n)
{
	for (size_t i = 0; i < n->status.n_members; i++)
		if (n->status.members[i].differs &&
		    n->status.members[i].id != sides->diverged->at.id)
			return !sides->has_majority;
	return false;
}

/* Whether node `n` should stay a voter when `raftctl recover` is run on the diverged node. It should if it will be able
 * to vote for that node. Its own data does not matter, because a Raft snapshot will replace it. */
static bool stays_voter(const struct sides *sides, const struct survey_node *n)
{
	const struct wire_member *m = survey_member_of(&sides->diverged->status, n->at.id);

	return n->reachable && !n->hidden && n != sides->diverged && m != NULL && !m->learner &&
	       n->status.last != 0 && !n->status.is_rolled_back && !would_stay_diverged(sides, n);
}

/* Advise stopping or starting the other nodes, depending on `kind`. The leader is left
 * running: it cannot commit anything once its followers are stopped. */
static void advise_other_nodes(struct diagnosis *d, const struct sides *sides, enum step_kind kind)
{
	const struct survey *s = d->survey;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (n->hidden || n == sides->diverged || n == sides->other || !n->reachable ||
		    (kind == STEP_START_THERE && !stays_voter(sides, n)))
			continue;
		ADVISE(d, kind, .on = step_host_of(&n->at));
	}
}

static void advise_keeping_diverged(struct diagnosis *d, const struct node_facts *node,
                                    const struct sides *sides)
{
	const struct survey *s = d->survey;
	const bool has_working_side = sides->other != NULL && !sides->other->status.is_diverged;
	struct node_ids kept = {0};

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (!stays_voter(sides, n))
			continue;
		node_ids_add(&kept, n->at.id);
		if (!n->status.is_diverged)
			continue;
		ADVISE(d, STEP_DOCTOR_THERE, .on = step_host_of(&n->at));
		report_remark(d->report, "run only the advised commands that back up node %llu",
		              ull(n->at.id));
	}
	if (has_working_side) {
		advise_other_nodes(d, sides, STEP_STOP_THERE);
		report_explained(
		        d->report, STEP_EXAMINE,
		        SHELL_LINE("raftctl", "backup",
		                   shell_format("%s/majority-last.backup", sides->dir.text).text,
		                   "--with-history", "--without-majority", "--cluster",
		                   d->facts->cfg.path),
		        "also includes the changes made since the first backup");
	}
	advise_recover(d, node, &kept);
	if (has_working_side)
		advise_other_nodes(d, sides, STEP_START_THERE);
}

/* ---- the findings ---- */

static void advise_choosing(struct diagnosis *d, const struct node_facts *node, struct sides *sides)
{
	const raft_id id = node->at.id;
	char dir[FACTS_PATH_MAX + 32];
	bool is_any_missing, may_leave = false;

	/* Name the backup directory after the node's last log index. The log of a diverged node does not grow, so
	 * repeated runs of doctor name the same directory. */
	(void)snprintf(dir, sizeof(dir), "%s.sides-%llu", node->data_dir,
	               ull(sides->diverged->status.last));
	sides->dir = shell_path(dir);
	advise_saving(d, node, sides);
	is_any_missing = !sides->has_majority && advise_starting_others(d);
	if (!sides->has_majority && !is_any_missing && sides->other != NULL &&
	    !sides->other->status.is_diverged) {
		advise_doctor(d, "run this again once the other nodes have a leader");
		ONLY_IF(d->report, IF_NO_ELECTION);
		for (size_t i = 0; i < d->n_sorted; i++)
			if (!d->sorted[i]->status.is_diverged)
				advise_opening_port(d, d->sorted[i]);
		ONLY_IF(d->report, IF_KEEPING_NODE_WITHOUT_LEADER, .node = id);
		advise_keeping_diverged(d, node, sides);
		return;
	}
	if (sides->has_majority) {
		ONLY_IF(d->report, IF_KEEPING_MAJORITY);
		advise_rebuild(d, node);
	} else if (sides->other == NULL && !is_any_missing && d->facts->has_record) {
		ONLY_IF(d->report, IF_KEEPING_LATER_NODES);
		advise_joining_again(d, true, true);
		may_leave = true;
	}
	ONLY_IF(d->report, is_any_missing ? IF_KEEPING_NODE_AFTER_LOSS : IF_KEEPING_NODE,
	        .node = id);
	advise_keeping_diverged(d, node, sides);
	if (!sides->has_majority && sides->other != NULL) {
		ONLY_IF(d->report, IF_PREFERRING_NODE, .node = sides->other->at.id);
		advise_doctor_on(d, sides->other);
	}
	ONLY_IF(d->report, IF_SIDES_ARE_NOT_NEEDED);
	report_explained(d->report, STEP_FIX, SHELL_LINE("rm", "-r", sides->dir.text),
	                 "deletes the backups of both sides, which contain all secrets%s",
	                 may_leave ? ". 'raftctl leave' moves these backups to " HOST_NODES_DIR
	                             ".left-TIME"
	                           : "");
}

/* Advise starting this host's diverged node. Doctor needs its status before it can help the user to choose which data
 * to keep. */
static void advise_starting_own(struct diagnosis *d, const struct node_facts *node)
{
	if (!node->lock.is_held && !d->facts->is_supervised)
		advise_node_resume(d, node);
	ADVISE(d, STEP_DOCTOR_AGAIN);
	report_remark(d->report, "run this again once node %llu responds", ull(node->at.id));
	report_remark(d->report, "shows how to choose which data to keep");
}

/* Append a description of a node's last change as "DATE, PATH, by AUTHOR". Unknown parts are left out. */
static void put_change(struct buf *out, const struct wire_change *c)
{
	buf_printf(out, "%s",
	           c->date_ns != 0 ? shown_local_date((int64_t)c->date_ns).text : "unknown");
	if (c->path[0] != '\0')
		buf_printf(out, ", ");
	shell_put_explanation(out, c->path);
	if (c->author[0] != '\0')
		buf_printf(out, ", by ");
	text_put_escaped(out, c->author, strlen(c->author));
}

static void report_diverged(struct diagnosis *d, const struct survey_node *n)
{
	const struct survey *s = d->survey;
	const struct node_facts *own = facts_own_node(d->facts, n->at.id);
	struct sides sides = {.diverged = n};
	SCOPED(buf_free) struct buf text = {0};

	if (n->reachable)
		find_other_side(s, &sides);
	buf_printf(&text, "the data of node %llu differs from that of ", ull(n->at.id));
	if (sides.has_majority || !n->reachable)
		buf_printf(&text,
		           sides.has_majority || d->has_quorum ? "the majority" : "other nodes");
	else if (sides.other != NULL)
		buf_printf(&text, "node %llu, and no majority agrees with it",
		           ull(sides.other->at.id));
	else if (n->status.n_members == 1)
		buf_printf(&text, "nodes that joined later, because it was rolled back");
	else
		buf_printf(&text, "another node, which does not respond");
	buf_printf(&text, ", so node %llu serves no requests", ull(n->at.id));
	if (n->reachable) {
		buf_printf(&text, ". Last change on node %llu: ", ull(n->at.id));
		put_change(&text, &n->status.last_change);
	}
	if (sides.other != NULL) {
		buf_printf(&text, ". Last change on node %llu%s: ", ull(sides.other->at.id),
		           sides.has_majority ? ", which is in the majority" : "");
		put_change(&text, &sides.other->status.last_change);
	}
	report_add(d->report, FINDING_PROBLEM, "%.*s", (int)text.len, (const char *)text.data);
	if (own != NULL && n->reachable)
		advise_choosing(d, own, &sides);
	else if (own != NULL)
		advise_starting_own(d, own);
	else
		advise_doctor_on(d, n);
	if (own == NULL && !sides.has_majority && advise_starting_others(d))
		diagnose_lost_majority(d);
	d->explains_no_quorum |= !sides.has_majority;
}

/* Report a witness whose log has diverged. A witness stores no files, so nothing needs saving, and the advice is to
 * rebuild it. If a rebuild is not possible yet, this is only a warning, because the nodes with data must be repaired
 * first. */
static void report_diverged_witness(struct diagnosis *d, const struct survey_node *n)
{
	const struct node_facts *own = facts_own_node(d->facts, n->at.id);
	const bool can_rebuild =
	        d->has_quorum && refusal_of_rebuild(d->survey, n->at.id, &(struct rfs_err){0}) == 0;

	report_add(d->report, can_rebuild ? FINDING_PROBLEM : FINDING_WARNING,
	           "the witness, node %llu, has a log that conflicts with that of the servers, so "
	           "it does not vote. Machines may have been rolled back, and acknowledged changes "
	           "may be lost",
	           ull(n->at.id));
	if (!can_rebuild)
		advise_doctor(d, "run this again once the servers are working");
	else if (own != NULL)
		advise_rebuild(d, own);
	else
		advise_doctor_on(d, n);
}

static bool is_witness(const struct survey *s, raft_id id)
{
	const struct wire_member *m = survey_member_of(view_members(s), id);

	return m != NULL && m->is_witness;
}

static bool is_any_silent(const struct diagnosis *d)
{
	for (size_t i = 0; i < d->n_sorted; i++)
		if (!d->sorted[i]->reachable)
			return true;
	return false;
}

/* Report a node that was rolled back to an old disk image. Such a node does not vote until it has heard from all
 * voters. So it can be the cause of a missing quorum only if some node does not respond. If all nodes respond, later
 * checks find the real cause. */
static void report_rolled_back(struct diagnosis *d, const struct survey_node *n)
{
	const bool has_leader = n->status.leader_id != 0;
	const bool is_cause = !d->has_quorum && !d->explains_no_quorum && is_any_silent(d);

	report_add(d->report, is_cause ? FINDING_PROBLEM : FINDING_WARNING,
	           "node %llu was rolled back, for example to a snapshot of its machine. Until it "
	           "catches up, it votes only if it hears from all voters%s",
	           ull(n->at.id),
	           has_leader ? ". It will catch up automatically"
	                      : ". It needs a leader to catch up");
	if (is_cause && advise_starting_others(d)) {
		diagnose_lost_majority(d);
		d->explains_no_quorum = true;
	} else {
		advise_doctor(d, "run this again in a minute");
	}
}

/* Choose one diverged node to report, preferably a node of this host. Returns NULL if there is none. If no majority
 * agrees on the data, all nodes in the conflict count as diverged. Choosing one avoids reporting the same conflict for
 * each of them. */
static const struct survey_node *find_main_diverged(const struct facts *f)
{
	const struct survey_node *found = NULL;

	for (const struct survey_node *n = f->survey->nodes; n < f->survey->nodes + f->survey->n;
	     n++)
		if (!n->hidden && view_health_of(f->survey, n->at.id) == NODE_DIVERGED &&
		    !is_witness(f->survey, n->at.id) &&
		    (found == NULL || (facts_own_node(f, found->at.id) == NULL &&
		                       facts_own_node(f, n->at.id) != NULL)))
			found = n;
	return found;
}

/* Report a node that still runs although `raftctl recover` has excluded it. That node may belong to a second cluster.
 * If `recover` was run there too, doctor reports the same problem in both clusters, and the administrator must choose
 * which one to keep. */
static void report_outsider(struct diagnosis *d)
{
	const struct facts *f = d->facts;

	/* Without a quorum, this side cannot add the excluded node again. This is then only a warning, so that the user
	 * restores the quorum first. */
	report_add(d->report, d->has_quorum ? FINDING_PROBLEM : FINDING_WARNING,
	           "a takeover or 'raftctl recover' excluded node %llu, but a node is still "
	           "running at its address, and may belong to a second cluster",
	           ull(f->outsider.id));
	report_about(d->report, TOPIC_OUTSIDER, node_ids_of(f->outsider.id));
	ADVISE(d, STEP_DOCTOR_THERE, .on = step_host_of(&f->outsider));
	ONLY_IF(d->report, IF_OUTSIDER_IS_KEPT);
	if (f->has_record)
		advise_rejoining(d);
	else
		report_task(d->report, STEP_FIX,
		            "back up this side with 'raftctl backup', stop its nodes, "
		            "and add their hosts to the other side");
	ONLY_IF(d->report, IF_OUTSIDER_IS_UNRELATED);
	report_step(d->report, STEP_FIX,
	            SHELL_LINE("rm", shell_format("%s/" DATADIR_LEFT_OUT,
	                                          shell_path(f->nodes[0].data_dir).text)
	                                     .text));
}

void diagnose_agreement(struct diagnosis *d)
{
	const struct survey *s = d->survey;
	const struct survey_node *first = find_main_diverged(d->facts);
	bool is_well = first == NULL && d->facts->outsider.id == 0, has_compared = false;
	bool is_any_rolled_back = false;

	if (!diagnose_copy(d) && !diagnose_split(d) && d->facts->outsider.id != 0)
		report_outsider(d);
	diagnose_restore(d);
	if (first != NULL)
		report_diverged(d, first);
	for (size_t i = 0; i < d->n_sorted; i++) {
		const enum node_health health = view_health_of(s, d->sorted[i]->at.id);
		const struct wire_status *st = &d->sorted[i]->status;

		if (health == NODE_DIVERGED && is_witness(s, d->sorted[i]->at.id))
			report_diverged_witness(d, d->sorted[i]);
		else if (health == NODE_DIVERGED && d->sorted[i] != first &&
		         (d->has_quorum || facts_own_node(d->facts, d->sorted[i]->at.id) != NULL))
			report_diverged(d, d->sorted[i]);
		else if (health == NODE_ROLLED_BACK)
			report_rolled_back(d, d->sorted[i]);
		else if (health == NODE_WORKS && st->rollbacks > 0)
			report_add(d->report, FINDING_OK,
			           "node %llu was rolled back, and has since caught up",
			           ull(d->sorted[i]->at.id));
		is_any_rolled_back |= health == NODE_ROLLED_BACK;
		is_well &= health != NODE_ROLLED_BACK && health != NODE_DIVERGED;
		for (size_t k = 0; k < st->n_members; k++)
			has_compared |= st->members[k].agrees && st->members[k].id != st->node_id;
	}
	if (is_any_rolled_back && !d->has_quorum && !d->explains_no_quorum && !is_any_silent(d))
		diagnose_learner_ahead(d);
	if (is_well)
		report_add(d->report, has_compared ? FINDING_OK : FINDING_SKIPPED, "%s",
		           has_compared ? "the data matches on all nodes that have compared it"
		                        : "no two nodes have compared their data");
}
