/* Restricts the messages between a witness and the other nodes (docs/internals/consensus.md).
 *
 * A witness is a node that votes, but whose state machine stays empty. In place of each command it gets an entry of the
 * kind RAFT_ENTRY_WITHHELD, and its Raft snapshots have only the members and the protocol version. */
#ifndef RFS_REPLICA_CORE_WITNESS_H
#define RFS_REPLICA_CORE_WITNESS_H

#include "../replica.h"

#define WITNESS_NEEDS_TWO "a witness needs two nodes that store data. Add a second such node first"

/* These functions remove what a witness must not learn from a log entry, from a message that compares states, and from
 * a status. That includes the digests of the state, because a witness could use them to test guesses of short
 * values. */
void witness_redact_entry(struct raft_entry *e);
void witness_redact_comparison(struct wire_comparison *m);
void witness_redact_status(const struct wire_status *all, struct wire_status *st);

/* Whether a node may send `m` to a witness. */
bool witness_may_get(const struct wire_message *m);
/* Whether `m` has had its data removed, so that only a witness may receive it. A node with data would lose changes if
 * it accepted `m`. */
bool witness_is_only_receiver(const struct wire_message *m);

#endif
