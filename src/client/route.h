/* Sends each request to a node, and decides from the reply whether the request has ended or must be
 * sent again. */
#ifndef RFS_CLIENT_ROUTE_H
#define RFS_CLIENT_ROUTE_H

#include "nodes/chosen_node.h"
#include "nodes/crowd.h"
#include "nodes/gathering.h"
#include "caches/lease.h"
#include "caches/local_cache.h"
#include "nodes/nearest.h"

#define ROUTE_FIRST_MAX 8u

struct route {
	struct client_core *core;
	struct requests *requests;
	struct leader *leader;
	struct crowd *crowd;
	struct nearest *nearest;
	struct chosen *chosen;
	struct session *session;
	struct client_lease *lease;
	struct local_cache *local_cache;
	struct gathering gathering;
	uint64_t busy_at_ms;
	uint64_t batch_restart_ms; /* when the timeouts of the batch last restarted (batch.h) */
	bool stalled; /* requests wait, because the send buffer of a connection is full */
	uint64_t retries;
	/* The requests that were sent together with the hello of the client's first connection. They are listed here
	 * until that connection is ready. */
	const struct link *first_link;
	uint64_t first_ids[ROUTE_FIRST_MAX];
	size_t n_first;
	bool has_started;
};

void route_take_reply(struct route *rt, struct link *l, const struct wire_reply *reply);
void route_link_lost(struct route *rt, struct link *l);
/* End `r` now, as if its deadline had passed. */
void route_time_out(struct route *rt, struct client_req *r);
void route_expire(struct route *rt); /* end requests whose deadline has passed */
/* Send the waiting requests, until the send buffer of a connection is full. */
void route_work(struct route *rt);
uint64_t route_due(const struct route *rt);
/* Call this when an attempt to connect to `l` has succeeded or failed. */
void route_end_dial(struct route *rt, struct link *l);

#endif
