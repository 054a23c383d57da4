/* A test server for the transports of etcd's API (HTTP/1 and HTTP/2). It runs on socket pairs without a node, and has
 * only these simple methods:
 *
 *   /echo      a stream that sends each message back
 *   /once      sends the first message back, and ends
 *   /size/N    answers with N bytes, which are generated only as the transport sends them
 *   /hold      a stream that receives nothing
 *   /wait      never answers
 *   /leader    answers "yes" if the client has sent "hasleader: true", or else "no"
 *   any other  fails with code 7, the text ECHO_API_ERROR and the detail "why" */
#ifndef RFS_TESTS_ECHO_API_H
#define RFS_TESTS_ECHO_API_H

#include "../../src/api/exchange/api_priv.h"

#define ECHO_API_ERROR " 100% \xc3\xa4\n"

struct echo_api {
	/* Must be first, because the handlers cast its address to the whole struct. */
	struct api api;
	uv_loop_t loop;
	struct echo *ready;
	/* How many requests have reached a handler, and how many of them are not finished. */
	unsigned n_begun, n_open;
};

struct echo_api *echo_api_new(unsigned files_max);
/* Close all connections, and free the server. Aborts if a request is still open, or if memory is still charged to the
 * API's limits. */
void echo_api_free(struct echo_api *e);
/* Returns the client's end of a new connection, which does not block. Returns -1 if the server has no room
 * for another connection. */
int echo_api_connect(struct echo_api *e);
/* Run the event loop once, without waiting. Returns whether more work is due at once. */
bool echo_api_turn(struct echo_api *e);

/* Send arbitrary bytes to a new server on one connection. The first byte chooses how they are split, and whether the
 * client reads. Aborts if the server leaks a request or memory. */
void echo_api_run_bytes(const uint8_t *data, size_t size);

#endif
