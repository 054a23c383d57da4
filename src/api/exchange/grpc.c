/* Reads and writes the prefixes, headers and trailers of gRPC. */
#include "grpc.h"

#include <openssl/evp.h>
#include <string.h>

#define TIMEOUT_DIGITS_MAX 8u
#define STRING_VALUE_TYPE  "type.googleapis.com/google.protobuf.StringValue"

/* ---- the prefix ---- */

void grpc_put_prefix(struct buf *b, uint32_t message_bytes)
{
	uint8_t prefix[GRPC_PREFIX_BYTES] = {0};

	put_be32(prefix + 1, message_bytes);
	buf_put(b, prefix, sizeof(prefix));
}

uint32_t grpc_message_bytes(const uint8_t *prefix)
{
	return get_be32(prefix + 1);
}

bool grpc_prefix_is_valid(const uint8_t *prefix)
{
	return prefix[0] == 0 && grpc_message_bytes(prefix) <= GRPC_REQUEST_BYTES_MAX;
}

void grpc_explain_prefix(const uint8_t *prefix, struct api_error *error)
{
	if (prefix[0] == 1)
		api_error_set(error, API_UNIMPLEMENTED,
		              "raftfs: compressed requests are not supported; turn off compression "
		              "in the client");
	else if (prefix[0] != 0)
		api_error_set(
		        error, API_INTERNAL,
		        "raftfs: a message begins with the byte %u, which gRPC does not allow",
		        prefix[0]);
	else /* Kubernetes looks for the words of etcd's gRPC library. */
		api_error_set(error, API_EXHAUSTED,
		              "grpc: received message larger than max (%u vs. %u)",
		              grpc_message_bytes(prefix), GRPC_REQUEST_BYTES_MAX);
}

/* ---- headers ---- */

bool grpc_is_content_type(const char *value)
{
	size_t n = strlen(GRPC_CONTENT_TYPE);

	return strncmp(value, GRPC_CONTENT_TYPE, n) == 0 &&
	       (value[n] == '\0' || value[n] == '+' || value[n] == ';');
}

bool grpc_parse_timeout(const char *value, uint64_t *ms)
{
	static const struct {
		char letter;
		uint32_t times, per; /* milliseconds of the unit, as a fraction */
	} units[] = {{'n', 1, 1000000}, {'u', 1, 1000},  {'m', 1, 1},
	             {'S', 1000, 1},    {'M', 60000, 1}, {'H', 3600000, 1}};
	uint64_t number = 0;
	size_t n = 0;

	for (; n < TIMEOUT_DIGITS_MAX && value[n] >= '0' && value[n] <= '9'; n++)
		number = number * 10 + (uint64_t)(value[n] - '0');
	for (size_t i = 0; n > 0 && i < sizeof(units) / sizeof(units[0]); i++) {
		if (value[n] == units[i].letter && value[n + 1] == '\0') {
			*ms = (number * units[i].times + units[i].per - 1) / units[i].per;
			return true;
		}
	}
	return false;
}

/* ---- trailers ---- */

void grpc_put_error_text(struct buf *b, const struct api_error *error)
{
	for (const char *p = error->text; *p != '\0'; p++) {
		uint8_t c = (uint8_t)*p;
		/* HTTP/2 forbids a space at either end of a value. */
		bool is_outer_space = c == ' ' && (p == error->text || p[1] == '\0');

		if (c < ' ' || c > '~' || c == '%' || is_outer_space)
			buf_printf(b, "%%%02X", c);
		else
			buf_put_u8(b, c);
	}
}

/* Append a field of protobuf that holds a string or a message. */
static void put_field(struct buf *b, unsigned number, const void *p, size_t n)
{
	buf_put_varint(b, number << 3 | 2);
	buf_put_varint(b, n);
	buf_put(b, p, n);
}

/* The value is the message google.rpc.Status in base64. */
void grpc_put_error_details(struct buf *b, const struct api_error *error)
{
	struct buf string = {0}, any = {0}, status = {0};

	put_field(&string, 1, error->detail, strlen(error->detail));
	put_field(&any, 1, STRING_VALUE_TYPE, strlen(STRING_VALUE_TYPE));
	put_field(&any, 2, string.data, string.len);
	buf_put_varint(&status, 1 << 3);
	buf_put_varint(&status, error->code);
	put_field(&status, 2, error->text, strlen(error->text));
	put_field(&status, 3, any.data, any.len);
	b->len += (size_t)EVP_EncodeBlock(buf_reserve(b, status.len / 3 * 4 + 5), status.data,
	                                  (int)status.len);
	buf_free(&string);
	buf_free(&any);
	buf_free(&status);
}
