/* The cluster's steady clock, which does not jump when the system time is changed. It measures times to live.
 *
 * Each leader advances this clock with its own monotonic clock, and writes the result into its commands
 * (src/replica/core/core.c). So the system time of the nodes does not matter. One record (E) preserves the clock across
 * restarts and Raft snapshots.
 *
 * Commands of protocol version 1 carry only the leader's system time, so the expiry times that they stored (T records)
 * are wall-clock times. The store therefore uses wall-clock time until the first command with a steady time arrives.
 * The steady clock starts at the leader's system time at that moment, so the stored expiry times stay valid. */
#include "steady.h"

#include "../../base/check.h"

void store_steady_advance(struct store *s, uint64_t steady_ns)
{
	const struct record_key k = record_key(RECORD_STEADY, 0, 0);

	if (!store_has(s, FEATURE_STEADY_CLOCK))
		return;
	if (steady_ns > INT64_MAX)
		steady_ns = INT64_MAX;
	/* Compare with the stored time, and not with the previous now_ns. A restart loses now_ns, so nodes would get
	 * different results. */
	s->steady->now_ns = steady_ns > s->steady->stored_ns ? steady_ns : s->steady->stored_ns;
	if (s->steady->now_ns - s->steady->stored_ns < STORED_LAG_NS)
		return;
	rfs_check(s->steady->now_ns > s->steady->stored_ns && s->steady->now_ns <= INT64_MAX);
	s->steady->stored_ns = s->steady->now_ns;
	store_state_put_numbers(s, &k, &s->steady->stored_ns, sizeof(s->steady->stored_ns));
}

uint64_t store_timer_ns(const struct store *s)
{
	return s->steady->now_ns != 0 ? s->steady->now_ns : (uint64_t)s->now_ns;
}

uint64_t store_steady_ns(const struct store *s)
{
	return s->steady->now_ns;
}

const char *store_steady_load(struct store *s, const struct store_walk *w, void *)
{
	const char *bad =
	        record_get_numbers(w->value, &s->steady->stored_ns, sizeof(s->steady->stored_ns));

	s->steady->now_ns = s->steady->stored_ns;
	return bad == NULL && s->steady->stored_ns > INT64_MAX ? "the time is out of range" : bad;
}
