/* Handles a connection after its socket is connected: reading, writing and closing. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "conn_priv.h"

#define IN_FIRST_BYTES 65536u
#define IN_ROOM_MIN    16384u
/* A buffer that becomes empty is freed if it is larger than this. There may be thousands of
 * clients, most of them idle. */
#define BUF_KEEP_BYTES        (2u << 20)
#define BUF_KEEP_BYTES_CLIENT 4096u
#define KEEPALIVE_S           10u
#define UNACKED_MS_MAX        10000u

/* Buffer for received TLS records, used only during the read callback. OpenSSL keeps incomplete
 * records. */
static _Thread_local char records[IN_FIRST_BYTES];

static struct net_conn *conn_of(void *data)
{
	struct net_conn *c = data;

	RFS_MAGIC_CHECK(c, CONN_MAGIC);
	return c;
}

/* ---- creation, errors and closing ---- */

static void conn_on_timer(uv_timer_t *timer);

struct net_conn *conn_new(uv_loop_t *loop, const struct net_identity *self,
                          const struct net_limits *limits, const struct net_handler *handler,
                          void *ctx)
{
	struct net_conn *c = mem_zalloc(sizeof(*c));

	RFS_MAGIC_SET(c, CONN_MAGIC);
	c->loop = loop;
	c->self = self;
	c->limits = limits;
	c->handler = handler;
	c->ctx = ctx;
	rfs_check(uv_tcp_init(loop, &c->tcp) == 0);
	rfs_check(uv_timer_init(loop, &c->timer) == 0);
	c->tcp.data = c;
	c->timer.data = c;
	c->handles = 2;
	conn_start_timeout(c);
	return c;
}

void conn_start_timeout(struct net_conn *c)
{
	/* Update libuv's clock before starting the timer. Otherwise the time that earlier work took
	 * would count towards the connection's timeout. */
	uv_update_time(c->loop);
	rfs_check(uv_timer_start(&c->timer, conn_on_timer, c->limits->connect_timeout_ms, 0) == 0);
}

static void conn_on_timer(uv_timer_t *timer)
{
	struct net_conn *c = conn_of(timer->data);
	static const char *const doing[] = {
	        [CONN_CONNECTING] = "connecting",
	        [CONN_HANDSHAKE] = "waiting for the TLS handshake",
	        [CONN_HELLO] = "waiting for its hello",
	        [CONN_REFUSING] = "sending a rejection",
	};

	rfs_check(c->state >= CONN_CONNECTING && c->state <= CONN_REFUSING);
	if (c->state == CONN_CONNECTING && dial_next_address(c))
		return;
	conn_fail(c, -ETIMEDOUT, "no connection within %u ms (while %s)",
	          c->limits->connect_timeout_ms, doing[c->state]);
}

static void conn_free(struct net_conn *c)
{
	if (c->listener != NULL)
		listener_forget(c);
	tls_stream_free(c->tls);
	buf_free(&c->in);
	buf_free(&c->out);
	buf_free(&c->sending);
	c->magic = 0;
	free(c);
}

void conn_on_handle_closed(uv_handle_t *handle)
{
	struct net_conn *c = conn_of(handle->data);

	if (--c->handles > 0)
		return;
	if (c->listener == NULL || c->was_ready)
		c->handler->on_close(c, &c->why);
	conn_free(c);
}

void conn_end(struct net_conn *c, const struct rfs_err *why)
{
	if (c->state == CONN_CLOSING)
		return;
	if (why != NULL && why != &c->why)
		c->why = *why;
	else if (why == NULL)
		c->why = (struct rfs_err){0};
	c->state = CONN_CLOSING;
	dial_release(c);
	intake_forget(c);
	listener_leave(c);
	if (!c->tcp_closing)
		uv_close((uv_handle_t *)&c->tcp, conn_on_handle_closed);
	uv_close((uv_handle_t *)&c->timer, conn_on_handle_closed);
}

void conn_fail(struct net_conn *c, int code, const char *fmt, ...)
{
	char text[512];
	struct rfs_err err;
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	(void)rfs_err_set(&err, code, "%s: %s", c->peer.name, text);
	conn_end(c, &err);
}

void net_conn_close(struct net_conn *c)
{
	conn_end(conn_of(c), NULL);
}

