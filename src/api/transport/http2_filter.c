/* The filter parses only the headers of frames (RFC 9113, 4.1). nghttp2 validates the frames that it passes on. */
#include "http2_filter.h"

#include <string.h>
#include <sys/param.h>

#define RESET_PAYLOAD_BYTES 4u

/* Count one RST_STREAM. Returns false if the client has exceeded its rate limit. */
static bool count_reset(struct http2_filter *f, uint64_t now_ms)
{
	f->milliresets -= MIN(f->milliresets, (now_ms - f->reset_ms) * HTTP2_RESETS_PER_SECOND);
	f->milliresets += 1000;
	f->reset_ms = now_ms;
	return f->milliresets <= HTTP2_RESETS_BURST * 1000;
}

static ssize_t begin_frame(struct http2_filter *f, nghttp2_session *session, uint64_t now_ms)
{
	const uint8_t *h = f->header, type = h[3], flags = h[4];
	const uint32_t id = (h[5] & 0x7fu) << 24 | (uint32_t)(h[6] << 16 | h[7] << 8 | h[8]);

	f->header_len = 0;
	f->rest_bytes = (size_t)(h[0] << 16 | h[1] << 8 | h[2]);
	f->drops_rest = type == NGHTTP2_RST_STREAM && f->may_reset &&
	                f->rest_bytes == RESET_PAYLOAD_BYTES && id % 2 == 1 &&
	                id > f->last_stream_id;
	f->may_reset = (type != NGHTTP2_HEADERS && type != NGHTTP2_CONTINUATION) ||
	               (flags & NGHTTP2_FLAG_END_HEADERS) != 0;
	if (type == NGHTTP2_HEADERS)
		f->last_stream_id = MAX(f->last_stream_id, id);
	if (type == NGHTTP2_RST_STREAM && !count_reset(f, now_ms))
		return NGHTTP2_ERR_FLOODED;
	return f->drops_rest ? 0 : nghttp2_session_mem_recv(session, h, sizeof(f->header));
}

int http2_filter_receive(struct http2_filter *f, nghttp2_session *session, const uint8_t *p,
                         size_t n, uint64_t now_ms)
{
	ssize_t rc = 0;

	while (n > 0 && rc >= 0) {
		size_t bytes;

		if (f->rest_bytes > 0) {
			bytes = MIN(n, f->rest_bytes);
			f->rest_bytes -= bytes;
			if (!f->drops_rest)
				rc = nghttp2_session_mem_recv(session, p, bytes);
		} else {
			bytes = MIN(n, sizeof(f->header) - f->header_len);
			memcpy(f->header + f->header_len, p, bytes);
			f->header_len += bytes;
			if (f->header_len == sizeof(f->header))
				rc = begin_frame(f, session, now_ms);
		}
		p += bytes;
		n -= bytes;
	}
	return rc < 0 ? (int)rc : 0;
}
