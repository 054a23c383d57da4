/* The content of regular files. A small file (up to STORE_INLINE_BYTES) has its content in the
 * inode's record, a large file in chunks. When the size of a file crosses this limit, the same
 * operation moves the content. */
#include "file.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "../../base/check.h"
#include "../../base/minmax.h"
#include "content.h"
#include "inode.h"
#include "quota.h"

static bool is_small(uint64_t size)
{
	return size <= STORE_INLINE_BYTES;
}

static void mark_rewritten(const struct store *s, struct store_inode *n)
{
	if (store_has(s, FEATURE_REWRITTEN_AT))
		n->rewritten_at = s->pos.index;
}

/* ---- chunks ---- */

static int chunk_get(struct store *s, uint64_t content, uint64_t chunk, struct engine_bytes *v)
{
	struct record_key k = record_key(RECORD_CHUNK, content, chunk);
	int rc = store_state_get(s, &k, v);
	const char *bad = rc > 0 ? record_check_chunk(*v) : NULL;

	return bad != NULL ? store_fail_record(s, record_key_bytes(&k), bad) : rc;
}

/* Read a file chunk into s->contents->chunk. If it does not exist, s->contents->chunk is empty. */
static void chunk_load(struct store *s, uint64_t content, uint64_t chunk)
{
	struct engine_bytes v;
	int rc = chunk_get(s, content, chunk, &v);

	buf_clear(&s->contents->chunk);
	if (rc > 0)
		buf_put(&s->contents->chunk, v.p, v.len);
}

/* Store `len` bytes as a file chunk, without the zeros at their end, and update the number of
 * blocks in the inode. `fresh`: the chunk does not exist yet. */
static void chunk_store(struct store *s, struct store_inode *n, uint64_t chunk, const uint8_t *p,
                        size_t len, bool fresh)
{
	rfs_check(len <= STORE_CHUNK_BYTES && chunk < FS_FILE_BYTES_MAX / STORE_CHUNK_BYTES);
	while (len > 0 && p[len - 1] == 0)
		len--;
	if (!fresh)
		n->attr.blocks -= store_content_delete_chunk(s, store_content_of(n), chunk);
	if (len > 0)
		n->attr.blocks += store_content_add_chunk(s, store_content_of(n), chunk,
		                                          (struct engine_bytes){p, len});
}

static void drop_chunks(struct store *s, struct store_inode *n, uint64_t from, uint64_t end)
{
	struct store_dropped gone;

	store_content_drop(s, store_content_of(n), from, end, UINT64_MAX, &gone);
	n->attr.blocks -= gone.blocks;
}

static uint64_t chunks_of(uint64_t size)
{
	return size / STORE_CHUNK_BYTES + (size % STORE_CHUNK_BYTES != 0 ? 1 : 0);
}

/* The largest possible number of chunks of the file `n`, without those before number `from`. Each
 * existing chunk has at least one block, so a file with holes has no more chunks than blocks. */
static uint64_t chunks_at_most(const struct store_inode *n, uint64_t from)
{
	uint64_t chunks = chunks_of(n->attr.size) - from;

	return chunks < n->attr.blocks ? chunks : n->attr.blocks;
}

void store_file_clear(struct store *s, struct store_inode *n)
{
	if (!is_small(n->attr.size))
		store_content_free(s, store_content_of(n), chunks_at_most(n, 0));
}

/* ---- size ---- */

/* A small file becomes large: move its content from the inode to chunk 0. */
static void move_to_chunk(struct store *s, struct store_inode *n)
{
	n->attr.blocks = 0;
	n->content = store_content_number(s, n->attr.ino);
	chunk_store(s, n, 0, n->data, (size_t)n->attr.size, true);
}

/* A large file becomes small: move the first `size` bytes of chunk 0 to the inode. */
static void move_to_inode(struct store *s, struct store_inode *n, size_t size)
{
	buf_clear(&s->contents->chunk);
	store_file_read(s, n, 0, size, &s->contents->chunk);
	if (s->contents->chunk.len > 0)
		memcpy(n->data, s->contents->chunk.data, s->contents->chunk.len);
	store_file_clear(s, n);
}

/* Shorten a file: copy its first `keep` chunks, and free all old chunks. Then no old chunks are
 * beyond the end of the file, and it can grow again at once. */
static void cut_by_copying(struct store *s, struct store_inode *n, uint64_t keep)
{
	const uint64_t old = n->content, old_chunks = chunks_at_most(n, 0);

	n->content = s->m.next_ino++;
	n->attr.blocks = 0;
	for (uint64_t i = 0; i < keep; i++) {
		chunk_load(s, old, i);
		chunk_store(s, n, i, s->contents->chunk.data, s->contents->chunk.len, true);
	}
	store_content_free(s, (struct store_content){old, .zone = n->zone}, old_chunks);
}

