/* Measures the sequential reads of an open file. */
#include "read_ahead.h"

#include "../../../src/base/minmax.h"
#include "../../../src/client/client.h"

/* A buffered random read can consist of two sequential ones. */
#define EARLIER_READS_MIN 2u
/* Fetch no more than the run has needed in this time. So a slow link or a slow reader causes no reading ahead. */
#define AHEAD_MS 1000u
/* If the cache has lost what was read ahead, the next bytes are fetched only as the program asks for them. */
#define PAUSE_BYTES (16u << 20)

void read_ahead_note_read(struct read_ahead *a, uint64_t offset, uint64_t size, uint64_t now_ms)
{
	if (a->reads == 0 || offset != a->offset + a->size)
		*a = (struct read_ahead){.began_ms = now_ms, .first_offset = offset};
	a->offset = offset;
	a->size = size;
	a->reads++;
}

bool read_ahead_is_due(const struct read_ahead *a)
{
	return a->reads > EARLIER_READS_MIN &&
	       a->offset - a->first_offset >= CLIENT_READ_AHEAD_BYTES_MIN &&
	       a->offset >= a->paused_until;
}

uint64_t read_ahead_choose(struct read_ahead *a, uint64_t room, uint64_t now_ms)
{
	const uint64_t run_bytes = a->offset - a->first_offset;
	const uint64_t soon_needed = run_bytes * AHEAD_MS / max_u64(now_ms - a->began_ms, 1);
	const uint64_t bytes =
	        min_u64(min_u64(2 * run_bytes, soon_needed), min_u64(room, FS_READ_BYTES_MAX));

	if (bytes < CLIENT_READ_AHEAD_BYTES_MIN || bytes <= a->size)
		return a->size;
	if (a->offset + a->size <= a->fetched_until) {
		a->paused_until = a->offset + PAUSE_BYTES;
		return a->size;
	}
	a->fetched_until = a->offset + bytes;
	return bytes;
}
