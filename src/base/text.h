/* Shows arbitrary bytes as text, for example file names and values, and parses numbers. Thread:
 * any. */
#ifndef RFS_BASE_TEXT_H
#define RFS_BASE_TEXT_H

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include "buf.h"

bool text_is_utf8(const void *p, size_t n);
/* Append bytes as one line of text that is safe for a terminal. Printable UTF-8 characters are not
 * changed. Backslashes and all other bytes are written as \\, \n, \t, \r or \xNN.
 * As after buf_printf(), a NUL follows, which b->len does not count. */
void text_put_escaped(struct buf *b, const void *p, size_t n);
/* The same for messages: backslashes stay, so that text that is escaped already does not change. */
void text_put_printable(struct buf *b, const void *p, size_t n);
bool text_is_printable(const char *text); /* whether text_put_printable() would not change it */
void text_put_base64(struct buf *b, const void *p, size_t n); /* with padding (RFC 4648, 4) */
bool text_has_prefix(const char *text, const char *prefix);

/* Like fprintf(3), but everything except the newlines of `fmt` itself is written as by
 * text_put_printable(). Use this for every message that contains a name. */
void text_print(FILE *f, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void text_vprint(FILE *f, const char *fmt, va_list ap) __attribute__((format(printf, 2, 0)));
/* Append what text_vprint() would write. `ap` is not consumed. */
void text_put_vformat(struct buf *shown, const char *fmt, va_list ap) __attribute__((format(printf, 2, 0)));

struct text_count {
	char text[80];
};

/* Returns a number with the right form of its noun, such as "1 file" or "3 files". */
struct text_count text_count(uint64_t n, const char *singular, const char *plural);

/* Parse a decimal number without a sign and with at most 19 digits. */
bool text_to_number(const char *text, uint64_t *n);

/* Parse a size or count above 0, such as "100", "64K", "1.5g", "10 GB" or "1TiB". All units are powers of 1024. */
bool text_to_amount(const char *text, uint64_t *n);

#endif
