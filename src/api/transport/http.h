/* HTTP/1, with libmicrohttpd. Each complete request is an exchange of JSON. */
#ifndef RFS_API_HTTP_H
#define RFS_API_HTTP_H

#include "../exchange/api_priv.h"

struct http_request;

void api_http_stop(struct api *a); /* after all connections are closed */

/* Create a socket pair for the connection `conn_id`, and serve HTTP on one end. Returns the other
 * end, which the caller closes, or -errno. */
int api_http_connect(struct api *a, uint64_t conn_id);
/* Let libmicrohttpd process its sockets. Returns false if it needs more time. */
bool api_http_work(struct api *a);

bool api_http_waits_for_memory(const struct http_request *r); /* before it takes its body */
/* Whether the request still waits, and ends with the client's output (exchange_may_wait_long()). */
bool api_http_waits_long(const struct http_request *r);
/* Append the output of a stream to `out`, until `out` has at least `bytes`. Returns false at the end
 * of the stream. */
bool api_http_send_stream(struct http_request *r, struct buf *out, size_t bytes);
/* Close the request's exchange, because its connection ends. `r` must not be used any more. */
void api_http_cancel(struct http_request *r);

#endif
