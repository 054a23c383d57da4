/* Decides how many bytes of a connection may be on their way.
 *
 * TCP fills every buffer between two hosts. On a slow link these buffers hold many seconds, and each heartbeat would
 * wait behind them. So the sender puts *marks* between its frames, and the receiving process answers each with a
 * *receipt*. The window is what the receipts have confirmed in a little more than one round trip. It doubles with each
 * round trip until the link is full, and shrinks while the connection is idle. */
#ifndef RFS_WIRE_LINK_WINDOW_H
#define RFS_WIRE_LINK_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

#define WINDOW_MARKS_MAX 32u

/* Begins as zeros. */
struct window {
	uint64_t sent, marked, confirmed; /* positions in the stream of bytes */
	uint64_t recent_bytes, faded_ms;  /* confirmed bytes, which fade with time */
	uint64_t round_trip_ms;           /* of a mark that has waited behind no other */
	/* Since when all receipts have been late, or 0; and the shortest time that one of them took. */
	uint64_t late_since_ms, late_least_ms;
	struct {
		uint64_t at, sent_ms;
	} marks[WINDOW_MARKS_MAX]; /* a ring of those without a receipt */
	uint64_t n_marks, n_receipts;
	bool is_first_alone; /* the oldest of them was sent on an idle link */
	bool is_congested;   /* see backlog.h */
};

/* Call this before the other functions, whenever time has passed. */
void window_update(struct window *w, bool is_congested, uint64_t now_ms);
uint64_t window_bytes(const struct window *w);
uint64_t window_room_bytes(const struct window *w);  /* how many more may be sent now */
uint64_t window_piece_bytes(const struct window *w); /* the distance between two marks */

bool window_may_mark(const struct window *w);
bool window_needs_mark(const struct window *w);
void window_add_mark(struct window *w, uint64_t now_ms);
/* Returns false if no mark waits for a receipt. */
bool window_take_receipt(struct window *w, uint64_t now_ms);

#endif
