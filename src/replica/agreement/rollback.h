/* Notices that this node has gone back in time, as when its virtual machine returns to a snapshot.
 *
 * Such a node has forgotten votes, and entries that it has acknowledged. It could help to elect a leader that
 * lacks committed entries. Its incarnation is the same as before (incarnations.h), so only the other nodes can
 * know: each remembers the node's progress, and sends it in every comparison (comparison.h). A node that has less
 * than a peer remembers abstains from elections until it has caught up with a leader.
 *
 * If a majority abstains, there is no leader to catch up with. So a node that hears from all voters may vote
 * again, but only for a log that is as new as all of theirs, and only in a later term than theirs. */
#ifndef RFS_REPLICA_ROLLBACK_H
#define RFS_REPLICA_ROLLBACK_H

#include "lineage_file.h"

struct rollback;

/* Borrows `records`. */
struct rollback *rollback_new(struct core *core, struct lineage_records *records);
void rollback_free(struct rollback *rb);

/* Peer `id` says that its log ends at `last`. If the peer had acknowledged more than that, a leader stops counting
 * those acknowledgements. Call this before answering the peer. The answer reports only committed entries, so a
 * lost entry that is committed afterwards would go unnoticed. */
void rollback_check_log_end(struct rollback *rb, raft_id id, struct raft_pos last);
/* Handle the message `m` of a peer that does not differ from this node. */
void rollback_take_message(struct rollback *rb, struct peer_record *peer,
                           const struct wire_comparison *m);
/* Call this in each turn. */
void rollback_work(struct rollback *rb);
/* The highest term that this node had before its rollback, according to its peers; 0 unless the node is behind. */
raft_term rollback_own_term(const struct rollback *rb);
/* Whether this node has gone back in time, and has not caught up yet. */
bool rollback_is_behind(const struct rollback *rb);
/* The number of rollbacks that this node has noticed since the process started. */
uint64_t rollback_count(const struct rollback *rb);

#endif