/* Shorten a large file that is still large afterwards, so its content stays in chunks. */
static void shorten_large(struct store *s, struct store_inode *n, uint64_t size)
{
	uint64_t chunk = size / STORE_CHUNK_BYTES, keep = chunks_of(size);
	size_t rest = size % STORE_CHUNK_BYTES;

	if (store_content_goes_at_once(s, chunks_at_most(n, keep)))
		drop_chunks(s, n, keep, chunks_of(n->attr.size));
	else if (keep <= s->limits.freed_max)
		cut_by_copying(s, n, keep);
	else
		store_content_cut(s, store_content_of(n), n->attr.ino, keep);
	if (rest == 0)
		return;
	chunk_load(s, n->content, chunk);
	if (s->contents->chunk.len > rest)
		chunk_store(s, n, chunk, s->contents->chunk.data, rest, false);
}

int store_file_make_way(struct store *s, struct store_inode *n, uint64_t size)
{
	struct store_dropped gone;
	uint64_t from, upto = chunks_of(size), most;

	if (is_small(n->attr.size))
		return 0;
	from = store_content_tail(s, n->content);
	if (from >= upto || upto > chunks_of(FS_FILE_BYTES_MAX))
		return 0;
	most = store_content_allowance(s);
	store_content_drop(s, store_content_of(n), from, upto, most, &gone);
	n->attr.blocks -= gone.blocks;
	store_inode_save_quietly(s, n);
	store_content_cut(s, store_content_of(n), n->attr.ino,
	                  gone.chunks < most ? upto : gone.next);
	return gone.chunks < most ? 0 : RFS_EBUSYLIMIT;
}

/* Make a large file longer. First delete chunks in the new range that remain from before the file
 * was truncated. */
static void lengthen_large(struct store *s, struct store_inode *n, uint64_t size)
{
	uint64_t from = store_content_tail(s, n->content), upto = chunks_of(size);

	if (from < upto) {
		drop_chunks(s, n, from, upto);
		store_content_cut(s, store_content_of(n), n->attr.ino, upto);
	}
}

void store_file_resize(struct store *s, struct store_inode *n, uint64_t size)
{
	uint64_t old = n->attr.size;

	rfs_check(size <= FS_FILE_BYTES_MAX);
	mark_rewritten(s, n);
	if (is_small(size) && is_small(old)) {
		if (size > old)
			memset(n->data + old, 0, (size_t)(size - old));
	} else if (is_small(size)) {
		move_to_inode(s, n, (size_t)size);
	} else if (is_small(old)) {
		move_to_chunk(s, n);
	} else if (size < old) {
		shorten_large(s, n, size);
	} else {
		lengthen_large(s, n, size);
	}
	store_quota_count(s, n->quota, 0, (int64_t)(size - old));
	n->attr.size = size;
}

void store_file_take_content(struct store *s, struct store_inode *n, struct store_inode *from)
{
	rfs_check(!is_small(from->attr.size));
	store_file_resize(s, n, 0);
	n->content = from->content;
	n->attr.size = from->attr.size;
	n->attr.blocks = from->attr.blocks;
	store_quota_count(s, from->quota, 0, -(int64_t)n->attr.size);
	store_quota_count(s, n->quota, 0, (int64_t)n->attr.size);
	from->attr.size = 0;
}

/* ---- write and read ---- */

static void put_zeros(struct buf *b, size_t n)
{
	memset(buf_reserve(b, n), 0, n);
	b->len += n;
}

/* Write `len` bytes at offset `at` of a file chunk. `fresh`: the chunk does not exist yet. */
static void write_chunk(struct store *s, struct store_inode *n, uint64_t chunk, size_t at,
                        const uint8_t *p, size_t len, bool fresh)
{
	if (len < STORE_CHUNK_BYTES) {
		buf_clear(&s->contents->chunk);
		if (!fresh)
			chunk_load(s, n->content, chunk);
		if (at + len > s->contents->chunk.len)
			put_zeros(&s->contents->chunk, at + len - s->contents->chunk.len);
		memcpy(s->contents->chunk.data + at, p, len);
		p = s->contents->chunk.data;
		len = s->contents->chunk.len;
	}
	chunk_store(s, n, chunk, p, len, fresh);
}

/* How many bytes of a range of a file are in the file chunk where the range begins. */
static size_t part_of(uint64_t offset, uint64_t len)
{
	size_t left = STORE_CHUNK_BYTES - offset % STORE_CHUNK_BYTES;

	return left < len ? left : (size_t)len;
}

static void write_large(struct store *s, struct store_inode *n, uint64_t offset, const uint8_t *p,
                        size_t len)
{
	uint64_t old_size = n->attr.size;

	if (offset + len > old_size)
		store_file_resize(s, n, offset + len);
	for (size_t part; len > 0; offset += part, p += part, len -= part) {
		size_t at = offset % STORE_CHUNK_BYTES;

		part = part_of(offset, len);
		write_chunk(s, n, offset / STORE_CHUNK_BYTES, at, p, part, offset - at >= old_size);
	}
}

