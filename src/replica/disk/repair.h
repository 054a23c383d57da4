/* Replaces a damaged store (core_fail_store()) by a copy of the leader's.
 *
 * The log, the term and the vote are intact. So the damaged node continues to store entries and to vote, and the
 * cluster keeps its majority. But the node applies no entries, and serves nothing from its store. It reports the damage
 * to all members, and the leader sends it a Raft snapshot. The digests in that snapshot prove that the leader's store
 * is intact; otherwise the leader finds its own damage while it reads.
 *
 * A damaged node may even win an election, because it may have the longest log. As leader it only sends its entries to
 * a healthy voter, and transfers the leadership to that voter. But a damaged node that starts without its list of
 * members cannot win an election. If only that node has the newest changes, the cluster waits for another node that has
 * them.
 *
 * The node stops if it is the only voter, or if no healthy node becomes leader for some time. */
#ifndef RFS_REPLICA_REPAIR_H
#define RFS_REPLICA_REPAIR_H

#include "../members/incarnations.h"
#include "receiver.h"
#include "snapshots.h"

struct repair;

struct repair *repair_new(struct core *core, struct changes *changes, struct snapshots *snapshots,
                          const struct receiver *receiver, const struct incarnations *incarnations);
void repair_free(struct repair *rp);

/* Returns RFS_ECORRUPT, with advice for the operator in `err`, if the store is damaged and no other node can lead. */
[[nodiscard]] int repair_check_possible(const struct repair *rp, struct rfs_err *err);
/* If the store has been found damaged and no repair runs yet, begin one and return true. The caller must then stop
 * everything that uses the store. */
bool repair_begin(struct repair *rp);
/* Call this in each turn of the event loop. During a repair, it reports the damage to the other nodes, hands over the
 * leadership, and gives up if no healthy node leads. */
void repair_work(struct repair *rp);
uint64_t repair_wake_ms(const struct repair *rp);
/* Call this when a Raft snapshot has replaced the store. Returns whether the old store was damaged. */
bool repair_end(struct repair *rp);

/* Handle the report of another node that its store is damaged. */
void repair_take_report(struct repair *rp, const struct wire_snapshot_ack *report);

/* Whether node `id` has reported damage lately. */
bool repair_is_needed_by(struct repair *rp, raft_id id);

/* Set st->is_damaged, st->repairs and st->damage. */
void repair_get_status(const struct repair *rp, struct wire_status *st);

#endif
