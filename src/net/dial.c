/* Connects to a server: looks up the host name and tries its addresses one after the other. */
#include <errno.h>
#include <string.h>
#include "../base/check.h"
#include "../base/clock.h"
#include "conn_priv.h"

#define POLL_MS_MAX 20u /* longest pause between two checks whether a lookup has ended */

static void dial_try(struct net_conn *c, const struct sockaddr *addr);
static void dial_on_timeout(uv_timer_t *timer);

/* Called when the socket of a failed attempt is closed. Connects to the address `again` with a new
 * socket, unless the connection has ended in the meantime. */
static void dial_on_tcp_closed(uv_handle_t *handle)
{
	struct net_conn *c = conn_of(handle->data);

	if (c->state == CONN_CLOSING) {
		conn_on_handle_closed(handle);
		return;
	}
	c->tcp_closing = false;
	rfs_check(uv_tcp_init(c->loop, &c->tcp) == 0);
	c->tcp.data = c;
	dial_try(c, (const struct sockaddr *)&c->again);
}

static void dial_with_new_socket(struct net_conn *c)
{
	c->tcp_closing = true;
	uv_close((uv_handle_t *)&c->tcp, dial_on_tcp_closed);
}

/* Connect to the same address again. */
static void dial_again(struct net_conn *c)
{
	int len = sizeof(c->again);

	c->state = CONN_CONNECTING;
	c->reading = false;
	if (uv_tcp_getpeername(&c->tcp, (struct sockaddr *)&c->again, &len) == 0)
		dial_with_new_socket(c);
	else
		conn_fail(c, -ECONNRESET, "%s", rfs_strerror(-ECONNRESET));
}

/* Give up the current address of the host, and connect to the next one. False: there is none. */
static bool dial_next_address(struct net_conn *c)
{
	if (c->address + 1 >= c->addrs.n)
		return false;
	c->again = c->addrs.at[++c->address];
	conn_start_timeout(c, dial_on_timeout);
	if (!c->tcp_closing)
		dial_with_new_socket(c);
	return true;
}

static void dial_on_timeout(uv_timer_t *timer)
{
	struct net_conn *c = conn_of(timer->data);

	if (c->state != CONN_CONNECTING || !dial_next_address(c))
		conn_on_timeout(timer);
}

static void dial_failed(struct net_conn *c, int code)
{
	if (!dial_next_address(c))
		conn_fail(c, code, "%s", rfs_strerror(code));
}

static void dial_on_connect(uv_connect_t *req, int status)
{
	struct net_conn *c = conn_of(req->data);

	if (c->state != CONN_CONNECTING || c->tcp_closing)
		return;
	if (status < 0) {
		dial_failed(c, status);
		return;
	}
	c->was_accepted = true;
	conn_end_lookup(c);
	conn_start(c);
}

static void dial_try(struct net_conn *c, const struct sockaddr *addr)
{
	int rc;

	c->state = CONN_CONNECTING;
	c->connect.data = c;
	rc = uv_tcp_connect(&c->connect, &c->tcp, addr, dial_on_connect);
	if (rc < 0)
		dial_failed(c, rc);
}

static void dial_on_lookup_timer(uv_timer_t *timer)
{
	struct net_conn *c = conn_of(timer->data);
	struct rfs_err err = {0};
	int rc;

	c->lookup_ms = clock_mono_ms() - c->dialled_ms;
	rc = lookup_result(c->lookup, &c->addrs, &err);
	if (rc == 0) {
		for (size_t i = 0; i < c->addrs.n; i++)
			addr_set_port((struct sockaddr *)&c->addrs.at[i], c->port);
		conn_start_timeout(c, dial_on_timeout);
		dial_try(c, (const struct sockaddr *)c->addrs.at);
	} else if (rc != -EINPROGRESS) {
		conn_fail(c, rc, "cannot look up the host name: %s", err.msg);
	} else if (c->lookup_ms >= LOOKUP_WAIT_MS) {
		conn_fail(c, -ETIMEDOUT, "cannot look up the host name: no answer within %u ms",
		          LOOKUP_WAIT_MS);
	} else {
		(void)uv_timer_start(timer, dial_on_lookup_timer,
		                     c->lookup_ms < POLL_MS_MAX ? 1 : POLL_MS_MAX, 0);
	}
}

uint64_t net_conn_lookup_ms(const struct net_conn *c)
{
	return c->lookup_ms;
}

bool net_conn_was_accepted(const struct net_conn *c)
{
	return c->was_accepted;
}

struct net_conn *net_dial(uv_loop_t *loop, const struct net_identity *self,
                          const struct net_limits *limits, const char *host, uint16_t port,
                          uint64_t to_node, const struct net_handler *handler, void *ctx)
{
	struct net_conn *c = conn_new(loop, self, limits, handler, ctx);
	struct sockaddr_storage addr;

	conn_start_timeout(c, dial_on_timeout);
	net_ignore_sigpipe();
	c->on_tls_refused = dial_again;
	c->to_node = to_node;
	c->port = port;
	addr_name_of(host, port, c->peer.name, sizeof(c->peer.name));
	if (uv_ip4_addr(host, port, (struct sockaddr_in *)&addr) == 0 ||
	    uv_ip6_addr(host, port, (struct sockaddr_in6 *)&addr) == 0) {
		dial_try(c, (const struct sockaddr *)&addr);
		return c;
	}
	c->state = CONN_LOOKUP;
	c->dialled_ms = clock_mono_ms();
	c->lookup = lookup_begin(host);
	(void)uv_timer_start(&c->timer, dial_on_lookup_timer, 0, 0);
	return c;
}
