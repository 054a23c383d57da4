/* Finds out whether this node's disk works, also while no client writes.
 *
 * Each sync of the log shows that the disk works. Without such syncs, the node probes the disk (wal_probe()): often with a
 * check that writes nothing, and rarely with a write and a sync. A disk *fails* while the latest written probe has ended
 * with an error, and *hangs* while a system call of the log does not return. In both cases the node neither leads nor
 * votes, and `raftctl status` does not count on it. A probe that finds no space only makes the disk count as full.
 *
 * A node whose disk fails ends at its next write to the log. So it reports the error to the other members at once, and
 * they remember it until the node says that its disk works. docs/internals/disks.md has the costs. */
#ifndef RFS_REPLICA_DISK_HEALTH_H
#define RFS_REPLICA_DISK_HEALTH_H

#include "../core/core.h"

#define DISK_CHECK_MS 2000u  /* how often an idle disk is checked */
#define DISK_SYNC_MS  60000u /* the longest time without a sync */

struct disk_health;
struct space;

struct disk_health *disk_health_new(struct core *core, struct space *space);
void disk_health_free(struct disk_health *h);

/* Call this with each result of wal_poll(). */
void disk_health_note_log(struct disk_health *h, const struct wal_done *done);
/* Call this in each turn of the event loop, with the result of wal_stalled_ms(). */
void disk_health_work(struct disk_health *h, uint64_t stalled_ms);
/* Call this for each message of node `from`. */
void disk_health_receive(struct disk_health *h, raft_id from, const struct wire_message *m);

/* Whether this node's disk fails or hangs. */
bool disk_health_is_unusable(const struct disk_health *h);
/* Returns the error with which the disk of node `id` fails, as far as this node knows, or 0. */
int disk_health_error_of(struct disk_health *h, raft_id id);

#endif
