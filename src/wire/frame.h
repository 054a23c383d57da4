/* Frames: the format of messages in a TCP stream.
 *
 *   offset  size
 *        0     4  length n of the payload, little-endian, at most FRAME_PAYLOAD_MAX
 *        4     2  type, enum frame_type
 *        6     2  0
 *        8     4  CRC32C of bytes 0 to 7 and of the payload
 *       12     n  payload: one message (codec.h)
 *
 * An invalid frame ends the connection, because the beginning of the next frame is then unknown. */
#ifndef RFS_WIRE_FRAME_H
#define RFS_WIRE_FRAME_H

#include <stddef.h>
#include <stdint.h>
#include "../base/buf.h"
#include "../base/err.h"

#define FRAME_HEADER_BYTES 12u
#define FRAME_PAYLOAD_MAX  (8u << 20)

enum frame_type {
	FRAME_HELLO = 1,
	FRAME_HELLO_REPLY = 2,
	FRAME_RAFT = 3,
	FRAME_REQUEST = 4,
	FRAME_REPLY = 5,
	FRAME_KEEP_ALIVE = 6,
	FRAME_KEEP_ALIVE_REPLY = 7,
	FRAME_STATUS_REQUEST = 8,
	FRAME_STATUS = 9,
	FRAME_ADMIN = 10,
	FRAME_ADMIN_REPLY = 11,
	FRAME_SNAPSHOT = 12,
	FRAME_SNAPSHOT_ACK = 13,
	FRAME_WATCH = 14,
	FRAME_EVENTS = 15,
	FRAME_ROOM = 16,
	FRAME_BACKUP = 17,
	FRAME_BACKUP_PART = 18,
	FRAME_ENROLLMENT = 19,
	FRAME_RENEWAL = 20,
	FRAME_ROSTER = 21,
	FRAME_LEASE = 22,
	FRAME_REVOKE = 23,
	FRAME_MOUNT = 24,
	FRAME_ADDRESSES = 25,
	FRAME_COMPARISON = 26,
	/* These four are no messages: see link/pacer.h. */
	FRAME_PIECE = 27,
	FRAME_MARK = 28,
	FRAME_RECEIPT = 29,
	FRAME_PROGRESS = 30,
	FRAME_SPLIT = 31,
	FRAME_TOP = 32,
};

/* Append a frame without copying its payload. frame_begin() reserves the header and returns its
 * offset. Then the caller appends the payload to `b`, and frame_end() fills in the header. */
size_t frame_begin(struct buf *b);
void frame_end(struct buf *b, size_t start, enum frame_type type);

struct frame {
	uint16_t type;          /* as received, perhaps not in enum frame_type */
	const uint8_t *payload; /* points into the parsed bytes */
	uint32_t len;
};

/* Parse the first frame in `n` bytes. Returns:
 *   1: *f is a complete frame of *used bytes;
 *   0: more bytes are needed; *used is the frame's total size, or 0 if not known yet;
 *   negative: RFS_EPROTO or RFS_ECORRUPT. */
[[nodiscard]] int frame_parse(const uint8_t *p, size_t n, struct frame *f, size_t *used,
                              struct rfs_err *err);
/* The frame at `p`, which this process has made. Checks nothing. */
struct frame frame_at(const uint8_t *p);

#endif