void conn_ready(struct net_conn *c)
{
	struct net_peer *p = &c->peer;
	struct rfs_err none;

	c->state = CONN_READY;
	c->was_ready = true;
	p->plain = c->tls == NULL;
	if (p->role == 0)
		p->role = p->plain ? CERT_NODE : tls_stream_peer(c->tls, &none)->role;
	if (p->who[0] == '\0')
		memcpy(p->who, p->name, sizeof(p->name));
	(void)uv_timer_stop(&c->timer);
	if (c->paused)
		conn_read_off(c);
	c->handler->on_ready(c);
}

static void clear_buf(const struct net_conn *c, struct buf *b)
{
	if (b->cap > (c->caller == CALLER_CLIENT ? BUF_KEEP_BYTES_CLIENT : BUF_KEEP_BYTES))
		buf_free(b);
	else
		buf_clear(b);
}

/* ---- reading ---- */

void conn_read_off(struct net_conn *c)
{
	(void)uv_read_stop((uv_stream_t *)&c->tcp);
	c->reading = false;
}

/* Before the hello, the peer is unknown, so only short frames are accepted. */
static bool hello_is_too_long(const struct net_conn *c, size_t frame_bytes)
{
	return c->state == CONN_HELLO && frame_bytes > HELLO_BYTES_MAX;
}

static void reject_first_bytes(struct net_conn *c, const struct rfs_err *err)
{
	if (c->state == CONN_HELLO && c->listener != NULL && c->tls == NULL &&
	    tls_guess(c->in.data, c->in.len) == TLS_GUESS_YES)
		hello_refuse_tls(c);
	else
		conn_fail(c, err->code, "%s", err->msg);
}

static void deliver_frames(struct net_conn *c)
{
	size_t at = 0;

	c->frame_bytes = 0;
	while ((c->state == CONN_HELLO || (c->state == CONN_READY && !c->paused)) &&
	       at < c->in.len) {
		struct rfs_err err = {0};
		struct frame f;
		size_t used;
		int rc = frame_parse(c->in.data + at, c->in.len - at, &f, &used, &err);

		if (rc >= 0 && hello_is_too_long(c, used))
			rc = rfs_err_set(&err, RFS_EPROTO,
			                 "the first frame is too long for a hello: %zu bytes",
			                 used);
		if (rc < 0)
			reject_first_bytes(c, &err);
		else if (rc == 0)
			c->frame_bytes = used;
		else if (c->state == CONN_HELLO)
			hello_take(c, &f);
		else
			c->handler->on_frame(c, &f);
		if (rc <= 0)
			break;
		at += used;
	}
	buf_consume(&c->in, at);
	if (c->in.len == 0)
		clear_buf(c, &c->in);
	intake_note(c, at > 0);
}

/* The receive buffer grows with the received data, and not with the length in a frame's header,
 * which may be wrong. */
static void conn_on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *b)
{
	struct net_conn *c = conn_of(handle->data);
	size_t room = c->in.cap - c->in.len;

	(void)suggested;
	if (c->tls != NULL) {
		*b = uv_buf_init(records, sizeof(records));
		return;
	}
	if (room < IN_ROOM_MIN) {
		(void)buf_reserve(&c->in, c->in.cap == 0 ? IN_FIRST_BYTES : IN_ROOM_MIN);
		room = c->in.cap - c->in.len;
	}
	b->base = (char *)c->in.data + c->in.len;
	b->len = room;
}

static void conn_on_eof(struct net_conn *c)
{
	if (c->state == CONN_HANDSHAKE && handshake_again(c))
		return;
	if (c->in.len > 0)
		conn_fail(c, -EPIPE, "connection closed by the peer after %zu bytes of a frame",
		          c->in.len);
	else if (c->state == CONN_HANDSHAKE)
		conn_fail(c, -EPIPE, "connection closed by the peer during the TLS handshake%s",
		          c->heard ? "" : " (perhaps the peer does not use TLS)");
	else if (c->state == CONN_HELLO)
		conn_fail(c, -EPIPE, "connection closed by the peer before its hello");
	else
		conn_fail(c, -EPIPE, "connection closed by the peer");
}

/* Another node only sends on the connection that it has dialled. Linux then acknowledges each small
 * message at once, which costs about as much as the message itself. The option that delays these
 * acknowledgements does not last, so set it again after each read. */
static void delay_tcp_acks(struct net_conn *c)
{
	const int off = 0;
	uv_os_fd_t fd;

	if (c->caller == CALLER_NODE && uv_fileno((uv_handle_t *)&c->tcp, &fd) == 0)
		(void)setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &off, sizeof(off));
}

