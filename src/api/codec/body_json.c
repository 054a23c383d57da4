/* Reads the JSON of requests with jansson. The rules are those of protobuf's JSON mapping. Error texts
 * without "raftfs:" are the same as etcd's. */
#include "body_json.h"

#include <ctype.h>
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"

/* Limits the memory for parsing a body. Its size is no useful limit, because jansson needs up to 250 bytes
 * for a value as short as {}. */
#define VALUES_MAX 32768u
#define NAME_BYTES 32u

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

void body_json_check_size(struct body *b)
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

struct body_message body_json_parse(struct body *b)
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

/* In JSON, the value of an enum is either its name or its number. */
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

struct fs_str body_json_bytes(struct body_message m, const char *name)
{
	struct body *b = m.body;
	const json_t *text = check_json_type(b, find_json_field(m, name), JSON_STRING, "[]uint8");
	struct fs_str bytes = FS_STR("");
	SCOPED(buf_free) struct buf out = {0};
	size_t at;

	if (!decode_base64(json_string_value(text), json_string_length(text), &out, &at)) {
		api_error_set(b->error, API_INVALID, "illegal base64 data at input byte %zu", at);
	} else if (out.len > 0) {
		json_t *copy = json_stringn_nocheck((const char *)out.data, out.len);

		bytes = (struct fs_str){json_string_value(own_value(b, copy)), (uint32_t)out.len};
	}
	return bytes;
}

/* A number may also be written as a string: 5 or "5". */
int64_t body_json_number(struct body_message m, const char *name)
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

bool body_json_flag(struct body_message m, const char *name)
{
	const json_t *value = find_json_field(m, name);

	return !json_is_false(value) && check_json_type(m.body, value, JSON_TRUE, "bool") != NULL;
}

int64_t body_json_enum(struct body_message m, const char *name, const struct body_enum *e)
{
	return as_enum_number(m.body, find_json_field(m, name), e);
}

uint32_t body_json_oneof(struct body_message m, const char *const names[],
                         struct body_message *chosen)
{
	uint32_t number;

	for (number = 0; chosen->p == NULL && names[number] != NULL; number++)
		*chosen = as_message(m.body, find_json_field(m, names[number]));
	return chosen->p != NULL ? number : 0;
}

const struct json_t *body_json_array(struct body_message m, const char *name)
{
	return check_json_type(m.body, find_json_field(m, name), JSON_ARRAY, "[]json.RawMessage");
}

size_t body_json_count(const struct body_list *list)
{
	return json_array_size(list->array) - list->n_done;
}

struct body_message body_json_next_message(struct body_list *list)
{
	return as_message(list->body, json_array_get(list->array, list->n_done++));
}

int64_t body_json_next_enum(struct body_list *list, const struct body_enum *e)
{
	return as_enum_number(list->body, json_array_get(list->array, list->n_done++), e);
}

void body_json_release(struct body *b)
{
	json_decref(b->owned);
	b->owned = NULL;
}
