/* Sends snapshots to nodes that need entries which the log no longer contains.
 *
 * The leader offers a snapshot. The receiver (receiver.h) answers with the number of the first
 * chunk that it needs, so a transfer continues after a lost connection.
 *
 * A snapshot contains only committed state, so a node may finish a transfer after it has lost the
 * leadership. The receiver reports the transfer to all members (WIRE_SNAPSHOT_BUSY). The new leader
 * then sends no snapshot of its own, and the members keep the log entries after the snapshot, up to
 * a limit. */
#ifndef RFS_REPLICA_SNAPSHOTS_H
#define RFS_REPLICA_SNAPSHOTS_H

#include "../agreement/peer_links.h"
#include "chunks.h"

struct snapshots;

struct snapshots *snapshots_new(struct core *core, const struct changes *changes,
                                const struct peer_links *links);
void snapshots_free(struct snapshots *ss); /* after snapshots_end_all() */

/* Begin to send a snapshot to node `to`, as requested by raft_out.snapshot_to. */
void snapshots_start(struct snapshots *ss, raft_id to);
void snapshots_handle_ack(struct snapshots *ss, const struct wire_snapshot_ack *ack);
/* Stop sending snapshots: this node stops, or replaces its state machine by a received one. */
void snapshots_end_all(struct snapshots *ss);
/* Abandon the snapshots that are being read. Their receivers get new ones after a pause. */
void snapshots_restart_all(struct snapshots *ss, const char *why);

/* In each turn: continue to send the snapshots. */
void snapshots_work(struct snapshots *ss);
uint64_t snapshots_wake_ms(const struct snapshots *ss);

/* Nodes that receive a snapshot will need the entries after this index. UINT64_MAX: none. */
raft_index snapshots_need_log_from(const struct snapshots *ss);
/* Fill in whether this node sends a snapshot to the member m->id, and how much it has sent. */
void snapshots_get_status(const struct snapshots *ss, struct wire_member *m);

#endif
