/* Reads the headers of requests, and writes the headers and trailers of answers. */
#include "http2_head.h"

#include <stdio.h>
#include <string.h>
#include "../exchange/exchange_types.h"
#include "../../base/text.h"

/* For the limit on the size of all headers, each header counts as its name, its value, and this overhead (RFC 9113,
 * 6.5.2). */
#define FIELD_OVERHEAD_BYTES 32u
#define FIELDS_MAX           6u
#define TIMEOUT_DIGITS_MAX   8u

/* ---- requests ---- */

static void copy_if_it_fits(char *to, size_t size, const char *value, size_t len)
{
	len = len < size ? len : 0;
	memcpy(to, value, len);
	to[len] = '\0';
}

static unsigned parse_query(const char *text)
{
	unsigned query = 0;

	for (size_t len; *text != '\0'; text += len) {
		char name[64] = "", *value = name;

		len = strcspn(++text, "&");
		copy_if_it_fits(name, sizeof(name), text, len);
		(void)strsep(&value, "=");
		query |= exchange_query_bit(name, value != NULL ? value : "");
	}
	return query;
}

static bool is_grpc_type(const char *value)
{
	size_t n = strlen(GRPC_CONTENT_TYPE);

	return strncmp(value, GRPC_CONTENT_TYPE, n) == 0 &&
	       (value[n] == '\0' || value[n] == '+' || value[n] == ';');
}

bool grpc_parse_timeout(const char *value, uint64_t *ms)
{
	static const struct {
		char letter;
		uint32_t times, per; /* milliseconds = number * times / per */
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

static void read_header(struct http2_head *head, const char *name, const char *value)
{
	if (strcmp(name, ":method") == 0) {
		copy_if_it_fits(head->verb, sizeof(head->verb), value, strlen(value));
	} else if (strcmp(name, ":path") == 0) {
		copy_if_it_fits(head->path, sizeof(head->path), value, strcspn(value, "?"));
		head->query = parse_query(value + strcspn(value, "?"));
	} else if (strcmp(name, "content-type") == 0) {
		head->is_grpc = is_grpc_type(value);
	} else if (strcmp(name, "grpc-timeout") == 0) {
		head->has_timeout = grpc_parse_timeout(value, &head->timeout_ms);
		head->has_bad_timeout = !head->has_timeout;
	} else if (strcmp(name, "hasleader") == 0) {
		head->needs_leader = strcmp(value, "true") == 0;
	} else if (strcmp(name, "origin") == 0) {
		head->has_origin = true;
	} else if (strcmp(name, "content-length") == 0) {
		(void)text_to_number(value, &head->content_length);
	}
}

bool http2_head_add(struct http2_head *head, const char *name, size_t name_len, const char *value,
                    size_t value_len)
{
	if (strlen(name) == name_len && strlen(value) == value_len)
		read_header(head, name, value);
	head->bytes += name_len + value_len + FIELD_OVERHEAD_BYTES;
	return head->bytes <= HTTP2_HEAD_BYTES_MAX;
}

/* ---- answers ---- */

/* The headers of an answer, with the buffers that hold their values. */
struct fields {
	nghttp2_nv list[FIELDS_MAX];
	size_t n;
	char http_status[12], grpc_status[12];
	struct buf text, details;
};

static void add_bytes(struct fields *f, const char *name, const void *value, size_t len)
{
	f->list[f->n++] = (nghttp2_nv){(uint8_t *)name, (uint8_t *)value, strlen(name), len,
	                               NGHTTP2_NV_FLAG_NO_COPY_NAME};
}

static void add_text(struct fields *f, const char *name, const char *value)
{
	add_bytes(f, name, value, strlen(value));
}

static void put_error_text(struct buf *b, const struct api_error *error)
{
	for (const char *p = error->text; *p != '\0'; p++) {
		uint8_t c = (uint8_t)*p;
		/* HTTP/2 forbids a space at either end of a header's value, so such a space is percent-encoded too. */
		bool is_outer_space = c == ' ' && (p == error->text || p[1] == '\0');

		if (c < ' ' || c > '~' || c == '%' || is_outer_space)
			buf_printf(b, "%%%02X", c);
		else
			buf_put_u8(b, c);
	}
}

/* Append the message google.rpc.Status in base64. */
static void put_error_details(struct buf *b, const struct api_error *error)
{
	struct emitter status = {.format = API_PROTOBUF};

	emit_number(&status, 1, "code", error->code);
	emit_text(&status, 2, "message", error->text);
	api_error_emit_details(error, &status);
	text_put_base64(b, status.bytes.data, status.bytes.len);
	buf_free(&status.bytes);
}

static void add_grpc_status(struct fields *f, const struct api_error *error)
{
	if (error == NULL) {
		add_text(f, "grpc-status", "0");
		return;
	}
	(void)snprintf(f->grpc_status, sizeof(f->grpc_status), "%d", (int)error->code);
	add_text(f, "grpc-status", f->grpc_status);
	put_error_text(&f->text, error);
	add_bytes(f, "grpc-message", f->text.data, f->text.len);
	/* A compressed request is refused with UNIMPLEMENTED, and gRPC then requires a list of the accepted
	 * encodings. */
	if (error->code == API_UNIMPLEMENTED)
		add_text(f, "grpc-accept-encoding", "identity");
	if (error->detail[0] != '\0') {
		put_error_details(&f->details, error);
		add_bytes(f, "grpc-status-details-bin", f->details.data, f->details.len);
	}
}

static void free_fields(struct fields *f)
{
	buf_free(&f->text);
	buf_free(&f->details);
}

int http2_submit_head(nghttp2_session *session, int32_t stream_id, const struct exchange *x,
                      const nghttp2_data_provider *body)
{
	struct fields f = {.http_status = "200"};
	int rc;

	if (!x->head.is_grpc)
		(void)snprintf(f.http_status, sizeof(f.http_status), "%u", x->http_status);
	add_text(&f, ":status", f.http_status);
	add_text(&f, "content-type", exchange_content_type(x));
	if (x->head.is_grpc && body == NULL)
		add_grpc_status(&f, x->error);
	rc = nghttp2_submit_response(session, stream_id, f.list, f.n, body);
	free_fields(&f);
	return rc;
}

int http2_submit_trailers(nghttp2_session *session, int32_t stream_id, const struct exchange *x)
{
	struct fields f = {0};
	int rc;

	add_grpc_status(&f, x->error);
	rc = nghttp2_submit_trailer(session, stream_id, f.list, f.n);
	free_fields(&f);
	return rc;
}
