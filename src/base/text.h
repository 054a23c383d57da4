/* Shows arbitrary bytes as text, for example file names and values, and parses numbers. Thread:
 * any. */
#ifndef RFS_BASE_TEXT_H
#define RFS_BASE_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include "buf.h"

bool text_is_utf8(const void *p, size_t n);
/* Append bytes as one line of text that is safe for a terminal. Printable UTF-8 characters are not
 * changed. Backslashes and all other bytes are written as \\, \n, \t, \r or \xNN. */
void text_put_escaped(struct buf *b, const void *p, size_t n);

/* Parse a decimal number without a sign and with at most 19 digits. */
bool text_to_number(const char *text, uint64_t *n);

/* Parse a number above 0 such as "100", "64K", "10M", "2G" or "1T". */
bool text_to_amount(const char *text, uint64_t *n);

#endif
