/* Compacts the database, so that a disk that is nearly full gets the space of deleted records back.
 *
 * A compaction writes new tables, and then deletes the old ones. If a snapshot of the file system has the old ones, it
 * only costs space. A node cannot see snapshots. So where they can exist, compactions may use only half of the reserve,
 * and the other half remains for the log. */
#ifndef RFS_REPLICA_RECLAIMING_H
#define RFS_REPLICA_RECLAIMING_H

#include "../core/core.h"

struct reclaiming;

struct disk_level {
	uint64_t free_bytes, reserve_bytes;
	bool is_tight; /* so little is free that compactions should run early */
};

struct reclaiming *reclaiming_new(struct core *core);
void reclaiming_free(struct reclaiming *r); /* after the end of its job */

void reclaiming_note_removal(struct reclaiming *r); /* a change that adds no data was applied */
/* Whether something has lately happened after which a flush and a compaction may free space. */
bool reclaiming_is_promising(const struct reclaiming *r);

/* See replica_reclaim(). */
uint64_t reclaiming_request(struct reclaiming *r);
uint64_t reclaiming_count_ended(const struct reclaiming *r);

/* Tell the store how much space its compactions must leave. */
void reclaiming_limit(struct reclaiming *r, struct disk_level disk);
/* Call this after each regular measurement of the disk. */
void reclaiming_work(struct reclaiming *r, struct disk_level disk);

#endif
