/* Decodes requests in JSON with jansson, by the rules of protobuf's JSON mapping. Error texts
 * without "raftfs:" are the same as etcd's. */
#include "body.h"
#include "body_priv.h"

#include <ctype.h>
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"

/* jansson needs up to 250 bytes for a value such as {}, so a body's size is no useful limit. */
#define VALUES_MAX 32768u
#define NAME_BYTES 32u

/* ---- messages ---- */

/* Returns `value` if it has this type, and otherwise NULL. */
static const json_t *check_type(struct body *b, const json_t *value, json_type type,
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
	        .body = b, .p = check_type(b, value, JSON_OBJECT, "map[string]json.RawMessage")};
}

static void check_size(struct body *b)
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

static bool has_more(struct body *b)
{
	while (reader_left(&b->rest) > 0 && isspace(*b->rest.p))
		b->rest.p++;
	return reader_left(&b->rest) > 0;
}

static struct body_message next_of_body(struct body *b)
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

/* ---- single fields ---- */

static const json_t *find_field(struct body_message m, const char *name)
{
	char camel_case[NAME_BYTES] = "", *to = camel_case;
	const json_t *value;

	rfs_check(strlen(name) < sizeof(camel_case));
	for (const char *p = name; *p != '\0'; p++)
		*to++ = *p == '_' ? (char)toupper(*++p) : *p;
	value = json_object_get(m.p, camel_case);
	return value != NULL ? value : json_object_get(m.p, name);
}

static bool get_flag(struct body_message m, uint32_t number, const char *name)
{
	const json_t *value = find_field(m, name);

	(void)number;
	return !json_is_false(value) && check_type(m.body, value, JSON_TRUE, "bool") != NULL;
}

/* 5 or "5" */
static int64_t get_number(struct body_message m, uint32_t number, const char *name)
{
	const json_t *value = find_field(m, name);
	const char *text = json_string_value(value);
	int64_t parsed;
	char *end;

	(void)number;
	if (text == NULL)
		return json_integer_value(check_type(m.body, value, JSON_INTEGER, "int64"));
	errno = 0;
	parsed = strtoll(text, &end, 10);
	if (errno == 0 && end != text && end == text + json_string_length(value))
		return parsed;
	api_error_set(m.body->error, API_INVALID, "raftfs: %s must be a signed 64-bit number",
	              name);
	return 0;
}

/* An enum is a name or a number. */
static int64_t as_enum_number(struct body *b, const json_t *value, const struct body_enum *e)
{
	const char *name = json_string_value(value);

	if (name == NULL)
		return json_integer_value(check_type(b, value, JSON_INTEGER, "int32"));
	for (unsigned i = 0; e->names[i] != NULL; i++)
		if (strcmp(name, e->names[i]) == 0)
			return i;
	api_error_set(b->error, API_INVALID, "unknown value \"%s\" for enum etcdserverpb.%s", name,
	              e->type);
	return 0;
}

static int64_t get_enum_number(struct body_message m, uint32_t number, const char *name,
                               const struct body_enum *e)
{
	(void)number;
	return as_enum_number(m.body, find_field(m, name), e);
}

static uint32_t get_oneof(struct body_message m, const char *const names[],
                          struct body_message *chosen)
{
	for (uint32_t i = 0; names[i] != NULL; i++) {
		*chosen = as_message(m.body, find_field(m, names[i]));
		if (chosen->p != NULL)
			return i + 1;
	}
	return 0;
}

/* ---- base64 ---- */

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

static struct fs_str get_bytes(struct body_message m, uint32_t number, const char *name)
{
	struct body *b = m.body;
	const json_t *text = check_type(b, find_field(m, name), JSON_STRING, "[]uint8");
	struct fs_str bytes = FS_STR("");
	struct buf out = {0};
	size_t at;

	(void)number;
	if (!decode_base64(json_string_value(text), json_string_length(text), &out, &at)) {
		api_error_set(b->error, API_INVALID, "illegal base64 data at input byte %zu", at);
	} else if (out.len > 0) {
		json_t *copy = json_stringn_nocheck((const char *)out.data, out.len);

		bytes = (struct fs_str){json_string_value(own_value(b, copy)), (uint32_t)out.len};
	}
	buf_free(&out);
	return bytes;
}

/* ---- repeated fields ---- */

static void open_list(struct body_message m, struct body_list *list)
{
	list->array =
	        check_type(m.body, find_field(m, list->name), JSON_ARRAY, "[]json.RawMessage");
}

static size_t count_messages(struct body_list list)
{
	return json_array_size(list.array) - list.n_done;
}

static bool next_message(struct body_list *list, struct body_message *element)
{
	if (list->n_done == json_array_size(list->array))
		return false;
	*element = as_message(list->body, json_array_get(list->array, list->n_done++));
	return true;
}

static bool next_enum_number(struct body_list *list, const struct body_enum *e, int64_t *element)
{
	if (list->n_done == json_array_size(list->array))
		return false;
	*element = as_enum_number(list->body, json_array_get(list->array, list->n_done++), e);
	return true;
}

const struct body_decoder body_json_decoder = {
        .check_size = check_size,
        .has_more = has_more,
        .next = next_of_body,
        .flag = get_flag,
        .number = get_number,
        .bytes = get_bytes,
        .enum_number = get_enum_number,
        .oneof = get_oneof,
        .open_list = open_list,
        .count_messages = count_messages,
        .next_message = next_message,
        .next_enum_number = next_enum_number,
};
