/* HTTP, with libmicrohttpd. Each complete request becomes a call (call.h). */
#ifndef RFS_API_HTTP_H
#define RFS_API_HTTP_H

#include "api_priv.h"

struct api_http *api_http_new(struct api *a);
void api_http_free(struct api_http *h); /* all calls must have ended */

/* Create a socket pair for the connection `conn_id`, and serve HTTP on one end. Returns the other
 * end, which the caller closes, or -errno. */
int api_http_connect(struct api_http *h, uint64_t conn_id);
/* Call this after using or closing a socket from api_http_connect(), because the loop does not poll
 * libmicrohttpd's end of the socket pair. */
void api_http_notify(struct api_http *h);
/* Let libmicrohttpd process its sockets. Returns false if it needs more time. */
bool api_http_work(struct api_http *h);

#endif
