/* A model of what a node must remember of its own past, in simulations with the setting `fork` or `forge`:
 *   - the digests after its last 16,384 entries. These survive restarts and Raft snapshots;
 *   - which entries it applied in its last 256 terms. A crash may lose those that the node had no time to save;
 *   - that an entry is committed, if the node applied the entry before its last write to the log;
 *   - the terms of the entries that are still in its log.
 * A node may remember more. The model never reads the node's own records, so it notices a node that forgets too
 * much. */
#ifndef RFS_SIM_FORK_MEMORY_H
#define RFS_SIM_FORK_MEMORY_H

#include "node.h"

struct fork_memory;

/* What a node must remember about a given state, which is identified by a log position and a digest. */
enum recall {
	RECALL_NOTHING,
	RECALL_TERM,   /* the node applied an entry with that index and term */
	RECALL_DIGEST, /* the node once had exactly that state */
	RECALL_OTHER,  /* the node never had that state */
};

void fork_memory_started(struct sim_node *v);
void fork_memory_installed(struct sim_node *v);
/* Record that the store which `v` just opened must also remember the earlier state `ancestor`. Returns false and
 * records nothing unless `ancestor` directly precedes the oldest remembered state, and is among the last 16,384. */
bool fork_memory_inherit(struct sim_node *v, struct store_digest ancestor);
void fork_memory_applied(struct sim_node *v);
/* Call this when `v` has been rolled back, before the replayed simulation is freed. */
void fork_memory_restored(struct sim_node *v);

/* The next four functions do nothing in simulations without this model. A *comparison* is the message in which a node
 * reports its state to a peer. fork_memory_sent() fails the simulation if the comparison `c` shows that `v` did not
 * recognize the state which node `to` last reported. */
void fork_memory_turn(struct sim_node *v);
void fork_memory_received(const struct sim_node *v, raft_id from, const struct wire_comparison *c);
/* Call this when `v` dropped the last comparison from node `from`. A node does that if it knows another incarnation of
 * the sender, or could not record the sender's incarnation. */
void fork_memory_refused(const struct sim_node *v, raft_id from);
void fork_memory_sent(const struct sim_node *v, raft_id to, const struct wire_comparison *c);

/* The following functions need a running node. */
/* The state after the last entry that `v` has applied completely. */
struct store_digest fork_memory_state(const struct sim_node *v);
/* Returns what `v` must remember about the state with this position and digest. If `digest` is 0, only the terms are
 * compared. */
enum recall fork_memory_recall(const struct sim_node *v, struct raft_pos pos, uint64_t digest);
raft_index fork_memory_commit_at_start(const struct sim_node *v);
/* Returns the index of the entry after which the two nodes differ, according to the last comparison that `v` sent to
 * node `to`. Returns 0 if that message reported no difference. */
raft_index fork_memory_sent_difference(const struct sim_node *v, raft_id to);

#endif
