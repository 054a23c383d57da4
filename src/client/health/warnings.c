/* Writes a sentence for each fault of the cluster that view.h has found. No sentence claims more than the nodes'
 * answers prove. */
#include "warnings.h"

#include <errno.h>
#include <string.h>
#include "../../base/log.h"
#include "splits.h"
#include "standbys.h"

/* ---- one node ---- */

static const char *describe_unreachable(const struct view_node *n)
{
	if (n != NULL && (n->error == RFS_EIDENTITY || n->error == RFS_EVERSION))
		return "cannot be queried, because the node at its address rejects this host";
	return n != NULL && n->runs ? "is running, but cannot be reached from here"
	                            : "cannot be reached from here";
}

const char *warnings_of_node(const struct survey *s, raft_id id)
{
	const struct view_node *n;
	struct view v;

	view_init(&v, s);
	n = view_find(&v, id);
	if (n != NULL && n->answer != NULL && v.leader == NULL &&
	    strcmp(n->answer->role, "removed") == 0)
		return "was removed from the cluster, so its list of members is out of date";
	switch (view_health_of(s, id)) {
	case NODE_DOWN:
		if (view_disk_error(s, id) != 0)
			return "is down, and last reported a failing disk";
		return n == NULL || n->error == -ECONNREFUSED
		               ? "is down"
		               : "cannot be reached from here or from another node: it is powered "
		                 "off or disconnected from the network";
	case NODE_UNREACHABLE: return describe_unreachable(n);
	case NODE_CUT_OFF: return "is running, but has no contact with the leader";
	case NODE_DISK_HANGS:
		return view_disk_error(s, id) != 0 ? "has a failing disk" : "has a hung disk";
	case NODE_DAMAGED: return "has a damaged store, and is waiting for a copy from the leader";
	case NODE_DIVERGED:
		return "has diverged: its data differs from that of other nodes, so it serves no "
		       "requests";
	case NODE_ROLLED_BACK:
		return "was rolled back to an older state, so until it catches up, it votes only "
		       "if it hears from all voters";
	case NODE_DISK_FULL: return "has a full disk";
	case NODE_CATCHING_UP: return "is catching up";
	case NODE_WORKS: break;
	}
	if (survey_answer_of(s, id) != NULL)
		return NULL;
	return n == v.leader ? "is the leader, but cannot be reached from here"
	                     : "is working, but cannot be reached from here";
}

/* ---- links ---- */

/* Whether the other voters should be connected to this node. They ignore a node that has lost its data or whose data
 * conflicts with theirs, so a missing connection to such a node is not a network fault. */
static bool should_have_links(const struct view_node *n)
{
	return n->runs && !n->member->learner && n->health != NODE_DIVERGED &&
	       (n->report.id == 0 || n->report.last.index != 0);
}

bool warnings_put_links(const struct survey *s, struct buf *out)
{
	unsigned found = 0;
	struct view v;

	view_init(&v, s);
	for (const struct view_node *a = v.nodes; a < v.nodes + v.n; a++)
		for (const struct view_node *b = a + 1; b < v.nodes + v.n; b++)
			if (should_have_links(a) && should_have_links(b) &&
			    ((a->bit | b->bit) & v.reported) != 0 &&
			    ((a->links | a->unreliable) & b->bit) == 0)
				buf_printf(out, "%s between node %llu and node %llu",
				           found++ == 0 ? "the link is broken" : ", and",
				           ull(a->id), ull(b->id));
	return found > 0;
}

static bool put_missing_route(const struct survey *s, struct buf *out)
{
	const struct tolerance t = tolerance_of_survey(s);

	if (!t.has_quorum || t.reaches_leader)
		return false;
	buf_printf(out,
	           "this host cannot write, because it can reach neither the leader, node %llu, "
	           "nor any follower that stores data",
	           ull(t.leader));
	return true;
}

/* ---- the witness ---- */

const char *warnings_of_two_voters(const struct survey *s, raft_id without)
{
	const struct wire_status *st = view_members(s);
	unsigned voters = 0, joining = 0;
	bool has_roster = false;

	for (size_t i = 0; st != NULL && i < st->n_members; i++) {
		const struct wire_member *m = &st->members[i];

		has_roster |= m->name[0] != '\0';
		if (m->id == without)
			continue;
		if (m->is_witness && !m->learner)
			return "only one voter has the data, because the other is a witness. Add a "
			       "host with data";
		voters += !m->learner;
		joining += m->learner && m->promote;
	}
	if (joining > 0 && voters < 2)
		return "once the joining node becomes a voter, the cluster will stop if either "
		       "voter fails. Then add a third host";
	if (joining > 0)
		return "until the joining node becomes a voter, the cluster stops if either voter "
		       "fails";
	if (splits_awaits_voter(splits_of_survey(s)))
		return "the cluster has two voters, so it stops if either one fails, until a third "
		       "one has rejoined";
	if (!has_roster) /* tokens need one */
		return "the cluster has two voters, so it stops if either one fails. Add a third "
		       "host";
	return "the cluster has two voters, so it stops if either one fails. Add a third host; a "
	       "small one is enough, and as a witness it stores no data: raftctl token create "
	       "--role witness";
}

/* Append the ids of those of `nodes` that are voters and not witnesses, separated by `between`. Returns their
 * number. */
static unsigned put_servers(const struct view *v, node_set nodes, const char *between,
                            struct buf *out)
{
	unsigned count = 0;

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		if ((n->bit & nodes) != 0 && !n->member->learner && !n->member->is_witness)
			buf_printf(out, "%snode %llu", count++ > 0 ? between : "", ull(n->id));
	return count;
}

static void put_fewer_copies(const struct view *v, struct buf *out)
{
	node_set storing = v->leader->links;
	unsigned count;

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		if (n->is_behind && n != v->leader)
			storing &= ~n->bit;
	buf_printf(out, "new writes are only on the disk of ");
	count = put_servers(v, storing, " and ", out);
	buf_printf(out, ", because the witness stores no data%s",
	           count == 1 ? ". If that node fails, the cluster stops until it is back" : "");
}

static void put_awaited_data(const struct view *v, struct buf *out)
{
	const struct view_node *witness = view_newest_log(v, true),
	                       *best = view_newest_log(v, false);
	node_set damaged = 0;

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		damaged |= n->report.is_damaged ? n->bit : 0;
	buf_printf(out, "the cluster is waiting for ");
	if (put_servers(v, ~v->reported, " or ", out) == 0) {
		buf_printf(out, "data that no node has any more");
		if (damaged != 0) {
			buf_printf(out, ", except in the damaged store of ");
			(void)put_servers(v, damaged, " or ", out);
		}
	}
	buf_printf(out,
	           ": the witness knows of changes up to log entry %llu, but node %llu has only "
	           "those up to %llu",
	           ull(witness->report.last.index), ull(best->id), ull(best->report.last.index));
}

bool warnings_put_witness(const struct survey *s, struct buf *out)
{
	struct view v;

	view_init(&v, s);
	if (v.leader != NULL && v.leader->report.needs_witness)
		put_fewer_copies(&v, out);
	else if (view_awaits_data(&v) && !tolerance_of_survey(s).is_partial)
		put_awaited_data(&v, out);
	else
		return false;
	return true;
}

const struct cluster_warning warnings_of_cluster[] = {
        {"broken link", warnings_put_links},    {"no route", put_missing_route},
        {"fewer copies", warnings_put_witness}, {"late standby", standbys_put_late},
        {"unfit standby", standbys_put_unfit},  {0},
};
