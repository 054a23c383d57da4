/* Encodes, decodes and checks the structures described in docs/internals/wal-format.md. */
#ifndef RFS_WAL_FORMAT_H
#define RFS_WAL_FORMAT_H

#include <stddef.h>
#include <stdint.h>
#include "wal.h"

#define WAL_FORMAT_VERSION 1u
#define WAL_BLOCK_BYTES    4096u
#define WAL_SECTOR_BYTES   512u
/* Size of the head of the file `identity`, of each copy in `state`, and of each segment. */
#define WAL_HEAD_BYTES        128u
#define WAL_STATE_BYTES       (2 * WAL_BLOCK_BYTES)
#define WAL_RECORD_HEAD_BYTES 48u
#define WAL_SEGMENT_BYTES_MIN (2 * WAL_BLOCK_BYTES)
#define WAL_SEGMENT_BYTES_MAX (1u << 30)

struct wal_state_head {
	uint64_t incarnation, seq;
	raft_term term;
	raft_id vote;
	uint64_t segment; /* sequence number of the newest segment */
	uint64_t first;   /* sequence number of the oldest segment of the log */
	/* End of the durable log when the hard state was written: segment, offset. 0: unknown. */
	uint64_t end_segment, end_offset;
	raft_index commit; /* see wal_set_commit() */
};

struct wal_segment_head {
	uint64_t incarnation, seq, size;
	struct raft_pos base;
	uint32_t link;
};

/* Encode and decode the heads of the log's files: WAL_HEAD_BYTES at `p`. Decoding returns 0,
 * RFS_ECORRUPT (wrong magic or checksum) or RFS_EVERSION. */
void wal_identity_put(uint8_t *p, const struct wal_identity *id);
[[nodiscard]] int wal_identity_get(const uint8_t *p, struct wal_identity *id);
void wal_state_put(uint8_t *p, const struct wal_state_head *h);
[[nodiscard]] int wal_state_get(const uint8_t *p, struct wal_state_head *h);
void wal_segment_put(uint8_t *p, const struct wal_segment_head *h);
[[nodiscard]] int wal_segment_get(const uint8_t *p, struct wal_segment_head *h);

/* Where a record is stored. The checksum of the record's header includes this place. */
struct wal_place {
	uint64_t incarnation, segment, offset;
};

struct wal_record {
	struct raft_pos pos;
	uint64_t batch;
	raft_index commit; /* at most pos.index; 0: the record does not say */
	uint32_t kind; /* kind of the entry as found on disk, perhaps not a valid one */
	uint32_t len;
	uint32_t payload_crc, link, header_crc;
};

/* Size of a record with `len` bytes of payload. */
uint64_t wal_record_bytes(uint32_t len);

/* Write entry `e` as a record at `p`: wal_record_bytes(e->len) bytes, without checksums yet. */
void wal_record_put(uint8_t *p, const struct raft_entry *e);
/* Add a commit index to that record, unless it is 0 or too far behind. */
void wal_record_put_commit(uint8_t *p, raft_index commit);

/* Seal the record at `p`: set its batch, link, end mark and checksums. Returns the checksum of its
 * header, which is the link of the next record. */
uint32_t wal_record_seal(uint8_t *p, const struct wal_place *at, uint64_t batch, uint32_t link);

/* Decode the record header at `p`; `n` bytes are left in the segment. Returns false if there is no
 * header whose magic and checksum are right for this place. The caller must check that the fields
 * are plausible. */
bool wal_record_head_get(const uint8_t *p, uint64_t n, const struct wal_place *at,
                         struct wal_record *r);

/* Whether the payload of the record `r`, which begins at `p`, has the right checksum. */
bool wal_record_payload_ok(const uint8_t *p, const struct wal_record *r);

/* Whether sectors that were never written explain the wrong payload checksum of the record `r`. It begins at `p`,
 * which is at `offset` in its segment. The bytes are changed during the call, and restored. */
bool wal_record_lacks_sectors(uint8_t *p, uint64_t offset, const struct wal_record *r);

bool wal_is_all_zero(const uint8_t *p, size_t n);

#endif