static void conn_on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *b)
{
	struct net_conn *c = conn_of(stream->data);

	if (n > 0) {
		if (c->tls != NULL && c->listener == NULL && !c->heard &&
		    handshake_refused(c, b->base, (size_t)n))
			return;
		c->heard = true;
		delay_tcp_acks(c);
		if (c->limits->traffic != NULL)
			c->limits->traffic->received += (uint64_t)n;
		if (c->tls != NULL) {
			conn_take_records(c, b->base, (size_t)n);
			return;
		}
		c->in.len += (size_t)n;
		if (c->state == CONN_HANDSHAKE)
			handshake_go_on(c);
		deliver_frames(c);
	} else if (n == 0 && c->in.len == 0) {
		clear_buf(c, &c->in);
	} else if (n == UV_EOF) {
		conn_on_eof(c);
	} else if (n < 0 && !(c->state == CONN_HANDSHAKE && handshake_again(c))) {
		conn_fail(c, (int)n, "%s", rfs_strerror((int)n));
	}
}

/* Decrypts received TLS records and processes the frames in them. Frames that arrived before the
 * end of the connection are still processed. */
void conn_take_records(struct net_conn *c, const void *p, size_t n)
{
	bool shakes = c->state == CONN_HANDSHAKE && c->listener != NULL;
	uint64_t began_ns = shakes ? uv_hrtime() : 0;
	struct rfs_err err = {0};
	int rc = tls_stream_take(c->tls, p, n, &c->in, &err);

	if (shakes)
		listener_spent(c, uv_hrtime() - began_ns);
	if (rc != 0 && rc != -EPIPE)
		buf_clear(&c->out); /* after a TLS error, drop the frames: send only the alert */
	if (tls_stream_out(c->tls)->len > 0)
		conn_write_out(c);
	if (c->state == CONN_HANDSHAKE && rc == 0)
		handshake_go_on(c);
	if (rc == 0 || rc == -EPIPE)
		deliver_frames(c);
	if (rc == -EPIPE && c->state != CONN_CLOSING)
		conn_on_eof(c);
	else if (rc != 0)
		conn_fail(c, rc, "%s", err.msg);
}

void conn_read_on(struct net_conn *c)
{
	int rc;

	if (c->reading)
		return;
	rc = uv_read_start((uv_stream_t *)&c->tcp, conn_on_alloc, conn_on_read);
	if (rc == 0)
		c->reading = true;
	else
		conn_fail(c, rc, "%s", rfs_strerror(rc));
}

static void conn_on_resume(uv_timer_t *timer)
{
	struct net_conn *c = conn_of(timer->data);

	deliver_frames(c);
	if (c->state == CONN_READY && !c->paused)
		conn_read_on(c);
}

void net_conn_pause(struct net_conn *c, bool paused)
{
	if (c->paused == paused)
		return;
	c->paused = paused;
	if (c->state != CONN_READY)
		return;
	if (paused) {
		(void)uv_timer_stop(&c->timer);
		conn_read_off(c);
		intake_forget(c);
	} else {
		/* In a later turn of the loop, process the frames that were received before the
		 * pause, then continue reading from the socket. */
		rfs_check(uv_timer_start(&c->timer, conn_on_resume, 0, 0) == 0);
	}
}

/* End a connection if the other host acknowledges nothing for 10 s. By default, the kernel
 * retransmits for a quarter of an hour, at last only every two minutes, so a host that is back
 * could remain unreachable for this long. */
static void conn_set_options(struct net_conn *c)
{
	unsigned unacked_ms = UNACKED_MS_MAX;
	uv_os_fd_t fd;

	(void)uv_tcp_nodelay(&c->tcp, 1);
	(void)uv_tcp_keepalive(&c->tcp, 1, KEEPALIVE_S);
	if (uv_fileno((uv_handle_t *)&c->tcp, &fd) == 0)
		(void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacked_ms,
		                 sizeof(unacked_ms));
}

void conn_expect_hello(struct net_conn *c)
{
	c->state = CONN_HELLO;
	if (c->listener == NULL)
		hello_send(c);
}

void conn_start(struct net_conn *c)
{
	conn_set_options(c);
	if (c->self->tls != NULL && !c->plain)
		handshake_begin(c);
	else
		conn_expect_hello(c);
	if (c->state != CONN_CLOSING)
		conn_read_on(c);
}

/* ---- writing ---- */

static void conn_on_written(uv_write_t *req, int status);

