/* A model of what a node must remember of its own past, in simulations with the setting `fork` or `forge`:
 *   - the digests after its last 16,384 entries, even across restarts and Raft snapshots from protocol version 8 on;
 *   - which entries it has applied in its last 256 terms. A crash may take those that the node had no time to save;
 *   - that an entry is committed, if the node has applied it before its last write to the log;
 *   - the terms of the entries that are still in its log.
 * A node may remember more. The model never reads the node's own records, so it notices a node that forgets too much. */
#ifndef RFS_SIM_FORK_MEMORY_H
#define RFS_SIM_FORK_MEMORY_H

#include "node.h"

struct fork_memory;

/* What a node must be able to say about a state. */
enum recall {
	RECALL_NOTHING,
	RECALL_TERM,   /* it has applied an entry with that index and term */
	RECALL_DIGEST, /* it has had that state */
	RECALL_OTHER,  /* it has never had that state */
};

void fork_memory_started(struct sim_node *v);
void fork_memory_installed(struct sim_node *v);
/* The newly opened store must also know this state. Returns false unless it precedes the oldest one so far. */
bool fork_memory_inherit(struct sim_node *v, struct store_digest ancestor);
void fork_memory_applied(struct sim_node *v);
/* Call this when `v` has been rolled back, before the replayed simulation is freed. */
void fork_memory_restored(struct sim_node *v);

/* These three do nothing in other simulations. fork_memory_sent() fails the simulation if the message shows that `v`
 * has not recognized the state which node `to` has last reported. */
void fork_memory_turn(struct sim_node *v);
void fork_memory_received(const struct sim_node *v, raft_id from, const struct wire_comparison *c);
/* The node has dropped that comparison, because it knows another incarnation of the sender, or could not record it. */
void fork_memory_refused(const struct sim_node *v, raft_id from);
void fork_memory_sent(const struct sim_node *v, raft_id to, const struct wire_comparison *c);

/* The following functions need a running node. */
/* The state after the last entry that `v` has applied completely. */
struct store_digest fork_memory_state(const struct sim_node *v);
/* With a `digest` of 0, only the terms are compared. */
enum recall fork_memory_recall(const struct sim_node *v, struct raft_pos pos, uint64_t digest);
raft_index fork_memory_commit_at_start(const struct sim_node *v);
/* The entry after which the two nodes differ, according to the last message of `v` to node `to`; 0: none. */
raft_index fork_memory_sent_difference(const struct sim_node *v, raft_id to);

#endif
