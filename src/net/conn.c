/* Creates a connection, writes to it, and closes it. */
#include <errno.h>
#include <netinet/tcp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../wire/link/quality.h"
#include "conn_priv.h"
#include "tcp_facts.h"

/* A buffer that becomes empty is freed if it is larger than this. There may be thousands of
 * clients, most of them idle. */
#define BUF_KEEP_BYTES        (2u << 20)
#define BUF_KEEP_BYTES_CLIENT 4096u
/* A peer that sends its hello byte by byte gets this many times the limit for silence. */
#define HELLO_TIMEOUTS_MAX 4u
/* The kernel keeps about this much unsent data. The rest waits in the pacer, where urgent frames can pass it. */
#define UNSENT_BYTES_MAX (128u << 10)

struct net_conn *conn_of(void *data)
{
	struct net_conn *c = data;

	RFS_MAGIC_CHECK(c, CONN_MAGIC);
	return c;
}

int conn_fd(const struct net_conn *c)
{
	uv_os_fd_t fd = -1;

	(void)uv_fileno((const uv_handle_t *)&c->tcp, &fd);
	return fd;
}

/* ---- creation, errors and closing ---- */

struct net_conn *conn_new(uv_loop_t *loop, const struct net_identity *self,
                          const struct net_limits *limits, const struct net_handler *handler,
                          void *ctx)
{
	static thread_local uint64_t last_number;
	static thread_local struct uplink uplink;
	struct net_conn *c = mem_zalloc(sizeof(*c));

	RFS_MAGIC_SET(c, CONN_MAGIC);
	c->number = ++last_number;
	c->pacer.window.uplink = &uplink;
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
	return c;
}

void conn_start_timeout(struct net_conn *c, uv_timer_cb on_timeout)
{
	/* Update libuv's clock before starting the timer. Otherwise the time that earlier work took
	 * would count towards the connection's timeout. */
	uv_update_time(c->loop);
	c->began_ms = c->heard_ms = uv_now(c->loop);
	rfs_check(uv_timer_start(&c->timer, on_timeout, c->limits->connect_timeout_ms, 0) == 0);
}

/* When to give up a connection that is not ready. */
static uint64_t hello_deadline_ms(const struct net_conn *c)
{
	struct link_facts facts = {0};
	uint64_t limit_ms = c->limits->connect_timeout_ms;

	tcp_get_facts(conn_fd(c), &facts);
	limit_ms += QUALITY_SLACKS * quality_slack_of_distance_ms(facts.round_trip_ms);
	limit_ms += c->probes_mtu ? QUALITY_MTU_PROBING_MS : 0;
	return min_u64(c->heard_ms + limit_ms, c->began_ms + HELLO_TIMEOUTS_MAX * limit_ms);
}

