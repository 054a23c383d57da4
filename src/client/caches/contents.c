/* Keeps byte ranges of a file in a sorted array. */
#include "contents.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"

#define PIECES_MAX 1024u
/* Bytes that directly follow a piece extend it up to this size. So a stream of small writes needs few pieces. */
#define EXTENDED_BYTES_MAX 65536u
#define OVERHEAD_BYTES     64u /* of a piece: its place in the array, and what malloc adds */

struct piece {
	uint64_t offset;
	uint32_t len;
	char *data;
};

static uint64_t end_of(const struct piece *p)
{
	return p->offset + p->len;
}

/* Returns the index of the first piece that ends after `offset`, or c->n. */
static size_t find_piece(const struct contents *c, uint64_t offset)
{
	size_t low = 0, high = c->n;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (end_of(&c->pieces[middle]) <= offset)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static void remove_piece(struct contents *c, size_t i)
{
	c->bytes -= c->pieces[i].len + OVERHEAD_BYTES;
	free(c->pieces[i].data);
	c->n--;
	memmove(c->pieces + i, c->pieces + i + 1, (c->n - i) * sizeof(*c->pieces));
}

static void resize_piece(struct contents *c, struct piece *p, uint32_t len)
{
	c->bytes = c->bytes - p->len + len;
	p->data = mem_realloc(p->data, len);
	p->len = len;
}

/* Store bytes that lie between the pieces i - 1 and i. */
static void fill_gap(struct contents *c, size_t i, uint64_t offset, struct fs_str data)
{
	struct piece *p = i > 0 ? &c->pieces[i - 1] : NULL;
	const bool extends =
	        p != NULL && end_of(p) == offset && p->len + data.len <= EXTENDED_BYTES_MAX;

	if (!extends && c->n == PIECES_MAX)
		return;
	if (!extends) {
		if (c->n == c->cap) { /* most files have one piece */
			c->cap = 2 * c->cap + 1;
			c->pieces = mem_realloc(c->pieces, c->cap * sizeof(*c->pieces));
		}
		p = &c->pieces[i];
		/* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): c->n < c->cap here */
		memmove(p + 1, p, (c->n++ - i) * sizeof(*p));
		*p = (struct piece){.offset = offset};
		c->bytes += OVERHEAD_BYTES;
	}
	resize_piece(c, p, p->len + data.len);
	memcpy(p->data + (offset - p->offset), data.p, data.len);
}

void contents_clear(struct contents *c)
{
	contents_truncate(c, 0);
	free(c->pieces);
	*c = (struct contents){0};
}

void contents_update(struct contents *c, uint64_t offset, struct fs_str data)
{
	const uint64_t end = offset + data.len;

	for (size_t i = find_piece(c, offset);
	     data.len > 0 && i < c->n && c->pieces[i].offset < end; i++) {
		const struct piece *p = &c->pieces[i];
		const uint64_t from = max_u64(offset, p->offset), to = min_u64(end, end_of(p));

		memcpy(p->data + (from - p->offset), data.p + (from - offset), to - from);
	}
}

void contents_put(struct contents *c, uint64_t offset, struct fs_str data)
{
	uint64_t from = offset, to = offset + data.len;
	size_t i = find_piece(c, offset);

	contents_update(c, offset, data);
	if (i < c->n && c->pieces[i].offset <= from && to <= end_of(&c->pieces[i]))
		return;
	if (i < c->n && c->pieces[i].offset < from)
		from = end_of(&c->pieces[i++]);
	while (i < c->n && end_of(&c->pieces[i]) <= to)
		remove_piece(c, i);
	if (i < c->n)
		to = min_u64(to, c->pieces[i].offset);
	if (from < to)
		fill_gap(c, i, from,
		         (struct fs_str){data.p + (from - offset), (uint32_t)(to - from)});
}

void contents_truncate(struct contents *c, uint64_t size)
{
	struct piece *last;

	while (c->n > 0 && c->pieces[c->n - 1].offset >= size)
		remove_piece(c, c->n - 1);
	last = c->n > 0 ? &c->pieces[c->n - 1] : NULL;
	if (last != NULL && end_of(last) > size)
		resize_piece(c, last, (uint32_t)(size - last->offset));
}

void contents_make_room(struct contents *c, uint64_t offset, uint64_t bytes_max)
{
	const size_t passed = offset > 0 ? find_piece(c, offset - 1) : c->n;

	if (c->bytes > bytes_max && passed < c->n && c->pieces[passed].offset < offset)
		remove_piece(c, passed);
	while (c->n > 0 && (c->bytes > bytes_max || c->n == PIECES_MAX))
		remove_piece(c, c->n - 1);
}

bool contents_have(const struct contents *c, uint64_t offset, uint32_t len)
{
	uint64_t reached = offset;

	for (size_t i = find_piece(c, offset); reached < offset + len; i++) {
		if (i == c->n || c->pieces[i].offset > reached)
			return false;
		reached = end_of(&c->pieces[i]);
	}
	return true;
}

const void *contents_get(const struct contents *c, uint64_t offset, uint32_t len,
                         struct buf *joined)
{
	const struct piece *p;

	if (!contents_have(c, offset, len))
		return NULL;
	p = &c->pieces[find_piece(c, offset)];
	if (offset + len <= end_of(p))
		return p->data + (offset - p->offset);
	for (buf_clear(joined); joined->len < len; p++) {
		const uint64_t skipped = offset + joined->len - p->offset;

		buf_put(joined, p->data + skipped, min_u64(p->len - skipped, len - joined->len));
	}
	return joined->data;
}
