/* After a split, a node stores a report about its state in its data directory (src/roster/split_report.h). This module
 * summarizes that report for raftctl. raftctl reads the report from disk, because it cannot connect to the local node
 * if the host's certificate is revoked.
 *
 * The *winner* is the side of the split that continues the cluster. */
#ifndef RFS_DATADIR_FENCE_FACTS_H
#define RFS_DATADIR_FENCE_FACTS_H

#include "../roster/split_report.h"

struct fence_facts {
	/* This node stopped serving because the other side of a split won. If false, all other fields are 0. */
	bool has_stopped;
	/* The node on which `raftctl recover` or `takeover` ran to create the winning side of the split; 0: unknown. */
	raft_id founder;
	bool is_takeover;
	/* The founder's address on this node's side, if it has another one on the winning side. Otherwise "". */
	char founder_was_at[SPLIT_ADDRESS_BYTES];
	enum split_role role; /* in which this host should rejoin */
	bool has_record;      /* the winning side recorded the split (old releases do not) */
	struct {
		raft_id id;
		char address[SPLIT_ADDRESS_BYTES];
	} winners[SPLIT_MEMBERS_MAX];
	/* The other nodes that were on this node's side of the split, and are not members of the winning side. */
	raft_id companions[SPLIT_MEMBERS_MAX];
	size_t n_winners, n_companions;

	bool is_member; /* this node is a member of the side that won the split */
	/* The winning side of the split no longer trusts this node. Running `raftctl recover` on a trusted node makes
	 * the winning side stop serving, but running it on this node would not. */
	bool is_distrusted;
	/* For `will_follow` and `has_yielded`, see struct split_report. For `is_filed`, see split_report_is_filed(). */
	bool will_follow, has_yielded, is_filed;
	struct split_changes changes;
	char save_error[256];
};

struct fence_facts fence_facts_of(const struct split_report *r);
struct fence_facts fence_facts_read(const char *dir);

#endif
