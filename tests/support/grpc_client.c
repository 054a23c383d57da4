/* A gRPC client for tests, built on nghttp2. */
#include "grpc_client.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"

/* An :authority header that is invalid in HTTP, but that etcd's clients send. */
#define AUTHORITY "unix:///run/api.sock"

/* ---- callbacks ---- */

static ssize_t on_send(nghttp2_session *session, const uint8_t *p, size_t n, int flags,
                       void *client)
{
	ssize_t sent = send(((struct grpc_client *)client)->fd, p, n, MSG_NOSIGNAL);

	(void)session;
	(void)flags;
	return sent >= 0 ? sent : NGHTTP2_ERR_WOULDBLOCK;
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_len, const uint8_t *value, size_t value_len, uint8_t flags,
                     void *client)
{
	struct grpc_call *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);

	(void)flags;
	(void)client;
	buf_printf(&call->headers, "%.*s: %.*s\n", (int)name_len, name, (int)value_len, value);
	return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *p, size_t n,
                   void *client)
{
	struct grpc_call *call = nghttp2_session_get_stream_user_data(session, id);

	(void)flags;
	(void)client;
	buf_put(&call->received, p, n);
	return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *client)
{
	struct grpc_client *c = client;

	(void)session;
	if (frame->hd.type == NGHTTP2_PING)
		c->pongs++;
	if (frame->hd.type == NGHTTP2_GOAWAY) {
		c->got_goaway = true;
		c->goaway_code = frame->goaway.error_code;
		c->goaway_last_id = frame->goaway.last_stream_id;
	}
	return 0;
}

static int on_closed(nghttp2_session *session, int32_t id, uint32_t code, void *client)
{
	struct grpc_call *call = nghttp2_session_get_stream_user_data(session, id);

	(void)client;
	call->is_closed = true;
	call->reset_code = code;
	return 0;
}

static ssize_t read_request(nghttp2_session *session, int32_t id, uint8_t *out, size_t bytes_max,
                            uint32_t *flags, nghttp2_data_source *source, void *client)
{
	struct grpc_call *call = source->ptr;
	size_t n = MIN(call->to_send.len - call->sent, bytes_max);

	(void)session;
	(void)id;
	(void)client;
	if (n > 0)
		memcpy(out, call->to_send.data + call->sent, n);
	call->sent += n;
	if (call->ends && call->sent == call->to_send.len)
		*flags |= NGHTTP2_DATA_FLAG_EOF;
	return n > 0 || call->ends ? (ssize_t)n : NGHTTP2_ERR_DEFERRED;
}

/* ---- the connection ---- */

struct grpc_client *grpc_client_new(int fd, uint32_t window)
{
	const nghttp2_settings_entry setting = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, window};
	struct grpc_client *c = mem_zalloc(sizeof(*c));
	nghttp2_session_callbacks *callbacks;

	c->fd = fd;
	rfs_check(fd >= 0 && nghttp2_session_callbacks_new(&callbacks) == 0);
	nghttp2_session_callbacks_set_send_callback(callbacks, on_send);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
	nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_closed);
	rfs_check(nghttp2_session_client_new(&c->session, callbacks, c) == 0);
	nghttp2_session_callbacks_del(callbacks);
	rfs_check(nghttp2_submit_settings(c->session, 0, &setting, 1) == 0);
	rfs_check(nghttp2_session_set_local_window_size(c->session, 0, 0, 1 << 30) == 0);
	return c;
}

void grpc_client_free(struct grpc_client *c)
{
	nghttp2_session_del(c->session);
	(void)close(c->fd);
	while (c->calls != NULL) {
		struct grpc_call *call = c->calls;

		c->calls = call->next;
		buf_free(&call->to_send);
		buf_free(&call->headers);
		buf_free(&call->received);
		free(call);
	}
	free(c);
}

bool grpc_client_turn(struct grpc_client *c)
{
	static uint8_t bytes[1 << 18];
	bool sends = nghttp2_session_want_write(c->session) != 0;
	ssize_t n;

	if (c->has_ended)
		return false;
	rfs_check(nghttp2_session_send(c->session) == 0);
	if (c->is_deaf)
		return sends;
	n = recv(c->fd, bytes, sizeof(bytes), 0);
	if (n > 0)
		rfs_check(nghttp2_session_mem_recv(c->session, bytes, (size_t)n) == n);
	c->has_ended = n == 0 || (n < 0 && errno != EAGAIN);
	return sends || n > 0;
}

/* ---- calls ---- */

static nghttp2_nv header_of(const char *name, const char *value)
{
	return (nghttp2_nv){(uint8_t *)name, (uint8_t *)value, strlen(name), strlen(value), 0};
}

struct grpc_call *grpc_call_new(struct grpc_client *c, const char *path, const char *name,
                                const char *value)
{
	nghttp2_nv headers[6] = {header_of(":method", "POST"), header_of(":scheme", "http"),
	                         header_of(":authority", AUTHORITY), header_of(":path", path),
	                         header_of("content-type", "application/grpc")};
	size_t n = name == NULL || strcmp(name, "content-type") == 0 ? 5 : 6;
	struct grpc_call *call = mem_alloc(sizeof(*call));
	const nghttp2_data_provider body = {.source.ptr = call, .read_callback = read_request};

	if (name != NULL)
		headers[n - 1] = header_of(name, value);
	*call = (struct grpc_call){.client = c, .next = c->calls};
	c->calls = call;
	buf_printf(&call->headers, "\n");
	call->id = nghttp2_submit_request(c->session, NULL, headers, n, &body, call);
	rfs_check(call->id > 0);
	return call;
}

void grpc_call_send_raw(struct grpc_call *call, const void *p, size_t n)
{
	buf_put(&call->to_send, p, n);
	(void)nghttp2_session_resume_data(call->client->session, call->id);
}

void grpc_call_send_prefix(struct grpc_call *call, uint8_t flag, uint32_t bytes)
{
	uint8_t prefix[5] = {flag};

	put_be32(prefix + 1, bytes);
	grpc_call_send_raw(call, prefix, sizeof(prefix));
}

void grpc_call_send_filler(struct grpc_call *call, uint32_t bytes)
{
	/* The length is prime, so that misplaced data does not match by accident. */
	uint8_t pattern[4093];

	for (size_t i = 0; i < MIN(bytes, sizeof(pattern)); i++)
		pattern[i] = (uint8_t)(i + bytes);
	for (size_t at = 0; at < bytes; at += sizeof(pattern))
		grpc_call_send_raw(call, pattern, MIN(bytes - at, sizeof(pattern)));
}

void grpc_call_send_message(struct grpc_call *call, uint32_t bytes)
{
	grpc_call_send_prefix(call, 0, bytes);
	grpc_call_send_filler(call, bytes);
}

void grpc_call_end(struct grpc_call *call)
{
	call->ends = true;
	(void)nghttp2_session_resume_data(call->client->session, call->id);
}

void grpc_call_cancel(struct grpc_call *call)
{
	rfs_check(nghttp2_submit_rst_stream(call->client->session, 0, call->id, NGHTTP2_CANCEL) ==
	          0);
}

bool grpc_call_has_header(const struct grpc_call *call, const char *line)
{
	char *wanted = mem_printf("\n%s\n", line);
	bool found = strstr((const char *)call->headers.data, wanted) != NULL;

	free(wanted);
	return found;
}
