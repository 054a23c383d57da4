/* Listens for connections, and accepts them while there is room. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <utlist.h>
#include "../base/check.h"
#include "../base/network/listen.h"
#include "../base/log.h"
#include "../base/mem.h"
#include "conn_priv.h"

#define ACCEPT_TURN_MAX 64u  /* most connections to accept in one turn of the loop */
#define ACCEPT_LACK_MS  100u /* pause in accepting after a lack of file descriptors or memory */
/* If too many connections have not sent a hello yet, one that has taken longer than this may be
 * closed. */
#define STRANGER_MS_MAX 500u

/* ---- closing ---- */

static void listener_on_closed(uv_handle_t *handle)
{
	struct net_listener *l = handle->data;

	RFS_MAGIC_CHECK(l, LISTENER_MAGIC);
	l->handles--;
	listener_maybe_free(l);
}

void net_listener_close(struct net_listener *l, void (*done)(void *ctx), void *ctx)
{
	RFS_MAGIC_CHECK(l, LISTENER_MAGIC);
	rfs_check(!l->closing);
	l->closing = true;
	l->done = done;
	l->done_ctx = ctx;
	uv_close((uv_handle_t *)&l->poll, listener_on_closed);
	listen_close(&l->sockets);
	uv_close((uv_handle_t *)&l->accept_timer, listener_on_closed);
	uv_close((uv_handle_t *)&l->shake_timer, listener_on_closed);
	uv_close((uv_handle_t *)&l->frame_timer, listener_on_closed);
	for (struct net_conn *c = l->conns; c != NULL; c = c->next)
		conn_end(c, NULL);
}

/* ---- accepting ---- */

static void listener_on_poll(uv_poll_t *poll, int status, int events);

static void resume_accepting(struct net_listener *l)
{
	if (l->closing || !uv_is_active((uv_handle_t *)&l->accept_timer))
		return;
	(void)uv_timer_stop(&l->accept_timer);
	rfs_check(uv_poll_start(&l->poll, UV_READABLE, listener_on_poll) == 0);
}

static void set_peer_name(struct net_conn *c)
{
	struct sockaddr_storage storage = {0};
	struct sockaddr *addr = (struct sockaddr *)&storage;
	char host[INET6_ADDRSTRLEN];
	int len = sizeof(storage);

	/* A socket at "::" shows an IPv4 address as ::ffff:10.0.0.1. */
	if (uv_tcp_getpeername(&c->tcp, addr, &len) == 0 &&
	    uv_ip_name(addr, host, sizeof(host)) == 0)
		addr_name_of(strchr(host, '.') != NULL && strchr(host, ':') != NULL
		                     ? strrchr(host, ':') + 1
		                     : host,
		             addr_get_port(addr), c->peer.name, sizeof(c->peer.name));
	else
		(void)snprintf(c->peer.name, sizeof(c->peer.name), "?");
}

static void add_accepted_conn(struct net_listener *l, int fd)
{
	struct net_conn *c = conn_new(l->loop, l->self, l->limits, l->handler, l->ctx);
	int rc;

	conn_start_timeout(c, conn_on_timeout);
	c->listener = l;
	c->accepted_ms = uv_now(l->loop);
	DL_APPEND(l->conns, c);
	listener_count(c, CALLER_STRANGER);
	rc = uv_tcp_open(&c->tcp, fd);
	if (rc < 0)
		(void)close(fd);
	set_peer_name(c);
	if (rc < 0)
		conn_fail(c, rc, "%s", rfs_strerror(rc));
	else
		conn_start(c);
}

static void listener_on_rested(uv_timer_t *timer)
{
	struct net_listener *l = timer->data;

	RFS_MAGIC_CHECK(l, LISTENER_MAGIC);
	rfs_check(uv_poll_start(&l->poll, UV_READABLE, listener_on_poll) == 0);
}

/* Pause accepting for `ms` milliseconds. New connections wait in the kernel's queue. */
static void pause_accepting(struct net_listener *l, uint64_t ms)
{
	(void)uv_poll_stop(&l->poll);
	rfs_check(uv_timer_start(&l->accept_timer, listener_on_rested, ms, 0) == 0);
}

/* Whether another connection may be accepted; if not, accepting pauses. Many clients may connect at
 * once, for example after a change of leader. So an old connection is closed to make room only if
 * it had enough time to send its hello, and is not waiting for its TLS handshake. */