static void conn_count_sent(const struct net_conn *c, size_t n)
{
	if (c->limits->traffic != NULL)
		c->limits->traffic->sent += n;
}

/* Write `out` with uv_write, except for its first `sent` bytes, which the kernel already has. */
static int conn_start_write(struct net_conn *c, struct buf *out, size_t sent)
{
	struct buf swap = c->sending;
	uv_buf_t b;
	int rc;

	c->sending = *out;
	*out = swap;
	b.base = (char *)c->sending.data + sent;
	b.len = c->sending.len - sent;
	c->write.data = c;
	rc = uv_write(&c->write, (uv_stream_t *)&c->tcp, &b, 1, conn_on_written);
	if (rc == 0) {
		c->writing = true;
		conn_count_sent(c, b.len);
	}
	return rc;
}

static void end_refused_conn(struct net_conn *c)
{
	if (c->state == CONN_REFUSING && !c->writing && c->out.len == 0)
		conn_end(c, &c->why);
}

/* Get the frames to send, encrypted if TLS is used. Returns NULL if the connection has failed. */
static struct buf *encrypt_output(struct net_conn *c)
{
	struct rfs_err err = {0};
	int rc;

	if (c->tls == NULL)
		return &c->out;
	rc = tls_stream_seal(c->tls, &c->out, &err);
	if (rc != 0) {
		conn_fail(c, rc, "%s", err.msg);
		return NULL;
	}
	clear_buf(c, &c->out);
	return tls_stream_out(c->tls);
}

static int conn_write(struct net_conn *c, struct buf *out)
{
	uv_buf_t b = {.base = (char *)out->data, .len = out->len};
	int rc = uv_try_write((uv_stream_t *)&c->tcp, &b, 1);

	if (rc > 0)
		conn_count_sent(c, (size_t)rc);
	if (rc >= 0 && (size_t)rc == out->len) {
		clear_buf(c, out);
		return 0;
	}
	if (rc < 0 && rc != UV_EAGAIN)
		return rc;
	return conn_start_write(c, out, rc > 0 ? (size_t)rc : 0);
}

void conn_write_out(struct net_conn *c)
{
	if (c->state == CONN_CLOSING) {
		buf_clear(&c->out);
		return;
	}
	if (!c->writing) {
		struct buf *out = encrypt_output(c);
		int rc = out != NULL && out->len > 0 ? conn_write(c, out) : 0;

		if (rc < 0)
			conn_fail(c, rc, "%s", rfs_strerror(rc));
		if (out == NULL || rc < 0)
			return;
	}
	if (net_conn_queued(c) > c->limits->queue_bytes_max)
		conn_fail(c, -ENOBUFS,
		          "the peer reads too slowly: %zu unsent bytes, the limit is %zu",
		          net_conn_queued(c), c->limits->queue_bytes_max);
	else
		end_refused_conn(c);
}

static void conn_on_written(uv_write_t *req, int status)
{
	struct net_conn *c = conn_of(req->data);

	c->writing = false;
	clear_buf(c, &c->sending);
	if (status < 0 && status != UV_ECANCELED)
		conn_fail(c, status, "%s", rfs_strerror(status));
	else if (status == 0)
		conn_write_out(c);
}

struct buf *net_conn_out(struct net_conn *c)
{
	RFS_MAGIC_CHECK(c, CONN_MAGIC);
	rfs_check(c->state == CONN_READY || c->state == CONN_CLOSING);
	return &c->out;
}

void net_conn_flush(struct net_conn *c)
{
	RFS_MAGIC_CHECK(c, CONN_MAGIC);
	if (c->state == CONN_READY || c->state == CONN_CLOSING)
		conn_write_out(c);
}

size_t net_conn_queued(const struct net_conn *c)
{
	return c->out.len + (c->tls != NULL ? tls_stream_out(c->tls)->len : 0) +
	       (c->writing ? uv_stream_get_write_queue_size((const uv_stream_t *)&c->tcp) : 0);
}

/* ---- properties ---- */

void *net_conn_ctx(const struct net_conn *c)
{
	RFS_MAGIC_CHECK(c, CONN_MAGIC);
	return c->ctx;
}

void net_conn_set_ctx(struct net_conn *c, void *ctx)
{
	RFS_MAGIC_CHECK(c, CONN_MAGIC);
	c->ctx = ctx;
}

bool net_conn_is_ready(const struct net_conn *c)
{
	return c->state == CONN_READY;
}

const struct net_peer *net_conn_peer(const struct net_conn *c)
{
	return &c->peer;
}
