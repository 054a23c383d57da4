/* Reads the JSON and the protobuf of requests.
 *
 * A message of protobuf is checked when it is opened, and searched again for each field that is read.
 * Requests have few fields, so that is fast. It needs no memory, no copies and no recursion.
 *
 * jansson parses JSON, and the rules are those of protobuf's JSON mapping. Error texts without
 * "raftfs:" are the same as etcd's. */
#include "body.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"

/* Limits the time for searching. The largest transaction has less than half as many fields. */
#define FIELDS_MAX 131072u
/* jansson needs up to 250 bytes for a value such as {}, so a body's size is no useful limit. */
#define VALUES_MAX 32768u
#define NAME_BYTES 32u

/* ---- protobuf ---- */

struct wire_field {
	uint32_t number;
	enum protobuf_type type;
	uint64_t value;       /* of a varint, or the length of `bytes` */
	const uint8_t *bytes; /* only for PROTOBUF_BYTES */
};

/* Read a tag and its value. The tags of a group have no value. */
static bool read_tagged(struct reader *r, struct wire_field *f)
{
	const uint64_t tag = reader_varint(r), number = tag >> PROTOBUF_TYPE_BITS;

	*f = (struct wire_field){.number = (uint32_t)number,
	                         .type = tag & ((1u << PROTOBUF_TYPE_BITS) - 1)};
	r->bad |= number == 0 || number > PROTOBUF_NUMBER_MAX || f->type > PROTOBUF_FIXED32;
	switch (f->type) {
	case PROTOBUF_VARINT: f->value = reader_varint(r); break;
	case PROTOBUF_FIXED64: (void)reader_u64(r); break;
	case PROTOBUF_FIXED32: (void)reader_u32(r); break;
	case PROTOBUF_BYTES:
		f->value = reader_varint(r);
		r->bad |= f->value > reader_left(r);
		f->bytes = reader_bytes(r, (size_t)f->value);
		break;
	case PROTOBUF_GROUP_BEGIN:
	case PROTOBUF_GROUP_END: break;
	}
	return !r->bad;
}

/* Read the next field, and skip the contents of a group. Returns how many tags that took; 0: the
 * message has ended, or is bad (r->bad). */
static size_t read_field(struct reader *r, struct wire_field *f)
{
	struct wire_field inner;
	size_t n_tags = 1, depth;

	if (reader_left(r) == 0 || !read_tagged(r, f))
		return 0;
	r->bad |= f->type == PROTOBUF_GROUP_END;
	for (depth = f->type == PROTOBUF_GROUP_BEGIN; depth > 0 && read_tagged(r, &inner);
	     n_tags++) {
		depth += inner.type == PROTOBUF_GROUP_BEGIN;
		depth -= inner.type == PROTOBUF_GROUP_END;
	}
	return r->bad ? 0 : n_tags;
}

/* gRPC's servers answer such requests with the code INTERNAL. */
static void refuse_encoding(struct body *b)
{
	api_error_set(b->error, API_INTERNAL, "raftfs: the request is not valid protobuf");
}

static bool check_wire_type(struct body *b, const struct wire_field *f, enum protobuf_type type,
                            const char *name)
{
	if (f->type != type)
		api_error_set(
		        b->error, API_INTERNAL,
		        "raftfs: the request is not valid protobuf: the field %s has the wire "
		        "type %u instead of %u",
		        name, f->type, type);
	return f->type == type;
}

static struct body_message open_message(struct body *b, const uint8_t *p, size_t len)
{
	struct reader r = reader_of(p, len);
	struct wire_field f;
	size_t n;

	while (b->n_fields <= FIELDS_MAX && (n = read_field(&r, &f)) > 0)
		b->n_fields += n;
	if (r.bad)
		refuse_encoding(b);
	if (b->n_fields > FIELDS_MAX)
		api_error_translate(b->error, -EFBIG);
	return b->error->code == API_OK ? (struct body_message){b, p, len}
	                                : (struct body_message){.body = b};
}

/* The last occurrence of a field; zeros if there is none. */
static struct wire_field find_wire_field(struct body_message m, uint32_t number, const char *name,
                                         enum protobuf_type type)
{
	struct reader r = reader_of(m.p, m.len);
	struct wire_field f, found = {0};

