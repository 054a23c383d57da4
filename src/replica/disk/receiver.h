/* Receives a snapshot from another node and replaces the state machine by it.
 *
 * Jobs check the chunks and write them into a new state machine, next to the present one. When it
 * is complete and nothing uses the present one, the new one replaces it, and raft_step() gets
 * RAFT_EV_SNAPSHOT_INSTALLED. The log is deleted unless it contains the snapshot's last entry: see
 * raft_snapshot_fate() in raft.h.
 *
 * Only the leader may offer a snapshot. Its sender may finish it even if another node has become
 * leader. The receiver abandons the snapshot if the log has received the missing entries in the
 * meantime, or if the leader offers another snapshot and the sender is silent or is the leader. */
#ifndef RFS_REPLICA_RECEIVER_H
#define RFS_REPLICA_RECEIVER_H

#include "../agreement/peer_links.h"
#include "../core/core.h"
#include "space.h"

struct receiver;

/* Whether a complete snapshot may replace this node's data. */
typedef bool receiver_admits_fn(void *ctx, raft_id from, const struct ancestry *ancestry);
/* Called after a snapshot was installed. `conf`: its configuration, or NULL. */
typedef void receiver_installed_fn(void *ctx, const struct raft_conf *conf);

struct receiver *receiver_new(struct core *core, struct space *space, const struct peer_links *links,
                              const struct store_opts *store_opts, receiver_admits_fn *admits,
                              receiver_installed_fn *installed, void *ctx);
void receiver_free(struct receiver *rv); /* after the end of its job */

/* Handle an offer of a snapshot, or one of its chunks. */
void receiver_handle(struct receiver *rv, const struct wire_snapshot *s);
/* Whether a snapshot is being received. */
bool receiver_is_busy(const struct receiver *rv);
/* Whether a complete snapshot is waiting until nothing uses the present state machine. */
bool receiver_waits_for_state(const struct receiver *rv);
/* At the end of each turn: install the snapshot if it is complete. */
void receiver_work(struct receiver *rv, bool may_leave_epoch);

#endif
