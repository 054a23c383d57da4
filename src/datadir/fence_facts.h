/* What raftctl needs from the report that a node keeps about a split. No program of a revoked host can ask the node. */
#ifndef RFS_DATADIR_FENCE_FACTS_H
#define RFS_DATADIR_FENCE_FACTS_H

#include "../roster/split_report.h"

struct fence_facts {
	bool has_stopped; /* for another side; otherwise all is 0 */
	raft_id founder;  /* of that side; 0: not known */
	bool is_takeover;
	bool has_record; /* that side keeps a record of the split */
	struct {
		raft_id id;
		char address[SPLIT_ADDRESS_BYTES];
	} winners[SPLIT_MEMBERS_MAX];
	/* The other members of the node's own side that the winner has left out. */
	raft_id companions[SPLIT_MEMBERS_MAX];
	size_t n_winners, n_companions;

	bool is_member;     /* of the winner */
	bool is_distrusted; /* a recovery of this node would not stop the winner */
	bool will_follow, has_yielded, is_filed; /* see split_report.h */
	struct split_changes changes;
	char save_error[256];
};

struct fence_facts fence_facts_of(const struct split_report *r);
struct fence_facts fence_facts_read(const char *dir);

#endif
