/* Encode and decode snapshot chunks: docs/internals/snapshot-format.md. */
#include "chunk.h"

#include <string.h>
#include "../../base/check.h"
#include "../../base/crc.h"

static const char magic[4] = {'R', 'F', 'S', 'C'};

void chunk_begin(struct buf *b, enum chunk_kind kind, uint64_t seq, uint32_t link)
{
	buf_clear(b);
	buf_put(b, magic, sizeof(magic));
	buf_put_u32(b, 0); /* length of the snapshot chunk's body; chunk_end() fills it in */
	buf_put_u64(b, seq);
	buf_put_u32(b, (uint32_t)kind);
	buf_put_u32(b, link);
}

uint32_t chunk_end(struct buf *b)
{
	uint32_t crc;

	rfs_check(b->len >= CHUNK_HEAD_BYTES && b->len <= UINT32_MAX);
	put_le32(b->data + 4, (uint32_t)(b->len - CHUNK_HEAD_BYTES));
	crc = crc32c(0, b->data, b->len);
	buf_put_u32(b, crc);
	return crc;
}

const char *chunk_get(const void *p, size_t n, struct chunk *c)
{
	struct reader r = reader_of(p, n);
	uint32_t len;

	*c = (struct chunk){0};
	if (n < CHUNK_FRAME_BYTES || n > STORE_SNAPSHOT_RECORD_BYTES_MAX)
		return "length out of range";
	if (memcmp(reader_bytes(&r, sizeof(magic)), magic, sizeof(magic)) != 0)
		return "not a snapshot chunk";
	len = reader_u32(&r);
	if (len != n - CHUNK_FRAME_BYTES)
		return "wrong length";
	c->seq = reader_u64(&r);
	c->kind = reader_u32(&r);
	c->link = reader_u32(&r);
	c->body = (struct engine_bytes){reader_bytes(&r, len), len};
	c->crc = reader_u32(&r);
	return c->crc == crc32c(0, p, CHUNK_HEAD_BYTES + len) ? NULL : "wrong checksum";
}

size_t chunk_record_bytes(struct engine_bytes key, struct engine_bytes value)
{
	return 4 + 1 + key.len + value.len;
}

void chunk_put_record(struct buf *b, struct engine_bytes key, struct engine_bytes value)
{
	rfs_check(key.len <= RECORD_KEY_BYTES_MAX && value.len <= UINT32_MAX);
	buf_put_u32(b, (uint32_t)value.len);
	buf_put_u8(b, (uint8_t)key.len);
	buf_put(b, key.p, key.len);
	buf_put(b, value.p, value.len);
}

bool chunk_get_record(struct reader *r, struct engine_bytes *key, struct engine_bytes *value)
{
	if (reader_left(r) == 0)
		return false;
	value->len = reader_u32(r);
	key->len = reader_u8(r);
	key->p = reader_bytes(r, key->len);
	value->p = reader_bytes(r, value->len);
	return !r->bad;
}
