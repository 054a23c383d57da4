/* Picks the best health report about each member. Derives from these which nodes are connected, which one leads, and
 * how healthy each one is. */
#include "view.h"

#include <errno.h>
#include <string.h>
#include "../../wire/link/quality.h"

/* A node counts as behind if it lacks entries that were committed some seconds ago (earlier_commit). A leader that has
 * just started does not know that index yet. Then a node is behind if it lacks more committed entries than this. */
#define LAG_ENTRIES_MAX 10000u

static_assert(WIRE_MEMBERS_MAX <= 8 * sizeof(node_set), "each member needs a bit");

const char *node_health_name(enum node_health health)
{
	switch (health) {
	case NODE_DOWN: return "down";
	case NODE_UNREACHABLE: return "unreachable";
	case NODE_CUT_OFF: return "cut off";
	case NODE_DISK_HANGS: return "disk hangs";
	case NODE_DAMAGED: return "damaged";
	case NODE_DIVERGED: return "diverged";
	case NODE_ROLLED_BACK: return "rolled back";
	case NODE_DISK_FULL: return "disk full";
	case NODE_CATCHING_UP: return "catching up";
	case NODE_WORKS: break;
	}
	return "ok";
}

/* ---- reports ---- */

static const struct wire_health *find_relayed_report(const struct survey *s, raft_id id)
{
	const struct wire_health *newest = NULL;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		for (size_t i = 1; n->reachable && i < n->status.n_reports; i++)
			if (n->status.reports[i].id == id &&
			    (newest == NULL || n->status.reports[i].term > newest->term))
				newest = &n->status.reports[i];
	return newest;
}

static int find_error(const struct survey *s, raft_id id)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->at.id == id && !n->hidden)
			return n->err.code;
	return 0;
}

static void add_member(struct view *v, const struct wire_member *m)
{
	const struct survey_node *asked = survey_answer_of(v->survey, m->id);
	const struct wire_health *relayed = find_relayed_report(v->survey, m->id);
	struct view_node *n = &v->nodes[v->n];

	*n = (struct view_node){.id = m->id,
	                        .bit = (node_set)1 << v->n,
	                        .member = m,
	                        .error = find_error(v->survey, m->id)};
	v->n++;
	if (asked != NULL) {
		n->answer = &asked->status;
		n->report = n->answer->reports[0];
	} else if (relayed != NULL) {
		n->report = *relayed;
	}
	v->reported |= n->report.id != 0 ? n->bit : 0;
	v->old_voters |= !m->learner && !m->only_new ? n->bit : 0;
	v->new_voters |= !m->learner && !m->only_old ? n->bit : 0;
}

/* ---- links and the leader ---- */

/* Rank the sources of a node's report: its own answer (2) is newer than a report that another node has relayed (1). 0:
 * there is no report. */
static int rank_of_report(const struct view_node *n)
{
	return n->answer != NULL ? 2 : n->report.id != 0;
}

static bool reports_link(const struct view_node *from, const struct view_node *to)
{
	const struct wire_contact *c = wire_find_contact(&from->report, to->id);

	return c != NULL && c->is_linked;
}

static bool are_linked(const struct view_node *a, const struct view_node *b)
{
	return (rank_of_report(a) < rank_of_report(b) || reports_link(a, b)) &&
	       (rank_of_report(b) < rank_of_report(a) || reports_link(b, a));
}

struct wire_link view_link_between(const struct view_node *a, const struct view_node *b)
{
	const struct wire_link there = wire_find_link(&a->report, b->id);
	const struct wire_link back = wire_find_link(&b->report, a->id);

	return quality_is_worse(&back, &there) ? back : there;
}

static void find_links(const struct view *v, struct view_node *n)
{
	n->runs = n->report.id != 0;
	for (const struct view_node *other = v->nodes; other < v->nodes + v->n; other++) {
		n->runs |= wire_find_contact(&other->report, n->id) != NULL;
		n->links |= other == n || are_linked(n, other) ? other->bit : 0;
		n->unreliable |= view_link_between(n, other).is_unreliable ? other->bit : 0;
	}
}

/* Find the leader: the node that a health report names as the leader, in the highest term. One follower's report is
 * enough, because a leader without a majority steps down within an election timeout. */
static const struct view_node *find_leader(const struct view *v)
{
	const struct view_node *found = NULL;
	raft_term term = 0;

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++) {
		const struct view_node *named = view_find(v, n->report.leader_id);

		if (named == NULL || !named->runs || n->report.term < term ||
		    (named->answer != NULL && named->report.leader_id != named->id))
			continue;
		found = named;
		term = n->report.term;
	}
	return found;
}

/* ---- the health of a member ---- */

