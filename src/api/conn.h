/* The connections of the API's clients.
 *
 *   client <-- TCP or Unix socket --> struct api_conn <-- socket pair --> libmicrohttpd
 *
 * libmicrohttpd does not get the client's socket, for two reasons. TLS must end in src/tls/. And
 * each watch message must be one HTTP chunk, but libmicrohttpd splits chunks at the size of its
 * buffer. So the answer to /watch is sent directly: see api_conn_take_over(). */
#ifndef RFS_API_CONN_H
#define RFS_API_CONN_H

#include "api_priv.h"

struct api_conn;

struct api_conns *api_conns_new(struct api *a); /* free() it after all connections closed */
void api_conns_close_all(struct api_conns *all);
/* Move the bytes of connections that are ready, and close those that have timed out. */
void api_conns_work(struct api_conns *all);
void api_conns_close_revoked(struct api_conns *all, const char *key);

/* Whether another connection may be added. At a limit, an idle connection is closed for it. */
bool api_conns_make_room(struct api_conns *all);
void api_conns_add(struct api_conns *all, int fd); /* takes the socket */

/* A connection can end at any time, so other files keep only its id. NULL: it has ended. */
struct api_conn *api_conns_find(struct api_conns *all, uint64_t id);
struct api_rights api_conn_rights(const struct api_conn *c);
/* Log why a request of this client was refused, unless there are too many such messages.
 * `c` may be NULL. */
void api_conn_log_refusal(struct api_conn *c, const char *why);
void api_conn_close(struct api_conn *c); /* frees `c`, which may be NULL */
/* Say whether a complete request waits for its answer, or for a part of it. */
void api_conn_set_busy(struct api_conn *c, bool is_busy);

/* Disconnect libmicrohttpd, so that the caller can use the functions below. Sets *owner to `c`, and
 * to NULL when the connection ends. false: too few connections would remain for other requests. */
bool api_conn_take_over(struct api_conn *c, struct api_conn **owner);
void api_conn_send(struct api_conn *c, struct buf *bytes); /* frees `bytes` */
bool api_conn_has_unsent(const struct api_conn *c);
/* Close the connection when everything is sent. Sets *owner to NULL at once. */
void api_conn_finish(struct api_conn *c);

#endif
