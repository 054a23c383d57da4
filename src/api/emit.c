/* Writes the JSON of answers. */
#include "emit.h"

#include <inttypes.h>
#include <openssl/evp.h>
#include <string.h>
#include "../base/text.h"

static void put_string(struct buf *b, const char *s)
{
	buf_put(b, s, strlen(s));
}

void emit_raw(struct buf *b, const char *name, const char *json)
{
	if (b->len > 0 && strchr("{[\n", b->data[b->len - 1]) == NULL)
		put_string(b, ",");
	if (name != NULL) {
		put_string(b, "\"");
		put_string(b, name);
		put_string(b, "\":");
	}
	put_string(b, json);
}

void emit_end(struct buf *b, const char *brackets)
{
	put_string(b, brackets);
}

void emit_number(struct buf *b, const char *name, uint64_t v)
{
	if (v == 0)
		return;
	emit_raw(b, name, "\"");
	buf_printf(b, "%" PRId64 "\"", (int64_t)v);
}

void emit_flag(struct buf *b, const char *name, bool v)
{
	if (v)
		emit_raw(b, name, "true");
}

void emit_text(struct buf *b, const char *name, const char *text)
{
	const bool is_utf8 = text_is_utf8(text, strlen(text));

	if (text[0] == '\0')
		return;
	emit_raw(b, name, "\"");
	for (const uint8_t *p = (const uint8_t *)text; *p != '\0'; p++) {
		if (*p == '"' || *p == '\\')
			buf_printf(b, "\\%c", *p);
		else if (*p < ' ' || (*p > '~' && !is_utf8))
			buf_printf(b, "\\u%04x", *p);
		else
			buf_put_u8(b, *p);
	}
	emit_end(b, "\"");
}

void emit_base64(struct buf *b, struct fs_str bytes)
{
	uint8_t *room = buf_reserve(b, ((size_t)bytes.len + 2) / 3 * 4 + 1);

	b->len += (size_t)EVP_EncodeBlock(room, (const uint8_t *)bytes.p, (int)bytes.len);
}

void emit_bytes(struct buf *b, const char *name, struct fs_str bytes)
{
	if (bytes.len == 0)
		return;
	emit_raw(b, name, "\"");
	emit_base64(b, bytes);
	emit_end(b, "\"");
}

void emit_key_fields(struct buf *b, const struct etcd_key *key, bool slash)
{
	struct buf name = {0};

	if (slash)
		put_string(&name, "/");
	buf_put(&name, key->path.p, key->path.len);
	emit_bytes(b, "key", (struct fs_str){(const char *)name.data, (uint32_t)name.len});
	buf_free(&name);
	emit_number(b, "create_revision", key->create_revision);
	emit_number(b, "mod_revision", key->mod_revision);
	emit_number(b, "version", key->version);
	emit_number(b, "lease", key->lease);
}

void emit_key(struct buf *b, const char *name, const struct etcd_key *key, bool slash)
{
	emit_raw(b, name, "{");
	emit_key_fields(b, key, slash);
	emit_bytes(b, "value", key->value);
	emit_end(b, "}");
}
