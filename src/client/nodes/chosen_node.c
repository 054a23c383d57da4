/* Decides which requests go to the chosen node, and which are passed on to the leader. */
#include "chosen_node.h"

#include <stdio.h>

/* ---- choosing between this node and the leader ---- */

struct link *chosen_for(const struct chosen *ch, const struct client_req *r)
{
	/* LOCK requests, and requests of the client itself, always go to the leader */
	bool asks = r->owner == REQ_OF_CALLER && r->op->kind != FS_OP_LOCK && !r->passed_on;

	return asks && ch->link != NULL && ch->link->usable ? ch->link : NULL;
}

/* ---- passing requests on to the leader ---- */

static void pass_on(struct chosen *ch, struct client_req *r, const char *why)
{
	r->passed_on = true;
	req_move(r, REQ_OUTBOX);
	ch->passed_on++;
	(void)snprintf(ch->passed_on_why, sizeof(ch->passed_on_why), "node %llu %s",
	               (unsigned long long)ch->link->id, why);
	client_schedule(ch->core);
}

static const char *why_refused(bool change, raft_id leader)
{
	if (leader == 0)
		return "does not know a leader";
	return change ? "is not the leader" : "cannot confirm that it has all committed changes";
}

void chosen_refused(struct chosen *ch, struct client_req *r, raft_id leader)
{
	if (!r->passed_on && r->owner == REQ_OF_CALLER)
		pass_on(ch, r, why_refused(req_is_change(r), leader));
}

/* Send all requests of the chosen node to the leader as well, because the chosen node is silent. If
 * both answer a request, the first answer counts. */
static void pass_all_on(struct chosen *ch)
{
	struct client_req *r, *next;

	HASH_ITER (hh, ch->requests->by_id, r, next) {
		if (chosen_for(ch, r) != NULL &&
		    (r->where == REQ_OUTBOX || req_is_open(r, ch->link)))
			pass_on(ch, r, "does not answer");
	}
}

/* ---- noticing that the node is silent ---- */

/* Returns when to send a status request to a node that does not answer other requests. */
static uint64_t status_check_at(const struct link *l)
{
	return max_u64(l->progress_ms, l->last_asked_ms) + CLIENT_DOUBT_MS;
}

void chosen_work(struct chosen *ch)
{
	struct link *l = ch->link;

	if (l == NULL || !l->up)
		return;
	if (link_silent_at(l) <= client_now(ch->core))
		pass_all_on(ch);
	else if (l->n_open > 0 && status_check_at(l) <= client_now(ch->core))
		link_ask(l);
}

uint64_t chosen_due(const struct chosen *ch)
{
	const struct link *l = ch->link;
	uint64_t due;

	if (l == NULL || !l->up || l->n_open == 0)
		return CLIENT_NEVER;
	due = l->asked_ms != CLIENT_NEVER ? link_silent_at(l) : status_check_at(l);
	/* If this time has passed, chosen_work() has already handled the silent node. */
	return due > client_now(ch->core) ? due : CLIENT_NEVER;
}

/* ---- choosing ---- */

void chosen_set(struct chosen *ch, struct link *l)
{
	struct client_req *r, *next;

	if (l == ch->link)
		return;
	HASH_ITER (hh, ch->requests->by_id, r, next) {
		if (chosen_for(ch, r) != NULL && req_is_open(r, ch->link))
			req_move(r, REQ_OUTBOX);
	}
	ch->link = l;
	if (l != NULL)
		link_dial_soon(l);
	client_schedule(ch->core);
}
