/* Exponential backoff with jitter: the pauses between attempts grow, and differ between programs. */
#ifndef RFS_BASE_RETRY_H
#define RFS_BASE_RETRY_H

#include <stdint.h>

/* Returns how long to wait before the next attempt to connect. Each call first doubles *span_ms, from min_ms up to
 * max_ms. `random` then picks a time between half of *span_ms and *span_ms, but at least min_ms. The caller sets
 * *span_ms to 0 before the first attempt. */
static inline uint32_t retry_ms(uint32_t *span_ms, uint32_t min_ms, uint32_t max_ms,
                                uint64_t random)
{
	uint32_t was = *span_ms, span = was == 0 ? min_ms : was > max_ms / 2 ? max_ms : was * 2;
	uint32_t least = span / 2 > min_ms ? span / 2 : min_ms;

	*span_ms = span;
	return least + (uint32_t)(random % ((uint64_t)(span - least) + 1));
}

#endif
