/* The frames of a connection that wait for the link.
 *
 * They leave in their order, until one has waited for BACKLOG_CONGESTED_MS. The link then counts as *congested*, and a
 * frame may pass those of a later lane. It never passes one of its own lane or of an earlier one. */
#ifndef RFS_WIRE_LINK_BACKLOG_H
#define RFS_WIRE_LINK_BACKLOG_H

#include "../frame.h"

#define BACKLOG_CONGESTED_MS 100u

/* The numbers are part of the protocol. */
enum lane {
	LANE_URGENT,  /* small signs of life whose order does not matter; they are never cut */
	LANE_ORDERED, /* log entries, requests, replies and events */
	LANE_BULK, /* Raft snapshots, backups, and large requests and replies with WIRE_ID_BULK */
	LANES
};

struct waiting_frame {
	struct waiting_frame *prev, *next;
	enum lane lane;
	bool is_append, is_heartbeat;
	uint64_t after_index; /* of an append: the log entry before its first one */
	uint64_t number, added_ms;
	size_t len, sent;
	uint8_t bytes[]; /* with the header */
};

/* Begins as zeros. */
struct backlog {
	struct waiting_frame *lanes[LANES];
	size_t bytes; /* not sent yet */
	uint64_t n_added;
	size_t passed_bytes; /* of LANE_ORDERED, since the last piece of LANE_BULK */
};

/* Copy whole frames to the end. A heartbeat replaces one that is directly before it in its lane. */
void backlog_add(struct backlog *b, const struct buf *frames, uint64_t now_ms);
bool backlog_is_congested(const struct backlog *b, uint64_t now_ms);
struct waiting_frame *backlog_oldest(const struct backlog *b); /* NULL: none waits */
/* The frame from which a congested link takes its next piece. LANE_BULK takes turns with the other lanes, and each
 * turn has `turn_bytes`. */
struct waiting_frame *backlog_next(const struct backlog *b, size_t turn_bytes);
/* Record that `n` more bytes of `f` are sent. This frees `f` after its last byte. */
void backlog_advance(struct backlog *b, struct waiting_frame *f, size_t n);
/* The index of the last log entry that has left whole, if later ones wait; otherwise `last_index`. */
uint64_t backlog_sent_index(const struct backlog *b, uint64_t last_index);
void backlog_drop_appends(struct backlog *b); /* the AppendEntries in LANE_ORDERED */
void backlog_free(struct backlog *b);

#endif
