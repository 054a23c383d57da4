/* The verdict: whether the cluster takes writes, and how many more failures it survives. `raftctl
 * status`, `doctor`, the page and the metrics all show this one verdict.
 *
 * The cluster survives N failures if, whichever N voters stop, the others are sure to commit a write.
 * What the view does not show counts as broken, so the verdict never promises too much. */
#ifndef RFS_CLIENT_HEALTH_TOLERANCE_H
#define RFS_CLIENT_HEALTH_TOLERANCE_H

#include "view.h"

/* What a verdict without a quorum rests on. */
struct tolerance_basis {
	raft_id source;  /* the node whose list of members was counted */
	raft_index last; /* the end of that node's log */
	/* Too few voters confirm that list. The others may have changed the members, and then stopped. */
	bool may_be_outdated;
	raft_id silent[WIRE_MEMBERS_MAX]; /* the members of which this host has no report */
	size_t n_silent;
};

struct tolerance {
	/* A joint configuration needs a majority of the old voters and one of the new voters. The
	 * numbers of voters then describe the weaker group. */
	bool joint;
	unsigned voters;    /* 0: no node has sent the list of members */
	unsigned connected; /* voters that run, and are neither cut off nor diverged */
	unsigned working, full;
	raft_id leader;  /* 0: none is known */
	bool has_quorum; /* there is a leader, and a majority is connected */
	bool takes_writes;
	unsigned failures; /* if `takes_writes`: how many more voters may fail */
	bool is_partial;   /* the view has gaps, without which the verdict might be better */
	/* The leader has answered this host, or a node that can forward requests to the leader. */
	bool reaches_leader;
	bool has_unreliable_link; /* between two voters */
	bool is_healthy; /* all voters work, and exchange messages with each other */
	struct tolerance_basis basis; /* zeros if `has_quorum` */
};

struct tolerance tolerance_of_survey(const struct survey *s);
struct tolerance tolerance_without(const struct survey *s, raft_id id); /* after its removal */

/* Append a sentence such as "the cluster survives 1 more failure: 3 of 3 voters work". */
void tolerance_describe(const struct tolerance *t, struct buf *out);

/* What the voters must be able to do. */
enum tolerance_need {
	NEED_WRITES,
	NEED_COMMITS, /* of entries that add no data; a full disk keeps a reserve for these */
};

/* Whether the other voters are sure to meet `need` while the nodes `stopped` are down. */
bool tolerance_survives(const struct view *v, node_set stopped, enum tolerance_need need);

#endif