	while (read_field(&r, &f) > 0)
		if (f.number == number && check_wire_type(m.body, &f, type, name))
			found = f;
	return found;
}

static uint32_t find_last_of(struct body_message m, uint32_t first, uint32_t last)
{
	struct reader r = reader_of(m.p, m.len);
	struct wire_field f;
	uint32_t found = 0;

	while (read_field(&r, &f) > 0)
		if (f.number >= first && f.number <= last)
			found = f.number;
	return found;
}

static bool find_element(struct body_list *list, struct wire_field *f)
{
	while (read_field(&list->rest, f) > 0)
		if (f->number == list->number)
			return true;
	return false;
}

/* Each occurrence of the field is either one number, or any amount of packed numbers. */
static bool next_varint(struct body_list *list, int64_t *element)
{
	struct wire_field f;

	while (reader_left(&list->packed) == 0) {
		if (!find_element(list, &f))
			return false;
		if (f.type != PROTOBUF_BYTES) {
			*element = (int32_t)f.value;
			return check_wire_type(list->body, &f, PROTOBUF_VARINT, list->name);
		}
		list->packed = reader_of(f.bytes, (size_t)f.value);
	}
	*element = (int32_t)reader_varint(&list->packed);
	if (list->packed.bad)
		refuse_encoding(list->body);
	if (++list->body->n_fields > FIELDS_MAX)
		api_error_translate(list->body->error, -EFBIG);
	return list->body->error->code == API_OK;
}

/* ---- JSON ---- */

/* Returns `value` if it has this type, and otherwise NULL. */
static const json_t *check_json_type(struct body *b, const json_t *value, json_type type,
                                     const char *go_type)
{
	static const char *const names[] = {
	        [JSON_OBJECT] = "object",  [JSON_ARRAY] = "array", [JSON_STRING] = "string",
	        [JSON_INTEGER] = "number", [JSON_REAL] = "number", [JSON_TRUE] = "bool",
	        [JSON_FALSE] = "bool",
	};

	if (value == NULL || json_is_null(value))
		return NULL;
	if (json_typeof(value) == type)
		return value;
	api_error_set(b->error, API_INVALID, "json: cannot unmarshal %s into Go value of type %s",
	              names[json_typeof(value)], go_type);
	return NULL;
}

static struct body_message as_message(struct body *b, const json_t *value)
{
	return (struct body_message){
	        .body = b,
	        .p = check_json_type(b, value, JSON_OBJECT, "map[string]json.RawMessage")};
}

static void check_json_size(struct body *b)
{
	size_t values = 0;

	for (const uint8_t *p = b->rest.p; p < b->rest.end; p++)
		values += *p == ',' || *p == '{' || *p == '[';
	if (values > VALUES_MAX)
		api_error_translate(b->error, -EFBIG);
}

static const json_t *own_value(struct body *b, json_t *value)
{
	if (b->owned == NULL)
		b->owned = json_array();
	if (json_array_append_new(b->owned, value) != 0)
		rfs_die("out of memory");
	return value;
}

static struct body_message parse_json(struct body *b)
{
	json_error_t why;
	json_t *message;

	message = json_loadb((const char *)b->rest.p, reader_left(&b->rest),
	                     JSON_DISABLE_EOF_CHECK | JSON_DECODE_ANY | JSON_ALLOW_NUL, &why);
	if (message != NULL) {
		(void)reader_bytes(&b->rest, (size_t)why.position);
		return as_message(b, own_value(b, message));
	}
	if (json_error_code(&why) == json_error_premature_end_of_input)
		api_error_set(b->error, API_INVALID, "unexpected EOF");
	else
		api_error_set(b->error, API_INVALID, "raftfs: the request is not valid JSON: %s",
		              why.text);
	return as_message(b, NULL);
}

static const json_t *find_json_field(struct body_message m, const char *name)
{
	char camel_case[NAME_BYTES] = "", *to = camel_case;
	const json_t *value;

	rfs_check(strlen(name) < sizeof(camel_case));
	for (const char *p = name; *p != '\0'; p++)
		*to++ = *p == '_' ? (char)toupper(*++p) : *p;
	value = json_object_get(m.p, camel_case);
	return value != NULL ? value : json_object_get(m.p, name);
}

