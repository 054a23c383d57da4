/* ADOPT. With FS_F_TRUNC, or if the target is empty, the files exchange their contents. Otherwise
 * bytes are copied: with FS_F_APPEND all of them to the end, or else the ranges that `data` lists. */
#include "adopt.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "../base/minmax.h"
#include "../store/inodes/content.h"
#include "../store/inodes/file.h"
#include "../store/inodes/quota.h"
#include "../store/keys/revisions.h"
#include "../store/lifetime/free.h"
#include "../store/lifetime/load.h"
#include "../store/lifetime/orphan.h"
#include "../store/ops/writing.h"

#define RANGES_MAX       4096u
#define RANGE_BYTES      16u /* offset and length */
#define COPIED_BYTES_MAX (16u << 20)

struct adoption {
	struct store_inode from, to;
	bool swaps, appends;
	uint64_t size; /* of the target afterwards */
};

/* Whether the ranges are ascending, apart, and within the source. *end: where the last one ends. */
static bool measure_ranges(const struct old_op *old, uint64_t size, uint64_t *end, uint64_t *sum)
{
	struct reader r = reader_of(old->data.p, old->data.len);

	*end = *sum = 0;
	if (old->data.len > RANGES_MAX * RANGE_BYTES || old->data.len % RANGE_BYTES != 0)
		return false;
	while (reader_left(&r) > 0) {
		uint64_t offset = reader_u64(&r), len = reader_u64(&r);

		if (len == 0 || offset < *end || offset > size || len > size - offset)
			return false;
		*end = offset + len;
		*sum += len;
	}
	return true;
}

/* The bytes of the source are freed in the same step, so they count only once. */
static bool quotas_allow(const struct store *s, const struct adoption *a)
{
	const struct record_quota *q = &s->quotas->at[a->to.quota];
	uint64_t growth = max_u64(a->size, a->to.attr.size) - a->to.attr.size;
	uint64_t net = max_u64(growth, a->from.attr.size) - a->from.attr.size;

	if (store_quota_check(s, a->to.quota, 0, net) != 0)
		return false;
	return a->to.quota == a->from.quota || a->to.quota == 0 || growth == 0 ||
	       q->bytes_max == 0 || q->bytes + growth <= q->bytes_max;
}

static bool plan_adoption(struct store *s, const struct old_op *old, struct adoption *a)
{
	uint64_t end, copied;

	if (old->ino == old->ino2 || store_orphan_is_ours(s, old->ino2) != 1 ||
	    store_inode_load(s, old->ino2, -ESTALE, &a->from) != 0 ||
	    store_inode_load(s, old->ino, -ESTALE, &a->to) != 0 || !S_ISREG(a->from.attr.mode) ||
	    !S_ISREG(a->to.attr.mode) || !measure_ranges(old, a->from.attr.size, &end, &copied))
		return false;
	a->swaps = (old->flags & FS_F_TRUNC) != 0 || a->to.attr.size == 0;
	a->appends = (old->flags & FS_F_APPEND) != 0;
	if (a->appends) {
		copied = a->from.attr.size;
		end = a->to.attr.size + copied;
	}
	a->size = a->swaps ? a->from.attr.size : max_u64(end, a->to.attr.size);
	return (a->swaps || (copied <= COPIED_BYTES_MAX && end <= FS_FILE_BYTES_MAX)) &&
	       quotas_allow(s, a);
}

static void take_content(struct store *s, struct store_inode *n, const struct store_inode *from)
{
	bool is_small = from->attr.size <= STORE_INLINE_BYTES;
	uint64_t tail = is_small ? UINT64_MAX : store_content_tail(s, from->content);

	store_quota_count(s, n->quota, 0, (int64_t)(from->attr.size - n->attr.size));
	n->attr.size = from->attr.size;
	n->attr.blocks = from->attr.blocks;
	n->content = from->content;
	if (is_small)
		memcpy(n->data, from->data, n->attr.size);
	if (tail != UINT64_MAX) /* chunks beyond the end wait to be deleted */
		store_content_cut(s, store_content_of(n), n->attr.ino, tail);
}

static void copy_range(struct store *s, struct adoption *a, uint64_t from, uint64_t to,
                       uint64_t len)
{
	while (len > 0 && s->fail.code == 0) {
		uint64_t part = min_u64(FS_COPY_BYTES_MAX - to % FS_COPY_BYTES_MAX, len);

		buf_clear(&s->out);
		store_file_read(s, &a->from, from, part, &s->out);
		store_file_write(s, &a->to, to, s->out.data, s->out.len);
		from += part;
		to += part;
		len -= part;
	}
}

static void move_bytes(struct store *s, const struct old_op *old, struct adoption *a)
{
	struct reader r = reader_of(old->data.p, old->data.len);

	if (a->swaps) {
		const struct store_inode target = a->to;

		take_content(s, &a->to, &a->from);
		take_content(s, &a->from, &target);
	} else if (a->appends) {
		copy_range(s, a, 0, a->to.attr.size, a->from.attr.size);
	} else {
		while (reader_left(&r) > 0) {
			uint64_t offset = reader_u64(&r), len = reader_u64(&r);

			copy_range(s, a, offset, offset, len);
		}
	}
}

void adopt_file(struct store *s, const struct old_op *old)
{
	const struct fs_op op = old_op_translate(old);
	struct adoption a;

	if (!plan_adoption(s, old, &a))
		return;
	store_value_begin(s, &a.to);
	move_bytes(s, old, &a);
	store_orphan_forget(s, old->ino2);
	store_inode_free(s, &a.from);
	store_end_write(s, &op, &a.to, true);
}
