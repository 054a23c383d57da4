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
struct http_request;

/* ---- for api.c and listener.c; these functions call the handlers of exchanges ---- */

struct api_conns *api_conns_new(struct api *a);
void api_conns_free(struct api_conns *all); /* closes all connections */
/* Receive from the connections that are ready, and close those that have timed out. */
void api_conns_receive(struct api_conns *all);
/* Send what the exchanges have queued, with one system call for each connection. */
void api_conns_send(struct api_conns *all);
void api_conns_close_revoked(struct api_conns *all, const char *key);
void api_conns_close_all(struct api_conns *all);

/* Whether another connection may be added. At a limit, an idle connection is closed for it. */
bool api_conns_make_room(struct api_conns *all);
void api_conns_add(struct api_conns *all, int fd); /* takes the socket */

/* ---- for the protocols; these functions call no handler ---- */

const struct api_rights *api_conn_rights(const struct api_conn *c);
/* Log why a request of this client was refused, unless there are too many such messages. */
void api_conn_log_refusal(struct api_conn *c, const char *why);
/* Let api_conns_send() ask the protocol for its output. */
void api_conn_has_output(struct api_conn *c);
/* Let http2_check_deadlines() run at this time, or soon after it. */
void api_conn_check_at(struct api_conn *c, uint64_t ms);
/* Drop the unsent bytes, and close the connection soon. */
void api_conn_abort(struct api_conn *c);
/* While a stream has pinned a connection, it is not closed to make room for another one.
 * false: too few connections would remain for other requests. */
bool api_conn_pin(struct api_conn *c);
void api_conn_unpin(struct api_conn *c);

/* libmicrohttpd can outlive a connection, so it keeps only the id. NULL: HTTP/1 has ended there. */
struct api_conn *api_conns_find(struct api_conns *all, uint64_t id);
/* Name the complete request of HTTP/1 that waits for its answer, or for a part of it; NULL: none. */
void api_conn_set_request(struct api_conn *c, struct http_request *request);
/* Disconnect libmicrohttpd, and get all further output from api_http_send_stream(). Pins `c`, and
 * returns false if that fails. */
bool api_conn_take_over(struct api_conn *c);

#endif
