/* The format is that of pax(1p), "Extended Header". */
#include "pax_header.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../base/text.h"

#define BLOCK_BYTES 512u
#define SIZE_AT     124u
#define CHECKSUM_AT 148u
#define TYPE_AT     156u
#define GNU_XATTR   "SCHILY.xattr."

/* `text` is "KEYWORD=VALUE\n", and has `len` bytes. A record begins with its own length. */
static void put_record(struct buf *out, const char *text, size_t len)
{
	SCOPED(buf_free) struct buf body = {0};
	const char *end = text + len;
	size_t total;

	for (const bool decodes = text_has_prefix(text, GNU_XATTR); decodes && *text != '=';
	     text++) {
		const bool is_encoded = *text == '%' && !text_has_prefix(text, "%25") &&
		                        !text_has_prefix(text, "%3D");

		buf_put_u8(&body,
		           is_encoded ? (uint8_t)strtoul((char[]){text[1], text[2], '\0'}, NULL, 16)
		                      : (uint8_t)*text);
		text += is_encoded ? 2 : 0;
	}
	buf_put(&body, text, (size_t)(end - text));
	for (total = body.len; total != body.len + (size_t)snprintf(NULL, 0, "%zu ", total);)
		total++;
	buf_printf(out, "%zu ", total);
	buf_put(out, body.data, body.len);
}

static void set_size(uint8_t block[BLOCK_BYTES], size_t size)
{
	unsigned sum = 0;

	(void)snprintf((char *)block + SIZE_AT, 12, "%011o", (unsigned)size);
	memset(block + CHECKSUM_AT, ' ', 8);
	for (size_t i = 0; i < BLOCK_BYTES; i++)
		sum += block[i];
	(void)snprintf((char *)block + CHECKSUM_AT, 7, "%06o", sum & 0777777);
}

void pax_header_decode_xattr_names(struct buf *header)
{
	const char *in = (const char *)header->data;
	struct buf out = {0};
	size_t at = BLOCK_BYTES, end;

	if (header->len < BLOCK_BYTES || in[TYPE_AT] != 'x')
		return;
	end = at + strtoul(in + SIZE_AT, NULL, 8);
	buf_put(&out, in, BLOCK_BYTES);
	for (size_t len; at < end; at += len) {
		char *space;

		len = strtoul(in + at, &space, 10);
		put_record(&out, space + 1, (size_t)(in + at + len - (space + 1)));
	}
	set_size(out.data, out.len - BLOCK_BYTES);
	while (out.len % BLOCK_BYTES != 0)
		buf_put_u8(&out, 0);
	end += -end % BLOCK_BYTES;
	buf_put(&out, in + end, header->len - end);
	buf_free(header);
	*header = out;
}
