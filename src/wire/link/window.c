/* Computes the window of a connection from its receipts. */
#include "window.h"

#include "../../base/check.h"
#include "../../base/minmax.h"

/* The smallest window holds a write of one page. On a congested link it is smaller, because many connections may share
 * that link. */
#define LEAST_BYTES           6144u
#define CONGESTED_LEAST_BYTES 2048u
#define PIECE_BYTES_MIN       1024u
#define QUEUE_MS              150u /* so long may bytes wait in the buffers of a full link */
#define ROUND_TRIP_MS_MAX     600u /* a later receipt shows a full buffer or a busy process */
#define LATE_MS_MAX           2000u
#define IDLE_SPANS            4u
#define PIECES                4u /* in a window */

/* The window holds the bytes of this time. The extra quarter of a round trip lets it grow quickly on a long link. */
static uint64_t span_ms(const struct window *w)
{
	return w->round_trip_ms * 5 / 4 + QUEUE_MS;
}

void window_update(struct window *w, bool is_congested, uint64_t now_ms)
{
	const uint64_t passed_ms = now_ms - w->faded_ms;

	w->is_congested = is_congested;
	if (passed_ms == 0)
		return;
	w->faded_ms = now_ms;
	w->recent_bytes = passed_ms < IDLE_SPANS * span_ms(w)
	                          ? w->recent_bytes * span_ms(w) / (span_ms(w) + passed_ms)
	                          : 0;
}

uint64_t window_bytes(const struct window *w)
{
	return (w->is_congested ? CONGESTED_LEAST_BYTES : LEAST_BYTES) + w->recent_bytes;
}

uint64_t window_room_bytes(const struct window *w)
{
	return window_bytes(w) - min_u64(window_bytes(w), w->sent - w->confirmed);
}

uint64_t window_piece_bytes(const struct window *w)
{
	return window_bytes(w) * QUEUE_MS / span_ms(w) / PIECES + PIECE_BYTES_MIN;
}

bool window_may_mark(const struct window *w)
{
	return w->n_marks - w->n_receipts < WINDOW_MARKS_MAX;
}

bool window_needs_mark(const struct window *w)
{
	return w->sent - w->marked >= window_piece_bytes(w) && window_may_mark(w);
}

void window_add_mark(struct window *w, uint64_t now_ms)
{
	const uint64_t slot = w->n_marks % WINDOW_MARKS_MAX;

	rfs_check(window_may_mark(w));
	w->is_first_alone |= w->n_marks == w->n_receipts && !w->is_congested;
	w->marks[slot].at = w->marked = w->sent;
	w->marks[slot].sent_ms = now_ms;
	w->n_marks++;
}

/* Receipts that stay late for seconds have shrunk the window to its least size, so the delay is not this connection's
 * doing. The route may have become longer. But other connections may fill the link, so only half of the delay counts. */
static void measure_round_trip(struct window *w, uint64_t took_ms, uint64_t now_ms)
{
	/* A very late receipt shows the queues of other connections, unless no receipt was ever quicker. */
	const bool shows_distance =
	        w->is_first_alone && (took_ms <= ROUND_TRIP_MS_MAX || w->n_receipts == 0);

	if (shows_distance || took_ms < w->round_trip_ms)
		w->round_trip_ms = min_u64(took_ms, ROUND_TRIP_MS_MAX);
	w->is_first_alone = false;
	if (took_ms <= span_ms(w) * 2) {
		w->late_since_ms = 0;
	} else if (w->late_since_ms == 0) {
		w->late_since_ms = now_ms;
		w->late_least_ms = took_ms;
	} else {
		w->late_least_ms = min_u64(w->late_least_ms, took_ms);
		if (now_ms - w->late_since_ms >= LATE_MS_MAX)
			w->round_trip_ms = max_u64(
			        w->round_trip_ms, min_u64(w->late_least_ms, ROUND_TRIP_MS_MAX) / 2);
	}
}

bool window_take_receipt(struct window *w, uint64_t now_ms)
{
	const uint64_t slot = w->n_receipts % WINDOW_MARKS_MAX;
	const uint64_t took_ms = now_ms - w->marks[slot].sent_ms;
	/* After a pause, a receipt can also cover bytes that have arrived long ago. */
	const uint64_t bytes = min_u64(w->marks[slot].at - w->confirmed, window_bytes(w));

	if (w->n_receipts == w->n_marks)
		return false;
	measure_round_trip(w, took_ms, now_ms);
	/* Late receipts count less. After a lost packet they come all at once, and would cause a burst. */
	w->recent_bytes += bytes * span_ms(w) / max_u64(span_ms(w), took_ms);
	w->confirmed = w->marks[slot].at;
	w->n_receipts++;
	return true;
}
