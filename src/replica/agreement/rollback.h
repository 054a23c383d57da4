/* Notices that this node has gone back in time, as when its virtual machine returns to a snapshot.
 *
 * Such a node has forgotten votes, and entries that it has acknowledged. It could help to elect a leader
 * that lacks committed entries. Its incarnation is the same as before (incarnations.h), so only the other
 * nodes can know: each remembers the node's progress, and sends it in every comparison (comparison.h). A node
 * that is behind such a memory abstains from elections until it has caught up with a leader.
 *
 * If a majority abstains, there is no leader to catch up with. So a node that hears from all voters may
 * vote for the newest of their logs, in a term that none of them had begun. */
#ifndef RFS_REPLICA_ROLLBACK_H
#define RFS_REPLICA_ROLLBACK_H

#include "lineage_file.h"

/* Initialize `core` and `records`; both are borrowed. */
struct rollback {
	struct core *core;
	struct lineage_records *records;
	bool is_behind; /* this node has gone back, and has not caught up yet */
	uint64_t count; /* how often it has noticed that since its start */
};

/* Peer `id` says that its log ends at `last`. A leader stops counting what the peer has acknowledged beyond
 * that. Call this before answering: an answer names only committed entries, so the peer would not notice
 * that it has lost an entry that is committed later. */
void rollback_check_log_end(struct rollback *rb, raft_id id, struct raft_pos last);
/* Handle the message `m` of a peer that does not differ from this node. */
void rollback_take_message(struct rollback *rb, struct peer_record *peer,
                           const struct wire_comparison *m);
/* Call this in each turn. */
void rollback_work(struct rollback *rb);
/* The highest term in which a peer remembers this node; 0 unless the node is behind. */
raft_term rollback_own_term(const struct rollback *rb);

#endif
