/* The state and the functions that calls.c and call_ops.c share. A call is the execution of one client request. */
#ifndef RFS_API_CALL_PRIV_H
#define RFS_API_CALL_PRIV_H

#include "call.h"

struct calls {
	struct api *api;
	/* The queues of the calls that can continue now. Large requests are slow to parse, so they have their own
	 * queue, and do not delay the small ones. */
	struct call *ready, *ready_large;
	struct call *timed; /* calls with a deadline_ms, which are checked periodically */
	/* Streaming calls that wait for the next message of their client. */
	struct call *streams;
	/* Hash table of the calls that wait for the replica's reply to a read, by request id. */
	struct call *reading;
	uint64_t last_id, check_ms, leader_seen_ms;
	uint32_t last_command;
	/* A moving average of the result sizes of changes that return values. The next such change reserves this much. */
	size_t mean_result_bytes;
	size_t n_reserved_at_leader; /* the changes that return values and wait for the leader's reply */
	/* The connections to the local replica and to the leader. Each is created at its first use. */
	struct replica_client *replica;
	struct client *leader;
	/* Some reads wait until this node has applied the log up to a certain index. This is the lowest of these
	 * indexes, or 0 if no read waits. */
	raft_index awaited;
	/* Only one large read runs at a time. These are its request id and its deadline, which is 0 if none runs. */
	uint64_t large_read_id, large_read_deadline_ms;
};

/* call_ops.c */
/* Remove the call from its current queue, and append it to `queue` unless that is NULL. */
void call_move_to_queue(struct call *c, struct call **queue);
void call_set_state(struct call *c, enum call_state state);
/* Resume the next call that waits for memory from the budget `b`. Returns that call, or NULL if none can resume. */
struct call *calls_take_turn(struct calls *all, struct budget *b);
/* Charge the memory that the call uses now to its budget. This counts as progress, which protects the call from
 * eviction for a while. */
void call_count_memory(struct call *c);
/* Store a copy of `result` as the outcome of the call's current operation, and schedule the call's next function. */
void call_set_result(struct call *c, const struct fs_result *result);
/* Send the read of a call in the state CALL_MUST_READ to the replica. The read is held back if this node lags behind,
 * or if it must wait for memory. */
void call_try_read(struct call *c);
/* Notify the replica that the call's answer will fetch no more values, so that the replica can release them. */
void call_release_values(struct call *c);

/* call_usage.c */
/* Call these when an operation begins, and when it has its result. */
void call_usage_begin(struct call *c, bool is_commit);
void call_usage_end(struct call *c);
void call_usage_add_bytes(const struct call *c,
                          uint64_t bytes); /* of a value that the result does not contain */

#endif
