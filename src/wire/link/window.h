/* Computes the *send window* of a connection: how many bytes may be in flight.
 *
 * TCP fills every buffer between two hosts. On a slow link these buffers hold many seconds of data, and each heartbeat
 * would wait behind that data. So the sender puts *marks* between its frames, and the receiving process acknowledges
 * each mark with a *receipt*. The sender expects each receipt within the link's base round-trip time (the time without
 * queueing), plus an allowance for TCP's slow start. A later receipt means that data is queueing in the network.
 *
 * While no data is queueing, the send window is *open*: it stays larger than TCP's congestion window, even after an
 * idle period, so it adds no delay. If the connection passes through a TCP proxy, an open window still bounds how much
 * data that proxy can buffer. While data is queueing, the send window is *limited* to what the link has delivered in
 * a little more than one round trip. */
#ifndef RFS_WIRE_LINK_WINDOW_H
#define RFS_WIRE_LINK_WINDOW_H

#include <stdint.h>

#define WINDOW_MARKS_MAX   96u
#define WINDOW_SLOW_KBIT_S 4000u /* a link below this rate is considered slow */

/* State that all connections of a process share, because their packets probably wait in the same queue of the host's
 * network link. Initialize with zeros. */
struct uplink {
	uint64_t loaded_ms; /* when a connection last saturated a slow link */
	/* Until this time, connections on a saturated link send very little. That empties the queue in the network, so
	 * that the round-trip time can be measured without queueing. */
	uint64_t drain_until_ms;
	/* When a connection of unknown speed (peak_bytes == 0) last sent a burst. */
	uint64_t burst_ms;
	/* `n_queued` is the number of connections that were congested during the one-second interval `second` (now_ms /
	 * 1000). `n_queued_before` is that number for the interval before. `second` advances only when a connection is
	 * congested. */
	uint64_t second;
	unsigned n_queued, n_queued_before;
};

struct mark {
	uint64_t at, sent_ms;
	bool is_first;         /* no other mark was in flight when this one was sent */
	uint32_t flight_bytes; /* bytes in flight when this mark was sent */
	/* How much TCP's slow start may delay the acknowledgement of this mark, in units of 1/16 of a round trip. */
	uint32_t slow_start;
};

/* The send window of one connection. Initialize it with zeros, and then set `uplink`. */
struct window {
	struct uplink *uplink; /* borrowed */
	/* The last second in which this connection was counted in uplink->n_queued. */
	uint64_t counted_second;

	/* Three offsets in the outgoing byte stream: the end of the sent data, the end of the data for which an
	 * acknowledgement was requested, and the end of the acknowledged data. */
	uint64_t sent, marked, confirmed;
	/* The stream offset at which sending resumed after the last idle period. */
	uint64_t resumed;
	/* The number of recently acknowledged bytes, which decays over time, and when the decay was last applied. */
	uint64_t recent_bytes, faded_ms;
	/* The highest value of `recent_bytes` since the link was last saturated. 0: the link's speed is still
	 * unknown. */
	uint64_t peak_bytes;
	/* The *base* round-trip time: that of the link when no data of this process is queued in the network. */
	uint64_t round_trip_ms;
	uint64_t limited_since_ms, limited_until_ms;
	uint64_t limited_at; /* the value of `confirmed` at `limited_since_ms` */
	/* The stream offset at which the last large burst ends. In a large burst, far more bytes are in flight than the
	 * link has delivered recently. The send window allows such a burst if the link was fast earlier
	 * (`peak_bytes`). */
	uint64_t burst_end;
	/* If a large burst was sent over a link that turned out to be slow: the estimated time until the rest of the
	 * burst (up to `burst_end`) has arrived. Otherwise 0. */
	uint64_t burst_queue_ms;
	/* How many acknowledgements in a row came sooner than a slow link would allow. */
	unsigned n_quick;
	/* Ring buffer of the marks (requests for an acknowledgement) that are still unanswered. */
	struct mark marks[WINDOW_MARKS_MAX];
	uint64_t n_marks, n_receipts;
	/* `n_marks` when the base round-trip time last jumped up. The receipts of these marks do not enlarge an open
	 * window. */
	uint64_t doubtful_marks;
	/* Start with a window smaller than TCP's initial one, because another connection of this process just sent a
	 * burst. A leader sends each entry to all followers at once, and full windows for all of them could flood a
	 * slow uplink. */
	bool is_cautious;
	bool is_congested; /* a frame has waited for BACKLOG_CONGESTED_MS to be sent */
	uint64_t
	        unsent_bytes; /* the bytes of the frames that wait to be sent; the pacer sets this */
};

struct receipt {
	uint64_t bytes, took_ms;
	bool shows_queue; /* the acknowledgement was late because our data was queued */
};

/* Set the base round-trip time that applies until the first receipt: the one that TCP has measured in its handshake. */
void window_expect_round_trip(struct window *w, uint64_t round_trip_ms);
/* Advance the window's clock to `now_ms`, and set w->is_congested. If time has passed since the last call, call this
 * function again before any other window function. */
void window_update(struct window *w, bool is_congested, uint64_t now_ms);
bool window_is_limited(const struct window *w);
/* Whether data that is already in flight will block the link for seconds. That happens if the link became slow while
 * idle, and a large burst was then sent at the old speed.
 *
 * TCP accepts the whole burst before a receipt can show that the link has become slow. The sender then resets the
 * connection, and the next one begins with a small window. Behind a proxy that does not help, because the proxy keeps
 * the data. */
bool window_is_clogged(const struct window *w);
uint64_t window_room_bytes(const struct window *w); /* how many more bytes may be sent now */
/* How many bytes to send between two requests for an acknowledgement (marks). */
uint64_t window_piece_bytes(const struct window *w);

bool window_may_mark(const struct window *w);
bool window_needs_mark(const struct window *w);
void window_add_mark(struct window *w, uint64_t now_ms);
/* Process a receipt (an acknowledgement from the peer), and describe it in *r. Each receipt acknowledges the oldest
 * unanswered mark from window_add_mark(). Returns false if no mark is unanswered. */
bool window_take_receipt(struct window *w, uint64_t now_ms, struct receipt *r);

#endif
