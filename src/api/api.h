/* Serves etcd's v3 API with gRPC and as JSON over HTTP, as a part of a node (docs/api.md).
 *
 * A request passes these files, in this order:
 *
 *   listener.h     accepts the connection
 *   conn.h         decrypts the bytes, and passes them to one of the next two
 *   http.h         HTTP/1, with libmicrohttpd
 *   http2.h        HTTP/2, with nghttp2; http2_head.h and grpc.h know its headers
 *   exchange.h     queues the messages of one request and of its answer
 *   call.h         reads from this node's replica, or sends an operation to the leader
 *   methods.h      what each path does: kv.c, leases.c, streams.c, info.c, maintenance.c and backups.c
 *   streams.h      serves Watch: stream.h is one client's stream, and barrier.h delays its new watches
 *
 * They use these parts, which do no I/O:
 *
 *   body.h         reads the fields of requests, in JSON or protobuf
 *   kv_request.h   checks a request about keys, and converts it to steps (model/etcd.h)
 *   new_keys.h     chooses the mode and the owner of new files
 *   emit.h         writes the fields of answers, in JSON or protobuf
 *   answer.h       converts a result to an answer, piece by piece
 *   watch.h        finds the events of one watch in the store's history
 *   error.h        etcd's error codes and texts
 *   unserved.h     what to use instead of the methods that are missing
 *   budget.h       limits the memory of all connections together
 *
 * Callbacks of the event loop only note that there is work. api_work() does it, and stops after a
 * few milliseconds, so that many clients do not delay Raft's heartbeats.
 *
 * Thread: the loop's thread. */
#ifndef RFS_API_API_H
#define RFS_API_API_H

#include <uv.h>
#include "../config/config.h"
#include "../replica/replica.h"

struct api;

/* Everything is borrowed until the API has stopped. */
struct api_opts {
	struct replica *replica;
	const struct config *config;
	const struct config_node *self; /* api_port 0: no TCP port */
	const char *data_dir;           /* without TLS, the Unix socket is created here */
	struct tls_context *tls;        /* NULL: no encryption, and every client may change keys */
	unsigned files_max;             /* file descriptors for all connections together */
	/* Get the "host:port" at which a member serves the API; "": nowhere, or unknown. */
	void (*get_address)(void *ctx, raft_id member, char address[WIRE_TEXT_MAX]);
	void (*stopped)(void *ctx); /* see api_stop() */
	void *ctx;
};

struct api *api_new(uv_loop_t *loop, const struct api_opts *opts);
/* Begin to accept connections. Errors: those of listen_on(); api_stop() is needed anyway. */
int api_listen(struct api *a, struct rfs_err *err);
/* Close all connections. Later, the API frees itself and calls api_opts.stopped(). */
void api_stop(struct api *a);

/* Call this at the end of each turn of the loop, after replica_end_turn(). */
void api_work(struct api *a);
/* The API is a client of the replica, with `a` as its link. Pass it the replica's messages. */
void api_take_reply(struct api *a, const struct wire_message *m);
/* Close the connections of the host with this public key, whose certificate was revoked. */
void api_close_revoked(struct api *a, const char *key);

#endif
