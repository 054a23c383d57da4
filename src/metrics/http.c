/* A small HTTP server, through which a node offers its web page and its measurements. */
#include "http.h"

#include <errno.h>
#include <microhttpd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/network/accept_pause.h"
#include "../base/check.h"
#include "../base/network/listen.h"
#include "../base/log.h"
#include "../base/mem.h"

#define HTTP_MAGIC       0x68747470u
#define FAILURE_MESSAGES "log messages that say that the HTTP server has failed"

struct http {
	uint32_t magic;
	struct MHD_Daemon *daemon;
	uv_poll_t poll;
	uv_timer_t timer;
	struct listen_sockets sockets;
	uv_poll_t listener;
	struct accept_pause pause;
	unsigned n_connections;
	struct log_limit failures;
	http_serve serve;
	void *ctx;
	unsigned closing;
};

/* ---- requests ---- */

const char *http_query(const struct http_request *rq, const char *name)
{
	const char *v = MHD_lookup_connection_value(rq->connection, MHD_GET_ARGUMENT_KIND, name);

	return v != NULL ? v : "";
}

static const char *get_header(struct MHD_Connection *c, const char *name)
{
	const char *v = MHD_lookup_connection_value(c, MHD_HEADER_KIND, name);

	return v != NULL ? v : "";
}

static void add_header(struct MHD_Response *r, const char *name, const char *value)
{
	if (value != NULL)
		(void)MHD_add_response_header(r, name, value);
}

static enum MHD_Result send_answer(struct MHD_Connection *c, struct http_answer *a)
{
	struct MHD_Response *r;
	enum MHD_Result queued;

	*buf_reserve(&a->body, 1) = '\0';
	r = MHD_create_response_from_buffer(a->body.len, a->body.data, MHD_RESPMEM_MUST_COPY);
	buf_free(&a->body);
	if (r == NULL)
		return MHD_NO;
	add_header(r, "Content-Type", a->type);
	add_header(r, "Content-Security-Policy", a->policy);
	add_header(r, "Access-Control-Allow-Origin", a->allow_origin);
	add_header(r, "Vary", a->allow_origin != NULL ? "Origin" : NULL);
	add_header(r, "Cache-Control", "no-store");
	add_header(r, "X-Content-Type-Options", "nosniff");
	add_header(r, "Allow", a->status == MHD_HTTP_METHOD_NOT_ALLOWED ? "GET, HEAD" : NULL);
	queued = MHD_queue_response(c, a->status, r);
	MHD_destroy_response(r);
	return queued;
}

/* Called by libmicrohttpd when a request's header has arrived, and again at the request's end. Only
 * the last call can answer the request. */
static enum MHD_Result on_request(void *ctx, struct MHD_Connection *c, const char *url,
                                  const char *method, const char *, const char *,
                                  size_t *data_len, void **state)
{
	static char seen;
	struct http *h = ctx;
	struct http_answer a = {.status = MHD_HTTP_OK, .type = "text/plain; charset=utf-8"};
	struct http_request rq = {.path = url, .connection = c};

	RFS_MAGIC_CHECK(h, HTTP_MAGIC);
	if (*state == NULL) {
		*state = &seen;
		return MHD_YES;
	}
	if (*data_len > 0) { /* ignore the request's body */
		*data_len = 0;
		return MHD_YES;
	}
	rq.origin = get_header(c, "Origin");
	rq.host = get_header(c, "Host");
	a.body = (struct buf){0};
	if (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0) {
		h->serve(h->ctx, &rq, &a);
	} else {
		a.status = MHD_HTTP_METHOD_NOT_ALLOWED;
		buf_printf(&a.body, "only GET and HEAD\n");
	}
	return send_answer(c, &a);
}

/* ---- the loop ---- */

static void on_http_timer(uv_timer_t *t);

static void on_connection_change(void *ctx, struct MHD_Connection *, void **,
                                 enum MHD_ConnectionNotificationCode change)
{
	struct http *h = ctx;

	RFS_MAGIC_CHECK(h, HTTP_MAGIC);
	if (change == MHD_CONNECTION_NOTIFY_STARTED)
		h->n_connections++;
	else if (change == MHD_CONNECTION_NOTIFY_CLOSED)
		h->n_connections--;
}

static void run_daemon(struct http *h)
{
	unsigned MHD_LONG_LONG ms;

	if (MHD_run(h->daemon) != MHD_YES && log_limit_allows(&h->failures, FAILURE_MESSAGES))
		log_warn("metrics: the HTTP server has failed to process its connections");
	if (MHD_get_timeout(h->daemon, &ms) == MHD_YES)
		(void)uv_timer_start(&h->timer, on_http_timer, ms, 0);
	else
		(void)uv_timer_stop(&h->timer);
}

