/* Serves etcd's v3 API with gRPC and as JSON over HTTP, as a part of a node (docs/reference/etcd-api.md).
 *
 * Each folder is a layer. transport/ and methods/ do not know each other: they meet in exchange/.
 *
 *   transport/     listener.h accepts connections, and conns.h gives them turns. Each connection
 *                  speaks HTTP/1 (http.h, with libmicrohttpd) or HTTP/2 (http2.h, with nghttp2).
 *   exchange/      exchange.h queues the messages of one request and of its answer. budget.h shares
 *                  the memory among the connections.
 *   methods/       methods.h says what each path does. A call (call.h) reads from this node's
 *                  replica, or sends an operation to the leader. streams.h serves Watch, and
 *                  recipe.h describes Lock and Election.
 *   codec/         reads requests (body.h, kv_request.h), and writes answers (emit.h, answer.h) and
 *                  errors (error.h), in JSON or protobuf. All layers use it.
 *
 * service.h is all of this except transport/. It gets its clocks and timers from exchange/shell.h, so that the
 * simulator can run it.
 *
 * Callbacks of the event loop only note that there is work. api_work() does it, and stops after a
 * few milliseconds, so that many clients do not delay Raft's heartbeats.
 *
 * Thread: the loop's thread. */
#ifndef RFS_API_API_H
#define RFS_API_API_H

#include <uv.h>
#include "exchange/opts.h"

struct api;

struct api *api_new(uv_loop_t *loop, const struct api_opts *opts);
/* Begin to accept connections. Errors: those of listen_open(); api_stop() is needed anyway. */
[[nodiscard]] int api_listen(struct api *a, struct rfs_err *err);
/* Close all connections. Later, the API frees itself and calls api_opts.stopped(). */
void api_stop(struct api *a);

/* Call this at the end of each turn of the loop, after replica_end_turn(). */
void api_work(struct api *a);
/* The API is a client of the replica, with `a` as its link. Pass it the replica's messages. */
void api_take_reply(struct api *a, const struct wire_message *m);
/* Close the connections of the host with this public key, whose certificate was revoked. */
void api_close_revoked(struct api *a, const char *key);

#endif
