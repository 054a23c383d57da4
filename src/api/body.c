/* Parses requests with jansson. Error texts without "raftfs:" are the same as etcd's. */
#include "body.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"

/* jansson needs up to 250 bytes for a value such as {}, so a body's size is no useful limit. */
#define VALUES_MAX 32768u
#define NAME_BYTES 32u

/* ---- messages ---- */

struct body body_of(const void *p, size_t n, struct api_error *error)
{
	const char *text = p;
	size_t values = 0;

	for (size_t i = 0; i < n; i++)
		values += text[i] == ',' || text[i] == '{' || text[i] == '[';
	if (values > VALUES_MAX)
		api_error_translate(error, -EFBIG);
	return (struct body){.rest = reader_of(p, n), .error = error};
}

void body_release(struct body *b)
{
	json_decref(b->owned);
	b->owned = NULL;
}

static const json_t *own_value(struct body *b, json_t *value)
{
	if (b->owned == NULL)
		b->owned = json_array();
	if (json_array_append_new(b->owned, value) != 0)
		rfs_die("out of memory");
	return value;
}

bool body_has_more(struct body *b)
{
	while (reader_left(&b->rest) > 0 && isspace(*b->rest.p))
		b->rest.p++;
	return reader_left(&b->rest) > 0 && b->error->code == API_OK;
}

const json_t *body_next(struct body *b)
{
	json_error_t why;
	json_t *message;

	if (!body_has_more(b))
		return NULL;
	message = json_loadb((const char *)b->rest.p, reader_left(&b->rest),
	                     JSON_DISABLE_EOF_CHECK | JSON_DECODE_ANY | JSON_ALLOW_NUL, &why);
	if (message != NULL) {
		(void)reader_bytes(&b->rest, (size_t)why.position);
		return body_as_object(b, own_value(b, message));
	}
	if (json_error_code(&why) == json_error_premature_end_of_input)
		api_error_set(b->error, API_INVALID, "unexpected EOF");
	else
		api_error_set(b->error, API_INVALID, "raftfs: the request is not valid JSON: %s",
		              why.text);
	return NULL;
}

/* ---- fields ---- */

const json_t *body_field(const json_t *object, const char *name)
{
	char camel_case[NAME_BYTES] = "", *to = camel_case;
	const json_t *value;

	rfs_check(strlen(name) < sizeof(camel_case));
	for (const char *p = name; *p != '\0'; p++)
		*to++ = *p == '_' ? (char)toupper(*++p) : *p;
	value = json_object_get(object, camel_case);
	return value != NULL ? value : json_object_get(object, name);
}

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

const json_t *body_as_object(struct body *b, const json_t *value)
{
	return check_type(b, value, JSON_OBJECT, "map[string]json.RawMessage");
}

const json_t *body_object(struct body *b, const json_t *object, const char *name)
{
	return body_as_object(b, body_field(object, name));
}

const json_t *body_array(struct body *b, const json_t *object, const char *name)
{
	return check_type(b, body_field(object, name), JSON_ARRAY, "[]json.RawMessage");
}

bool body_flag(struct body *b, const json_t *object, const char *name)
{
	const json_t *value = body_field(object, name);

	return !json_is_false(value) && check_type(b, value, JSON_TRUE, "bool") != NULL;
}

int64_t body_number(struct body *b, const json_t *object, const char *name)
{
	const json_t *value = body_field(object, name);
	const char *text = json_string_value(value);
	int64_t number;
	char *end;

	if (text == NULL)
		return json_integer_value(check_type(b, value, JSON_INTEGER, "int64"));
	errno = 0;
	number = strtoll(text, &end, 10);
	if (errno == 0 && end != text && end == text + json_string_length(value))
		return number;
	api_error_set(b->error, API_INVALID, "raftfs: %s must be a signed 64-bit number", name);
	return 0;
}

unsigned body_as_enum(struct body *b, const json_t *value, const struct body_enum *e)
{
	const char *name = json_string_value(value);
	json_int_t number =
	        name != NULL ? -1 : json_integer_value(check_type(b, value, JSON_INTEGER, "int32"));

	for (unsigned i = 0; e->names[i] != NULL; i++)
		if (name != NULL ? strcmp(name, e->names[i]) == 0 : number == i)
			return i;
	if (name != NULL)
		api_error_set(b->error, API_INVALID,
		              "unknown value \"%s\" for enum etcdserverpb.%s", name, e->type);
	else
		api_error_set(b->error, API_INVALID, "raftfs: unknown value %lld for enum %s",
		              number, e->type);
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

struct fs_str body_bytes(struct body *b, const json_t *object, const char *name)
{
	const json_t *text = check_type(b, body_field(object, name), JSON_STRING, "[]uint8");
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