static void on_http_timer(uv_timer_t *t)
{
	run_daemon(t->data);
}

static void on_poll(uv_poll_t *p, int, int)
{
	run_daemon(p->data);
}

/* libmicrohttpd does not get the listening socket, because it would spin if descriptors run out. */
static void on_connection(uv_poll_t *listener, int status, int)
{
	struct http *h = listener->data;
	struct sockaddr_storage peer;
	int fd;

	RFS_MAGIC_CHECK(h, HTTP_MAGIC);
	if (status < 0 || h->n_connections >= HTTP_CONNECTIONS_MAX) {
		accept_pause_start(&h->pause);
		return;
	}
	fd = listen_accept(&h->sockets, &peer);
	if (fd >= 0) {
		const socklen_t size = peer.ss_family == AF_INET ? sizeof(struct sockaddr_in)
		                                                 : sizeof(struct sockaddr_in6);

		/* This closes `fd` if it fails. */
		(void)MHD_add_connection(h->daemon, fd, (struct sockaddr *)&peer, size);
		run_daemon(h);
	} else if (accept_must_pause(fd)) {
		if (log_limit_allows(&h->failures, FAILURE_MESSAGES))
			log_warn("metrics: cannot accept connections, trying again: %s",
			         rfs_strerror(fd));
		accept_pause_start(&h->pause);
	}
}

/* ---- start ---- */

__attribute__((format(printf, 2, 0))) static void on_library_log(void *, const char *fmt,
                                                                 va_list args)
{
	char line[256];

	(void)vsnprintf(line, sizeof(line), fmt, args);
	line[strcspn(line, "\n")] = '\0';
	log_debug("metrics: %s", line);
}

static int start_daemon(struct http *h)
{
	const union MHD_DaemonInfo *info;

	h->daemon = MHD_start_daemon(MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_USE_ERROR_LOG,
	                             0, NULL, NULL, on_request, h, MHD_OPTION_EXTERNAL_LOGGER,
	                             on_library_log, NULL, MHD_OPTION_CONNECTION_TIMEOUT,
	                             HTTP_IDLE_SECONDS, MHD_OPTION_NOTIFY_CONNECTION,
	                             on_connection_change, h, MHD_OPTION_END);
	if (h->daemon == NULL)
		return -1;
	info = MHD_get_daemon_info(h->daemon, MHD_DAEMON_INFO_EPOLL_FD);
	return info != NULL ? info->epoll_fd : -1;
}

int http_start(struct http **out, uv_loop_t *loop, const char *host, uint16_t port,
               http_serve serve, void *ctx, struct rfs_err *err)
{
	struct listen_sockets sockets;
	struct http *h;
	int epoll_fd;

	if (listen_open(&sockets, host, port, err) != 0)
		return rfs_err_prefix(err, "metrics: cannot listen on %s port %u", host,
		                      (unsigned)port);
	h = mem_zalloc(sizeof(*h));
	RFS_MAGIC_SET(h, HTTP_MAGIC);
	h->serve = serve;
	h->ctx = ctx;
	epoll_fd = start_daemon(h);
	if (epoll_fd < 0 || uv_poll_init(loop, &h->poll, epoll_fd) != 0) {
		if (h->daemon != NULL)
			MHD_stop_daemon(h->daemon);
		listen_close(&sockets);
		free(h);
		return rfs_err_set(err, -EIO, "metrics: cannot start libmicrohttpd");
	}
	(void)uv_timer_init(loop, &h->timer);
	h->sockets = sockets;
	rfs_check(uv_poll_init(loop, &h->listener, sockets.poll_fd) == 0);
	accept_pause_init(&h->pause, &h->listener, on_connection);
	h->poll.data = h->timer.data = h->listener.data = h->pause.timer.data = h;
	(void)uv_poll_start(&h->listener, UV_READABLE, on_connection);
	(void)uv_poll_start(&h->poll, UV_READABLE, on_poll);
	*out = h;
	return 0;
}

/* ---- stop ---- */

static void on_closed(uv_handle_t *handle)
{
	struct http *h = handle->data;

	RFS_MAGIC_CHECK(h, HTTP_MAGIC);
	if (--h->closing > 0)
		return;
	h->magic = 0;
	free(h);
}

void http_stop(struct http *h)
{
	RFS_MAGIC_CHECK(h, HTTP_MAGIC);
	h->closing = 4;
	uv_close((uv_handle_t *)&h->listener, on_closed);
	uv_close((uv_handle_t *)&h->pause.timer, on_closed);
	listen_close(&h->sockets);
	/* Stop polling the epoll descriptor before MHD_stop_daemon() closes it. */
	uv_close((uv_handle_t *)&h->poll, on_closed);
	uv_close((uv_handle_t *)&h->timer, on_closed);
	MHD_stop_daemon(h->daemon);
}
