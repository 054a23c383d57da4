/* Splits large frames into pieces for sending, and reassembles received pieces. Also sends requests for an
 * acknowledgement (*marks*) between the frames, and answers the peer's marks with acknowledgements (*receipts*).
 *
 * Known fault: The first seconds on a slow or lossy link can look like an outage. A lost packet can cause an election,
 * and a mount with `read=available` can turn stale after one second. Behind a TCP proxy, small requests wait once for a
 * whole transfer when a fast link turns slow. Mount with `patience=5`. */
#include "pacer.h"

#include <string.h>
#include "../../base/minmax.h"

#define MARK_CONGESTED   1u
#define MARK_PADS_ANSWER 2u
#define MARK_NO_QUEUE    4u

#define PIECE_BYTES_MAX   (1u << 20)
#define PADDING_BYTES_MAX 9000u /* the size of an Ethernet jumbo frame */
#define SPEED_PROBE_BYTES 2800u
/* When the send window is full, up to this many bytes of urgent frames (such as heartbeats) may still be sent. The
 * sender regains 1 byte of this allowance for every 2 bytes that the peer acknowledges, so urgent frames cannot use up
 * the whole link. */
#define URGENT_BYTES_MAX 4096u

void pacer_free(struct pacer *p)
{
	backlog_free(&p->backlog);
	for (unsigned i = 0; i < LANES; i++)
		buf_free(&p->incomplete[i]);
}

/* ---- marks (requests for an acknowledgement) ---- */

static void put_padding(struct buf *out, size_t bytes)
{
	bytes = min_u64(bytes, PADDING_BYTES_MAX);
	memset(buf_reserve(out, bytes), 0, bytes);
	out->len += bytes;
}

static void put_mark(struct pacer *p, unsigned flags, size_t padding, struct buf *out,
                     uint64_t now_ms)
{
	const size_t start = frame_begin(out);

	if (p->window.is_congested)
		flags |= MARK_CONGESTED;
	if (!window_is_limited(&p->window))
		flags |= MARK_NO_QUEUE;
	buf_put_u8(out, (uint8_t)flags);
	put_padding(out, padding);
	frame_end(out, start, FRAME_MARK);
	window_add_mark(&p->window, now_ms);
}

static void count_sent(struct pacer *p, size_t bytes, struct buf *out, uint64_t now_ms)
{
	p->window.sent += bytes;
	if (window_needs_mark(&p->window))
		put_mark(p, 0, 0, out, now_ms);
}

void pacer_probe(struct pacer *p, enum link_probe kind, size_t packet_bytes, struct buf *out,
                 uint64_t now_ms)
{
	if (!window_may_mark(&p->window))
		return;
	if (kind != LINK_PROBE_SPEED) {
		put_mark(p, kind == LINK_PROBE_BOTH_WAYS ? MARK_PADS_ANSWER : 0, packet_bytes, out,
		         now_ms);
		if (p->first_probe == 0)
			p->first_probe = p->window.n_marks;
	} else if (p->window.n_receipts >= max_u64(p->speed.empty_mark, p->speed.full_mark)) {
		put_mark(p, 0, 0, out, now_ms);
		p->speed.empty_mark = p->window.n_marks;
	}
}

/* Continue measuring the link's speed, after an acknowledgement that took `took_ms`. The measurement sends an empty
 * frame and then a padded one, and computes the speed from the difference between their round-trip times.
 * Jitter distorts that difference, so prefer to underestimate the speed: take the absolute difference, add 1/16 of the
 * longer round trip, and use the slower of the last two measurements. */
static void continue_speed_probe(struct pacer *p, uint64_t took_ms, struct buf *out,
                                 uint64_t now_ms)
{
	const uint64_t most_ms = max_u64(took_ms, p->speed.empty_ms);
	const uint64_t extra_ms = most_ms - min_u64(took_ms, p->speed.empty_ms) + most_ms / 16 + 1;

	if (p->window.n_receipts == p->speed.empty_mark) {
		put_mark(p, 0, SPEED_PROBE_BYTES, out, now_ms);
		p->speed.full_mark = p->window.n_marks;
		p->speed.empty_ms = took_ms;
	} else if (p->window.n_receipts == p->speed.full_mark) {
		const uint64_t slower_ms = max_u64(extra_ms, p->speed.extra_ms);

		p->speed.kbit_s = (uint32_t)(SPEED_PROBE_BYTES * 8ull / slower_ms + 1);
		p->speed.extra_ms = extra_ms;
	}
}

void pacer_report_progress(struct buf *out)
{
	frame_end(out, frame_begin(out), FRAME_PROGRESS);
}

/* ---- sending ---- */

