/* Decides how many bytes of a connection may be in flight.
 *
 * TCP fills every buffer between two hosts. On a slow link these buffers hold many seconds, and each heartbeat would
 * wait behind them. So the sender puts *marks* between its frames, and the receiving process answers each with a
 * *receipt*. A receipt that is later than distance and TCP's slow start can explain shows a queue.
 *
 * Without a queue, the window is *open*: it stays ahead of TCP's own, also after a pause, so it delays nothing. It then
 * only bounds what a proxy accepts. With a queue, the window is *limited* to what the link has delivered in a little
 * more than one round trip. */
#ifndef RFS_WIRE_LINK_WINDOW_H
#define RFS_WIRE_LINK_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

#define WINDOW_MARKS_MAX   96u
#define WINDOW_SLOW_KBIT_S 4000u /* a link below this rate counts as slow */

/* What the connections of one process share, because they probably fill the same queue. Begins as zeros. */
struct uplink {
	uint64_t loaded_ms; /* when one of them has last filled a slow link */
	uint64_t
	        drain_until_ms; /* limited windows let the queue run empty, to measure the distance */
	uint64_t burst_ms;      /* when an untried one has last sent much */
	/* How many of them had such data in the second with this number, and in the second before it. */
	uint64_t second;
	unsigned n_queued, n_queued_before;
};

struct mark {
	uint64_t at, sent_ms;
	bool is_first;         /* no other mark was in flight */
	uint32_t flight_bytes; /* in flight when it was sent */
	uint32_t
	        slow_start; /* how long TCP may hold these back on a fast link, in 16ths of a round trip */
};

/* Begins as zeros, except for `uplink`. */
struct window {
	struct uplink *uplink;   /* borrowed */
	uint64_t counted_second; /* the last one in which `uplink` has counted this connection */

	uint64_t sent, marked, confirmed; /* positions in the stream of bytes */
	uint64_t resumed;                 /* the position at which the last pause has ended */
	uint64_t recent_bytes, faded_ms;  /* confirmed bytes, which fade with time */
	uint64_t peak_bytes;    /* the most `recent_bytes` since the last queue; 0: *untried* */
	uint64_t round_trip_ms; /* without the queues of this process */
	uint64_t limited_since_ms, limited_until_ms;
	uint64_t limited_at; /* `confirmed` at the first of these times */
	uint64_t burst_end;  /* the bytes up to here were sent because of `peak_bytes` */
	uint64_t
	        burst_queue_ms; /* how long their rest needs, if the link has become slow; otherwise 0 */
	unsigned n_quick;       /* receipts in a row that were too quick for a slow link */
	struct mark marks[WINDOW_MARKS_MAX]; /* a ring of those without a receipt */
	uint64_t n_marks, n_receipts;
	/* A leader sends an entry to all followers at once. Of its untried links, only the first gets TCP's whole
	 * initial window, and the others are cautious. */
	bool is_cautious;
	bool is_congested; /* see backlog.h */
};

struct receipt {
	uint64_t bytes, took_ms;
	bool shows_queue; /* the mark has waited behind data of this connection */
};

/* Call this before the other functions, whenever time has passed. */
void window_update(struct window *w, bool is_congested, uint64_t now_ms);
bool window_is_limited(const struct window *w);
/* Whether the link has become slow during a pause, and the burst after it would block it for seconds. */
bool window_is_clogged(const struct window *w);
uint64_t window_room_bytes(const struct window *w);  /* how many more may be sent now */
uint64_t window_piece_bytes(const struct window *w); /* the distance between two marks */

bool window_may_mark(const struct window *w);
bool window_needs_mark(const struct window *w);
void window_add_mark(struct window *w, uint64_t now_ms);
/* Returns false if no mark waits for a receipt. */
bool window_take_receipt(struct window *w, uint64_t now_ms, struct receipt *r);

#endif
