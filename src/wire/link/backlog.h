/* The queue of frames that a connection has not sent yet. Each frame belongs to a priority class, called a *lane*.
 *
 * Frames are sent in order, until one has waited for BACKLOG_CONGESTED_MS. The link is then considered *congested*, and
 * a frame may overtake frames of lower priority. A frame never overtakes one of the same or a higher priority. */
#ifndef RFS_WIRE_LINK_BACKLOG_H
#define RFS_WIRE_LINK_BACKLOG_H

#include "../frame.h"

#define BACKLOG_CONGESTED_MS 100u

/* The priority classes of frames, highest priority first. The numbers are part of the protocol. */
enum lane {
	/* Small frames whose order does not matter, such as heartbeats and keep-alives. They are never split into
	 * pieces. */
	LANE_URGENT,
	LANE_ORDERED, /* log entries, requests, replies and events */
	LANE_BULK, /* Raft snapshots, backups, and large requests and replies with WIRE_ID_BULK */
	LANES
};

struct waiting_frame {
	struct waiting_frame *prev, *next;
	enum lane lane;
	bool is_append, is_heartbeat;
	/* For an AppendEntries: the index before its first entry (prevLogIndex). */
	uint64_t after_index;
	uint64_t number, added_ms;
	size_t len, sent;
	[[gnu::counted_by(len)]] uint8_t bytes[]; /* the whole frame, including its header */
};

/* Initialize with zeros. */
struct backlog {
	struct waiting_frame *lanes[LANES];
	size_t bytes; /* total bytes not sent yet */
	uint64_t n_added;
	size_t passed_bytes; /* bytes sent from LANE_ORDERED since LANE_BULK last sent any */
};

/* Copy the complete frames in `frames` to the end of the backlog. A new heartbeat replaces an older heartbeat that is
 * the last waiting frame of the same priority. */
void backlog_add(struct backlog *b, const struct buf *frames, uint64_t now_ms);
bool backlog_is_congested(const struct backlog *b, uint64_t now_ms);
/* Returns the frame that was added first, or NULL if the backlog is empty. */
struct waiting_frame *backlog_oldest(const struct backlog *b);
/* Choose the next frame to send while the link is congested. The frames of LANE_URGENT and LANE_ORDERED normally go in
 * the order in which they were added, and overtake those of LANE_BULK. The oldest frame of all lanes is chosen instead
 * if LANE_ORDERED is empty, or has sent `turn_bytes` bytes since LANE_BULK last sent any. So LANE_BULK does not
 * starve. */
struct waiting_frame *backlog_next(const struct backlog *b, size_t turn_bytes);
/* Record that `n` more bytes of `f` were sent. Frees `f` after its last byte. */
void backlog_advance(struct backlog *b, struct waiting_frame *f, size_t n);
/* Returns the index of the last log entry that was sent completely, or `last_index` if no entries are waiting. */
uint64_t backlog_sent_index(const struct backlog *b, uint64_t last_index);
void backlog_drop_appends(struct backlog *b); /* drops the AppendEntries frames in LANE_ORDERED */
void backlog_free(struct backlog *b);

#endif