/* An enum is a name or a number. */
static int64_t as_enum_number(struct body *b, const json_t *value, const struct body_enum *e)
{
	const char *name = json_string_value(value);

	if (name == NULL)
		return json_integer_value(check_json_type(b, value, JSON_INTEGER, "int32"));
	for (unsigned i = 0; e->names[i] != NULL; i++)
		if (strcmp(name, e->names[i]) == 0)
			return i;
	api_error_set(b->error, API_INVALID, "unknown value \"%s\" for enum etcdserverpb.%s", name,
	              e->type);
	return 0;
}

static int base64_digit(char c)
{
	if (c >= 'A' && c <= 'Z')
		return c - 'A';
	if (c >= 'a' && c <= 'z')
		return c - 'a' + 26;
	if (c >= '0' && c <= '9')
		return c - '0' + 52;
	return c == '+' ? 62 : c == '/' ? 63 : -1;
}

/* Decode base64 with padding (RFC 4648, 4), and skip line breaks. OpenSSL's decoder is not used,
 * because it stops at a '-' without an error. On an error, `*at` is its position. */
static bool decode_base64(const char *text, size_t n, struct buf *out, size_t *at)
{
	unsigned bits = 0, digits = 0, padding = 0; /* `digits`: in this group of four */

	for (*at = 0; *at < n; ++*at) {
		char c = text[*at];
		int digit = base64_digit(c);

		if (digit >= 0 && padding == 0) {
			bits = bits << 6 | (unsigned)digit;
			if (digits > 0)
				buf_put_u8(out, (uint8_t)(bits >> (6 - 2 * digits)));
			digits = (digits + 1) % 4;
		} else if (c == '=' && digits >= 2 && digits + padding < 4) {
			padding++;
		} else if (c != '\n' && c != '\r') {
			return false;
		}
	}
	if (padding == 0)
		*at -= digits;
	return (digits + padding) % 4 == 0;
}

static struct fs_str get_json_bytes(struct body_message m, const char *name)
{
	struct body *b = m.body;
	const json_t *text = check_json_type(b, find_json_field(m, name), JSON_STRING, "[]uint8");
	struct fs_str bytes = FS_STR("");
	struct buf out = {0};
	size_t at;

	if (!decode_base64(json_string_value(text), json_string_length(text), &out, &at)) {
		api_error_set(b->error, API_INVALID, "illegal base64 data at input byte %zu", at);
	} else if (out.len > 0) {
		json_t *copy = json_stringn_nocheck((const char *)out.data, out.len);

		bytes = (struct fs_str){json_string_value(own_value(b, copy)), (uint32_t)out.len};
	}
	buf_free(&out);
	return bytes;
}

/* 5 or "5" */
static int64_t get_json_number(struct body_message m, const char *name)
{
	const json_t *value = find_json_field(m, name);
	const char *text = json_string_value(value);
	int64_t parsed;
	char *end;

	if (text == NULL)
		return json_integer_value(check_json_type(m.body, value, JSON_INTEGER, "int64"));
	errno = 0;
	parsed = strtoll(text, &end, 10);
	if (errno == 0 && end != text && end == text + json_string_length(value))
		return parsed;
	api_error_set(m.body->error, API_INVALID, "raftfs: %s must be a signed 64-bit number",
	              name);
	return 0;
}

/* ---- messages ---- */

struct body body_of(enum api_format format, const void *p, size_t n, struct api_error *error)
{
	struct body b = {.format = format, .error = error, .rest = reader_of(p, n)};

	if (format == API_JSON)
		check_json_size(&b);
	return b;
}

void body_release(struct body *b)
{
	json_decref(b->owned);
	b->owned = NULL;
}

bool body_has_more(struct body *b)
{
	if (b->error->code != API_OK)
		return false;
	if (b->format == API_PROTOBUF)
		return !b->has_begun;
	while (reader_left(&b->rest) > 0 && isspace(*b->rest.p))
		b->rest.p++;
	return reader_left(&b->rest) > 0;
}

struct body_message body_next(struct body *b)
{
	if (!body_has_more(b))
		return (struct body_message){.body = b};
	b->has_begun = true;
	return b->format == API_JSON ? parse_json(b)
	                             : open_message(b, b->rest.p, reader_left(&b->rest));
}

/* ---- single fields ---- */

int64_t body_number(struct body_message m, uint32_t number, const char *name)
{
	if (m.body->format == API_JSON)
		return get_json_number(m, name);
	return (int64_t)find_wire_field(m, number, name, PROTOBUF_VARINT).value;
}

