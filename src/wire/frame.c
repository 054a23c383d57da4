/* Adds a length and a checksum to each message in a TCP stream, and checks them on receipt. */
#include "frame.h"

#include "../base/check.h"
#include "../base/crc.h"

/* The checksum of a frame covers this part of its header: length, type and the two zero bytes. */
#define FRAME_SUMMED_BYTES 8u

static uint32_t frame_crc(const uint8_t *header, const uint8_t *payload, size_t len)
{
	return crc32c(crc32c(0, header, FRAME_SUMMED_BYTES), payload, len);
}

size_t frame_begin(struct buf *b)
{
	size_t start = b->len;

	(void)buf_reserve(b, FRAME_HEADER_BYTES);
	b->len += FRAME_HEADER_BYTES;
	return start;
}

void frame_end(struct buf *b, size_t start, enum frame_type type)
{
	uint8_t *header = b->data + start;
	size_t len;

	rfs_check(start <= b->len && b->len - start >= FRAME_HEADER_BYTES);
	len = b->len - start - FRAME_HEADER_BYTES;
	rfs_check(len <= FRAME_PAYLOAD_MAX);
	put_le32(header, (uint32_t)len);
	put_le16(header + 4, (uint16_t)type);
	put_le16(header + 6, 0);
	put_le32(header + 8, frame_crc(header, header + FRAME_HEADER_BYTES, len));
}

struct frame frame_at(const uint8_t *p)
{
	return (struct frame){
	        .type = get_le16(p + 4), .payload = p + FRAME_HEADER_BYTES, .len = get_le32(p)};
}

/* Errors in a frame's header are reported before its payload has arrived. Otherwise the receiver
 * could wait for a payload that never comes. */
int frame_parse(const uint8_t *p, size_t n, struct frame *f, size_t *used, struct rfs_err *err)
{
	uint32_t len;

	*used = 0;
	if (n < 4)
		return 0;
	len = get_le32(p);
	if (len > FRAME_PAYLOAD_MAX)
		return rfs_err_set(err, RFS_EPROTO, "frame of %u bytes exceeds the limit of %u",
		                   len, FRAME_PAYLOAD_MAX);
	*used = FRAME_HEADER_BYTES + (size_t)len;
	if (n >= 8 && get_le16(p + 6) != 0)
		return rfs_err_set(err, RFS_EPROTO,
		                   "frame header has 0x%04x instead of 0 in bytes 6 and 7",
		                   get_le16(p + 6));
	if (n < *used)
		return 0;
	if (get_le32(p + 8) != frame_crc(p, p + FRAME_HEADER_BYTES, len))
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "frame of type %u with %u bytes has a wrong checksum",
		                   get_le16(p + 4), len);
	*f = frame_at(p);
	return 1;
}
