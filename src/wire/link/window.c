/* Computes the send window of a connection from the timing of its receipts (acknowledgements). */
#include "window.h"

#include "../../base/check.h"
#include "../../base/minmax.h"

#define TCP_FIRST_BYTES 14480u /* the initial congestion window (RFC 6928) */
/* The minimum send window on a saturated link is normally LEAST_BYTES, which is enough for a write of one memory page.
 * It is smaller for connections whose unsent frames are piling up (window.is_congested), or do not fit into that
 * minimum: all such connections of this process share CONGESTED_LEAST_BYTES equally. */
#define LEAST_BYTES           6144u
#define CONGESTED_LEAST_BYTES 2048u
#define PIECE_BYTES_MIN       1024u
#define OPEN_PIECE_BYTES_MAX  16384u
/* Large frames are cut so that about this many pieces fit into the send window. */
#define PIECES 4u
/* With at most this many bytes in flight, no queue can build up in the network. The delay of an acknowledgement then
 * says nothing about the link's speed. */
#define SMALL_FLIGHT_BYTES 4096u

#define SLOW_BYTES_PER_MS  (WINDOW_SLOW_KBIT_S / 8)
#define BURST_BYTES_PER_MS 125000u /* 1 Gbit/s */
#define QUEUE_MS           150u    /* how long data may wait in the buffers of a saturated link */
/* Upper limit for the estimate of a link's round-trip time without queueing. If a round trip takes longer, a full
 * buffer or a busy process is assumed to be the cause. */
#define ROUND_TRIP_MS_MAX 700u
/* An acknowledgement from the peer may be this late without indicating a slow link. A proxy without TCP_NODELAY adds
 * about 40 ms, because it waits for TCP's delayed ACK. */
#define JITTER_MS      45u
#define RETRANSMIT_MS  200u /* the least time after which TCP's timer repeats a lost packet */
#define IDLE_SPANS     4u
#define DRAIN_EVERY_MS 20000u
#define CLOG_BYTES_MIN 65536u
#define CLOG_MS        3000u
/* A late acknowledgement restricts the send window for LIMIT_MS, or for SLOW_LIMIT_MS on a slow link. The restriction
 * ends earlier after QUICK_RECEIPTS consecutive quick acknowledgements. */
#define QUICK_RECEIPTS 8u
#define LIMIT_MS       1000u
#define SLOW_LIMIT_MS  (15u * 60 * 1000)

/* ---- the size of the window ---- */

/* Returns the size of the send window on a saturated link, expressed as a time: the window holds as many bytes as the
 * link delivers in that time. The round-trip time is multiplied by 5/4, so that the window can grow on a high-latency
 * link. */
static uint64_t span_ms(const struct window *w)
{
	return w->round_trip_ms * 5 / 4 + QUEUE_MS;
}

bool window_is_limited(const struct window *w)
{
	return w->faded_ms < w->limited_until_ms;
}

static bool is_draining(const struct window *w)
{
	return window_is_limited(w) && w->faded_ms < w->uplink->drain_until_ms;
}

