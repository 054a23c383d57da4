/* A small HTTP server on a libuv loop. It answers GET and HEAD requests immediately. It uses
 * libmicrohttpd without a thread: the loop polls libmicrohttpd's epoll descriptor. Thread: the
 * loop's thread. */
#ifndef RFS_METRICS_HTTP_H
#define RFS_METRICS_HTTP_H

#include <stdint.h>
#include <uv.h>
#include "../base/buf.h"
#include "../base/err.h"

#define HTTP_CONNECTIONS_MAX 32u /* HTTP connections served at the same time; others wait */
#define HTTP_IDLE_SECONDS    5u  /* close idle connections after this time, as others may wait */

struct http;

struct http_request {
	const char *path;   /* "/metrics" */
	const char *origin; /* the request's Origin header, or "" */
	const char *host;   /* its Host header, or "" */
	void *connection;   /* for http_query() */
};

/* The value of the query parameter `name`, or "". Valid until the request is answered. */
const char *http_query(const struct http_request *rq, const char *name);

struct http_answer {
	unsigned status;          /* default 200 */
	const char *type;         /* Content-Type; default text/plain */
	const char *policy;       /* Content-Security-Policy or NULL */
	const char *allow_origin; /* Access-Control-Allow-Origin or NULL */
	struct buf body;
};

/* Answer an HTTP request by filling in `a`, which contains the defaults. Its pointers must be valid
 * until the next turn of the loop. */
typedef void (*http_serve)(void *ctx, const struct http_request *rq, struct http_answer *a);

/* Start to listen on host:port; `host` is a name or an address. Looking up a name blocks. Errors:
 * -errno. */
[[nodiscard]] int http_start(struct http **out, uv_loop_t *loop, const char *host, uint16_t port,
                             http_serve serve, void *ctx, struct rfs_err *err);
/* Stop the HTTP server at once. A later turn of the loop frees it. */
void http_stop(struct http *h);

#endif
