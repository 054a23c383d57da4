/* Notices that this node's disk is slow, and then hands the leadership to a faster node. A leader answers a change only
 * when its own disk has it, so its disk delays every write.
 *
 * Each node measures the syncs of its log, and reports their duration to the other members each second. A node without
 * writes rewrites its term and vote from time to time, to have a sync to measure. The decision compares disks with
 * disks, so the network and the load of the event loop do not influence it. docs/operate/disks.md has the rules for
 * users. */
#ifndef RFS_REPLICA_SLOW_DISK_H
#define RFS_REPLICA_SLOW_DISK_H

#include "../core/core.h"

struct slow_disk;
struct space;

struct slow_disk *slow_disk_new(struct core *core, struct space *space);
void slow_disk_free(struct slow_disk *s);

/* Record that a sync of the log has taken `us` microseconds. A value of 0 is ignored. */
void slow_disk_note_sync(struct slow_disk *s, uint64_t us);
void slow_disk_receive(struct slow_disk *s, raft_id from, const struct wire_room *report);
/* Call this in each turn of the event loop. Pass false for `fit` if this node cannot serve clients. It then does not
 * report its speed, so no leader chooses it as its successor. */
void slow_disk_work(struct slow_disk *s, bool fit);
void slow_disk_get_status(const struct slow_disk *s, struct wire_status *st);

#endif
