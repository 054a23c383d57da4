/* Reads from a connected socket, and passes the bytes to the TLS handshake, to the exchange of hello messages, or to
 * the connection's handler. Reading pauses at the request of the handler, or while a limit in handshake.c or intake.c
 * is reached. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <utlist.h>
#include "../base/check.h"
#include "../base/clock.h"
#include "conn_priv.h"
#include "tcp_facts.h"

#define IN_FIRST_BYTES 65536u
#define IN_ROOM_MIN    16384u
#define WATCH_MS       100u
#define KEEPALIVE_S    10u
#define UNACKED_MS_MAX 10000u
/* If a TLS handshake waits in the queue for longer than this, the listener is considered overloaded. */
#define SHAKE_WAIT_MS_BUSY 250u

/* Buffer for received TLS records, used only during the read callback. OpenSSL keeps incomplete
 * records. */
static thread_local char records[IN_FIRST_BYTES];

static void conn_read_on(struct net_conn *c);

/* ---- frames ---- */

/* Check each connection that has received only part of a frame: close the connection if the frame takes too long, and
 * resume reading if the connection was waiting for memory. */
static void on_frame_timer(uv_timer_t *timer)
{
	struct net_listener *l = timer->data;
	uint64_t now_ms = uv_now(l->loop);
	struct net_conn *c, *next;

	RFS_MAGIC_CHECK(l, LISTENER_MAGIC);
	DL_FOREACH_SAFE2(l->unfinished, c, next, unfinished_next)
	{
		if (intake_check(c, now_ms))
			conn_read_on(c);
	}
	if (l->unfinished == NULL)
		(void)uv_timer_stop(timer);
}

/* Until its hello message has arrived, the peer is unknown, so only short frames are accepted. The reply to a split
 * report is exempt, because it may contain the whole roster. */
static bool hello_is_too_long(const struct net_conn *c, size_t frame_bytes)
{
	return c->state == CONN_HELLO && c->self->split == NULL && frame_bytes > HELLO_BYTES_MAX;
}

static void reject_first_bytes(struct net_conn *c, const struct rfs_err *err)
{
	if (c->state == CONN_HELLO && c->listener != NULL && c->tls == NULL &&
	    tls_guess(c->in.data, c->in.len) == TLS_GUESS_YES)
		hello_refuse_tls(c);
	else
		conn_fail(c, err->code, "%s", err->msg);
}

/* Pass a frame through the pacer to the handler. Returns false if the pacer has consumed it. */
static bool deliver_frame(struct net_conn *c, struct frame f, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf whole = {0};
	const int rc =
	        c->paces ? pacer_receive(&c->pacer, &f, &whole, &c->paced, uv_now(c->loop), err)
	                 : 1;

	if (rc < 0)
		conn_fail(c, rc, "%s", err->msg);
	else if (rc > 0)
		c->handler->on_frame(c, &f);
	return rc > 0;
}

static void deliver_frames(struct net_conn *c)
{
	size_t at = 0;
	const size_t incomplete_before = pacer_incomplete_bytes(&c->pacer);
	bool must_write = false;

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
			must_write |= !deliver_frame(c, f, &err);
		if (rc <= 0)
			break;
		at += used;
	}
	buf_consume(&c->in, at);
	if (c->in.len == 0)
		conn_clear_buf(c, &c->in);
	if (must_write) {
		conn_end_if_clogged(c);
		conn_write_out(c);
	}
	intake_note(c, incomplete_before > 0 ? pacer_incomplete_bytes(&c->pacer) < incomplete_before
	                                     : at > 0);
	if (c->unfinished && !uv_is_active((uv_handle_t *)&c->listener->frame_timer))
		rfs_check(uv_timer_start(&c->listener->frame_timer, on_frame_timer, WATCH_MS,
		                         WATCH_MS) == 0);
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

/* Decrypts received TLS records and processes the frames in them. Frames that arrived before the
 * end of the connection are still processed. */
static void conn_take_records(struct net_conn *c, const void *p, size_t n)
{
	bool shakes = c->state == CONN_HANDSHAKE && c->listener != NULL;
	uint64_t began_ns = shakes ? clock_thread_ns() : 0;
	struct rfs_err err = {0};
	int rc = tls_stream_take(c->tls, p, n, &c->in, &err);

	if (shakes)
		listener_spent(c, clock_thread_ns() - began_ns);
	if (rc != 0 && rc != -EPIPE) {
		/* After a TLS error, discard the frames that wait to be sent, so that only the TLS alert goes out. */
		buf_clear(&c->out);
		buf_clear(&c->paced);
		c->paces = false;
	}
	if (tls_stream_out(c->tls)->len > 0)
		conn_write_out(c);
	if (c->state == CONN_HANDSHAKE && rc == 0 && tls_stream_is_ready(c->tls))
		handshake_done(c);
	if (rc == 0 || rc == -EPIPE)
		deliver_frames(c);
	if (rc == -EPIPE && c->state != CONN_CLOSING)
		conn_on_eof(c);
	else if (rc != 0)
		conn_fail(c, rc, "%s", err.msg);
}

