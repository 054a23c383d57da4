/* Combines the replies to a survey (a status request to every node) into one view of the cluster: which nodes are
 * running, which of them can exchange messages, and which one is the leader. The files of this folder do no I/O:
 *
 *   view.h        what is known about each node
 *   tolerance.h   whether the cluster accepts writes, and how many more failures it survives
 *   warnings.h    the texts of warnings about faults
 *   poor_links.h  links that are slow, lossy or unstable
 *   standbys.h    how far the standbys lag, and which of them would take over
 *   refusals.h    whether a node may be stopped, removed or recovered
 *
 * Each reply contains the node's own health report, and the reports that it has received from other nodes (struct
 * wire_health). So the view also shows the nodes that this host cannot reach. tests/sim/admin.h checks these
 * conclusions in the simulator. */
#ifndef RFS_CLIENT_HEALTH_VIEW_H
#define RFS_CLIENT_HEALTH_VIEW_H

#include "../survey.h"

/* The health of a node: NODE_WORKS if it can accept writes, and otherwise the first fault that prevents that. */
enum node_health {
	NODE_WORKS,
	/* The node has most likely stopped. No other node receives its messages, and one of two signs rules out a
	 * network partition: its address refuses connections, or the silent nodes are too few to form a majority. */
	NODE_DOWN,
	NODE_UNREACHABLE, /* no report has reached this host, but the node may be working */
	NODE_CUT_OFF,     /* the node runs, but has no contact with the leader */
	NODE_DISK_HANGS,  /* the node's disk hangs, or fails with view_disk_error() */
	/* The node's store is damaged, so it cannot lead until it has received a Raft snapshot. */
	NODE_DAMAGED,
	/* The node's data conflicts with that of other nodes, so it serves nothing. */
	NODE_DIVERGED,
	/* The node has lost recent data, for example because its machine was restored from an old disk image. It does
	 * not vote until it has caught up. */
	NODE_ROLLED_BACK,
	NODE_DISK_FULL,
	NODE_CATCHING_UP,
};

/* Returns a short text for the user, such as "ok" or "disk full". */
const char *node_health_name(enum node_health health);

/* A set of members: bit i stands for view.nodes[i]. */
typedef uint32_t node_set;

struct view_node {
	raft_id id;
	node_set bit;
	const struct wire_member *member;
	/* The node's status; NULL: it has not answered this host. */
	const struct wire_status *answer;
	int error; /* why the node has not answered; 0 if it has, or was not asked */
	/* The node's health report, sent by itself or relayed by another node. report.id is 0 if there is none. */
	struct wire_health report;
	bool runs;      /* the node has answered, or another node receives its messages */
	bool is_behind; /* the node lacks entries that were committed seconds ago */
	/* The members that are known to exchange messages with this node, and the node itself. */
	node_set links;
	/* The members whose link to this node is unreliable (wire_link.is_unreliable). */
	node_set unreliable;
	enum node_health health;
};

struct view {
	const struct survey *survey;
	const struct wire_status *members; /* the status from which the members are taken */
	struct view_node nodes[WIRE_MEMBERS_MAX];
	size_t n;
	node_set old_voters, new_voters; /* the two sets differ only in a joint configuration */
	node_set reported;               /* the members for which a health report is known */
	const struct view_node *leader;  /* NULL: no member is known to lead */
};

/* Build the view from the survey `s`, which it borrows. The view points into itself, so it must not be copied. */
void view_init(struct view *v, const struct survey *s);
/* Returns NULL if node `id` is not a member. */
const struct view_node *view_find(const struct view *v, raft_id id);
/* Returns the worse of the two nodes' reports about the link between them. */
struct wire_link view_link_between(const struct view_node *a, const struct view_node *b);
/* Whether `nodes` contains a majority of the old voters and also a majority of the new voters. */
bool view_is_majority(const struct view *v, node_set nodes);
/* Whether `nodes` could elect a leader without the other nodes. If no leader is known, the nodes that responded may
 * have missed the end of a membership change. So a majority of either the old or the new voters is then enough. If the
 * nodes that responded were removed from the cluster, the current voters are unknown, and the result is true. */
bool view_may_be_majority(const struct view *v, node_set nodes);
/* Whether no leader can be elected because the witness has a newer log than every running voter with an intact
 * store. The witness refuses its vote to all of them. */
bool view_awaits_data(const struct view *v);
/* With `of_witness`, returns the witness. Otherwise returns the voter that has the newest log among those with an
 * intact store. NULL: no such node has a report. */
const struct view_node *view_newest_log(const struct view *v, bool of_witness);

static inline unsigned node_set_count(node_set nodes)
{
	return (unsigned)__builtin_popcount(nodes);
}

/* ---- shortcuts that answer one question without a struct view ---- */

/* Returns the status from which to take the list of members. That is the leader's status. Without a leader,
 * survey_membership() picks one. */
const struct wire_status *view_members(const struct survey *s);
enum node_health view_health_of(const struct survey *s, raft_id id);
/* Returns the I/O error of the disk of node `id`, or 0. If that node does not respond, returns the last error that it
 * reported to another node. */
[[nodiscard]] int view_disk_error(const struct survey *s, raft_id id);
bool view_node_runs(const struct survey *s, raft_id id);
bool view_nodes_differ(const struct survey *s); /* whether any node is NODE_DIVERGED */
/* Whether the node is waiting for the data of another node on which `raftctl recover` was run. While it waits, the node
 * votes only for a candidate that has the recovered data. */
bool view_awaits_recovered_node(const struct wire_health *report);

#endif