void store_file_write(struct store *s, struct store_inode *n, uint64_t offset, const void *data,
                      size_t len)
{
	uint64_t end = offset + len;

	rfs_check(end <= FS_FILE_BYTES_MAX);
	if (len == 0)
		return;
	mark_rewritten(s, n);
	if (!is_small(end) || !is_small(n->attr.size)) {
		write_large(s, n, offset, data, len);
		return;
	}
	if (end > n->attr.size)
		store_file_resize(s, n, end);
	memcpy(n->data + offset, data, len);
}

void store_chunk_read(struct engine_bytes chunk, size_t at, size_t len, struct buf *out)
{
	const size_t have = chunk.len > at ? min_u64(chunk.len - at, len) : 0;

	if (have > 0)
		buf_put(out, chunk.p + at, have);
	put_zeros(out, len - have);
}

void store_file_read(struct store *s, const struct store_inode *n, uint64_t offset, uint64_t len,
                     struct buf *out)
{
	uint64_t left = offset < n->attr.size ? n->attr.size - offset : 0;

	if (len < left)
		left = len;
	if (left == 0)
		return;
	if (is_small(n->attr.size)) {
		buf_put(out, n->data + offset, (size_t)left);
		return;
	}
	for (size_t part; left > 0; offset += part, left -= part) {
		struct engine_bytes v = {0};

		part = part_of(offset, left);
		if (chunk_get(s, n->content, offset / STORE_CHUNK_BYTES, &v) < 0)
			return;
		store_chunk_read(v, offset % STORE_CHUNK_BYTES, part, out);
	}
}

/* ---- ranges ---- */

/* Fill a file chunk with zeros from offset `at` to `end`. */
static void zero_chunk(struct store *s, struct store_inode *n, uint64_t chunk, size_t at,
                       size_t end)
{
	chunk_load(s, n->content, chunk);
	if (s->contents->chunk.len <= at)
		return;
	memset(s->contents->chunk.data + at, 0,
	       (end < s->contents->chunk.len ? end : s->contents->chunk.len) - at);
	chunk_store(s, n, chunk, s->contents->chunk.data, s->contents->chunk.len, false);
}

uint64_t store_file_zero(struct store *s, struct store_inode *n, uint64_t offset, uint64_t len)
{
	uint64_t end = offset + len, first = offset / STORE_CHUNK_BYTES,
	         last = end / STORE_CHUNK_BYTES,
	         most = store_content_allowance(s) > 0 ? store_content_allowance(s) : 1;
	size_t at = offset % STORE_CHUNK_BYTES, tail = end % STORE_CHUNK_BYTES;
	struct store_dropped gone;

	rfs_check(end >= offset && end <= n->attr.size);
	mark_rewritten(s, n);
	if (is_small(n->attr.size)) {
		memset(n->data + offset, 0, (size_t)len);
		return end;
	}
	if (first == last) {
		zero_chunk(s, n, first, at, tail);
		return end;
	}
	if (at > 0)
		zero_chunk(s, n, first++, at, STORE_CHUNK_BYTES);
	if (tail > 0)
		zero_chunk(s, n, last, 0, tail);
	store_content_drop(s, store_content_of(n), first, last, most, &gone);
	n->attr.blocks -= gone.blocks;
	return gone.chunks == most && gone.next < last ? gone.next * STORE_CHUNK_BYTES : end;
}

/* Find the first file chunk from number `chunk` on that exists, or with `hole` the first one that
 * is missing. After STORE_SEEK_CHUNKS_MAX chunks without a hole, assume that there is none:
 * lseek(2) allows this, and other clients must not wait for a search through a large file. */
static int seek_chunk(struct store *s, uint64_t content, uint64_t chunk, bool hole, uint64_t *found)
{
	uint64_t expected = chunk;
	struct store_walk w;
	int rc;

	store_walk_range(s, &w, RECORD_WEIGHT, content, chunk);
	while ((rc = store_walk_next(s, &w)) > 0 && hole && w.key.second == expected) {
		if (++expected - chunk >= STORE_SEEK_CHUNKS_MAX) {
			expected = UINT64_MAX;
			break;
		}
	}
	*found = hole ? expected : rc > 0 ? w.key.second : UINT64_MAX;
	store_walk_close(&w);
	return rc < 0 ? rc : 0;
}

int store_file_seek(struct store *s, const struct store_inode *n, uint64_t offset, bool hole,
                    uint64_t *found)
{
	uint64_t chunk, start;

	rfs_check(offset < n->attr.size);
	*found = hole ? n->attr.size : offset;
	if (is_small(n->attr.size))
		return 0;
	if (seek_chunk(s, n->content, offset / STORE_CHUNK_BYTES, hole, &chunk) != 0)
		return STORE_FAILED;
	if (chunk >= chunks_of(n->attr.size))
		return hole ? 0 : -ENXIO;
	start = chunk * STORE_CHUNK_BYTES;
	*found = start > offset ? start : offset;
	if (*found > n->attr.size)
		*found = n->attr.size;
	return 0;
}
