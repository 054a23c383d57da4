/* Passes the input of a connection to nghttp2, but drops each RST_STREAM for a stream that is not open yet.
 *
 * gRPC's C library sends such a frame if a call expires before its HEADERS are sent, and etcd ignores it. nghttp2 would
 * end the connection (RFC 9113, 6.4), with all watches and requests on it. */
#ifndef RFS_API_HTTP2_FILTER_H
#define RFS_API_HTTP2_FILTER_H

#include <nghttp2/nghttp2.h>

/* The rate limit for RST_STREAM: a client may cancel HTTP2_RESETS_BURST streams at once, and after that
 * HTTP2_RESETS_PER_SECOND each second. */
#define HTTP2_RESETS_BURST      16384ull
#define HTTP2_RESETS_PER_SECOND 4096ull

#define HTTP2_FRAME_HEADER_BYTES 9u

struct http2_filter {
	/* Collects the header of the next frame, which may arrive in pieces. */
	uint8_t header[HTTP2_FRAME_HEADER_BYTES];
	size_t header_len;
	/* The bytes that are still to come of the connection preface, or of the current frame's payload. */
	size_t rest_bytes;
	bool drops_rest;
	/* Whether the next frame may be RST_STREAM. False while the protocol demands SETTINGS or CONTINUATION. */
	bool may_reset;
	uint32_t last_stream_id; /* the highest stream id that the client has opened */
	/* The level of the rate limiter's leaky bucket at the time `reset_ms`. Each RST_STREAM adds 1000. */
	uint64_t milliresets;
	uint64_t reset_ms;
};

#define HTTP2_FILTER_INIT ((struct http2_filter){.rest_bytes = NGHTTP2_CLIENT_MAGIC_LEN})

/* Filter `n` bytes of input, and pass them to `session`. The input may be split anywhere. Returns 0, or an nghttp2
 * error after which the connection must end. The error is NGHTTP2_ERR_FLOODED if the client has canceled too many
 * streams, whether they were open or not. */
[[nodiscard]] int http2_filter_receive(struct http2_filter *f, nghttp2_session *session,
                                       const uint8_t *p, size_t n, uint64_t now_ms);

#endif
