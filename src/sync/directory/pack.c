#include "pack.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>
#include "../../base/check.h"
#include "../../base/err.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../base/no_room.h"

#define MAGIC        "\0RFSYNC1" /* the last byte is the version of the format */
#define SLOT_BYTES   12288u
#define HEAD_BYTES   28u
#define CHECKED_FROM 16u
#define BLOBS_OFFSET ((uint64_t)2 * SLOT_BYTES)

static_assert(HEAD_BYTES + PACK_ROOT_BYTES_MAX <= SLOT_BYTES,
              "a root record must fit into its slot");

static uint8_t block[DISK_BLOCK_BYTES];

int blob_hash(const void *data, size_t n, void *ctx)
{
	struct blob *b = ctx;

	for (size_t done = 0; done < n; done += DISK_BLOCK_BYTES)
		b->hash = XXH3_64bits_withSeed((const char *)data + done,
		                               min_u64(n - done, DISK_BLOCK_BYTES), b->hash);
	b->size += n;
	return 0;
}

bool blob_is_equal(struct blob a, struct blob b)
{
	return a.size == b.size && a.hash == b.hash;
}

void blob_put(struct buf *out, struct blob b)
{
	buf_put_varint(out, b.offset);
	buf_put_varint(out, b.size);
	buf_put_u64(out, b.hash);
}

struct blob blob_get(struct reader *r)
{
	struct blob b;

	b.offset = reader_varint(r);
	b.size = reader_varint(r);
	b.hash = reader_u64(r);
	r->bad |= b.offset > (uint64_t)1 << 40 || b.size > UINT32_MAX;
	return b;
}

void blobs_add(struct blobs *list, struct blob b)
{
	list->at = mem_grow(list->at, &list->cap, list->n + 1, sizeof(b));
	list->at[list->n++] = b;
}

/* ---- I/O through the static buffer `block` ---- */

static int read_block(const struct pack *p, uint64_t offset, uint64_t n)
{
	disk_tick();
	return disk_result(pread(p->fd, block, min_u64(n, sizeof(block)), (off_t)offset));
}

static int write_block(const struct pack *p, uint64_t offset, size_t n)
{
	for (size_t done = 0; done < n;) {
		const ssize_t written =
		        pwrite(p->fd, block + done, n - done, (off_t)(offset + done));

		if (written < 0 && errno != EINTR)
			return file_write_error(-errno);
		done += written > 0 ? (size_t)written : 0;
	}
	return 0;
}

static void invert_into_block(const uint8_t *from, size_t n)
{
	size_t i = 0;

	for (; i + 8 <= n; i += 8)
		put_le64(block + i, ~get_le64(from + i));
	for (; i < n; i++)
		block[i] = (uint8_t)~from[i];
}

static bool is_block_zero(size_t n)
{
	return n == 0 || (block[0] == 0 && memcmp(block, block + 1, n - 1) == 0);
}

/* ---- the root record ---- */

static uint64_t checksum_slot(uint32_t size)
{
	return XXH3_64bits_withSeed(block + CHECKED_FROM, HEAD_BYTES - CHECKED_FROM + size,
	                            get_le64(block));
}

static int read_slot(struct pack *p, uint64_t slot, struct buf *root)
{
	const int n = read_block(p, slot * SLOT_BYTES, SLOT_BYTES);
	const uint32_t size = get_le32(block + 24);

	if (n < 0 || is_block_zero((size_t)n))
		return n < 0 ? n : 0;
	if (size > PACK_ROOT_BYTES_MAX || (uint32_t)n < HEAD_BYTES + size ||
	    get_le64(block + 8) != checksum_slot(size))
		return RFS_ECORRUPT;
	if (get_le64(block) != get_le64(MAGIC))
		return RFS_EVERSION;
	if (get_le64(block + 16) > p->sequence) {
		p->sequence = get_le64(block + 16);
		buf_clear(root);
		buf_put(root, block + HEAD_BYTES, size);
	}
	return 0;
}

int pack_open(struct pack *p, int fd, struct buf *root)
{
	bool has_bad_slot = false;

	*p = (struct pack){.fd = fd, .end = BLOBS_OFFSET};
	for (uint64_t slot = 0; slot < 2; slot++) {
		const int rc = read_slot(p, slot, root);

		if (rc != 0 && rc != RFS_ECORRUPT)
			return rc;
		has_bad_slot |= rc != 0;
	}
	return has_bad_slot && p->sequence == 0 ? RFS_ECORRUPT : 0;
}

void pack_close(struct pack *p)
{
	free(p->gaps.at);
	*p = (struct pack){.fd = -1};
}

int pack_commit(struct pack *p, const struct buf *root)
{
	const uint64_t sequence = p->sequence + 1;
	int rc;

	rfs_check(root->len <= PACK_ROOT_BYTES_MAX);
	memset(block, 0, BLOBS_OFFSET);
	if (p->sequence == 0 && (rc = write_block(p, 0, BLOBS_OFFSET)) != 0)
		return rc;
	if (p->has_new_blobs && fdatasync(p->fd) != 0)
		return -errno;
	p->has_new_blobs = false;
	put_le64(block, get_le64(MAGIC));
	put_le64(block + 16, sequence);
	put_le32(block + 24, (uint32_t)root->len);
	memcpy(block + HEAD_BYTES, root->data, root->len);
	put_le64(block + 8, checksum_slot((uint32_t)root->len));
	rc = write_block(p, sequence % 2 * SLOT_BYTES, SLOT_BYTES);
	if (rc == 0 && (rc = disk_result(fdatasync(p->fd))) == 0)
		p->sequence = sequence;
	return rc;
}

