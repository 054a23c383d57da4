/* Shows arbitrary bytes as text that is safe for a terminal, and parses numbers. */
#include "text.h"

#include <ctype.h>
#include <errno.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include "mem.h"

#define DIGITS "0123456789"

/* Get the length and the code point of the UTF-8 sequence at `p`. Returns 0 if it is not valid (RFC
 * 3629: no overlong forms, no surrogates, nothing above U+10FFFF). */
static size_t utf8_next(const uint8_t *p, size_t n, uint32_t *code)
{
	static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
	size_t len = p[0] < 0x80   ? 1
	             : p[0] < 0xc0 ? 0
	             : p[0] < 0xe0 ? 2
	             : p[0] < 0xf0 ? 3
	             : p[0] < 0xf8 ? 4
	                           : 0;

	if (len == 0 || len > n)
		return 0;
	*code = len == 1 ? p[0] : p[0] & (0x7fu >> len);
	for (size_t i = 1; i < len; i++) {
		if ((p[i] & 0xc0) != 0x80)
			return 0;
		*code = *code << 6 | (p[i] & 0x3fu);
	}
	if (*code < least[len] || *code > 0x10ffff || (*code >= 0xd800 && *code <= 0xdfff))
		return 0;
	return len;
}

bool text_is_utf8(const void *p, size_t n)
{
	const uint8_t *at = p;
	uint32_t code;

	while (n > 0) {
		size_t len = utf8_next(at, n, &code);

		if (len == 0)
			return false;
		at += len;
		n -= len;
	}
	return true;
}

/* Whether a character can be written to a terminal unchanged. Control characters cannot, nor can
 * direction marks, which could make a value look like another one. */
static bool is_plain(uint32_t code)
{
	return code >= 0x20 && !(code >= 0x7f && code < 0xa0) && code != 0x2028 && code != 0x2029 &&
	       !(code >= 0x202a && code <= 0x202e) && !(code >= 0x2066 && code <= 0x2069);
}

static void put_escaped(struct buf *b, const void *p, size_t n, bool keeps_backslashes)
{
	const uint8_t *at = p, *end = n > 0 ? at + n : at;

	while (at < end) {
		uint32_t code = 0;
		size_t len = utf8_next(at, (size_t)(end - at), &code);

		if (len > 0 && is_plain(code) && (code != '\\' || keeps_backslashes)) {
			buf_put(b, at, len);
			at += len;
			continue;
		}
		switch (*at) {
		case '\n': buf_put(b, "\\n", 2); break;
		case '\t': buf_put(b, "\\t", 2); break;
		case '\r': buf_put(b, "\\r", 2); break;
		case '\\': buf_put(b, "\\\\", 2); break;
		default: buf_printf(b, "\\x%02x", *at); break;
		}
		at++;
	}
	*buf_reserve(b, 1) = '\0';
}

void text_put_escaped(struct buf *b, const void *p, size_t n)
{
	put_escaped(b, p, n, false);
}

void text_put_printable(struct buf *b, const void *p, size_t n)
{
	put_escaped(b, p, n, true);
}

bool text_is_printable(const char *text)
{
	SCOPED(buf_free) struct buf shown = {0};
	bool is_same;

	text_put_printable(&shown, text, strlen(text));
	is_same = shown.len == strlen(text); /* every escape is longer than its byte */
	return is_same;
}

/* To tell the newlines of the format from those of the arguments, this function formats ever longer
 * beginnings of `fmt`, each up to the next newline, and prints what each one adds. */
void text_put_vformat(struct buf *shown, const char *fmt, va_list ap)
{
	size_t fmt_done = 0, raw_done = 0;

	while (fmt[fmt_done] != '\0') {
		size_t end = fmt_done + strcspn(fmt + fmt_done, "\n");
		char *beginning = mem_strndup(fmt, end), *raw;
		va_list copy;
		int n;

		va_copy(copy, ap);
		n = vasprintf(&raw, beginning, copy);
		va_end(copy);
		free(beginning);
		if (n < 0)
			break;
		if ((size_t)n > raw_done)
			text_put_printable(shown, raw + raw_done, (size_t)n - raw_done);
		free(raw);
		if (fmt[end] == '\0')
			break;
		buf_put_u8(shown, '\n');
		fmt_done = end + 1;
		raw_done = (size_t)n + 1;
	}
}

void text_vprint(FILE *f, const char *fmt, va_list ap)
{
	SCOPED(buf_free) struct buf shown = {0};

	text_put_vformat(&shown, fmt, ap);
	if (shown.len > 0)
		(void)fwrite(shown.data, 1, shown.len, f);
}

void text_print(FILE *f, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	text_vprint(f, fmt, ap);
	va_end(ap);
}

bool text_to_number(const char *text, uint64_t *n)
{
	size_t digits = strspn(text, DIGITS);

	if (digits == 0 || digits > 19 || text[digits] != '\0')
		return false;
	*n = strtoull(text, NULL, 10);
	return true;
}

/* Parse the unit of an amount, such as "", "B", "k", "Mi" or "GiB", into the exponent of 2 that it stands for. */
static bool parse_amount_unit(const char *unit, unsigned *shift)
{
	static const char prefixes[] = "KMGT";
	const char *prefix = *unit != '\0' ? strchr(prefixes, toupper((unsigned char)*unit)) : NULL;

	*shift = 0;
	if (prefix != NULL) {
		*shift = 10 * (unsigned)(prefix - prefixes + 1);
		unit += unit[1] == 'i' || unit[1] == 'I' ? 2 : 1;
	}
	return *unit == '\0' || strcasecmp(unit, "B") == 0;
}

bool text_to_amount(const char *text, uint64_t *n)
{
	const char *point = text + strspn(text, DIGITS);
	const size_t decimals = *point == '.' ? strspn(point + 1, DIGITS) : 0;
	const char *end = decimals > 0 ? point + 1 + decimals : point;
	uint64_t whole, fraction = 0;
	unsigned shift;

	if (point == text || !parse_amount_unit(end + (end[0] == ' ' && end[1] != '\0'), &shift))
		return false;
	if (decimals > 0 && shift == 0) /* 1.000 is a thousand in many countries */
		return false;
	errno = 0;
	whole = strtoull(text, NULL, 10);
	if (errno != 0 || whole > UINT64_MAX >> shift)
		return false;
	for (size_t i = decimals; i > 0; i--)
		fraction = (fraction + ((uint64_t)(point[i] - '0') << shift)) / 10;
	*n = (whole << shift) + fraction;
	return *n > 0;
}

struct text_count text_count(uint64_t n, const char *singular, const char *plural)
{
	struct text_count count;

	(void)snprintf(count.text, sizeof(count.text), "%llu %s", (unsigned long long)n,
	               n == 1 ? singular : plural);
	return count;
}

bool text_has_prefix(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

void text_put_base64(struct buf *b, const void *p, size_t n)
{
	const size_t most = 3u << 20; /* EVP_EncodeBlock() needs a length that fits into an int */

	for (const uint8_t *at = p, *end = at + n; at < end; at += most) {
		size_t left = (size_t)(end - at), take = left < most ? left : most;

		b->len += (size_t)EVP_EncodeBlock(buf_reserve(b, take * 4 / 3 + 5), at, (int)take);
	}
}
