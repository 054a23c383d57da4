/* Notices that this node's disk is slow, and then hands the leadership to a faster node. A leader answers a change only
 * when its own disk has it, so its disk delays every write.
 *
 * Each node measures the syncs of its log, and reports their duration to the other members each second. A node without
 * writes probes its disk from time to time, to have a sync to measure. The decision compares syncs with syncs, so the
 * network and the load of the event loop do not influence it.
 *
 * Syncs are also slow if the log's thread waits for a processor. That delays writes just as much, so the node decides
 * the same, but names the other cause. docs/guide/disks.md has the rules for users. */
#ifndef RFS_REPLICA_SLOW_DISK_H
#define RFS_REPLICA_SLOW_DISK_H

#include "../core/core.h"

struct slow_disk;
struct space;

struct slow_disk *slow_disk_new(struct core *core, struct space *space);
void slow_disk_free(struct slow_disk *s);

/* Call this with each result of wal_poll(). */
void slow_disk_note_sync(struct slow_disk *s, const struct wal_done *done);
void slow_disk_receive(struct slow_disk *s, raft_id from, const struct wire_room *report);
/* Call this in each turn of the event loop. Pass false for `fit` if this node cannot serve clients. It then does not
 * report its speed, so no leader chooses it as its successor. */
void slow_disk_work(struct slow_disk *s, bool fit);
/* Whether the disk of voter `id` is not much slower than those of the others. */
bool slow_disk_would_keep_lead(const struct slow_disk *s, raft_id id);
void slow_disk_get_status(const struct slow_disk *s, struct wire_status *st);

#endif
