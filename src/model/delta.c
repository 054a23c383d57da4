#include "delta.h"

#include <string.h>
#include <xxhash.h>
#include "../base/minmax.h"

#define PAGE_BYTES_MAX 4096u
#define PAGES_WANTED   256u

static uint32_t choose_page_bytes(size_t len)
{
	uint32_t bytes = DELTA_PAGE_BYTES_MIN;

	while (bytes < PAGE_BYTES_MAX && (size_t)bytes * PAGES_WANTED < len)
		bytes *= 2;
	return bytes;
}

void delta_summarize(struct delta_bytes old, uint64_t seed, struct buf *summary)
{
	const uint32_t page = choose_page_bytes(old.len);

	buf_put_u32(summary, page);
	buf_put_u64(summary, seed);
	for (size_t at = 0; at < old.len; at += page)
		buf_put_u64(summary,
		            XXH3_64bits_withSeed(old.p + at, min_u64(page, old.len - at), seed));
}

static void put_page(struct buf *delta, struct delta_bytes now, size_t at, uint32_t page)
{
	buf_put_u32(delta, (uint32_t)(at / page));
	buf_put(delta, now.p + at, min_u64(page, now.len - at));
}

static bool keep_if_shorter(struct buf *delta, size_t len)
{
	if (delta->len >= len)
		buf_free(delta);
	return delta->len > 0;
}

bool delta_from_summary(struct delta_bytes summary, struct delta_bytes now, struct buf *delta)
{
	struct reader r = reader_of(summary.p, summary.len);
	const uint32_t page = reader_u32(&r);
	const uint64_t seed = reader_u64(&r);

	if (r.bad || page < DELTA_PAGE_BYTES_MIN || page > PAGE_BYTES_MAX)
		return false;
	buf_put_u32(delta, page);
	for (size_t at = 0; at < now.len; at += page)
		if (reader_left(&r) < sizeof(uint64_t) ||
		    reader_u64(&r) !=
		            XXH3_64bits_withSeed(now.p + at, min_u64(page, now.len - at), seed))
			put_page(delta, now, at, page);
	return keep_if_shorter(delta, now.len);
}

bool delta_between(struct delta_bytes old, struct delta_bytes now, struct buf *delta)
{
	const uint32_t page = choose_page_bytes(old.len);

	buf_put_u32(delta, page);
	for (size_t at = 0; at < now.len; at += page) {
		const size_t n = min_u64(page, now.len - at);

		if (at + n > old.len || memcmp(old.p + at, now.p + at, n) != 0)
			put_page(delta, now, at, page);
	}
	return keep_if_shorter(delta, now.len);
}

bool delta_apply(struct buf *b, size_t start, struct delta_bytes delta, uint64_t len)
{
	struct reader r = reader_of(delta.p, delta.len);
	const uint64_t page = reader_u32(&r);

	if (page < DELTA_PAGE_BYTES_MIN)
		return false;
	b->len = start + min_u64(b->len - start, len);
	while (reader_left(&r) > 0) {
		const uint64_t at = reader_u32(&r) * page;
		const size_t n = at < len ? min_u64(page, len - at) : 0;
		const uint8_t *bytes = reader_bytes(&r, n);

		if (r.bad || n == 0 || at > b->len - start)
			return false;
		if (start + at + n <= b->len) {
			memcpy(b->data + start + at, bytes, n);
		} else {
			b->len = start + at;
			buf_put(b, bytes, n);
		}
	}
	return b->len - start == len;
}
