/* A model of what a node must remember of its own past, in simulations with the setting `fork` or `forge`:
 *   - the digests after its last 16,384 entries, since it has started or installed a Raft snapshot;
 *   - which entries it has applied in its last 256 terms. A crash may take those that the node had no time to save;
 *   - its digest at the position of each peer that it has found to differ, until it installs a Raft snapshot;
 *   - the terms of the entries that are still in its log.
 * A node may remember more. The model never reads the node's own records, so it notices a node that forgets too much.
 * A fork that a node overlooks within these bounds needs the excuse FORK_BEYOND_MEMORY. */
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
void fork_memory_applied(struct sim_node *v);
/* Call this when `v` has been rolled back, before the replayed simulation is freed. */
void fork_memory_restored(struct sim_node *v);

/* These three do nothing in other simulations. fork_memory_sent() fails the simulation if the message shows that `v`
 * has not recognized the state which node `to` has last reported. */
void fork_memory_turn(struct sim_node *v);
void fork_memory_received(const struct sim_node *v, raft_id from, const struct wire_comparison *c);
/* The node has dropped that comparison, because its disk could not record the sender. */
void fork_memory_refused(const struct sim_node *v, raft_id from);
void fork_memory_sent(const struct sim_node *v, raft_id to, const struct wire_comparison *c);

/* The following functions need a running node. */
/* The state after the last entry that `v` has applied completely. */
struct store_digest fork_memory_state(const struct sim_node *v);
/* With a `digest` of 0, only the terms are compared. */
enum recall fork_memory_recall(const struct sim_node *v, struct raft_pos pos, uint64_t digest);
/* Whether `v` must have kept its own digest for the present position of `other`, because the two differed there. */
bool fork_memory_has_pinned(const struct sim_node *v, const struct sim_node *other);
/* The entry after which the two nodes differ, according to the last message of `v` to node `to`; 0: none. */
raft_index fork_memory_sent_difference(const struct sim_node *v, raft_id to);

#endif
