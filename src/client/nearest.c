/* Chooses the node for local reads, and leaves it when it is silent or its disk is slow. */
#include "nearest.h"

#define ASK_LAGGING_MS 1000u /* between two status requests to a node that lags */

bool nearest_answers(const struct nearest *n, const struct client_req *r)
{
	return n->core->opts.read_local && !r->needs_leader && !fs_op_is_write(r->op->kind) &&
	       !fs_op_has(r->op->kind, FS_NEVER_STALE);
}

static uint64_t delay_us_of(const struct link *l)
{
	return l->round_trip_us + l->disk_lag_us;
}

struct link *nearest_choose(struct nearest *n)
{
	if (n->link != NULL)
		return n->link;
	for (size_t i = 0; i < n->links->n; i++) {
		struct link *l = n->links->nodes[i];

		if (l->usable && !l->refuses_reads && l->round_trip_us != 0 &&
		    (n->link == NULL || delay_us_of(l) < delay_us_of(n->link)))
			n->link = l;
	}
	return n->link;
}

uint64_t nearest_due(const struct nearest *n)
{
	return n->link != NULL && n->link->n_open > 0 ? n->link->progress_ms + CLIENT_DOUBT_MS
	                                              : CLIENT_NEVER;
}

void nearest_leave(struct nearest *n)
{
	struct link *l = n->link;

	n->link = NULL;
	l->round_trip_us = 0;
	link_ask(l);
}

void nearest_note_lag(struct nearest *n)
{
	struct link *l = n->link;

	if (l->disk_lag_us != 0)
		n->link = NULL;
	if (client_now(n->core) - l->last_asked_ms >= ASK_LAGGING_MS)
		link_ask(l);
}

/* If the nearest node is silent, send its unanswered reads to another one. */
void nearest_work(struct nearest *n)
{
	struct link *l = n->link;
	struct client_req *r, *next;

	if (nearest_due(n) > client_now(n->core))
		return;
	HASH_ITER (hh, n->requests->by_id, r, next) {
		if (nearest_answers(n, r) && req_clear_open(r, l))
			req_move(r, REQ_OUTBOX);
	}
	nearest_leave(n);
}
