/* The nodes compare their states all the time, so that the cluster never serves two conflicting versions of the
 * data.
 *
 * Several times a second, each node sends the other members a struct wire_comparison with the fingerprint
 * of its state. Of two nodes, the one that has applied more entries looks for the other's state in its own
 * past (lineage.h), and reports a difference to it. Two nodes that differ ignore each other's Raft messages
 * and Raft snapshots, so neither overwrites the other. They also ignore them on a new connection, until each has
 * checked a message of the other. So a node learns of its own rollback (rollback.h) before it can vote.
 *
 * A node has *diverged* if it differs from a member, and no quorum agrees with it. It then serves no data,
 * and takes part in no election. Unlike a damaged node (repair.h) it keeps its data, because that may be
 * the only copy of acknowledged changes. An operator chooses the side that continues.
 *
 * A difference lasts, also across restarts, until the store of one of the two nodes has been replaced. */
#ifndef RFS_REPLICA_COMPARISON_H
#define RFS_REPLICA_COMPARISON_H

#include "checking.h"
#include "lineage.h"

struct comparison;

/* Fill in the report about this node that each comparison carries (peer_health.h). */
typedef void comparison_health_fn(void *ctx, struct wire_health *health);

/* Borrows all parts. */
struct comparison *comparison_new(struct core *core, struct lineage_file *file,
                                  const struct lineage *lineage, struct checking *checking,
                                  comparison_health_fn *get_health, void *ctx);
void comparison_free(struct comparison *cm);
/* Call this after core_start() and lineage_file_load(). */
void comparison_begin(struct comparison *cm);

/* A Raft snapshot has replaced the damaged store. */
void comparison_note_repair(struct comparison *cm);

/* Node `id` has opened a connection to this node. */
void comparison_take_hello(struct comparison *cm, raft_id id);
/* This node has opened a connection to node `id`. */
void comparison_reached_node(struct comparison *cm, raft_id id);
void comparison_receive(struct comparison *cm, raft_id from, uint64_t incarnation,
                        const struct wire_comparison *m);
/* See replica_note_stranger(). */
void comparison_note_stranger(struct comparison *cm, raft_id id);
/* Whether to handle the Raft messages and Raft snapshots of node `id`. */
bool comparison_admits(struct comparison *cm, raft_id id);
/* Like comparison_admits(), but for health reports. After a difference is found, this node briefly ignores even
 * peers that do not differ. This function does not report that as a broken link. */
bool comparison_is_linked(struct comparison *cm, raft_id id);

/* Call this in each turn. It sets core_is_diverged().
 * `is_left_out`: another node has proved that this one no longer belongs to the cluster (replica_set_revoked()).
 * This node then stops voting. Otherwise the nodes that `raftctl recover` has excluded could form a majority of
 * the old configuration, and continue on their own. */
void comparison_work(struct comparison *cm, bool is_left_out);
uint64_t comparison_wake_ms(const struct comparison *cm);

bool comparison_is_rolled_back(const struct comparison *cm);
/* Set st->is_diverged, is_rolled_back and rollbacks, and `agrees` and `differs` of st->members. */
void comparison_get_status(const struct comparison *cm, struct wire_status *st);

#endif
