/* Makes a nearly full Btrfs release its *pinned* blocks: those that were overwritten or deleted since its last commit.
 *
 * By default, Btrfs commits every 30 seconds. Each fsync(2) pins some metadata, so after a burst of small changes Btrfs
 * turns a large piece of its free space into space for metadata. The node would then report a full disk far too early. */
#ifndef RFS_REPLICA_PINNED_H
#define RFS_REPLICA_PINNED_H

#include "reclaiming.h"

struct pinned;

struct pinned *pinned_new(struct core *core);
void pinned_free(struct pinned *p); /* no background job may be running */

/* Start a commit of the file system if one is due. `disk` is the latest measurement. `is_freeing` says whether the
 * node may have deleted files recently. Does nothing on other file systems. */
void pinned_work(struct pinned *p, struct disk_level disk, bool is_freeing);

#endif
