/* Delta encoding: describes new contents by the pages that differ from the old contents. A *summary* has the hashes of
 * the old pages, so that a delta can be computed without the old contents. The formats, with little-endian integers:
 *
 *   summary  u32 page size, u64 seed, and the u64 XXH3 hash of each page of the old contents
 *   delta    u32 page size, and for each changed page in order: its u32 number, and its bytes
 *
 * The last page may be shorter. A delta does not contain the length of the new contents. */
#ifndef RFS_MODEL_DELTA_H
#define RFS_MODEL_DELTA_H

#include "../base/buf.h"

#define DELTA_PAGE_BYTES_MIN 256u
/* The largest summary that a node accepts: the 12-byte header and 256 hashes, enough for 1 MiB in pages of 4 KiB. */
#define DELTA_SUMMARY_BYTES_MAX (12u + 8u * 256u)

struct delta_bytes {
	const uint8_t *p;
	size_t len;
};

static inline struct delta_bytes delta_bytes_of(const struct buf *b)
{
	return (struct delta_bytes){b->data, b->len};
}

/* Append the page hashes of `old` to `summary`. `seed` should be unpredictable, so that whoever writes the new contents
 * cannot craft a hash collision. */
void delta_summarize(struct delta_bytes old, uint64_t seed, struct buf *summary);

/* Write the delta from the old contents to the new contents `now` into `delta`, which must be empty. Both functions
 * return false, and leave `delta` empty, if the delta would not be shorter than `now`, or if `summary` is not a valid
 * result of delta_summarize(). */
bool delta_from_summary(struct delta_bytes summary, struct delta_bytes now, struct buf *delta);
bool delta_between(struct delta_bytes old, struct delta_bytes now, struct buf *delta);

/* Apply `delta` in place to the old contents, which lie between `start` and the end of `b`. `len` is the length of the
 * new contents. Returns false if `delta` is malformed, or does not turn the old contents into exactly `len` bytes. The
 * bytes of `b` from `start` on are then undefined. */
bool delta_apply(struct buf *b, size_t start, struct delta_bytes delta, uint64_t len);

#endif
