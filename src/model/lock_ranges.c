/* Adds byte ranges to a set, and removes them. */
#include "lock_ranges.h"

#include "../base/minmax.h"

static void put_range(struct buf *ranges, uint64_t start, uint64_t end)
{
	if (start >= end)
		return;
	buf_put_u64(ranges, start);
	buf_put_u64(ranges, end);
}

bool lock_ranges_next(struct reader *ranges, uint64_t *start, uint64_t *end)
{
	if (reader_left(ranges) < LOCK_RANGE_BYTES)
		return false;
	*start = reader_u64(ranges);
	*end = reader_u64(ranges);
	return true;
}

/* Merging neighbours keeps the set as small as the nodes keep theirs. */
void lock_ranges_add(struct buf *ranges, uint64_t start, uint64_t end)
{
	struct reader old = reader_of(ranges->data, ranges->len);
	uint64_t merged_start = start, merged_end = end, from, to;
	struct buf rest = {0};

	while (lock_ranges_next(&old, &from, &to)) {
		if (to < start || end < from) {
			put_range(&rest, from, to);
		} else {
			merged_start = min_u64(merged_start, from);
			merged_end = max_u64(merged_end, to);
		}
	}
	put_range(&rest, merged_start, merged_end);
	buf_free(ranges);
	*ranges = rest;
}

void lock_ranges_remove(struct buf *ranges, uint64_t start, uint64_t end)
{
	struct reader old = reader_of(ranges->data, ranges->len);
	struct buf rest = {0};
	uint64_t from, to;

	while (lock_ranges_next(&old, &from, &to)) {
		put_range(&rest, from, min_u64(to, start));
		put_range(&rest, max_u64(from, end), to);
	}
	buf_free(ranges);
	*ranges = rest;
}
