/* The connections of the API's clients. The first bytes of a client choose the protocol.
 *
 *   client <-- TCP or Unix socket --> struct api_conn <--+--> http2.h
 *                                                        +--> socket pair <--> libmicrohttpd
 *
 * libmicrohttpd reads and writes only sockets, and it cannot get the client's socket: TLS must end
 * in src/tls/, which knows the cluster's certificates. Also, each watch message must be one HTTP
 * chunk, but libmicrohttpd splits chunks at the size of its buffer. So the answer to /watch is sent
 * directly: see api_conn_take_over(). */
#ifndef RFS_API_CONN_H
#define RFS_API_CONN_H

#include "../exchange/api_priv.h"

/* Times without progress after which a connection, or a stream of HTTP/2, is closed: */
#define API_CONN_REQUEST_MS 30000u  /* during the TLS handshake or a request */
#define API_CONN_IDLE_MS    600000u /* during an answer, and with HTTP/1 also after it */

struct api_conn;

/* These functions are for the protocols, and call no handler of an exchange. */

struct api_client *api_conn_client(struct api_conn *c);
/* Let api_conns_send() ask the protocol for its output. */
void api_conn_has_output(struct api_conn *c);
/* Let http2_check_deadlines() run at this time, or soon after it. */
void api_conn_check_at(struct api_conn *c, uint64_t ms);
/* Drop the unsent bytes, and close the connection soon. */
void api_conn_abort(void *conn);
/* While a stream has pinned a connection, it is not closed to make room for another one.
 * false: too few connections would remain for other requests. */
bool api_conn_pin(struct api_conn *c);
void api_conn_unpin(struct api_conn *c);

/* Call this after using or closing a socket from api_http_connect(), because the loop does not poll
 * libmicrohttpd's end of the socket pair. */
void api_conns_wake_http(struct api *a);
/* libmicrohttpd can outlive a connection, so it keeps only the id. NULL: HTTP/1 has ended there. */
struct api_conn *api_conns_find(struct api_conns *all, uint64_t id);
/* Name the request of HTTP/1 that waits for memory, for its answer, or for a part of it; NULL: none. */
void api_conn_set_request(struct api_conn *c, struct exchange *request);
/* Disconnect libmicrohttpd, and get all further output from api_http_send_stream(). Pins `c`, and
 * returns false if that fails. */
bool api_conn_take_over(struct api_conn *c);

#endif
