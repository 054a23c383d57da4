/* A call executes one request. It is a chain of functions, and the first one is the method
 * (methods.h). A function may end with one of the operations below, which name the next function.
 * Otherwise the call ends, and the client receives `error` or else `answer`.
 *
 * Each operation of a call has the rights of the client's certificate, and the store checks them. */
#ifndef RFS_API_CALL_H
#define RFS_API_CALL_H

#include "../../base/hash.h"
#include "../codec/answer.h"
#include "../codec/body.h"
#include "../exchange/exchange.h"

#define CALL_TIMEOUT_MS 7000u /* as in etcd */

struct call;
typedef void (*call_fn)(struct call *c);

enum call_state {
	CALL_RECEIVING, /* waits for a message of the client */
	CALL_RUNNABLE,  /* the next function can run */
	CALL_MUST_READ, /* the read is not yet sent to the replica, or must be sent again */
	CALL_QUEUED,    /* waits for its turn in a budget */
	CALL_READING,
	CALL_AT_LEADER,
	CALL_WAITING,
	CALL_ASLEEP,
	CALL_ENDED,
};

struct call {
	/* for the method */
	struct api *api;
	struct exchange *exchange;
	enum api_format format;
	struct body body; /* the request; its parsed messages are freed when a call_fn returns */
	struct api_rights rights;
	unsigned variant;  /* of a method that serves several paths: see methods.h */
	uint32_t command;  /* see model/source.h; 0: the call has sent nothing to the leader yet */
	struct buf steps;  /* see model/etcd.h */
	bool serializable; /* call_read() may return an old state */
	uint64_t lease_id, lease_ttl_s;
	uint64_t awaited;        /* a revision or a count that the method waits for */
	uint64_t timeout_ms;     /* of each operation */
	struct fs_result result; /* of the last operation */
	struct waiter *wait;     /* see waiters.h */
	call_fn on_free;         /* runs last, when the exchange is closed; may be NULL */

	/* private */
	uint64_t id; /* of the read */
	enum call_state state;
	bool is_stream, has_begun_answer;
	bool is_renewal;    /* see enum call_kind */
	bool is_local;      /* its method has not run yet, and will wait for api.acknowledged */
	bool is_confirmed;  /* the read needs no majority any more, and runs when it has its turn */
	uint32_t bytes_max; /* of the operation's result; 0: a read only gets its confirmation */
	/* The memory that the call has reserved for the result of its change; 0: the change returns no values. */
	size_t reserved_bytes;
	uint64_t queued_ms;
	uint64_t counted_since_ms; /* when the operation began; 0: `raftctl top` does not count it */
	bool is_commit;
	call_fn then;
	uint64_t deadline_ms;
	raft_index min_index;
	struct client_req *at_leader;
	struct buf result_bytes;
	struct api_client *client;
	struct budget_share memory;
	struct budget_waiter waiter;
	struct call **queue, *prev, *next; /* `queue` NULL: the call is in no queue */
	UT_hash_handle hh;                 /* only in CALL_READING */

	/* for the client */
	struct answer answer;
	struct api_error error;
};

/* ---- operations ---- */

/* Let this node's replica execute c->steps, which change nothing. Without steps, only the index of
 * the result is useful. Does nothing if c->error is set. */
void call_read(struct call *c, call_fn next);
/* Let the leader execute `op` exactly once. `op` is copied. Does nothing if c->error is set, and
 * sets it if the client's role does not allow `op`. If the cluster's protocol version lacks `op`,
 * the result is -EOPNOTSUPP. */
void call_leader(struct call *c, const struct fs_op *op, call_fn next);
/* The same for an FS_OP_ETCD_CHANGE with c->steps and these flags. After call_wait_for_memory(), the change fails
 * with -EMSGSIZE if its result is much larger than the reserved memory. */
void call_change(struct call *c, uint32_t flags, call_fn next);
/* Let the leader create a revision that changes no key. Every role may do this. */
void call_new_revision(struct call *c, call_fn next);
/* Run `next` when there is memory for the values that a change will return. */
void call_wait_for_memory(struct call *c, call_fn next);
/* The same for a larger result, after a change has failed with -EMSGSIZE. Returns false, and does nothing, if no larger
 * result is allowed. */
bool call_wait_for_more_memory(struct call *c, call_fn next);
/* Call this when a change has its final result. Later changes reserve as much as recent ones have returned. */
void call_note_result_size(struct call *c);
/* Run `next` after about `ms`. */
void call_wait(struct call *c, uint64_t ms, call_fn next);
/* Free the request, the steps and the result. Run `next` after call_wake(), or when the client has
 * become ready (exchange_handler.on_ready). */
void call_sleep(struct call *c, call_fn next);
void call_wake(struct call *c); /* ends the sleep */
/* For a stream: run `next` when c->body has another message. At the end of the input, the call ends.
 * gRPC first sends c->answer, if there is one; JSON sends all messages together at the end. */
void call_receive(struct call *c, call_fn next);
/* End the call without an answer. The caller must attach its own handler to the exchange. `c` is
 * valid until the call_fn returns. */
struct exchange *call_hand_over(struct call *c);

/* ---- for methods ---- */

/* Whether the last operation has succeeded. If not, this function sets c->error. */
bool call_check_result(struct call *c);
/* Set c->error, which names `what`, unless the client is an admin or a node. Returns whether the
 * call has no error. */
bool call_check_admin(struct call *c, const char *what);
/* If this node has kept the data of the change's result, move it into the call. The leader's reply may lack it.
 * See replica_take_result(). */
void call_take_kept_result(struct call *c);
/* Answer one request with many messages, which the method sends itself. May be repeated. Returns
 * false after it has set c->error. */
bool call_begin_stream(struct call *c);
/* Begin the answer, and write its header. The answer ends with the call. */
struct emitter *call_begin_answer(struct call *c, raft_index revision);
/* Answer with the header only, or with the error of the last operation. */
void call_answer_header(struct call *c);

enum call_kind {
	CALL_PLAIN,
	CALL_STREAM, /* with gRPC, the method runs before the client's first message */
	/* Like CALL_STREAM. The method reads no record, so it also runs in the middle of a log entry. */
	CALL_RENEWAL,
	CALL_LOCAL,  /* the method answers from the state of this node */
};

/* Create a call that runs `method` when the request has arrived; for a stream, it runs at once. The
 * call frees itself when the exchange is closed. */
void call_start(struct exchange *x, call_fn method, enum call_kind kind, unsigned variant);

/* ---- for api.c ---- */

struct calls *calls_new(struct api *a);
void calls_free(struct calls *all); /* after all exchanges are closed */
void calls_work(struct calls *all);
void calls_renew_leases(struct calls *all); /* replaces calls_work() in the middle of a log entry */
void calls_take_reply(struct calls *all, const struct wire_reply *reply);

#endif
