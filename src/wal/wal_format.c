/* Encodes, decodes and checks the data structures in the files of the Raft log. */
#include "wal_format.h"

#include <string.h>
#include "../base/buf.h"
#include "../base/check.h"
#include "../base/crc.h"

#define HEAD_CRC_AT   (WAL_HEAD_BYTES - 4)
#define RECORD_CRC_AT (WAL_RECORD_HEAD_BYTES - 4)

/* The last byte of a record is END_MARK_MIN plus its number of zero sectors, modulo END_MARKS. Each mark has at least two
 * bits set, so one flipped bit cannot erase it. */
#define END_MARK_MIN       0x81u
#define END_MARKS          107u  /* a prime, because disks lose sectors in multiples of 8 */
#define END_MARK_UNCOUNTED 0xEDu /* written by older releases */
#define CRC32C_POLYNOMIAL  0x82F63B78u

static const char identity_magic[] = "RFSIDENT";
static const char state_magic[] = "RFSSTATE";
static const char segment_magic[] = "RFSSEGMT";
static const char record_magic[4] = {'R', 'F', 'S', 'R'};

static_assert(WAL_CLUSTER_NAME_MAX + 1 == 64,
               "the file `identity` has 64 bytes for the cluster's name");

/* ---- heads ---- */

static void head_begin(uint8_t *p, const char *magic, uint64_t incarnation)
{
	memset(p, 0, WAL_HEAD_BYTES);
	memcpy(p, magic, 8);
	put_le32(p + 8, WAL_FORMAT_VERSION);
	put_le64(p + 16, incarnation);
}

static void head_end(uint8_t *p)
{
	put_le32(p + HEAD_CRC_AT, crc32c(0, p, HEAD_CRC_AT));
}

static int head_check(const uint8_t *p, const char *magic)
{
	if (memcmp(p, magic, 8) != 0 || get_le32(p + HEAD_CRC_AT) != crc32c(0, p, HEAD_CRC_AT))
		return RFS_ECORRUPT;
	return get_le32(p + 8) == WAL_FORMAT_VERSION ? 0 : RFS_EVERSION;
}

void wal_identity_put(uint8_t *p, const struct wal_identity *id)
{
	head_begin(p, identity_magic, id->incarnation);
	put_le64(p + 24, id->node_id);
	memcpy(p + 32, id->cluster, strnlen(id->cluster, WAL_CLUSTER_NAME_MAX));
	head_end(p);
}

int wal_identity_get(const uint8_t *p, struct wal_identity *id)
{
	int rc = head_check(p, identity_magic);

	if (rc != 0)
		return rc;
	id->incarnation = get_le64(p + 16);
	id->node_id = get_le64(p + 24);
	memcpy(id->cluster, p + 32, sizeof(id->cluster));
	id->cluster[WAL_CLUSTER_NAME_MAX] = '\0';
	return 0;
}

void wal_state_put(uint8_t *p, const struct wal_state_head *h)
{
	head_begin(p, state_magic, h->incarnation);
	put_le64(p + 24, h->seq);
	put_le64(p + 32, h->term);
	put_le64(p + 40, h->vote);
	put_le64(p + 48, h->segment);
	put_le64(p + 56, h->first);
	put_le64(p + 64, h->end_segment);
	put_le64(p + 72, h->end_offset);
	put_le64(p + 80, h->commit);
	head_end(p);
}

int wal_state_get(const uint8_t *p, struct wal_state_head *h)
{
	int rc = head_check(p, state_magic);

	if (rc != 0)
		return rc;
	h->incarnation = get_le64(p + 16);
	h->seq = get_le64(p + 24);
	h->term = get_le64(p + 32);
	h->vote = get_le64(p + 40);
	h->segment = get_le64(p + 48);
	h->first = get_le64(p + 56);
	h->end_segment = get_le64(p + 64);
	h->end_offset = get_le64(p + 72);
	h->commit = get_le64(p + 80);
	return 0;
}

void wal_segment_put(uint8_t *p, const struct wal_segment_head *h)
{
	head_begin(p, segment_magic, h->incarnation);
	put_le64(p + 24, h->seq);
	put_le64(p + 32, h->size);
	put_le64(p + 40, h->base.index);
	put_le64(p + 48, h->base.term);
	put_le32(p + 56, h->link);
	head_end(p);
}

int wal_segment_get(const uint8_t *p, struct wal_segment_head *h)
{
	int rc = head_check(p, segment_magic);

	if (rc != 0)
		return rc;
	h->incarnation = get_le64(p + 16);
	h->seq = get_le64(p + 24);
	h->size = get_le64(p + 32);
	h->base.index = get_le64(p + 40);
	h->base.term = get_le64(p + 48);
	h->link = get_le32(p + 56);
	return 0;
}

/* ---- records ---- */

uint64_t wal_record_bytes(uint32_t len)
{
	return ((uint64_t)WAL_RECORD_HEAD_BYTES + len + 8) & ~UINT64_C(7);
}

void wal_record_put(uint8_t *p, const struct raft_entry *e)
{
	uint64_t end = wal_record_bytes(e->len);

	memset(p, 0, WAL_RECORD_HEAD_BYTES);
	memcpy(p, record_magic, sizeof(record_magic));
	put_le32(p + 4, e->len);
	put_le64(p + 8, e->pos.index);
	put_le64(p + 16, e->pos.term);
	put_le32(p + 32, (uint32_t)e->kind);
	if (e->len > 0)
		memcpy(p + WAL_RECORD_HEAD_BYTES, e->data, e->len);
	memset(p + WAL_RECORD_HEAD_BYTES + e->len, 0, end - WAL_RECORD_HEAD_BYTES - e->len);
}