static bool may_accept_more(struct net_listener *l)
{
	uint64_t now_ms = uv_now(l->loop), age_ms;
	struct net_conn *c;

	if (l->callers[CALLER_STRANGER].n < l->limits->strangers_max)
		return true;
	DL_FOREACH2(l->callers[CALLER_STRANGER].first, c, kind_next)
	{
		if (!c->queued)
			break;
	}
	age_ms = c != NULL ? now_ms - c->accepted_ms : 0;
	if (age_ms < STRANGER_MS_MAX) {
		pause_accepting(l, STRANGER_MS_MAX - age_ms);
		return false;
	}
	conn_fail(c, RFS_EBUSYLIMIT,
	          "no hello was received within %u ms, and other connections are waiting",
	          (unsigned)age_ms);
	return true;
}

/* Accepts connections without uv_listen(), which would close all waiting connections or call its
 * callback in an endless loop if file descriptors run out. */
static void listener_on_poll(uv_poll_t *poll, int status, int)
{
	struct net_listener *l = poll->data;

	RFS_MAGIC_CHECK(l, LISTENER_MAGIC);
	if (status < 0) {
		pause_accepting(l, ACCEPT_LACK_MS);
		return;
	}
	for (unsigned i = 0; i < ACCEPT_TURN_MAX && may_accept_more(l); i++) {
		int fd = listen_accept(&l->sockets, NULL);

		if (fd >= 0) {
			add_accepted_conn(l, fd);
		} else if (fd == -EAGAIN) {
			return;
		} else if (fd == -EMFILE || fd == -ENFILE || fd == -ENOBUFS || fd == -ENOMEM) {
			if (log_limit_allows(&l->failures, "messages about failed connections"))
				log_warn("%s: cannot accept connections, trying again: %s", l->name,
				         rfs_strerror(fd));
			pause_accepting(l, ACCEPT_LACK_MS);
			return;
		} /* other errors concern only one connection: accept the next one */
	}
}

/* ---- listening ---- */

void net_ignore_sigpipe(void)
{
	struct sigaction now;

	if (sigaction(SIGPIPE, NULL, &now) == 0 && now.sa_handler == SIG_DFL)
		(void)signal(SIGPIPE, SIG_IGN);
}

int net_listen(struct net_listener **out, uv_loop_t *loop, const struct net_identity *self,
               const struct net_limits *limits, const char *host, uint16_t port,
               const struct net_handler *handler, void *ctx, struct rfs_err *err)
{
	struct net_listener *l;
	struct listen_sockets sockets;
	struct rfs_err why;
	char name[NET_NAME_BYTES];

	net_ignore_sigpipe();
	if (host[0] == '\0')
		host = "0.0.0.0";
	addr_name_of(host, port, name, sizeof(name));
	/* Create the socket without libuv: after an error, a libuv handle could be freed only in a
	 * later turn of the loop, and the loop may never run. */
	if (listen_open(&sockets, host, port, &why) != 0)
		return rfs_err_set(err, why.code, "cannot listen on %s: %s", name, why.msg);
	l = mem_zalloc(sizeof(*l));
	RFS_MAGIC_SET(l, LISTENER_MAGIC);
	l->loop = loop;
	l->self = self;
	l->limits = limits;
	l->handler = handler;
	l->ctx = ctx;
	l->on_stranger_left = resume_accepting;
	l->sockets = sockets;
	addr_name_of(host, sockets.port, l->name, sizeof(l->name));
	l->poll.data = l->accept_timer.data = l->shake_timer.data = l->frame_timer.data = l;
	rfs_check(uv_poll_init(loop, &l->poll, sockets.poll_fd) == 0);
	rfs_check(uv_timer_init(loop, &l->accept_timer) == 0);
	rfs_check(uv_timer_init(loop, &l->shake_timer) == 0);
	rfs_check(uv_timer_init(loop, &l->frame_timer) == 0);
	l->handles = 4;
	rfs_check(uv_poll_start(&l->poll, UV_READABLE, listener_on_poll) == 0);
	*out = l;
	return 0;
}

uint16_t net_listener_port(const struct net_listener *l)
{
	return l->sockets.port;
}

bool net_listener_is_stranded(const struct net_listener *l)
{
	return listen_is_stranded(&l->sockets);
}
