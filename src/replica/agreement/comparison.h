/* The nodes compare their states all the time, so that the cluster never serves two conflicting versions of the data.
 *
 * Several times a second, each node sends the other members a struct wire_comparison with the fingerprint of its state.
 * Of two nodes, the one that has applied more entries checks whether it once had the other's state (lineage.h). If not,
 * the two nodes *differ*, and it reports that to the other. Two nodes that differ ignore each other's Raft messages and
 * Raft snapshots, so neither overwrites the other. Two nodes also ignore these on a new connection, until each has
 * checked a fingerprint of the other. So a node that was reset to an old disk image (rollback.h) finds that out before
 * it can vote.
 *
 * A node has *diverged* if it differs from a member, and no quorum agrees with it. It then serves no data, and takes
 * part in no election. Unlike a damaged node (repair.h) it keeps its data, because that may be the only copy of
 * acknowledged changes. An operator chooses the side that continues.
 *
 * A difference lasts, also across restarts, until the store of one of the two nodes has been replaced.
 *
 * A node stays diverged until it has proof that a quorum has the same data. That proof can be missing although nothing
 * conflicts (docs/reference/guarantees.md, "Known problems"):
 * - One node is behind, and the other has no record of that state. An old release wrote the state, or its digest
 *   was thinned out.
 * - One node has applied no entry since a crash, and neither log contains the last entry of the other.
 * - The nodes remember an earlier conflict, although another rollback has removed the conflicting changes. */
#ifndef RFS_REPLICA_COMPARISON_H
#define RFS_REPLICA_COMPARISON_H

#include "checking.h"
#include "lineage.h"

struct comparison;

/* Fill in what other modules send with each comparison: m->health (peer_health.h) and m->voters (incarnations.h). */
typedef void comparison_fill_fn(void *ctx, struct wire_comparison *m);

/* All arguments are borrowed until comparison_free(). */
struct comparison *comparison_new(struct core *core, struct lineage_file *file,
                                  const struct lineage *lineage, struct checking *checking,
                                  comparison_fill_fn *fill, void *ctx);
void comparison_free(struct comparison *cm);
/* Call this after core_start() and lineage_file_load(). */
void comparison_begin(struct comparison *cm);

/* Call this when a Raft snapshot has replaced this node's damaged store. */
void comparison_note_repair(struct comparison *cm);

/* Call this when node `id` has opened a connection to this node. */
void comparison_take_hello(struct comparison *cm, raft_id id);
/* Call this when this node has opened a connection to node `id`. */
void comparison_reached_node(struct comparison *cm, raft_id id);
void comparison_receive(struct comparison *cm, raft_id from, uint64_t incarnation,
                        const struct wire_comparison *m);
/* Call this when node `id` belongs to this cluster, but this node's log has no entry that adds it. If this node is the
 * only voter, it must have been rolled back, so it declares itself diverged. */
void comparison_note_stranger(struct comparison *cm, raft_id id);
/* See replica_note_lost_data(). */
void comparison_note_lost_data(struct comparison *cm, raft_id id);
/* Whether to handle the Raft messages and Raft snapshots of node `id`. */
bool comparison_admits(struct comparison *cm, raft_id id);
/* Whether the state in a fully received Raft snapshot from node `id` descends from this node's state. If not, this
 * function records that the data of the two nodes conflicts. */
bool comparison_admits_snapshot(struct comparison *cm, raft_id id, const struct ancestry *ancestry);
/* Whether health reports should show the link to node `id` as working. Normally this equals comparison_admits(). But
 * when this node finds a conflict with one peer, it briefly ignores all peers, until they agree with it again. The
 * links to those other peers still count as working. */
bool comparison_is_linked(struct comparison *cm, raft_id id);

/* Call this in each turn of the event loop. It updates core_is_diverged().
 *
 * Set `is_left_out` if another node has proved that this one no longer belongs to the cluster (replica_set_revoked()).
 * This node then stops voting. Otherwise the nodes that `raftctl recover` has excluded could form a majority of the old
 * configuration, and continue on their own.
 *
 * If a recovery or takeover on another node has kept this node as a member, `kept_by_term` is a term of that recovered
 * cluster. Otherwise it is 0. */
void comparison_work(struct comparison *cm, bool is_left_out, raft_term kept_by_term);
uint64_t comparison_wake_ms(const struct comparison *cm);
/* Whether this node currently sends no fingerprints to its peers, because its term is not on disk yet or it is
 * replaying its log. */
bool comparison_is_paused(const struct comparison *cm);

bool comparison_is_rolled_back(const struct comparison *cm);
/* Set st->is_diverged, is_rolled_back and rollbacks, and `agrees` and `differs` of st->members. */
void comparison_get_status(const struct comparison *cm, struct wire_status *st);

#endif