/* The three bytes after the kind hold 1 + the distance from the commit index to the record's index. */
void wal_record_put_commit(uint8_t *p, raft_index commit)
{
	const raft_index index = get_le64(p + 8);
	const uint64_t lag = commit < index ? index - commit + 1 : 1;

	if (commit != 0 && lag < 1u << 24)
		put_le32(p + 32, p[32] | (uint32_t)lag << 8);
}

static raft_index get_record_commit(const uint8_t *p)
{
	const raft_index index = get_le64(p + 8);
	const uint32_t lag = get_le32(p + 32) >> 8;

	return lag != 0 && lag <= index ? index - lag + 1 : 0;
}

bool wal_is_all_zero(const uint8_t *p, size_t n)
{
	return n == 0 || (p[0] == 0 && memcmp(p, p + 1, n - 1) == 0);
}

/* Count the sectors of zeros between the header and the end mark of a record with `bytes` bytes. */
static uint32_t count_zero_sectors(const uint8_t *p, uint64_t offset, uint64_t bytes)
{
	uint64_t at = WAL_RECORD_HEAD_BYTES + -(offset + WAL_RECORD_HEAD_BYTES) % WAL_SECTOR_BYTES;
	uint32_t n = 0;

	for (; at + WAL_SECTOR_BYTES < bytes; at += WAL_SECTOR_BYTES)
		n += wal_is_all_zero(p + at, WAL_SECTOR_BYTES);
	return n;
}

static uint8_t make_end_mark(uint32_t n_zero_sectors)
{
	return (uint8_t)(END_MARK_MIN + n_zero_sectors % END_MARKS);
}

static uint32_t header_crc(const uint8_t *p, const struct wal_place *at)
{
	uint8_t place[24];

	put_le64(place, at->incarnation);
	put_le64(place + 8, at->segment);
	put_le64(place + 16, at->offset);
	return crc32c(crc32c(0, place, sizeof(place)), p, RECORD_CRC_AT);
}

static uint32_t payload_crc(const uint8_t *p, uint32_t len)
{
	return crc32c(0, p + WAL_RECORD_HEAD_BYTES, wal_record_bytes(len) - WAL_RECORD_HEAD_BYTES);
}

uint32_t wal_record_seal(uint8_t *p, const struct wal_place *at, uint64_t batch, uint32_t link)
{
	const uint64_t bytes = wal_record_bytes(get_le32(p + 4));
	uint32_t crc;

	p[bytes - 1] = make_end_mark(count_zero_sectors(p, at->offset, bytes));
	put_le64(p + 24, batch);
	put_le32(p + 36, payload_crc(p, get_le32(p + 4)));
	put_le32(p + 40, link);
	crc = header_crc(p, at);
	put_le32(p + RECORD_CRC_AT, crc);
	return crc;
}

bool wal_record_head_get(const uint8_t *p, uint64_t n, const struct wal_place *at,
                         struct wal_record *r)
{
	if (n < WAL_RECORD_HEAD_BYTES || memcmp(p, record_magic, sizeof(record_magic)) != 0)
		return false;
	r->len = get_le32(p + 4);
	r->pos.index = get_le64(p + 8);
	r->pos.term = get_le64(p + 16);
	r->batch = get_le64(p + 24);
	r->kind = p[32];
	r->commit = get_record_commit(p);
	r->payload_crc = get_le32(p + 36);
	r->link = get_le32(p + 40);
	r->header_crc = get_le32(p + RECORD_CRC_AT);
	return r->header_crc == header_crc(p, at);
}

bool wal_record_payload_ok(const uint8_t *p, const struct wal_record *r)
{
	return r->payload_crc == payload_crc(p, r->len);
}

/* Returns the number of the one bit of the record whose flip explains its payload checksum, or 0. A CRC is linear, so
 * the difference between the checksums depends only on the distance of that bit from the end. */
static uint64_t find_flipped_bit(const uint8_t *p, const struct wal_record *r)
{
	const uint32_t difference = r->payload_crc ^ payload_crc(p, r->len);
	uint32_t effect = CRC32C_POLYNOMIAL;

	for (uint64_t bit = 8 * wal_record_bytes(r->len) - 1; bit / 8 >= WAL_RECORD_HEAD_BYTES; bit--) {
		if (effect == difference)
			return bit;
		effect = effect >> 1 ^ (effect & 1) * CRC32C_POLYNOMIAL;
	}
	return 0;
}

/* Whether the record, which has `n_zero` sectors of zeros, is complete except for one bit outside these sectors. */
static bool has_flipped_bit(uint8_t *p, uint64_t offset, const struct wal_record *r, uint32_t n_zero)
{
	const uint64_t bytes = wal_record_bytes(r->len), bit = find_flipped_bit(p, r);
	const uint8_t mask = (uint8_t)(1u << bit % 8);
	uint32_t n_written;
	uint8_t mark;

	if (bit == 0)
		return false;
	p[bit / 8] ^= mask;
	n_written = count_zero_sectors(p, offset, bytes);
	mark = p[bytes - 1];
	p[bit / 8] ^= mask;
	return n_written >= n_zero && (mark == make_end_mark(n_written) || mark == END_MARK_UNCOUNTED);
}

bool wal_record_lacks_sectors(uint8_t *p, uint64_t offset, const struct wal_record *r)
{
	const uint64_t bytes = wal_record_bytes(r->len);
	const uint32_t n_zero = count_zero_sectors(p, offset, bytes);
	const uint32_t counted = p[bytes - 1] - END_MARK_MIN;

	return n_zero > (counted < END_MARKS ? counted : 0) && !has_flipped_bit(p, offset, r, n_zero);
}
