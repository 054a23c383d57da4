/* Sends the frames of a connection no faster than the other process receives them, and puts received pieces together.
 *
 * Frames that fit into the window (window.h) leave at once and unchanged. The others wait in a backlog (backlog.h), and
 * large ones leave in pieces, so that small ones can go between them. Both ends must have wire_hello.paces.
 *
 * The pacer has four frames of its own, which the receiving pacer consumes. Their payloads:
 *
 *   FRAME_PIECE     the lane (1 byte), 1 for the first piece or else 0 (1 byte), a part of a frame with its header
 *   FRAME_MARK      flags (1 byte), padding. Flag 1: the link is congested. Flag 2: pad the receipt as much.
 *                   Flag 4: the sender sees no queue, so frames wait only for TCP's slow start or for the receiver.
 *   FRAME_RECEIPT   padding. It answers the oldest mark that has no receipt.
 *   FRAME_PROGRESS  nothing
 *
 * A first piece ends an incomplete frame of its lane, which the sender has dropped.
 *
 * Each function appends the bytes for the socket to `out`. The pacer needs no timer. */
#ifndef RFS_WIRE_LINK_PACER_H
#define RFS_WIRE_LINK_PACER_H

#include "backlog.h"
#include "facts.h"
#include "window.h"

/* Begins as zeros, except for window.uplink. */
struct pacer {
	struct window window;
	struct backlog backlog;
	uint64_t urgent_bytes; /* sent beyond the window, and not yet made up for by receipts */
	uint64_t first_probe;  /* the number of its mark; 0: none was sent */
	struct {
		uint64_t empty_mark, full_mark; /* their numbers */
		uint64_t empty_ms, extra_ms;
		uint32_t kbit_s;
	} speed; /* see LINK_PROBE_SPEED */

	struct buf incomplete[LANES];
	uint64_t first_piece_ms; /* of the frame that was begun last */
	bool has_slow_piece;     /* since the last mark, a piece has come long after that one */
	uint64_t unmarked_bytes; /* received since the last mark */
	/* When the last receipt and the last mark have arrived; 0: more data was not waiting for a queue then. */
	uint64_t queued_receipt_ms, queued_mark_ms;
	uint64_t moved_bytes, queued_bytes, queued_ms, reports; /* see struct link_facts */
};

void pacer_free(struct pacer *p);

/* Take the whole frames in `frames`, which becomes empty, and send up to one piece. Returns true if the window has room
 * for a further piece. Also call this after pacer_receive() has consumed a frame, because a receipt makes room. */
bool pacer_send(struct pacer *p, struct buf *frames, struct buf *out, uint64_t now_ms);
/* Take the frames, but send nothing, because the socket is full. */
void pacer_hold(struct pacer *p, struct buf *frames, uint64_t now_ms);
/* Send the whole backlog. This is for a sender that will not read the receipts. */
void pacer_drain(struct pacer *p, struct buf *out, uint64_t now_ms);
void pacer_probe(struct pacer *p, enum link_probe kind, size_t packet_bytes, struct buf *out,
                 uint64_t now_ms);
/* Report that the requests of the other end wait for another link, on which bytes move. */
void pacer_report_progress(struct buf *out);

/* Handle the received frame *f. Returns 1 if *f is now a frame for the caller, 0 if the pacer has consumed it, or
 * RFS_EPROTO or RFS_ECORRUPT. If *f was put together from pieces, it points into `whole`, which the caller must free. */
int pacer_receive(struct pacer *p, struct frame *f, struct buf *whole, struct buf *out,
                  uint64_t now_ms, struct rfs_err *err);
size_t pacer_incomplete_bytes(const struct pacer *p); /* the memory for incomplete frames */

/* Set `is_proven` and the pacer's facts for a connection whose hellos have crossed. */
void pacer_get_facts(const struct pacer *p, struct link_facts *facts);

#endif
