/* Encode and decode snapshot chunks. docs/internals/snapshot-format.md specifies the format.
 *
 * Decoders that return a string return NULL if the input is valid, and otherwise say what is wrong.
 * Decoded bytes are borrowed from the input. */
#ifndef RFS_STORE_CHUNK_H
#define RFS_STORE_CHUNK_H

#include "../records/record.h"
#include "../snapshot.h"

#define CHUNK_HEAD_BYTES  24u /* bytes of a snapshot chunk before its body */
#define CHUNK_FRAME_BYTES 28u /* size of a snapshot chunk without its body */

enum chunk_kind : uint32_t {
	CHUNK_NONE = 0,
	CHUNK_HEAD = 1,    /* the first chunk; its body is the main record (M) of the store */
	CHUNK_RECORDS = 2, /* records in the order of their keys, without the main record */
	CHUNK_END = 3,     /* the last chunk; it has no body */
};

struct chunk {
	uint64_t seq;  /* number of the chunk, from 0 */
	enum chunk_kind kind; /* as received, so perhaps unknown */
	uint32_t link; /* checksum of the previous snapshot chunk; 0 in the first one */
	uint32_t crc;  /* checksum of this chunk */
	struct engine_bytes body;
};

/* To write a snapshot chunk, call chunk_begin(), append the body to `b`, and call chunk_end(),
 * which returns the chunk's checksum. */
void chunk_begin(struct buf *b, enum chunk_kind kind, uint64_t seq, uint32_t link);
uint32_t chunk_end(struct buf *b);

/* Decode a snapshot chunk and verify its checksum. */
const char *chunk_get(const void *p, size_t n, struct chunk *c);

size_t chunk_record_bytes(struct engine_bytes key, struct engine_bytes value);
void chunk_put_record(struct buf *b, struct engine_bytes key, struct engine_bytes value);
/* Read a record of a snapshot chunk. false: no record is left, or it is malformed (r->bad). */
bool chunk_get_record(struct reader *r, struct engine_bytes *key, struct engine_bytes *value);

#endif
