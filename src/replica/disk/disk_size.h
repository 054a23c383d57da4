/* The *stable size* of a node's disk: the largest size that its file system has reported.
 *
 * The size of a ZFS dataset is its own data plus the free space of the pool, so it shrinks whenever a neighbour grows.
 * No limit may follow that. The file `disk-size` keeps the stable size across restarts, as one line with three decimal
 * numbers: replica_opts.disk_id, the bytes, and the XOR of both.
 * A node ignores the file if it is damaged or names another disk. */
#ifndef RFS_REPLICA_DISK_SIZE_H
#define RFS_REPLICA_DISK_SIZE_H

#include "../core/core.h"

struct disk_size;

struct disk_size *disk_size_new(struct core *core); /* reads the file */
void disk_size_free(struct disk_size *d);           /* after the end of its job */

void disk_size_note(struct disk_size *d, uint64_t present_bytes);
uint64_t disk_size_bytes(const struct disk_size *d); /* 0: not known */
/* Call this regularly. It writes the file if the size has grown. */
void disk_size_work(struct disk_size *d);

#endif