/* Whether the follower `n`, whose log ends at index `has`, is missing an entry that the witness has. In a cluster of
 * two servers and a witness, such a follower cannot be elected if the leader fails. */
static bool is_behind_witness(const struct view *v, const struct view_node *n, raft_index has)
{
	if (node_set_count(v->new_voters) != 3 || (n->bit & v->new_voters) == 0 || n == v->leader)
		return false;
	for (const struct view_node *w = v->nodes; w < v->nodes + v->n; w++)
		if (w->member->is_witness && !w->member->learner && w->member->match > has)
			return true;
	return false;
}

static bool is_behind(const struct view *v, const struct view_node *n)
{
	const struct wire_status *ahead = v->members;
	const struct wire_contact *c = wire_find_contact(&v->leader->report, n->id);
	/* The last log index that the node is known to have. Only the leader knows Raft's match index, so this is 0 if
	 * another node has sent the list of members. */
	raft_index has = n->member->match;

	if (c != NULL && c->lags)
		return true;
	if (n->answer != NULL && n->answer->durable > has)
		has = n->answer->durable;
	if (n->answer == NULL && has == 0 && ahead != v->leader->answer)
		return false;
	if (is_behind_witness(v, n, has))
		return true;
	return has < ahead->earlier_commit || (ahead->earlier_commit == 0 && has < ahead->commit &&
	                                       ahead->commit - has > LAG_ENTRIES_MAX);
}

/* Whether the node's data conflicts with that of the majority. A damaged store does not count, because it will be
 * repaired.
 *
 * If the node has no health report, rely on the node that has sent the list of members. That sender sets `differs` for
 * each member whose data differs from its own. Trust the sender only if it has a leader, because only then is it known
 * to be in the majority. */
static bool is_diverged(const struct view *v, const struct view_node *n)
{
	if (n->report.id != 0)
		return n->report.is_diverged && !n->report.is_damaged;
	return n->member->differs && v->members->leader_id != 0;
}

/* Whether any node has weak evidence that node `id` is running, which is not enough for view_node.runs. An example is a
 * connection that failed because of a certificate or a protocol version. */
static bool may_run(const struct survey *s, raft_id id)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct wire_health *report = &n->status.reports[0];
		const struct wire_member *m;

		if (!n->reachable)
			continue;
		m = survey_member_of(&n->status, id);
		if ((m != NULL && m->is_refused) ||
		    (report->leader_id == 0 && wire_find_contact(report, id) != NULL))
			return true;
	}
	return false;
}

/* Decide whether a silent node is down, or only unreachable. A node is unreachable if the others refuse its
 * connections, for example because it lost its data.
 *
 * A running node sends no FRAME_COMPARISON while its term is not on disk, or to a node that its log does not list. It
 * then sends its report about disk space as a keep-alive. */
static enum node_health judge_silent_node(const struct view *v, const struct view_node *n)
{
	if (n->error == -ECONNREFUSED)
		return NODE_DOWN;
	if (n->unreliable != 0) /* an unreliable link can explain why the node is silent */
		return NODE_UNREACHABLE;
	if (may_run(v->survey, n->id))
		return NODE_UNREACHABLE;
	return n->error == RFS_EIDENTITY || n->error == RFS_EVERSION ||
	                       view_may_be_majority(v, ~v->reported)
	               ? NODE_UNREACHABLE
	               : NODE_DOWN;
}

/* Whether enough is known to judge the health of `n`. That normally needs its health report, but that may not have been
 * relayed yet. So two more cases are enough: the leader has answered and is connected to `n`, or `n` is the leader and a node
 * that has answered is connected to it. */
static bool is_known(const struct view *v, const struct view_node *n)
{
	for (const struct view_node *other = v->nodes; other < v->nodes + v->n; other++)
		if (other->answer != NULL && (other->links & n->bit) != 0 &&
		    (other == v->leader || n == v->leader))
			return true;
	return n->report.id != 0;
}

/* Whether the node has no contact with the leader. If the leader's report is missing, use the leader that the node
 * itself names. */
static bool is_cut_off(const struct view *v, const struct view_node *n)
{
	if (v->leader == NULL)
		return view_awaits_recovered_node(&n->report) ||
		       (n->answer != NULL && strcmp(n->answer->role, "removed") == 0);
	return (v->leader->links & n->bit) == 0 || (v->leader->report.id == 0 && n != v->leader &&
	                                            n->report.leader_id != v->leader->id);
}