/* ---- first bytes of an accepted connection ---- */

static void accept_plain(struct net_conn *c)
{
	if (tls_context_is_optional(c->self->tls))
		hello_expect(c);
	else
		hello_refuse_plain(c);
}

static void accept_tls(struct net_conn *c)
{
	struct buf first = c->in;

	if (listener_is_too_late(c)) {
		conn_fail(c, RFS_EBUSYLIMIT,
		          "this node was too busy to begin the TLS handshake in time");
		return;
	}
	c->in = (struct buf){0};
	c->tls = tls_stream_new(c->self->tls, true);
	conn_take_records(c, first.data, first.len);
	buf_free(&first);
	if (c->state == CONN_HANDSHAKE || c->state == CONN_HELLO)
		conn_read_on(c);
}

static void listener_on_shake(uv_timer_t *timer)
{
	struct net_listener *l = timer->data;
	struct net_conn *c, *next;

	RFS_MAGIC_CHECK(l, LISTENER_MAGIC);
	DL_FOREACH_SAFE2(l->callers[CALLER_STRANGER].first, c, next, kind_next)
	{
		if (!c->queued)
			continue;
		c->queued = false;
		if (!listener_may_shake(c, listener_on_shake))
			return;
		if (uv_now(l->loop) - c->accepted_ms > SHAKE_WAIT_MS_BUSY)
			l->busy_until_ms = uv_now(l->loop) + c->limits->connect_timeout_ms;
		/* Restart the client's handshake timeout, because the client did not cause the wait in the queue. */
		c->accepted_ms = uv_now(l->loop);
		accept_tls(c);
	}
}

static void detect_tls(struct net_conn *c)
{
	switch (tls_guess(c->in.data, c->in.len)) {
	case TLS_GUESS_UNKNOWN: break;
	case TLS_GUESS_NO: accept_plain(c); break;
	case TLS_GUESS_YES:
		if (listener_may_shake(c, listener_on_shake))
			accept_tls(c);
		else
			conn_read_off(c);
		break;
	}
}

/* ---- the socket ---- */

/* The receive buffer grows with the received data, and not with the length in a frame's header,
 * which may be wrong. */
static void conn_on_alloc(uv_handle_t *handle, size_t, uv_buf_t *b)
{
	struct net_conn *c = conn_of(handle->data);
	size_t room = c->in.cap - c->in.len;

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

/* Make the kernel delay its TCP acknowledgements on a connection from another node. Such a connection carries data in
 * one direction only, so Linux would acknowledge each small message immediately, which costs about as much as the
 * message itself. The kernel resets the option, so it must be set again after each read. */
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
		c->heard_ms = uv_now(c->loop);
		delay_tcp_acks(c);
		if (c->limits->traffic != NULL)
			c->limits->traffic->received += (uint64_t)n;
		if (c->tls != NULL) {
			conn_take_records(c, b->base, (size_t)n);
			return;
		}
		c->in.len += (size_t)n;
		if (c->state == CONN_HANDSHAKE)
			detect_tls(c);
		deliver_frames(c);
	} else if (n == 0 && c->in.len == 0) {
		conn_clear_buf(c, &c->in);
	} else if (n == UV_EOF) {
		conn_on_eof(c);
	} else if (n < 0 && !(c->state == CONN_HANDSHAKE && handshake_again(c))) {
		conn_fail(c, (int)n, "%s", rfs_strerror((int)n));
	}
}

static void conn_read_on(struct net_conn *c)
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
		listener_forget_frame(c);
		if (c->pacer.backlog.bytes > 0)
			conn_write_out(c);
	} else {
		/* Resume in a later iteration of the event loop. conn_on_resume() first processes the frames that are
		 * already buffered, and then reads from the socket again. */
		rfs_check(uv_timer_start(&c->timer, conn_on_resume, 0, 0) == 0);
	}
}

/* Make the kernel close a connection if the other host acknowledges nothing for 10 s. By default, the kernel
 * retransmits for 15 minutes, at intervals that grow to two minutes. A host that has recovered could remain unreachable
 * for a whole interval. */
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

void conn_start(struct net_conn *c)
{
	conn_set_options(c);
	c->probes_mtu = tcp_probes_mtu();
	if (c->self->tls != NULL && !c->plain)
		handshake_begin(c);
	else
		hello_expect(c);
	if (c->state != CONN_CLOSING)
		conn_read_on(c);
}
