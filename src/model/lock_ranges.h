/* A set of byte ranges, such as those that a process has locked. Each range is `start` up to, but excluding, `end`. The
 * buffer has two numbers of 8 bytes for each range, in no order, and the ranges do not overlap. An empty buffer is the
 * empty set. */
#ifndef RFS_MODEL_LOCK_RANGES_H
#define RFS_MODEL_LOCK_RANGES_H

#include "../base/buf.h"

#define LOCK_RANGE_BYTES 16u

/* The offset after a locked range. The size 0 means that the range has no end. */
static inline uint64_t lock_range_end(uint64_t offset, uint64_t size)
{
	return size != 0 ? offset + size : (uint64_t)INT64_MAX + 1;
}

/* Read the next range of a set. Returns false at its end. */
bool lock_ranges_next(struct reader *ranges, uint64_t *start, uint64_t *end);
void lock_ranges_add(struct buf *ranges, uint64_t start, uint64_t end);
void lock_ranges_remove(struct buf *ranges, uint64_t start, uint64_t end);

#endif
