/* Events that wait while a log entry is half applied, because they need the state machine. The queue keeps
 * them in the order of their arrival, and has its own copy of each message. */
#ifndef RFS_REPLICA_POSTPONED_H
#define RFS_REPLICA_POSTPONED_H

#include "clients/client.h"

enum postponed_kind {
	POSTPONED_REQUEST,     /* `client` has sent `message` */
	POSTPONED_LOST_CLIENT, /* `client` has disconnected */
	POSTPONED_SNAPSHOT,    /* another node has sent `message` about a Raft snapshot */
	POSTPONED_JOB,         /* the background job `job` has finished */
};

struct postponed_event {
	enum postponed_kind kind;
	struct replica_client *client;
	struct wire_message message;
	struct replica_job *job;
};

struct postponed;

struct postponed *postponed_new(void);
void postponed_free(struct postponed *p); /* the queue must be empty */

/* Whether the queue is too full for another message with `data_bytes` of contents. Small messages are always accepted.
 * They count as unanswered requests, and the node stops reading from a client that has too many of those. */
bool postponed_is_full(const struct postponed *p, size_t data_bytes);
void postponed_add(struct postponed *p, struct postponed_event event);
/* Empty the queue, and call `handle` for each event. */
typedef void postponed_fn(void *ctx, const struct postponed_event *event);
void postponed_run(struct postponed *p, postponed_fn *handle, void *ctx);

#endif
