/* The rules, of which the first one that finds a point counts:
 *
 *   1. Drop the points whose tree has ended before the time to keep.
 *   2. Of the samples that are older than a day, keep one for each hour.
 *   3. If the history is too large, drop samples, the oldest first. They hold the versions of busy files,
 *      which so cannot displace the changes of people.
 *   4. If it is still too large, drop the oldest points.
 *
 * Points with names are never dropped. */
#include "retention.h"

#include "../../base/units.h"

#define HOUR_NS   (3600 * NS_PER_S)
#define RECENT_NS (24 * HOUR_NS)
#define FEW_BYTES 1024u /* a newest point with less is not worth replacing */

static bool has_room(const struct buf *out)
{
	return out->len / 8 < PAST_DROPPED_MAX;
}

static bool is_older(uint64_t then_ns, uint64_t age_ns, uint64_t now_ns)
{
	return now_ns > then_ns && now_ns - then_ns > age_ns;
}

/* A point without a later change has the same tree as its successor. */
static void choose_old(const struct store *s, const struct retention *limits, struct buf *out)
{
	struct store_point p, next;

	for (size_t i = 0; has_room(out) && store_get_point(s, i, &p); i++) {
		const bool has_next = store_get_point(s, i + 1, &next);
		const uint64_t ended_ns = has_next ? next.steady_ns : p.until_steady_ns;

		if (ended_ns == 0 || !is_older(ended_ns, limits->keep_s * NS_PER_S, limits->now_ns))
			return;
		if (!p.has_name)
			buf_put_u64(out, p.index);
	}
}

static void choose_dense_samples(const struct store *s, uint64_t now_ns, struct buf *out)
{
	struct store_point p, next;
	uint64_t hour = UINT64_MAX;

	for (size_t i = 0; has_room(out) && store_get_point(s, i + 1, &next) &&
	                   store_get_point(s, i, &p) && is_older(next.steady_ns, RECENT_NS, now_ns);
	     i++) {
		if (p.kind == PAST_SAMPLE && !p.has_name && p.steady_ns / HOUR_NS == hour)
			buf_put_u64(out, p.index);
		hour = p.steady_ns / HOUR_NS;
	}
}

/* Choose points that have `bytes` together, and at least `count` of them. */
static void choose_oldest(const struct store *s, bool only_samples, uint64_t bytes, uint64_t count,
                          struct buf *out)
{
	struct store_point p, next;

	for (size_t i = 0;
	     has_room(out) && (bytes > 0 || out->len / 8 < count) && store_get_point(s, i, &p);
	     i++) {
		const bool is_newest = !store_get_point(s, i + 1, &next);

		if (p.has_name || (only_samples && p.kind != PAST_SAMPLE) ||
		    (is_newest && (only_samples || out->len > 0 || p.bytes < FEW_BYTES)))
			continue;
		buf_put_u64(out, p.index);
		bytes -= p.bytes < bytes ? p.bytes : bytes;
	}
}

void retention_choose(const struct store *s, const struct retention *limits, struct buf *out)
{
	const struct past_status st = store_past_status(s);
	const uint64_t bytes = st.bytes > limits->bytes_max ? st.bytes - limits->bytes_max : 0,
	               count = st.n_points > PAST_POINTS_MAX ? st.n_points - PAST_POINTS_MAX : 0;

	choose_old(s, limits, out);
	if (out->len == 0)
		choose_dense_samples(s, limits->now_ns, out);
	if (out->len == 0)
		choose_oldest(s, true, bytes, count, out);
	if (out->len == 0)
		choose_oldest(s, false, bytes, count, out);
}
