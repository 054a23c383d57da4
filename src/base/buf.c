/* A byte buffer that grows as data is added, and a reader that stops at the end of its data. */
#include "buf.h"

#include <stdarg.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "check.h"
#include "mem.h"
#include "spares.h"

void buf_free(struct buf *b)
{
	spares_free(b->data);
	*b = (struct buf){0};
}

void buf_clear(struct buf *b)
{
	b->len = 0;
}

void buf_grow(struct buf *b, size_t n)
{
	size_t need;

	rfs_check(!ckd_add(&need, b->len, n));
	b->data = mem_grow(b->data, &b->cap, need, 1);
}

void buf_put(struct buf *b, const void *p, size_t n)
{
	if (n == 0)
		return;
	memcpy(buf_reserve(b, n), p, n);
	b->len += n;
}

void buf_printf(struct buf *b, const char *fmt, ...)
{
	size_t room = 128;

	for (;;) {
		char *at = (char *)buf_reserve(b, room);
		va_list ap;
		int n;

		va_start(ap, fmt);
		n = vsnprintf(at, room, fmt, ap);
		va_end(ap);
		rfs_check(n >= 0);
		if ((size_t)n < room) {
			b->len += (size_t)n;
			return;
		}
		room = (size_t)n + 1;
	}
}

void buf_consume(struct buf *b, size_t n)
{
	rfs_check(n <= b->len);
	if (n == 0)
		return;
	memmove(b->data, b->data + n, b->len - n);
	b->len -= n;
}

struct reader reader_of(const void *p, size_t n)
{
	const uint8_t *start = p != NULL ? p : (const uint8_t *)"";

	return (struct reader){start, start + (p != NULL ? n : 0), false};
}

void buf_move(struct buf *b, struct buf *from)
{
	const struct buf old = *b;

	if (old.len == 0) {
		*b = *from;
		*from = old;
	} else {
		buf_put(b, from->data, from->len);
		buf_clear(from);
	}
}
