/* Decides when a *reader* (a mount with a read-only certificate) gets no cache lease, because it has delayed changes by
 * confirming revocations late.
 *
 * The time for which changes have waited for a reader fills a leaky bucket. The bucket drains by 1 ms every 20 ms. When
 * it holds more than a quarter of `lease_ms`, a *pause* begins, in which the reader's cache leases are not renewed. A
 * reader's cache lease lasts only three quarters of `lease_ms`. So until the pause, a reader delays changes for no
 * longer than one cache lease of another mount.
 *
 * In all functions, `lease_ms` is the length of the cache lease of other mounts. */
#ifndef RFS_REPLICA_READER_THROTTLE_H
#define RFS_REPLICA_READER_THROTTLE_H

#include <stdint.h>

struct reader_throttle {
	uint64_t level_ns, at_ms;
	uint64_t pause_until_ms;
	/* How often lately the reader has delayed a single change by more than a quarter of `lease_ms`. While its cache
	 * is paused, all such delays count as one. */
	unsigned stalls;
	/* `stalls` was already raised since the reader's cache was last paused. */
	bool pause_has_stall;
};

uint64_t reader_lease_ms(uint64_t lease_ms);
/* Record how long changes have waited for the reader since the last call. `delay_ns` is the total, and `longest_ms` is
 * the longest wait of a single change. Returns true if this call has paused the reader's cache, or has made that pause
 * longer. */
bool reader_throttle_add(struct reader_throttle *d, uint64_t lease_ms, uint64_t delay_ns,
                         uint64_t longest_ms, uint64_t now_ms);

#endif
