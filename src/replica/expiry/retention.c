/* Chooses which *points* (saved states of the tree) to drop from the history. The first of these rules that finds a
 * point applies:
 *
 *   1. Drop the points that are older than retention.keep_s.
 *   2. If the history is too large, drop from the files and directories that exceed their shares (thinning.h).
 *   3. If that is not enough, drop samples, the oldest first. A *sample* is a point that only records a file which
 *      changes all the time.
 *   4. If there are none, drop the oldest points.
 *
 * Snapshots (points with names) are never dropped.
 *
 * Known fault: The history can stay larger than its limit. Old names and attributes can exceed it by that limit or by
 * 32 MiB, whichever is more, but not beyond a sixteenth of the disk. Keep the history for a shorter time. */
#include "retention.h"

#include "../../base/check.h"
#include "../../base/minmax.h"
#include "../../base/units.h"

/* The newest point of the history is not dropped if it takes fewer bytes than this. */
#define FEW_BYTES 1024u

static bool has_room(const struct buf *out)
{
	return out->len / 8 < PAST_DROPPED_MAX;
}

static bool is_older(uint64_t then_ns, uint64_t age_ns, uint64_t now_ns)
{
	return now_ns > then_ns && now_ns - then_ns > age_ns;
}

/* Choose the history points that are too old. A point's age counts from the time of the next point, because until then
 * it was the latest saved state. The age of the newest point counts from the first change after it. */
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

/* Choose the oldest points of the history, until their sizes add up to `bytes` and there are at least `count` of
 * them. */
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

bool retention_choose(struct store *s, struct thinning *thinning, const struct retention *limits,
                      struct drop_order *order)
{
	const struct past_status st = store_past_status(s);
	struct thinning_rest rest = {0};
	bool goes_on = false;

	rfs_check(drop_order_is_empty(order));
	choose_old(s, limits, &order->points);
	if (order->points.len > 0)
		return true;
	if (thinning != NULL)
		goes_on = thinning_step(thinning, s, limits, order, &rest);
	else
		rest = (struct thinning_rest){st.bytes - min_u64(st.bytes, limits->bytes_max),
		                              st.n_points - min_u64(st.n_points, PAST_POINTS_MAX)};
	if (drop_order_is_empty(order))
		choose_oldest(s, true, rest.bytes, rest.points, &order->points);
	if (drop_order_is_empty(order))
		choose_oldest(s, false, rest.bytes, rest.points, &order->points);
	return !goes_on || !drop_order_is_empty(order);
}
