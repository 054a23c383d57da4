/* A set of byte ranges, such as those that a process has locked. Each range is `start` up to, but excluding, `end`. The
 * buffer has two numbers of 8 bytes for each range, in no order, and the ranges do not overlap. An empty buffer is the
 * empty set. */
#ifndef RFS_FUSE_LOCK_RANGES_H
#define RFS_FUSE_LOCK_RANGES_H

#include "../../../src/base/buf.h"

#define LOCK_RANGE_BYTES 16u

void lock_ranges_add(struct buf *ranges, uint64_t start, uint64_t end);
void lock_ranges_remove(struct buf *ranges, uint64_t start, uint64_t end);

#endif
