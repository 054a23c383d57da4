/* A leaky bucket for the time by which a read-only mount has delayed changes. */
#include "reader_throttle.h"

#include "../../base/check.h"
#include "../../base/units.h"

#define DRAINED_PART  20u
#define PAUSE_LEASES  10u
#define DOUBLINGS_MAX 6u
/* A mount's earlier long delays are forgotten if its cache was not paused for this many lease periods. */
#define FORGIVE_LEASES 3600u

static uint64_t level_max_ms(uint64_t lease_ms)
{
	return lease_ms / 4;
}

uint64_t reader_lease_ms(uint64_t lease_ms)
{
	return lease_ms - level_max_ms(lease_ms);
}

/* A mount that has delayed changes too much gets no cache lease for PAUSE_LEASES times `lease_ms`. Many small delays
 * are normal for a distant host, and do not lengthen that time. But one long delay suggests a broken mount, so the time
 * doubles whenever a long delay recurs, up to DOUBLINGS_MAX times.
 *
 * With the default lease, a pause lasts 10 to 640 s, and a delay is long if it exceeds 0.25 s. A new leader starts with
 * empty buckets. So a reader that never reports delays each new leader by 1.1 s, as a dead mount does. */
bool reader_throttle_add(struct reader_throttle *d, uint64_t lease_ms, uint64_t delay_ns,
                         uint64_t longest_ms, uint64_t now_ms)
{
	const uint64_t drained_ns = (now_ms - d->at_ms) * (NS_PER_MS / DRAINED_PART);
	const uint64_t pause_ms = PAUSE_LEASES * lease_ms, was_until_ms = d->pause_until_ms;
	const bool has_stalled = longest_ms > level_max_ms(lease_ms);

	rfs_check(d->stalls <= DOUBLINGS_MAX);
	d->level_ns = d->level_ns + delay_ns > drained_ns ? d->level_ns + delay_ns - drained_ns : 0;
	d->at_ms = now_ms;
	if (now_ms >= d->pause_until_ms) {
		if (!has_stalled && d->level_ns <= level_max_ms(lease_ms) * NS_PER_MS)
			return false;
		if (now_ms - d->pause_until_ms > FORGIVE_LEASES * lease_ms)
			d->stalls = 0;
		d->pause_until_ms = now_ms + pause_ms;
		d->pause_has_stall = false;
	}
	if (has_stalled && !d->pause_has_stall) {
		d->pause_until_ms += (pause_ms << d->stalls) - pause_ms;
		d->stalls += d->stalls < DOUBLINGS_MAX;
		d->pause_has_stall = true;
	}
	d->level_ns = 0; /* pausing the mount's cache empties the bucket */
	return d->pause_until_ms != was_until_ms;
}
