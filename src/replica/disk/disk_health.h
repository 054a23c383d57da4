/* Detects whether this node's disk works, even while no client writes.
 *
 * Each sync of the log shows that the disk works. When there are no syncs, the node probes the disk (wal_probe()):
 * often with a read-only check, and rarely with a write and a sync. A disk is *failing* if the latest write probe
 * returned an error. A disk *hangs* while a system call on the log does not return. In both cases the node does not
 * lead or vote, and `raftctl status` treats the node as unavailable. If a probe fails only for lack of space, the disk
 * is treated as full instead.
 *
 * A node with a failing disk exits at its next write to the log, and after that nobody can ask it for the reason. So
 * the node reports a failed probe to the other members immediately. They remember the error until the node reports that
 * its disk works. */
#ifndef RFS_REPLICA_DISK_HEALTH_H
#define RFS_REPLICA_DISK_HEALTH_H

#include "../core/core.h"

#define DISK_CHECK_MS 2000u  /* how often an idle disk is checked */
#define DISK_SYNC_MS  60000u /* an idle disk gets a test write and a sync at least this often */

struct disk_health;
struct space;

struct disk_health *disk_health_new(struct core *core, struct space *space);
void disk_health_free(struct disk_health *h);

/* Call this with each result of wal_poll(). */
void disk_health_note_log(struct disk_health *h, const struct wal_done *done);
/* Call this in each turn of the event loop, with the result of wal_stalled_ms(). */
void disk_health_work(struct disk_health *h, uint64_t stalled_ms);
/* Call this for each message from node `from`. */
void disk_health_receive(struct disk_health *h, raft_id from, const struct wire_message *m);

/* Whether this node's disk returns errors or hangs. */
bool disk_health_is_unusable(const struct disk_health *h);
/* Returns the last known disk error of node `id`, as a negative error code, or 0 if none is known. */
int disk_health_error_of(struct disk_health *h, raft_id id);

#endif