/* ---- blobs ---- */

struct pack_writer pack_begin(struct pack *p, uint64_t size)
{
	struct pack_writer w = {p, .size_max = size};

	if (size == 0)
		return w;
	for (size_t i = 0; i < p->gaps.n; i++) {
		struct blob *gap = &p->gaps.at[i];

		if (gap->size >= size) {
			w.blob.offset = gap->offset;
			gap->offset += size;
			gap->size -= size;
			return w;
		}
	}
	w.blob.offset = p->end;
	p->end += size;
	return w;
}

int pack_write(const void *data, size_t n, void *ctx)
{
	struct pack_writer *w = ctx;
	int rc = n > w->size_max - w->blob.size ? -EAGAIN : 0;

	for (size_t done = 0; rc == 0 && done < n; done += sizeof(block)) {
		const uint64_t offset = w->blob.offset + w->blob.size + done;
		const size_t part = min_u64(n - done, sizeof(block));

		w->pack->has_new_blobs = true;
		invert_into_block((const uint8_t *)data + done, part);
		rc = write_block(w->pack, offset, part);
		if (part ==
		    sizeof(block)) /* start writeback now, so that pack_commit() has less to flush */
			(void)sync_file_range(w->pack->fd, (off_t)offset, (off_t)part,
			                      SYNC_FILE_RANGE_WRITE);
	}
	return rc != 0 ? rc : blob_hash(data, n, &w->blob);
}

int pack_read(const struct pack *p, struct blob b, disk_take_fn *take, void *ctx)
{
	struct blob seen = {0};

	while (seen.size < b.size) {
		const int n = read_block(p, b.offset + seen.size, b.size - seen.size);
		int rc;

		if (n <= 0)
			return n < 0 ? n : RFS_ECORRUPT;
		invert_into_block(block, (size_t)n);
		(void)blob_hash(block, (size_t)n, &seen);
		if (take != NULL && (rc = take(block, (size_t)n, ctx)) != 0)
			return rc;
	}
	return seen.hash == b.hash ? 0 : RFS_ECORRUPT;
}

static int append_to_buf(const void *data, size_t n, void *buf)
{
	buf_put(buf, data, n);
	return 0;
}

int pack_read_whole(const struct pack *p, struct blob b, struct buf *out)
{
	buf_clear(out);
	return pack_read(p, b, append_to_buf, out);
}

/* ---- free space ---- */

/* Erase a range of the file, unless it already contains only zeros. Even a range that is supposed to be free must be
 * read, because a write that was interrupted by a crash may have left data there. */
static int erase_range(const struct pack *p, uint64_t offset, uint64_t end, bool *has_written)
{
	while (offset < end) {
		const off_t data = lseek(p->fd, (off_t)offset, SEEK_DATA);
		int n, rc;

		if (data < 0 ? errno == ENXIO : (offset = (uint64_t)data) >= end)
			return 0;
		if ((n = read_block(p, offset, end - offset)) <= 0)
			return n;
		if (!is_block_zero((size_t)n)) {
			*has_written = true;
			if (fallocate(p->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
			              (off_t)offset, (off_t)(end - offset)) == 0)
				return 0;
			memset(block, 0, (size_t)n);
			if ((rc = write_block(p, offset, (size_t)n)) != 0)
				return rc;
		}
		offset += (uint64_t)n;
	}
	return 0;
}

static int compare_offsets(const void *a, const void *b)
{
	const struct blob *x = a, *y = b;

	return (x->offset > y->offset) - (x->offset < y->offset);
}

void pack_set_used(struct pack *p, struct blobs *used)
{
	if (used->n > 0)
		qsort(used->at, used->n, sizeof(*used->at), compare_offsets);
	p->gaps.n = 0;
	p->end = BLOBS_OFFSET;
	for (size_t i = 0; i < used->n; i++) {
		const struct blob b = used->at[i];

		if (b.offset > p->end)
			blobs_add(&p->gaps,
			          (struct blob){.offset = p->end, .size = b.offset - p->end});
		p->end = max_u64(p->end, b.offset + b.size);
	}
}

int pack_sweep(const struct pack *p)
{
	bool has_written = false;
	struct stat st;
	int rc = disk_result(fstat(p->fd, &st));

	for (size_t i = 0; rc == 0 && i < p->gaps.n; i++)
		rc = erase_range(p, p->gaps.at[i].offset, p->gaps.at[i].offset + p->gaps.at[i].size,
		                 &has_written);
	if (rc == 0)
		rc = erase_range(p, p->end, (uint64_t)st.st_size, &has_written);
	return rc == 0 && has_written ? disk_result(fdatasync(p->fd)) : rc;
}

int pack_set_reserve(struct pack *p, uint64_t bytes)
{
	if (ftruncate(p->fd, (off_t)(p->end + bytes)) != 0)
		return -errno;
	return bytes > 0 ? -posix_fallocate(p->fd, (off_t)p->end, (off_t)bytes) : 0;
}
