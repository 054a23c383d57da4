/* Describes new bytes by the pages in which they differ from old ones. Integers are little-endian.
 *
 *   summary   u32 size of a page, u64 seed, and the u64 XXH3 hash of each page of the old bytes
 *   delta     u32 size of a page, and for each changed page in order: its u32 number, and its bytes
 *
 * The last page may be shorter. A delta does not contain the new length. */
#ifndef RFS_MODEL_DELTA_H
#define RFS_MODEL_DELTA_H

#include "../base/buf.h"

#define DELTA_PAGE_BYTES_MIN    256u
#define DELTA_SUMMARY_BYTES_MAX (12u + 8u * 256u) /* for 1 MiB */

struct delta_bytes {
	const uint8_t *p;
	size_t len;
};

static inline struct delta_bytes delta_bytes_of(const struct buf *b)
{
	return (struct delta_bytes){b->data, b->len};
}

/* The writer of the new bytes should not be able to predict `seed`. */
void delta_summarize(struct delta_bytes old, uint64_t seed, struct buf *summary);

/* These fill the empty `delta`. They return false, and leave it empty, if it would not be shorter than `now`, or if the
 * summary is not valid. */
bool delta_from_summary(struct delta_bytes summary, struct delta_bytes now, struct buf *delta);
bool delta_between(struct delta_bytes old, struct delta_bytes now, struct buf *delta);

/* Turn the old bytes, which lie between `start` and the end of `b`, into the `len` new ones. Returns false if the delta
 * does not fit; these bytes are then useless. */
bool delta_apply(struct buf *b, size_t start, struct delta_bytes delta, uint64_t len);

#endif
