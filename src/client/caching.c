/* Connects the lease protocol (lease.h) to the client's session, requests and clock. */
#include "../base/clock.h"
#include "../model/object.h"
#include "client_priv.h"

static bool has_open_change(const struct client *c, uint64_t ino)
{
	for (const struct client_req *r = c->by_id; r != NULL; r = r->hh.next)
		if (r->op->ino == ino && req_is_change(r))
			return true;
	return false;
}

static void follow_leader(struct client *c)
{
	const struct lease_leader leader = {
	        .session = client_session(c),
	        .term = c->leader_term,
	        .connection = c->target != NULL ? c->targets : 0,
	        .wants_lease = c->target != &c->forward && c->closing == CLOSE_NOT,
	};

	lease_follow(c->lease, &leader);
}

bool client_answer_cached(struct client *c, const struct fs_op *op, struct fs_result *res)
{
	/* An UNLOCK must not overtake a change of the file that was made under the lock. */
	if (c->lease == NULL || (object_op_is_flock(op) && has_open_change(c, op->ino)))
		return false;
	follow_leader(c);
	/* Not the loop's time: the process may have been stopped since the loop has read the
	 * clock. */
	if (!lease_answer(c->lease, op, clock_mono_ms(), res))
		return false;
	if (object_op_is_flock(op))
		client_schedule(c);
	return true;
}

void client_allow_caching(struct client_req *r)
{
	r->may_cache = true;
}

void client_on_drop(struct client *c, client_drop_cb cb, void *ctx)
{
	if (c->lease != NULL)
		lease_on_drop(c->lease, cb, ctx);
}

void client_hold_confirmations(struct client *c, bool hold)
{
	if (c->lease == NULL)
		return;
	lease_hold_reports(c->lease, hold);
	client_schedule(c);
}

void caching_prepare(struct client_req *r, const struct link *l, struct wire_request *q)
{
	struct client *c = r->client;

	if (c->lease != NULL && l == c->target && (r->may_cache || r->owner != REQ_OF_CALLER))
		lease_prepare(c->lease, q, clock_mono_ms());
}

void caching_take_revoke(struct client *c, const struct wire_revoke *m)
{
	if (c->lease == NULL)
		return;
	lease_take_revoke(c->lease, m);
	client_schedule(c);
}

/* ---- the turn ---- */

static uint64_t renew_at_ms(const struct client *c)
{
	return c->renewing ? CLIENT_NEVER : lease_renew_at_ms(c->lease);
}

void caching_work(struct client *c)
{
	uint64_t now_ms = clock_mono_ms();
	struct wire_lease report;
	struct fs_op claim;

	if (c->lease == NULL)
		return;
	follow_leader(c);
	if (lease_next_report(c->lease, &report))
		wire_put(link_out_in_turn(c->target), FRAME_LEASE, &report);
	if (c->closing != CLOSE_NOT)
		return;
	while (lease_next_claim(c->lease, now_ms, &claim))
		req_move(req_new(c, &claim, REQ_CLAIMS_LOCK), REQ_OUTBOX);
	if (renew_at_ms(c) <= now_ms) {
		c->renewing = true;
		req_move(req_new(c, &(struct fs_op){.kind = FS_OP_RENEW}, REQ_RENEWS_LEASE),
		         REQ_OUTBOX);
	}
}

uint64_t caching_due(const struct client *c)
{
	uint64_t at_ms, now_ms;

	if (c->lease == NULL || c->closing != CLOSE_NOT)
		return CLIENT_NEVER;
	at_ms = client_earlier(renew_at_ms(c), lease_claim_at_ms(c->lease));
	now_ms = clock_mono_ms();
	if (at_ms == CLIENT_NEVER)
		return CLIENT_NEVER;
	return client_now(c) + (at_ms > now_ms ? at_ms - now_ms : 0);
}
