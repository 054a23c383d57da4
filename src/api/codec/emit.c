/* Writes the JSON and the protobuf of answers. */
#include "emit.h"

#include <inttypes.h>
#include <string.h>
#include "../../base/text.h"

/* ---- JSON ---- */

static void put_string(struct buf *b, const char *s)
{
	buf_put(b, s, strlen(s));
}

/* Write `json` unchanged as the value of a field, or as its beginning, such as "{". */
static void put_json_field(struct buf *b, const char *name, const char *json)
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

static void put_json_text(struct buf *b, const char *name, const char *text)
{
	const bool is_utf8 = text_is_utf8(text, strlen(text));

	put_json_field(b, name, "\"");
	for (const uint8_t *p = (const uint8_t *)text; *p != '\0'; p++) {
		if (*p == '"' || *p == '\\')
			buf_printf(b, "\\%c", *p);
		else if (*p < ' ' || (*p > '~' && !is_utf8))
			buf_printf(b, "\\u%04x", *p);
		else
			buf_put_u8(b, *p);
	}
	put_string(b, "\"");
}

void emit_json(struct emitter *e, const char *name, const char *json)
{
	if (e->format == API_JSON)
		put_json_field(&e->bytes, name, json);
}

static void close_json(struct emitter *e, const char *brackets)
{
	if (e->format == API_JSON)
		put_string(&e->bytes, brackets);
}

/* ---- protobuf ---- */

static size_t varint_size(uint64_t v)
{
	size_t n = 1;

	for (; v >= 0x80; v >>= 7)
		n++;
	return n;
}

/* Write a tag, and the varint that follows it: a number, or the length of bytes. */
static void put_tagged(struct buf *b, uint32_t number, enum protobuf_type type, uint64_t v)
{
	buf_put_varint(b, (uint64_t)number << PROTOBUF_TYPE_BITS | type);
	buf_put_varint(b, v);
}

/* The sizes of fields whose number is below 16, so that their tag is one byte. */
static size_t number_size(uint64_t v)
{
	return v > 0 ? 1 + varint_size(v) : 0;
}

static size_t bytes_size(size_t len)
{
	return number_size(len) + len;
}

/* ---- messages and lists ---- */

void emit_begin_answer(struct emitter *e)
{
	emit_json(e, NULL, "{");
}

void emit_end_answer(struct emitter *e)
{
	close_json(e, "}");
}

void emit_begin_streamed(struct emitter *e)
{
	emit_json(e, NULL, "{\"result\":{");
}

void emit_end_streamed(struct emitter *e)
{
	close_json(e, "}}\n");
}

/* Protobuf needs the length first. One byte is reserved for it, which is enough for most messages. */
size_t emit_begin(struct emitter *e, uint32_t number, const char *name)
{
	if (e->format == API_JSON)
		put_json_field(&e->bytes, name, "{");
	else
		put_tagged(&e->bytes, number, PROTOBUF_BYTES, 0);
	return e->bytes.len;
}

size_t emit_end_with(struct emitter *e, size_t begin, uint64_t inserted)
{
	struct buf *b = &e->bytes;
	const size_t len = b->len - begin, shift = varint_size(len + inserted) - 1;
	uint8_t length[VARINT_BYTES_MAX];
	struct buf length_buf = {.data = length, .cap = sizeof(length)};

	if (e->format == API_JSON) {
		put_string(b, "}");
		return 0;
	}
	if (shift > 0) {
		(void)buf_reserve(b, shift);
		memmove(b->data + begin + shift, b->data + begin, len);
		b->len += shift;
	}
	buf_put_varint(&length_buf, len + inserted);
	memcpy(b->data + begin - 1, length, length_buf.len);
	return shift;
}

void emit_end(struct emitter *e, size_t begin)
{
	(void)emit_end_with(e, begin, 0);
}

void emit_begin_list(struct emitter *e, const char *name)
{
	emit_json(e, name, "[");
}

void emit_end_list(struct emitter *e)
{
	close_json(e, "]");
}

/* ---- single fields ---- */

void emit_number(struct emitter *e, uint32_t number, const char *name, uint64_t v)
{
	if (v == 0)
		return;
	if (e->format == API_PROTOBUF) {
		put_tagged(&e->bytes, number, PROTOBUF_VARINT, v);
		return;
	}
	put_json_field(&e->bytes, name, "\"");
	buf_printf(&e->bytes, "%" PRId64 "\"", (int64_t)v);
}