void conn_on_timeout(uv_timer_t *timer)
{
	struct net_conn *c = conn_of(timer->data);
	const uint64_t now_ms = uv_now(c->loop), deadline_ms = hello_deadline_ms(c);
	static const char *const doing[] = {
	        [CONN_CONNECTING] = "connecting",
	        [CONN_HANDSHAKE] = "waiting for the TLS handshake",
	        [CONN_HELLO] = "waiting for its hello",
	        [CONN_REFUSING] = "sending a rejection",
	};

	rfs_check(c->state >= CONN_CONNECTING && c->state <= CONN_REFUSING);
	if (now_ms < deadline_ms) {
		rfs_check(uv_timer_start(timer, conn_on_timeout, deadline_ms - now_ms, 0) == 0);
		return;
	}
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
	buf_free(&c->paced);
	buf_free(&c->sending);
	pacer_free(&c->pacer);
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

void conn_end_lookup(struct net_conn *c)
{
	lookup_end(c->lookup);
	c->lookup = NULL;
	free(c->addrs.at);
	c->addrs = (struct host_addresses){0};
}

void conn_end(struct net_conn *c, const struct rfs_err *why)
{
	if (c->state == CONN_CLOSING)
		return;
	c->why = why != NULL ? *why : (struct rfs_err){0};
	c->state = CONN_CLOSING;
	conn_end_lookup(c);
	listener_forget_frame(c);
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
	/* A dialled node can only refuse this program after the handshake. A witness is not trusted. */
	err.is_stranger = code == RFS_EIDENTITY && c->listener == NULL &&
	                  (c->state == CONN_HANDSHAKE || c->peer.witness != 0);
	conn_end(c, &err);
}

bool conn_refuse_witness(struct net_conn *c)
{
	if (c->peer.witness == 0 || (c->self->accepts_witness && c->self->hello.client_role == 0))
		return false;
	conn_fail(c, RFS_EIDENTITY, "node %llu is a witness, which has no data. Use another node",
	          (unsigned long long)c->peer.witness);
	return true;
}

void conn_drop_unsent(const struct net_conn *c)
{
	const struct linger at_once = {.l_onoff = 1};

	(void)setsockopt(conn_fd(c), SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
}

void net_conn_close(struct net_conn *c)
{
	const struct backlog *b = &conn_of(c)->pacer.backlog;

	/* Last words that were flushed must not be lost only because the window was full for a moment. */
	if (c->state == CONN_READY && b->bytes > 0 && !backlog_is_congested(b, uv_now(c->loop))) {
		pacer_drain(&c->pacer, &c->paced, uv_now(c->loop));
		conn_write_out(c);
		c->why = (struct rfs_err){0};
	}
	if (window_is_clogged(&c->pacer.window)) /* it would also block the next connection */
		conn_drop_unsent(c);
	conn_end(c, NULL);
}

void conn_ready(struct net_conn *c)
{
	struct net_peer *p = &c->peer;
	const unsigned unsent_bytes = UNSENT_BYTES_MAX;
	struct rfs_err none;

	(void)setsockopt(conn_fd(c), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_bytes, sizeof(unsent_bytes));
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

void conn_clear_buf(const struct net_conn *c, struct buf *b)
{
	if (b->cap > (c->caller == CALLER_CLIENT ? BUF_KEEP_BYTES_CLIENT : BUF_KEEP_BYTES))
		buf_free(b);
	else
		buf_clear(b);
}

void conn_read_off(struct net_conn *c)
{
	(void)uv_read_stop((uv_stream_t *)&c->tcp);
	c->reading = false;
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

/* Get the frames to send, encrypted if TLS is used. Returns NULL if the connection has failed. */
static struct buf *encrypt_output(struct net_conn *c)
{
	struct rfs_err err = {0};
	int rc;

	if (c->tls == NULL)
		return &c->paced;
	rc = tls_stream_seal(c->tls, &c->paced, &err);
	if (rc != 0) {
		conn_fail(c, rc, "%s", err.msg);
		return NULL;
	}
	conn_clear_buf(c, &c->paced);
	return tls_stream_out(c->tls);
}

static int conn_write(struct net_conn *c, struct buf *out)
{
	uv_buf_t b = {.base = (char *)out->data, .len = out->len};
	int rc = uv_try_write((uv_stream_t *)&c->tcp, &b, 1);

	if (rc > 0)
		conn_count_sent(c, (size_t)rc);
	if (rc >= 0 && (size_t)rc == out->len) {
		conn_clear_buf(c, out);
		return 0;
	}
	if (rc < 0 && rc != UV_EAGAIN)
		return rc;
	return conn_start_write(c, out, rc > 0 ? (size_t)rc : 0);
}

/* Returns true if the pacer has a further piece to send. */
static bool pace_output(struct net_conn *c)
{
	bool has_more = false;

	if (!c->paces)
		buf_move(&c->paced, &c->out);
	else if (c->writing)
		pacer_hold(&c->pacer, &c->out, uv_now(c->loop));
	else
		has_more = pacer_send(&c->pacer, &c->out, &c->paced, uv_now(c->loop));
	if (c->paused) /* no receipts are read, and the pause may last until the output is gone */
		pacer_drain(&c->pacer, &c->paced, uv_now(c->loop));
	conn_clear_buf(c, &c->out);
	return has_more;
}

/* Write until the socket or the window is full. Each piece ends a TLS record, because the receiver cannot see a mark
 * before the end of its record. Returns false if the connection has failed. */
static bool write_pieces(struct net_conn *c)
{
	for (bool has_more = true; has_more;) {
		struct buf *out;
		int rc = 0;

		has_more = pace_output(c);
		if (c->writing)
			break;
		out = encrypt_output(c);
		if (out != NULL && out->len > (has_more ? UNSENT_BYTES_MAX : 0))
			rc = conn_write(c, out);
		if (rc < 0)
			conn_fail(c, rc, "%s", rfs_strerror(rc));
		if (out == NULL || rc < 0)
			return false;
	}
	return true;
}

void conn_write_out(struct net_conn *c)
{
	if (c->state == CONN_CLOSING) {
		buf_clear(&c->out);
		return;
	}
	if (!write_pieces(c))
		return;
	if (net_conn_queued(c) > c->limits->queue_bytes_max)
		conn_fail(c, -ENOBUFS,
		          "the peer reads too slowly: %zu unsent bytes, the limit is %zu",
		          net_conn_queued(c), c->limits->queue_bytes_max);
	else if (c->state == CONN_REFUSING && !c->writing && c->paced.len == 0)
		conn_end(c, &c->why);
}

static void conn_on_written(uv_write_t *req, int status)
{
	struct net_conn *c = conn_of(req->data);

	c->writing = false;
	conn_clear_buf(c, &c->sending);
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
	return c->out.len + c->pacer.backlog.bytes + c->paced.len +
	       (c->tls != NULL ? tls_stream_out(c->tls)->len : 0) +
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
