/* A gRPC client for tests against the server of echo_api.h. It can also violate the protocol, and it records what each
 * stream receives. */
#ifndef RFS_TESTS_GRPC_CLIENT_H
#define RFS_TESTS_GRPC_CLIENT_H

#include <nghttp2/nghttp2.h>
#include "../../src/base/buf.h"

struct grpc_call {
	struct grpc_client *client;
	int32_t id;
	struct buf to_send;
	size_t sent;
	bool ends; /* the client ends its side of the stream after `to_send` */
	/* The received headers and trailers, as lines "name: value", with a NUL at the end. */
	struct buf headers;
	struct buf received;
	bool is_closed;
	uint32_t reset_code;
	struct grpc_call *next;
};

struct grpc_client {
	int fd;
	nghttp2_session *session;
	struct grpc_call *calls;
	bool is_deaf; /* the client does not read its socket */
	bool has_ended, got_goaway;
	uint32_t goaway_code;
	int32_t goaway_last_id;
	unsigned pongs;
};

/* Create a client that takes ownership of the socket `fd`. `window` is the initial HTTP/2 flow-control window of each
 * stream, in bytes. */
struct grpc_client *grpc_client_new(int fd, uint32_t window);
void grpc_client_free(struct grpc_client *c); /* also frees its calls */
/* Send and receive without waiting. Returns whether any bytes have moved. */
bool grpc_client_turn(struct grpc_client *c);

/* Start a call. `name` and `value` add a header, or replace the header content-type. `name` may be NULL. */
struct grpc_call *grpc_call_new(struct grpc_client *c, const char *path, const char *name,
                                const char *value);
void grpc_call_send_raw(struct grpc_call *call, const void *p, size_t n);
void grpc_call_send_prefix(struct grpc_call *call, uint8_t flag, uint32_t bytes);
void grpc_call_send_filler(struct grpc_call *call, uint32_t bytes);
/* Send a gRPC message with `bytes` bytes of filler as its payload. */
void grpc_call_send_message(struct grpc_call *call, uint32_t bytes);
void grpc_call_end(struct grpc_call *call);
void grpc_call_cancel(struct grpc_call *call);
bool grpc_call_has_header(const struct grpc_call *call, const char *line);

#endif