void emit_flag(struct emitter *e, uint32_t number, const char *name, bool v)
{
	if (e->format == API_PROTOBUF)
		emit_number(e, number, name, v);
	else if (v)
		put_json_field(&e->bytes, name, "true");
}

void emit_enum(struct emitter *e, uint32_t number, const char *name, unsigned v, const char *v_name)
{
	if (e->format == API_PROTOBUF)
		emit_number(e, number, name, v);
	else if (v != 0)
		put_json_text(&e->bytes, name, v_name);
}

void emit_text(struct emitter *e, uint32_t number, const char *name, const char *text)
{
	if (e->format == API_PROTOBUF)
		emit_bytes(e, number, name, (struct fs_str){text, (uint32_t)strlen(text)});
	else if (text[0] != '\0')
		put_json_text(&e->bytes, name, text);
}

static void begin_bytes(struct emitter *e, uint32_t number, const char *name, size_t len)
{
	if (e->format == API_JSON)
		put_json_field(&e->bytes, name, "\"");
	else
		put_tagged(&e->bytes, number, PROTOBUF_BYTES, len);
}

void emit_value_part(struct emitter *e, struct fs_str part)
{
	if (e->format == API_JSON)
		text_put_base64(&e->bytes, part.p, part.len);
	else
		buf_put(&e->bytes, part.p, part.len);
}

void emit_bytes(struct emitter *e, uint32_t number, const char *name, struct fs_str bytes)
{
	if (bytes.len == 0)
		return;
	begin_bytes(e, number, name, bytes.len);
	emit_value_part(e, bytes);
	close_json(e, "\"");
}

/* ---- keys ---- */

bool emit_has_slash(const struct etcd_range *range, const struct etcd_key *key)
{
	return etcd_range_shows(range, key->path, key->spelling) == ETCD_SLASH;
}

static size_t key_fields_size(const struct etcd_key *key, bool slash)
{
	return bytes_size((size_t)key->path.len + slash) + number_size(key->create_revision) +
	       number_size(key->mod_revision) + number_size(key->version) +
	       bytes_size(key->value.len) + number_size(key->lease);
}

size_t emit_key_size(const struct etcd_key *key, bool slash)
{
	const size_t len = key_fields_size(key, slash);

	return 1 + varint_size(len) + len;
}

static void emit_key_name(struct emitter *e, struct fs_str path, bool slash)
{
	/* The slash forms a whole group of base64 together with the first bytes of the path. */
	char group[3] = {'/'};
	const uint32_t n = path.len < 2 ? path.len : 2;

	if (!slash) {
		emit_bytes(e, 1, "key", path);
		return;
	}
	for (uint32_t i = 0; i < n; i++)
		group[1 + i] = path.p[i];
	begin_bytes(e, 1, "key", (size_t)path.len + 1);
	emit_value_part(e, (struct fs_str){group, 1 + n});
	if (path.len > n)
		emit_value_part(e, (struct fs_str){path.p + n, path.len - n});
	close_json(e, "\"");
}

void emit_key_head(struct emitter *e, uint32_t number, const char *name, const struct etcd_key *key,
                   bool slash)
{
	if (e->format == API_JSON)
		put_json_field(&e->bytes, name, "{");
	else
		put_tagged(&e->bytes, number, PROTOBUF_BYTES, key_fields_size(key, slash));
	emit_key_name(e, key->path, slash);
	emit_number(e, 2, "create_revision", key->create_revision);
	emit_number(e, 3, "mod_revision", key->mod_revision);
	emit_number(e, 4, "version", key->version);
	if (e->format == API_JSON) /* the value is last; in protobuf, the highest number is */
		emit_number(e, 6, "lease", key->lease);
	if (key->value.len > 0)
		begin_bytes(e, 5, "value", key->value.len);
}

void emit_key_tail(struct emitter *e, const struct etcd_key *key)
{
	if (e->format == API_PROTOBUF)
		emit_number(e, 6, "lease", key->lease);
	close_json(e, key->value.len > 0 ? "\"}" : "}");
}

void emit_key(struct emitter *e, uint32_t number, const char *name, const struct etcd_key *key,
              bool slash)
{
	emit_key_head(e, number, name, key, slash);
	if (key->value.len > 0)
		emit_value_part(e, key->value);
	emit_key_tail(e, key);
}