/* Send the next part of the frame `f`, at most `bytes_max` bytes. An urgent frame is always sent whole. */
static void send_part(struct pacer *p, struct waiting_frame *f, size_t bytes_max, struct buf *out,
                      uint64_t now_ms)
{
	size_t n = f->len;

	if (f->sent == 0 && (n <= bytes_max || f->lane == LANE_URGENT)) {
		buf_put(out, f->bytes, n);
	} else {
		const size_t start = frame_begin(out);

		n = min_u64(f->len - f->sent, min_u64(bytes_max, PIECE_BYTES_MAX));
		buf_put_u8(out, (uint8_t)f->lane);
		buf_put_u8(out, f->sent == 0);
		buf_put(out, f->bytes + f->sent, n);
		frame_end(out, start, FRAME_PIECE);
	}
	count_sent(p, n, out, now_ms);
	backlog_advance(&p->backlog, f, n);
}

/* Returns the next frame that may be sent although the send window is full, or NULL. Frames in LANE_URGENT may exceed
 * the window by URGENT_BYTES_MAX. Small frames in LANE_ORDERED may exceed it by half as much, but only while LANE_BULK
 * has frames waiting. */
static struct waiting_frame *find_hasty_frame(const struct pacer *p)
{
	struct waiting_frame *const *lanes = p->backlog.lanes;

	if (lanes[LANE_URGENT] != NULL)
		return p->urgent_bytes < URGENT_BYTES_MAX ? lanes[LANE_URGENT] : NULL;
	if (lanes[LANE_BULK] == NULL || lanes[LANE_ORDERED] == NULL ||
	    p->urgent_bytes + lanes[LANE_ORDERED]->len > URGENT_BYTES_MAX / 2)
		return NULL;
	return lanes[LANE_ORDERED];
}

static bool send_backlog(struct pacer *p, struct buf *out, uint64_t now_ms)
{
	struct backlog *b = &p->backlog;
	const bool is_congested = p->window.is_congested;
	const size_t piece_bytes = window_piece_bytes(&p->window);
	const uint64_t n_marks = p->window.n_marks;
	struct waiting_frame *hasty;

	while (is_congested && (hasty = find_hasty_frame(p)) != NULL) {
		p->urgent_bytes += hasty->len;
		send_part(p, hasty, SIZE_MAX, out, now_ms);
	}
	while (b->bytes > 0 && window_room_bytes(&p->window) > 0) {
		if (p->window.n_marks != n_marks)
			return true;
		send_part(p, is_congested ? backlog_next(b, piece_bytes) : backlog_oldest(b),
		          piece_bytes, out, now_ms);
	}
	return false;
}

void pacer_hold(struct pacer *p, struct buf *frames, uint64_t now_ms)
{
	backlog_add(&p->backlog, frames, now_ms);
	buf_clear(frames);
}

bool pacer_send(struct pacer *p, struct buf *frames, struct buf *out, uint64_t now_ms)
{
	struct window *w = &p->window;
	const size_t len = frames->len;

	window_update(w, backlog_is_congested(&p->backlog, now_ms), now_ms);
	w->unsent_bytes = p->backlog.bytes + len;
	if (p->backlog.bytes == 0 && len <= window_room_bytes(w) && len <= window_piece_bytes(w)) {
		buf_move(out, frames);
		count_sent(p, len, out, now_ms);
		return false;
	}
	/* Call count_sent() with 0 bytes, only so that it requests an acknowledgement (FRAME_MARK) if one is due. After
	 * the send window has shrunk, it can be full although no acknowledgement is outstanding. Without a new request,
	 * it would stay full forever. */
	count_sent(p, 0, out, now_ms);
	pacer_hold(p, frames, now_ms);
	return send_backlog(p, out, now_ms);
}

void pacer_drain(struct pacer *p, struct buf *out, uint64_t now_ms)
{
	while (p->backlog.bytes > 0)
		send_part(p, backlog_oldest(&p->backlog), SIZE_MAX, out, now_ms);
}

/* ---- receiving ---- */

/* Add `bytes` and the time since *last_ms to the totals from which the link's speed is computed. Do so only if the link
 * is saturated now (`is_queued`) and was also saturated at *last_ms. Otherwise pauses and TCP slow start would distort
 * the speed. */
static void count_queued(struct pacer *p, bool is_queued, uint64_t bytes, uint64_t *last_ms,
                         uint64_t now_ms)
{
	if (is_queued && *last_ms != 0) {
		p->queued_bytes += bytes;
		p->queued_ms += now_ms - *last_ms;
	}
	*last_ms = is_queued ? now_ms : 0;
}

