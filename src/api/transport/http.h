/* HTTP/1, with libmicrohttpd. Each complete request is an exchange of JSON. */
#ifndef RFS_API_HTTP_H
#define RFS_API_HTTP_H

#include "../exchange/api_priv.h"

void api_http_stop(struct api *a); /* after all connections are closed */

/* Create a socket pair for the connection `conn_id`, and serve HTTP on one end. Returns the other
 * end, which the caller closes, or -errno. */
[[nodiscard]] int api_http_connect(struct api *a, uint64_t conn_id);
/* Let libmicrohttpd process its sockets. Returns false if it needs more time. */
bool api_http_work(struct api *a);

/* Append the output of a stream to `out`, until `out` has at least `bytes`. Returns false at the end
 * of the stream. */
bool api_http_send_stream(struct exchange *x, struct buf *out, size_t bytes);
/* Close the exchange of a request, because its connection ends. `x` must not be used any more. */
void api_http_cancel(struct exchange *x);

#endif