bool body_flag(struct body_message m, uint32_t number, const char *name)
{
	const json_t *value;

	if (m.body->format == API_PROTOBUF)
		return body_number(m, number, name) != 0;
	value = find_json_field(m, name);
	return !json_is_false(value) && check_json_type(m.body, value, JSON_TRUE, "bool") != NULL;
}

struct fs_str body_bytes(struct body_message m, uint32_t number, const char *name)
{
	struct wire_field f;

	if (m.body->format == API_JSON)
		return get_json_bytes(m, name);
	f = find_wire_field(m, number, name, PROTOBUF_BYTES);
	return f.value > 0 ? (struct fs_str){(const char *)f.bytes, (uint32_t)f.value} : FS_STR("");
}

static unsigned check_enum(struct body *b, int64_t value, const struct body_enum *e)
{
	for (unsigned i = 0; e->names[i] != NULL; i++)
		if (value == i)
			return i;
	api_error_set(b->error, API_INVALID, "raftfs: unknown value %" PRId64 " for enum %s", value,
	              e->type);
	return 0;
}

unsigned body_enum(struct body_message m, uint32_t number, const char *name,
                   const struct body_enum *e)
{
	if (m.body->format == API_JSON)
		return check_enum(m.body, as_enum_number(m.body, find_json_field(m, name), e), e);
	return check_enum(m.body, (int32_t)body_number(m, number, name), e);
}

/* ---- oneof ---- */

/* As in etcd, a second occurrence of the same field replaces the first, and is not merged with it. */
uint32_t body_oneof(struct body_message m, const char *const names[], struct body_message *chosen)
{
	uint32_t n_names = 0, number;
	struct wire_field f;

	*chosen = (struct body_message){.body = m.body};
	if (m.body->format == API_JSON) {
		for (number = 0; chosen->p == NULL && names[number] != NULL; number++)
			*chosen = as_message(m.body, find_json_field(m, names[number]));
		return chosen->p != NULL ? number : 0;
	}
	while (names[n_names] != NULL)
		n_names++;
	number = find_last_of(m, 1, n_names);
	if (number == 0)
		return 0;
	f = find_wire_field(m, number, names[number - 1], PROTOBUF_BYTES);
	*chosen = open_message(m.body, f.bytes, (size_t)f.value);
	return m.body->error->code == API_OK ? number : 0;
}

bool body_is_replaced(struct body_message m, uint32_t number, uint32_t first, uint32_t last)
{
	return m.body->format == API_PROTOBUF && find_last_of(m, first, last) != number;
}

/* ---- repeated fields: a list has either a JSON array or bytes of protobuf; the other is empty ---- */

struct body_list body_list(struct body_message m, uint32_t number, const char *name)
{
	struct body_list list = {.body = m.body, .number = number, .name = name};

	if (m.body->format == API_JSON)
		list.array = check_json_type(m.body, find_json_field(m, name), JSON_ARRAY,
		                             "[]json.RawMessage");
	else
		list.rest = reader_of(m.p, m.len);
	return list;
}

size_t body_count_messages(struct body_list list)
{
	size_t n = json_array_size(list.array) - list.n_done;
	struct wire_field f;

	while (find_element(&list, &f))
		n++;
	return n;
}

bool body_next_message(struct body_list *list, struct body_message *element)
{
	struct body *b = list->body;
	struct wire_field f;

	if (b->error->code != API_OK)
		return false;
	if (list->n_done < json_array_size(list->array)) {
		*element = as_message(b, json_array_get(list->array, list->n_done++));
		return true;
	}
	if (!find_element(list, &f) || !check_wire_type(b, &f, PROTOBUF_BYTES, list->name))
		return false;
	*element = open_message(b, f.bytes, (size_t)f.value);
	return b->error->code == API_OK;
}

bool body_next_enum(struct body_list *list, const struct body_enum *e, unsigned *element)
{
	struct body *b = list->body;
	int64_t value;

	if (b->error->code != API_OK)
		return false;
	if (list->n_done < json_array_size(list->array))
		value = as_enum_number(b, json_array_get(list->array, list->n_done++), e);
	else if (!next_varint(list, &value))
		return false;
	*element = check_enum(b, value, e);
	return b->error->code == API_OK;
}