static void answer_mark(struct pacer *p, const struct frame *f, struct buf *out, uint64_t now_ms)
{
	const unsigned flags = f->len > 0 ? f->payload[0] : 0;
	const bool is_queued = (flags & (MARK_CONGESTED | MARK_NO_QUEUE)) == MARK_CONGESTED;
	const size_t start = frame_begin(out);

	/* While the peer's data saturates the link, acknowledgements arrive late on all connections of this process.
	 * Record when the link was last saturated, so that window.c does not mistake that delay for a longer round-trip
	 * time. */
	if (is_queued)
		p->window.uplink->loaded_ms = now_ms;
	/* Add the received bytes to `moved_bytes`, which shows that a slow transfer is making progress. Do so only if
	 * the sender reports congestion, or if a frame is arriving slowly. The second condition covers a link that
	 * became slow while it was idle: the sender then writes a whole frame before it can notice any congestion. */
	if ((flags & MARK_CONGESTED) != 0 || p->has_slow_piece)
		p->moved_bytes += p->unmarked_bytes;
	p->has_slow_piece = false;
	count_queued(p, is_queued, p->unmarked_bytes, &p->queued_mark_ms, now_ms);
	p->unmarked_bytes = 0;
	put_padding(out, (flags & MARK_PADS_ANSWER) != 0 ? f->len : 0);
	frame_end(out, start, FRAME_RECEIPT);
}

static int take_receipt(struct pacer *p, struct buf *out, uint64_t now_ms, struct rfs_err *err)
{
	struct window *w = &p->window;
	struct receipt r;
	bool has_waited;

	window_update(w, backlog_is_congested(&p->backlog, now_ms), now_ms);
	if (!window_take_receipt(w, now_ms, &r))
		return rfs_err_set(err, RFS_EPROTO,
		                   "received an acknowledgement that was never requested");
	p->urgent_bytes -= min_u64(p->urgent_bytes, r.bytes / 2);
	has_waited = w->is_congested || (r.shows_queue && w->n_receipts < w->n_marks);
	if (has_waited)
		p->moved_bytes += r.bytes;
	count_queued(p, has_waited && window_is_limited(w), r.bytes, &p->queued_receipt_ms, now_ms);
	continue_speed_probe(p, r.took_ms, out, now_ms);
	return 0;
}

static int take_piece(struct pacer *p, struct frame *f, struct buf *whole, uint64_t now_ms,
                      struct rfs_err *err)
{
	struct reader r = reader_of(f->payload, f->len);
	const unsigned lane = reader_u8(&r);
	const bool is_first = reader_u8(&r) != 0;
	struct buf *so_far;
	size_t used;
	int rc;

	if (r.bad || (lane != LANE_ORDERED && lane != LANE_BULK) ||
	    (!is_first && p->incomplete[lane].len == 0))
		return rfs_err_set(err, RFS_EPROTO,
		                   "received a fragment that does not belong to any frame");
	so_far = &p->incomplete[lane];
	if (is_first) {
		buf_clear(so_far);
		p->first_piece_ms = now_ms;
	}
	p->has_slow_piece = now_ms - p->first_piece_ms >= BACKLOG_CONGESTED_MS;
	buf_put(so_far, r.p, reader_left(&r));
	rc = frame_parse(so_far->data, so_far->len, f, &used, err);
	if (rc <= 0)
		return rc;
	if (used != so_far->len)
		return rfs_err_set(err, RFS_EPROTO,
		                   "received a fragment that extends past the end of its frame");
	p->has_slow_piece = false;
	*whole = *so_far;
	*so_far = (struct buf){0};
	return 1;
}

int pacer_receive(struct pacer *p, struct frame *f, struct buf *whole, struct buf *out,
                  uint64_t now_ms, struct rfs_err *err)
{
	p->unmarked_bytes += FRAME_HEADER_BYTES + f->len;
	switch (f->type) {
	case FRAME_PIECE: return take_piece(p, f, whole, now_ms, err);
	case FRAME_MARK: answer_mark(p, f, out, now_ms); return 0;
	case FRAME_RECEIPT: return take_receipt(p, out, now_ms, err);
	case FRAME_PROGRESS: p->reports++; return 0;
	default: return 1;
	}
}

size_t pacer_incomplete_bytes(const struct pacer *p)
{
	return p->incomplete[LANE_ORDERED].cap + p->incomplete[LANE_BULK].cap;
}

void pacer_get_facts(const struct pacer *p, struct link_facts *facts)
{
	facts->is_proven = p->window.n_receipts >= p->first_probe;
	facts->moved_bytes = p->moved_bytes;
	facts->queued_bytes = p->queued_bytes;
	facts->queued_ms = p->queued_ms;
	facts->idle_kbit_s = p->speed.kbit_s;
	facts->reports = p->reports;
	/* A burst of data may still be queued in the network. That queue also delays TCP's acknowledgements, so the
	 * other end can appear silent until the queue has drained. Therefore report a round-trip time that is at least
	 * as long as the queue needs to drain. */
	facts->round_trip_ms = (uint32_t)max_u64(facts->round_trip_ms,
	                                         min_u64(p->window.burst_queue_ms, UINT32_MAX));
}