void window_expect_round_trip(struct window *w, uint64_t round_trip_ms)
{
	w->round_trip_ms = min_u64(round_trip_ms, ROUND_TRIP_MS_MAX);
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

static uint64_t least_bytes(const struct window *w)
{
	const uint64_t n = max_u64(max_u64(w->uplink->n_queued, w->uplink->n_queued_before), 1);

	return w->is_congested || (window_is_limited(w) && w->unsent_bytes > LEAST_BYTES)
	               ? CONGESTED_LEAST_BYTES / n
	               : LEAST_BYTES;
}

/* Returns the size of the send window while no data is queueing in the network. The window allows twice the bytes that
 * were recently delivered, so it grows as fast as TCP's own. After an idle period, the window allows a burst at the
 * link's earlier peak speed. The link may have become slow since then, so that burst is capped at what 1 Gbit/s
 * delivers in one round trip. */
static uint64_t open_bytes(const struct window *w)
{
	const uint64_t burst = min_u64(2 * w->peak_bytes, w->round_trip_ms * BURST_BYTES_PER_MS);

	if (w->peak_bytes == 0)
		return (w->is_cautious ? SMALL_FLIGHT_BYTES : TCP_FIRST_BYTES) + w->recent_bytes;
	return TCP_FIRST_BYTES + max_u64(2 * w->recent_bytes, burst);
}

uint64_t window_piece_bytes(const struct window *w)
{
	const uint64_t bytes = (least_bytes(w) + w->recent_bytes) * QUEUE_MS / span_ms(w) / PIECES;
	const uint64_t flight = w->marked - w->confirmed;
	uint64_t room;

	if (window_is_limited(w))
		return PIECE_BYTES_MIN + (is_draining(w) ? 0 : bytes);
	/* No data is queueing in the network, so let the pieces grow with the bytes in flight. Cut the last piece to
	 * the space that is left in the send window. */
	room = open_bytes(w) - min_u64(open_bytes(w), flight);
	return max_u64(
	        PIECE_BYTES_MIN,
	        min_u64(room, PIECE_BYTES_MIN + max_u64(bytes, min_u64(flight / PIECES,
	                                                               OPEN_PIECE_BYTES_MAX))));
}

/* Returns the size of the send window. It is never smaller than window_piece_bytes(), the amount of data after which
 * the sender requests an acknowledgement. A smaller window could fill up before any acknowledgement was requested, and
 * would then stay full forever. */
static uint64_t window_bytes(const struct window *w)
{
	if (!window_is_limited(w))
		return open_bytes(w);
	return max_u64(is_draining(w) ? 0 : least_bytes(w) + w->recent_bytes,
	               window_piece_bytes(w));
}

uint64_t window_room_bytes(const struct window *w)
{
	const uint64_t bytes = window_bytes(w);

	return bytes - min_u64(bytes, w->sent - w->confirmed);
}

bool window_is_clogged(const struct window *w)
{
	const uint64_t left = w->burst_end - min_u64(w->burst_end, w->confirmed);
	const uint64_t bytes = w->confirmed - w->limited_at, ms = w->faded_ms - w->limited_since_ms;

	return window_is_limited(w) && left > CLOG_BYTES_MIN && ms >= span_ms(w) &&
	       bytes < SLOW_BYTES_PER_MS * ms && left * ms > CLOG_MS * bytes;
}

/* ---- marks (requests for an acknowledgement) ---- */

bool window_may_mark(const struct window *w)
{
	return w->n_marks - w->n_receipts < WINDOW_MARKS_MAX;
}

bool window_needs_mark(const struct window *w)
{
	const uint64_t unmarked = w->sent - w->marked;

	if (unmarked < PIECE_BYTES_MIN || !window_may_mark(w))
		return false;
	return unmarked >= window_piece_bytes(w);
}

/* Estimate how long TCP itself holds back the unacknowledged bytes, in units of 1/16 of a round trip. There are two
 * causes. After an idle period, TCP may repeat its slow start. TCP's pacing may also spread one congestion window over
 * half a round trip. */
static uint32_t estimate_slow_start(const struct window *w)
{
	uint64_t cwnd = TCP_FIRST_BYTES + min_u64(w->recent_bytes, w->confirmed - w->resumed) / 2;
	uint64_t bytes = w->sent - w->confirmed;
	uint32_t rounds = 0;

	for (; bytes + PIECE_BYTES_MIN > cwnd; cwnd *= 2, rounds++)
		bytes -= min_u64(bytes, cwnd);
	return 16 * rounds + (uint32_t)(8 * bytes / cwnd);
}

void window_add_mark(struct window *w, uint64_t now_ms)
{
	const bool is_first = w->n_marks == w->n_receipts;

	rfs_check(window_may_mark(w));
	/* If this connection is nearly idle, and another connection of this process sent a burst in this millisecond,
	 * start with a small send window. Several bursts at once could flood the host's uplink. "Nearly idle" allows a
	 * few bytes in flight, because a heartbeat may be unacknowledged. */
	if (w->marked - w->confirmed <= SMALL_FLIGHT_BYTES && now_ms == w->uplink->burst_ms)
		w->is_cautious = true;
	w->marked = w->sent;
	if (!window_is_limited(w) &&
	    w->sent - w->confirmed > 2 * (TCP_FIRST_BYTES + w->recent_bytes))
		w->burst_end = w->sent;
	if (is_first) {
		w->resumed = w->confirmed;
		w->is_cautious = now_ms == w->uplink->burst_ms;
	} else if (w->peak_bytes == 0 && w->sent - w->confirmed > SMALL_FLIGHT_BYTES) {
		w->uplink->burst_ms = now_ms;
	}
	w->marks[w->n_marks++ % WINDOW_MARKS_MAX] =
	        (struct mark){.at = w->sent,
	                      .sent_ms = now_ms,
	                      .is_first = is_first,
	                      .flight_bytes = (uint32_t)min_u64(w->sent - w->confirmed, UINT32_MAX),
	                      .slow_start = estimate_slow_start(w)};
}

/* ---- receipts (acknowledgements) ---- */

/* Update w->round_trip_ms, the estimated round-trip time of the link when no data is queued. A measurement below the
 * estimate is always accepted. A higher one is accepted only if no other data of this process can have delayed the
 * acknowledgement. */
static void measure_round_trip(struct window *w, const struct mark *m, uint64_t took_ms)
{
	const bool was_alone = m->is_first && w->uplink->loaded_ms < m->sent_ms;
	const uint64_t before_ms = w->round_trip_ms;

	if (took_ms < w->round_trip_ms || w->n_receipts == 0 ||
	    (was_alone && took_ms <= ROUND_TRIP_MS_MAX))
		w->round_trip_ms = min_u64(took_ms, ROUND_TRIP_MS_MAX);
	else if (was_alone && w->is_congested)
		w->round_trip_ms = max_u64(w->round_trip_ms, ROUND_TRIP_MS_MAX / 2);
	/* A lost packet looks the same as distance, and the receipts behind it all arrive at once, as on a fast link. So
	 * only later marks can show that the link is fast. */
	if (w->round_trip_ms >= before_ms + RETRANSMIT_MS)
		w->doubtful_marks = w->n_marks;
}

static void count_in_uplink(struct window *w, uint64_t now_ms)
{
	struct uplink *u = w->uplink;
	const uint64_t second = now_ms / 1000;

	if (u->second != second) {
		u->n_queued_before = u->second + 1 == second ? u->n_queued : 0;
		u->n_queued = 0;
		u->second = second;
	}
	u->n_queued += w->counted_second != second;
	w->counted_second = second;
}

/* Restrict the send window after a late acknowledgement. At first the restriction is brief, because a lost packet or a
 * short stall of the receiver can also delay a few acknowledgements. The link is treated as saturated only if
 * acknowledgements keep arriving late for QUEUE_MS. */
static void limit_window(struct window *w, uint64_t took_ms, uint64_t now_ms)
{
	if (!window_is_limited(w)) {
		w->limited_since_ms = now_ms;
		w->limited_at = w->confirmed;
	}
	w->limited_until_ms = max_u64(w->limited_until_ms, now_ms + took_ms + LIMIT_MS);
	if (now_ms - w->limited_since_ms < QUEUE_MS)
		return;
	/* Acknowledgements can be late because of a queue, or because the route became longer. To distinguish the two,
	 * let the queue drain from time to time and measure the round trip again, as BBR's ProbeRTT does. */
	if (took_ms > span_ms(w) &&
	    (w->uplink->drain_until_ms == 0 || now_ms > w->uplink->drain_until_ms + DRAIN_EVERY_MS))
		w->uplink->drain_until_ms = now_ms + took_ms + min_u64(took_ms, ROUND_TRIP_MS_MAX);
	w->peak_bytes = w->recent_bytes;
	w->limited_until_ms =
	        now_ms +
	        (w->recent_bytes < SLOW_BYTES_PER_MS * span_ms(w) ? SLOW_LIMIT_MS : LIMIT_MS);
}

/* Returns how late the acknowledgement of `m` is, after allowing for the base round-trip time and TCP's slow start. */
static uint64_t delay_ms(const struct window *w, const struct mark *m, uint64_t now_ms)
{
	const uint64_t due_ms = m->sent_ms + (16 + m->slow_start) * w->round_trip_ms / 16;

	return now_ms - min_u64(now_ms, due_ms);
}

/* Restrict the send window if the acknowledgement of `m` is late. Lift the restriction after QUICK_RECEIPTS consecutive
 * quick acknowledgements. Returns whether the acknowledgement of `m` was late. */
static bool look_for_queue(struct window *w, const struct mark *m, uint64_t now_ms)
{
	const uint64_t waited_ms = now_ms - m->sent_ms - w->round_trip_ms;
	const bool is_late = delay_ms(w, m, now_ms) > QUEUE_MS / (window_is_limited(w) ? 2 : 1);

	if (is_late || m->flight_bytes > SMALL_FLIGHT_BYTES)
		w->n_quick = !is_late && waited_ms * SLOW_BYTES_PER_MS < m->flight_bytes
		                     ? w->n_quick + 1
		                     : 0;
	if (is_late)
		limit_window(w, now_ms - m->sent_ms, now_ms);
	else if (w->n_quick >= QUICK_RECEIPTS)
		w->limited_until_ms = 0;
	return is_late;
}

static uint64_t estimate_burst_queue_ms(const struct window *w, const struct mark *m,
                                        uint64_t now_ms)
{
	const uint64_t left = w->burst_end - min_u64(w->burst_end, m->at),
	               late_ms = delay_ms(w, m, now_ms);

	if (left <= CLOG_BYTES_MIN || late_ms <= JITTER_MS + m->flight_bytes / SLOW_BYTES_PER_MS)
		return 0;
	return left * late_ms / max_u64(m->flight_bytes, PIECE_BYTES_MIN);
}

bool window_take_receipt(struct window *w, uint64_t now_ms, struct receipt *r)
{
	const struct mark *m = &w->marks[w->n_receipts % WINDOW_MARKS_MAX];
	/* When estimating the link's speed, count at most one send window of bytes for this acknowledgement. After an
	 * idle period, an acknowledgement can also cover bytes that the peer received long ago. */
	const uint64_t bytes = min_u64(m->at - w->confirmed, window_bytes(w));

	if (w->n_receipts == w->n_marks)
		return false;
	*r = (struct receipt){.bytes = m->at - w->confirmed, .took_ms = now_ms - m->sent_ms};
	measure_round_trip(w, m, r->took_ms);
	r->shows_queue = look_for_queue(w, m, now_ms) && m->flight_bytes > SMALL_FLIGHT_BYTES;
	if (window_is_limited(w) &&
	    (m->flight_bytes > SMALL_FLIGHT_BYTES || (w->is_congested && !is_draining(w))))
		w->uplink->loaded_ms = now_ms;
	if (window_is_limited(w)) {
		/* Give late acknowledgements less weight. After a lost packet they arrive all at once, which would make
		 * the link seem faster than it is. */
		w->recent_bytes += bytes * span_ms(w) / max_u64(span_ms(w), r->took_ms);
		if (w->is_congested)
			count_in_uplink(w, now_ms);
	} else if (w->n_receipts >= w->doubtful_marks &&
	           delay_ms(w, m, now_ms) <= JITTER_MS + m->flight_bytes / SLOW_BYTES_PER_MS) {
		w->recent_bytes += bytes;
		if (m->flight_bytes > SMALL_FLIGHT_BYTES &&
		    delay_ms(w, m, now_ms) <= m->flight_bytes / SLOW_BYTES_PER_MS)
			w->peak_bytes = max_u64(w->peak_bytes, w->recent_bytes);
	}
	w->burst_queue_ms = estimate_burst_queue_ms(w, m, now_ms);
	w->confirmed = m->at;
	w->n_receipts++;
	return true;
}
