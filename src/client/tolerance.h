/* Computes from the status of all nodes whether the cluster takes writes, and how many more failures
 * it survives.
 *
 * Only voters count. A voter works if it is in contact with the leader, has the recent entries, and
 * has a disk that can take more. So a voter that answers this client but is cut off from the leader
 * counts as failed, and one that only this client cannot reach does not.
 *
 * If a majority follows a leader that has not answered, the voters in contact are that leader and
 * those that report following it. If no leader is known, they are all voters that have answered. */
#ifndef RFS_CLIENT_TOLERANCE_H
#define RFS_CLIENT_TOLERANCE_H

#include "survey.h"

#define TOLERANCE_TWO_VOTERS                                                                       \
	"the cluster has two voters, so it stops if either one fails. Add a third host; a small "  \
	"one is enough, and as a witness it gets no data: raftctl token create --role witness"

#define TOLERANCE_ONE_SERVER                                                                       \
	"only one voter has the data, because the other is a witness. Add a host with data"

/* Whether a node can take writes, or the first reason why it cannot. */
enum node_health {
	NODE_WORKS,
	NODE_DOWN,
	NODE_CUT_OFF, /* it answers this client, but has no contact with the leader */
	NODE_DISK_HANGS,
	NODE_DAMAGED, /* its store is damaged, so it cannot lead until it has a copy */
	NODE_DIVERGED, /* its data differs from that of other nodes, so it serves nothing */
	NODE_ROLLED_BACK, /* it has gone back in time, and does not vote until it has caught up */
	NODE_DISK_FULL,
	NODE_CATCHING_UP,
};

struct tolerance {
	/* A joint configuration needs a majority of the old voters and one of the new voters. The
	 * numbers then describe the group that survives fewer failures. */
	bool joint;
	unsigned voters;    /* 0: no node has sent the list of members */
	unsigned connected; /* voters that are not down, cut off or diverged */
	unsigned working, full;
	bool has_quorum;   /* there is a leader, and a majority is connected */
	bool takes_writes; /* there is a leader, and a majority works */
	unsigned failures; /* if `takes_writes`: how many more voters may fail */
};

struct tolerance tolerance_of_survey(const struct survey *s);
struct tolerance tolerance_without(const struct survey *s, raft_id id); /* after its removal */
enum node_health tolerance_health_of(const struct survey *s, raft_id id);
const char *node_health_name(enum node_health health); /* "ok", "disk full" */
bool tolerance_nodes_differ(const struct survey *s); /* whether any node is NODE_DIVERGED */
/* Whether the node has heard of a recovery, and lacks its data. It then votes only for that data. */
bool tolerance_awaits_recovered_node(const struct wire_status *st);
/* The warning for a cluster with two voters, after the node `without` has left; 0: none. */
const char *tolerance_warn_of_two(const struct survey *s, raft_id without);
/* Whether the witness has entries that no running voter has, so that none of these can be elected. */
bool tolerance_awaits_data(const struct survey *s);
/* If so, or if writes have fewer copies because of the witness, append a sentence, and return true. */
bool tolerance_warn_of_witness(const struct survey *s, struct buf *out);
/* The status whose list of members counts: the leader's, or else survey_membership(). */
const struct wire_status *tolerance_members(const struct survey *s);

/* Append a sentence such as "the cluster survives 1 more failure: 3 of 3 voters work". */
void tolerance_describe(const struct tolerance *t, struct buf *out);

#endif
