/* Reads the headers of requests, and writes the headers and trailers of answers. */
#include "http2_head.h"

#include <stdio.h>
#include <string.h>
#include "../exchange/exchange_types.h"
#include "../../base/text.h"
#include "../exchange/grpc.h"

#define FIELD_OVERHEAD_BYTES 32u /* RFC 9113, 6.5.2 */
#define FIELDS_MAX           6u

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

static void read_header(struct http2_head *head, const char *name, const char *value)
{
	if (strcmp(name, ":method") == 0) {
		copy_if_it_fits(head->verb, sizeof(head->verb), value, strlen(value));
	} else if (strcmp(name, ":path") == 0) {
		copy_if_it_fits(head->path, sizeof(head->path), value, strcspn(value, "?"));
		head->query = parse_query(value + strcspn(value, "?"));
	} else if (strcmp(name, "content-type") == 0) {
		head->is_grpc = grpc_is_content_type(value);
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

/* A list of headers, and the memory of their values. */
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

static void add_grpc_status(struct fields *f, const struct api_error *error)
{
	if (error == NULL) {
		add_text(f, "grpc-status", "0");
		return;
	}
	(void)snprintf(f->grpc_status, sizeof(f->grpc_status), "%d", (int)error->code);
	add_text(f, "grpc-status", f->grpc_status);
	grpc_put_error_text(&f->text, error);
	add_bytes(f, "grpc-message", f->text.data, f->text.len);
	if (error->code == API_UNIMPLEMENTED) /* required in the refusal of a compression */
		add_text(f, "grpc-accept-encoding", "identity");
	if (error->detail[0] != '\0') {
		grpc_put_error_details(&f->details, error);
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
