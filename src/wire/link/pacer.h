/* Sends the frames of a connection no faster than the other process receives them, and reassembles frames that arrive
 * in pieces.
 *
 * Frames that fit into the send window (window.h) are sent immediately and unchanged. Other frames wait in a queue with
 * priority classes, or *lanes* (backlog.h). Large frames are sent in pieces, so that small frames can be sent in
 * between.
 *
 * The pacer has four frame types of its own, which the receiving pacer consumes. A *mark* asks for an acknowledgement,
 * and a *receipt* is that acknowledgement. The payloads:
 *
 *   FRAME_PIECE     the lane (1 byte); a flag (1 byte) that is 1 in the first piece and 0 in later ones; the next bytes
 *                   of the original frame. The first piece begins with that frame's header.
 *   FRAME_MARK      flags (1 byte), padding. Flag 1: the link is congested. Flag 2: pad the receipt to the mark's size.
 *                   Flag 4: the sender detects no queueing in the network, so its frames wait only for TCP's slow start
 *                   or for the receiver.
 *   FRAME_RECEIPT   padding. The receipt acknowledges the oldest unacknowledged mark.
 *   FRAME_PROGRESS  empty. The frame asks a client not to time out its requests yet (pacer_report_progress()).
 *
 * The sender may drop a frame after sending some of its pieces. The receiver notices this when the first piece of
 * another frame arrives in the same lane, and then discards the incomplete frame.
 *
 * The pacer does no I/O: its functions append to `out` the bytes that the caller must write to the socket. The pacer
 * needs no timer. */
#ifndef RFS_WIRE_LINK_PACER_H
#define RFS_WIRE_LINK_PACER_H

#include "backlog.h"
#include "facts.h"
#include "window.h"

/* The sending and receiving state of one connection. Initialize it with zeros, and then set window.uplink. */
struct pacer {
	struct window window;
	struct backlog backlog;
	/* Bytes that were sent although the send window was full. Each acknowledgement reduces this count. */
	uint64_t urgent_bytes;
	/* The sequence number of the first MTU probe, which is a FRAME_MARK padded to a full packet; 0: none was
	 * sent. */
	uint64_t first_probe;
	struct {
		uint64_t empty_mark, full_mark; /* FRAME_MARK sequence numbers */
		uint64_t empty_ms, extra_ms;
		uint32_t kbit_s;
	} speed; /* state of the speed measurement; see LINK_PROBE_SPEED */

	struct buf incomplete[LANES];
	uint64_t first_piece_ms; /* when the first piece of the most recent frame arrived */
	/* A frame is arriving slowly: its latest piece came at least BACKLOG_CONGESTED_MS after its first. Each
	 * FRAME_MARK resets this. */
	bool has_slow_piece;
	uint64_t unmarked_bytes; /* bytes received since the last FRAME_MARK */
	/* When the last FRAME_RECEIPT and the last FRAME_MARK arrived. Each is 0 if the link was not saturated at that
	 * time. */
	uint64_t queued_receipt_ms, queued_mark_ms;
	uint64_t moved_bytes, queued_bytes, queued_ms, reports; /* see struct link_facts */
};

void pacer_free(struct pacer *p);

/* Move the complete frames in `frames` to the send queue, and append the next part of that queue to `out`. Returns true
 * if more data is waiting and fits into the send window; then call this function again.
 * Also call it after pacer_receive() has returned 0, because an acknowledgement may have freed space in the window. */
bool pacer_send(struct pacer *p, struct buf *frames, struct buf *out, uint64_t now_ms);
/* Move `frames` to the send queue (p->backlog) without sending anything. Use this while the socket's buffer is full. */
void pacer_hold(struct pacer *p, struct buf *frames, uint64_t now_ms);
/* Send all queued frames, ignoring the send window. Use this when the caller is not reading the peer's
 * acknowledgements. */
void pacer_drain(struct pacer *p, struct buf *out, uint64_t now_ms);
void pacer_probe(struct pacer *p, enum link_probe kind, size_t packet_bytes, struct buf *out,
                 uint64_t now_ms);
/* Tell the client at the other end not to time out its requests yet. Use this while those requests wait for a slow
 * transfer that is still making progress on another link, such as the link from the leader to a follower. */
void pacer_report_progress(struct buf *out);

/* Handle the received frame *f. Returns 1 if *f is a complete frame that the caller must process, 0 if nothing is left
 * for the caller to do with it, or the error RFS_EPROTO or RFS_ECORRUPT.
 * When the last piece of a large frame arrives, *f is replaced by the reassembled frame. Its bytes are then in `whole`,
 * which the caller must free. */
[[nodiscard]] int pacer_receive(struct pacer *p, struct frame *f, struct buf *whole,
                                struct buf *out, uint64_t now_ms, struct rfs_err *err);
/* Memory allocated for partly received frames. */
size_t pacer_incomplete_bytes(const struct pacer *p);

/* Fill in the fields of `facts` that the pacer measures, including `is_proven`. Call this only after both ends have
 * exchanged their hello messages. */
void pacer_get_facts(const struct pacer *p, struct link_facts *facts);

#endif
