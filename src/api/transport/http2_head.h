/* The headers of requests and answers in HTTP/2. */
#ifndef RFS_API_HTTP2_HEAD_H
#define RFS_API_HTTP2_HEAD_H

#include <nghttp2/nghttp2.h>
#include "../exchange/exchange_priv.h"

#define HTTP2_HEAD_BYTES_MAX 16384u

/* The headers of a request that the API uses. Initialize this struct with zeros. */
struct http2_head {
	/* The HTTP method and path. A value that does not fit is stored as "", because no valid method or path is that
	 * long. */
	char verb[16], path[128];
	bool is_grpc, needs_leader, has_origin;
	unsigned query; /* bits of enum exchange_query */
	bool has_timeout, has_bad_timeout;
	uint64_t timeout_ms, content_length;
	size_t bytes;
};

/* Add one header of a request to `head`. Both strings end with a NUL; a header that contains another NUL
 * is ignored. Returns false if all headers together are too large. */
bool http2_head_add(struct http2_head *head, const char *name, size_t name_len, const char *value,
                    size_t value_len);
/* Parse the value of the header grpc-timeout, such as "250m", and round it up to milliseconds. Returns false if it is
 * malformed. */
bool grpc_parse_timeout(const char *value, uint64_t *ms);

/* Submit the headers of the answer of `x` to nghttp2. `body` is NULL if the answer has no body. Returns 0, or an
 * nghttp2 error. */
[[nodiscard]] int http2_submit_head(nghttp2_session *session, int32_t stream_id,
                                    const struct exchange *x, const nghttp2_data_provider *body);
/* Submit the trailers with the status that ends a gRPC answer. Returns 0, or an nghttp2 error. */
[[nodiscard]] int http2_submit_trailers(nghttp2_session *session, int32_t stream_id,
                                        const struct exchange *x);

#endif
