/* Detects that this node was rolled back, for example because its virtual machine was restored from a snapshot.
 *
 * Such a node has forgotten votes that it cast, and entries that it acknowledged. It could help to elect a leader that
 * is missing committed entries. Its data directory still has the same random id (incarnations.h), so only the other
 * nodes can detect the rollback. Each remembers the node's term and last committed entry, and sends them to it
 * regularly (comparison.h). A node that is behind what a peer remembers abstains from elections until it has caught up
 * with a leader.
 *
 * The node's old term and short log are the only evidence of the rollback. So the node handles no Raft message, and
 * keeps its term, until the peer's report is saved in the file `lineage`. If the node crashes before that, the next
 * report reveals the rollback again.
 *
 * If a majority abstains, there is no leader to catch up with. So a node that hears from all voters may vote again, but
 * only for a log that is as new as all of theirs, and only in a later term than theirs.
 *
 * A learner cannot be elected, so requiring its log can block all elections. That is intended if the log may have the
 * last copy of an acknowledged change; `raftctl doctor` then advises a recovery. But a leader has each change on its
 * own disk before it acknowledges the change. So if a leader has contacted this node since the rollback, and reported
 * the committed entries that this node lost, a candidate needs only the learner's committed entries. */
#ifndef RFS_REPLICA_ROLLBACK_H
#define RFS_REPLICA_ROLLBACK_H

#include "lineage_file.h"

struct rollback;

/* Borrows `records`. */
struct rollback *rollback_new(struct core *core, struct lineage_records *records);
void rollback_free(struct rollback *rb);

/* Check whether peer `id`, whose log now ends at `last`, has lost entries that it had acknowledged. If so, the leader
 * stops counting these acknowledgements.
 *
 * Call this before sending the peer a struct wire_comparison. From that message, the peer learns only whether it has
 * lost entries that are committed already. If its old acknowledgements still counted, they could commit a lost entry
 * after the message was sent, and the peer would not notice that loss. */
void rollback_check_log_end(struct rollback *rb, raft_id id, struct raft_pos last);
/* Handle the periodic message `m` of a peer. Record the peer's term and last applied entry. Also compare this node's
 * term and log with what the peer remembers of them, to detect a rollback of this node. Call this only if the data of
 * the two nodes does not conflict. */
void rollback_take_message(struct rollback *rb, struct peer_record *peer,
                           const struct wire_comparison *m);
/* Returns the position in the log of `peer` that a candidate's log must reach to get this rolled-back node's vote. `m`
 * is the peer's latest message. The caller must also call this for the leader that last contacted this node (the peer
 * with `led_to` set), and require that position too.
 *
 * Without a leader, the rolled-back node also waits for each learner that has reported the rollback, because that
 * learner may have become a voter. */
struct raft_pos rollback_needed_log(const struct rollback *rb, const struct peer_record *peer,
                                    const struct wire_comparison *m);
/* Call this in each turn of the event loop. It updates rollback_is_behind(). */
void rollback_work(struct rollback *rb);
/* Returns the highest term that this node had before it was rolled back, according to its peers. Returns 0 unless
 * rollback_is_behind(). */
raft_term rollback_own_term(const struct rollback *rb);
/* Whether this node was rolled back (to an old disk image, for example), and has not caught up with a leader yet. */
bool rollback_is_behind(const struct rollback *rb);
/* The number of rollbacks that this node has noticed since the process started. */
uint64_t rollback_count(const struct rollback *rb);

#endif