static enum node_health judge_node(const struct view *v, const struct view_node *n)
{
	if (is_diverged(v, n))
		return NODE_DIVERGED;
	if (!n->runs)
		return judge_silent_node(v, n);
	if (!is_known(v, n))
		return v->leader != NULL && v->leader->report.id != 0 && is_cut_off(v, n)
		               ? NODE_CUT_OFF
		               : NODE_UNREACHABLE;
	if (n->report.disk_hangs)
		return NODE_DISK_HANGS;
	if (n->report.is_rolled_back)
		return NODE_ROLLED_BACK;
	if (is_cut_off(v, n))
		return NODE_CUT_OFF;
	if (n->report.is_damaged)
		return NODE_DAMAGED;
	if ((n->report.room != 0 && n->report.room < WIRE_ROOM_ENOUGH) || n->member->is_full)
		return NODE_DISK_FULL;
	return n->is_behind ? NODE_CATCHING_UP : NODE_WORKS;
}

/* ---- the view ---- */

void view_init(struct view *v, const struct survey *s)
{
	*v = (struct view){.survey = s, .members = view_members(s)};
	if (v->members == NULL)
		return;
	for (size_t i = 0; i < v->members->n_members; i++)
		add_member(v, &v->members->members[i]);
	for (struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		find_links(v, n);
	v->leader = find_leader(v);
	for (struct view_node *n = v->nodes; n < v->nodes + v->n; n++) {
		n->is_behind = v->leader != NULL && is_behind(v, n);
		n->health = judge_node(v, n);
	}
}

const struct view_node *view_find(const struct view *v, raft_id id)
{
	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		if (n->id == id)
			return n;
	return NULL;
}

bool view_is_majority(const struct view *v, node_set nodes)
{
	return 2 * node_set_count(nodes & v->old_voters) > node_set_count(v->old_voters) &&
	       2 * node_set_count(nodes & v->new_voters) > node_set_count(v->new_voters);
}

bool view_may_be_majority(const struct view *v, node_set nodes)
{
	if (v->leader != NULL)
		return view_is_majority(v, nodes);
	return strcmp(v->members->role, "removed") == 0 ||
	       2 * node_set_count(nodes & v->old_voters) > node_set_count(v->old_voters) ||
	       2 * node_set_count(nodes & v->new_voters) > node_set_count(v->new_voters);
}

static bool is_log_older(const struct view_node *n, const struct view_node *other)
{
	const struct raft_pos a = n->report.last, b = other->report.last;

	return a.term != b.term ? a.term < b.term : a.index < b.index;
}

const struct view_node *view_newest_log(const struct view *v, bool of_witness)
{
	const struct view_node *newest = NULL;

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		if (n->report.id != 0 && !n->member->learner &&
		    n->member->is_witness == of_witness && (of_witness || !n->report.is_damaged) &&
		    (newest == NULL || is_log_older(newest, n)))
			newest = n;
	return newest;
}

bool view_awaits_data(const struct view *v)
{
	const struct view_node *witness = view_newest_log(v, true);
	const struct view_node *best = view_newest_log(v, false);

	return v->leader == NULL && witness != NULL && best != NULL && is_log_older(best, witness);
}

bool view_awaits_recovered_node(const struct wire_health *report)
{
	return report->last.term != 0 && raft_has_recovery_between(report->last.term, report->term);
}

/* ---- shortcuts that answer one question without a struct view ---- */

const struct wire_status *view_members(const struct survey *s)
{
	struct survey_leader leader;

	survey_get_leader(s, &leader);
	/* Prefer the leader's list of members: it is the latest configuration, even if that is not committed yet. */
	return leader.claims ? &survey_answer_of(s, leader.id)->status : survey_membership(s);
}

enum node_health view_health_of(const struct survey *s, raft_id id)
{
	const struct survey_node *asked = survey_answer_of(s, id);
	struct view v;

	view_init(&v, s);
	if (view_find(&v, id) != NULL)
		return view_find(&v, id)->health;
	if (asked == NULL)
		return find_error(s, id) == -ECONNREFUSED ? NODE_DOWN : NODE_UNREACHABLE;
	return asked->status.is_diverged && !asked->status.is_damaged ? NODE_DIVERGED
	                                                              : NODE_CUT_OFF;
}

int view_disk_error(const struct survey *s, raft_id id)
{
	const struct survey_node *own = survey_answer_of(s, id);

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (!n->reachable || (own != NULL && n != own))
			continue;
		for (size_t i = 0; i < n->status.n_members; i++)
			if (n->status.members[i].id == id && n->status.members[i].disk_error != 0)
				return n->status.members[i].disk_error;
	}
	return 0;
}

bool view_node_runs(const struct survey *s, raft_id id)
{
	struct view v;

	view_init(&v, s);
	return view_find(&v, id) != NULL ? view_find(&v, id)->runs
	                                 : survey_answer_of(s, id) != NULL;
}

bool view_nodes_differ(const struct survey *s)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (!n->hidden && view_health_of(s, n->at.id) == NODE_DIVERGED)
			return true;
	return false;
}
