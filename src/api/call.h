/* A call executes one request. It is a chain of functions, and the first one is the method
 * (methods.h). A function may end with call_read() or call_leader(), which name the function that
 * gets the result. Otherwise the call ends, and the client receives `error` or else `answer`.
 *
 * Each operation of a call has the rights of the client's certificate, and the store checks them. */
#ifndef RFS_API_CALL_H
#define RFS_API_CALL_H

#include "../base/hash.h"
#include "answer.h"
#include "api_priv.h"
#include "body.h"

#define CALL_TIMEOUT_MS 7000u /* as in etcd */

struct call;
typedef void (*call_fn)(struct call *c);

enum call_state {
	CALL_RUNNABLE,  /* the next function can run */
	CALL_MUST_READ, /* the read is not yet sent to the replica, or must be sent again */
	CALL_READING,
	CALL_AT_LEADER,
	CALL_ENDED,
};

struct call {
	struct api *api;
	uint64_t conn_id;
	enum api_format format;
	struct buf request; /* the bytes of the body */
	struct body body;   /* its parsed JSON is freed each time a call_fn returns */

	/* for the method */
	struct api_rights rights;
	struct buf steps;  /* see model/etcd.h */
	bool serializable; /* call_read() may return an old state */
	uint64_t lease_id, lease_ttl_s;
	uint64_t timeout_ms;     /* of each operation */
	struct fs_result result; /* of the last operation */

	/* for the client */
	struct api_error error;
	struct answer answer;
	unsigned http_status;
	bool is_plain_text, is_http_1_0;

	/* private */
	uint64_t id;
	enum call_state state;
	bool is_large; /* the result of the read has turned out to be large */
	call_fn next;
	uint64_t deadline_ms, retry_ms;
	raft_index min_index;
	struct client_req *at_leader;
	struct buf result_bytes;
	struct budget_share memory;
	void (*ended)(void *ctx);
	void *ctx;
	UT_hash_handle hh;
};

/* ---- for methods ---- */

/* Let this node's replica execute c->steps, which change nothing. Without steps, only the index of
 * the result is useful. Does nothing if c->error is set. */
void call_read(struct call *c, call_fn next);
/* Let the leader execute `op` exactly once. `op` is copied. Does nothing if c->error is set, and
 * sets it if the client's role does not allow `op`. */
void call_leader(struct call *c, const struct fs_op *op, call_fn next);
/* Let the leader create a revision that changes no key. Every role may do this. */
void call_new_revision(struct call *c, call_fn next);

/* Whether the last operation has succeeded. If not, this function sets c->error. */
bool call_check_result(struct call *c);
/* Begin the answer, and write its header. End it with emit_end_answer(). */
struct emitter *call_begin_answer(struct call *c, raft_index revision);

/* ---- for http.c ---- */

void call_init(struct call *c, struct api *a, uint64_t conn_id);
/* Start the call when c->request is complete. `ended` is called once, never from this function.
 * Until then, the call must not be freed. */
void call_start(struct call *c, call_fn method, void (*ended)(void *ctx), void *ctx);
/* Record the size of the answer in the budget, and that the answer has made progress. */
void call_count_memory(struct call *c);
void call_free(struct call *c);

/* ---- for api.c ---- */

struct calls *calls_new(struct api *a);
void calls_free(struct calls *all); /* ends all calls */
void calls_work(struct calls *all);
void calls_take_reply(struct calls *all, const struct wire_reply *reply);

#endif
