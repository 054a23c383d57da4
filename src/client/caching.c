/* Asks the cache, and sends the reports, claims and renewals of the lease. */
#include "caching.h"

#include "../base/log.h"
#include "../model/object.h"

static bool has_open_change(const struct caching *ca, uint64_t ino)
{
	for (const struct client_req *r = ca->requests->by_id; r != NULL; r = r->hh.next)
		if (r->op->ino == ino && req_is_change(r))
			return true;
	return false;
}

static void follow_leader(struct caching *ca)
{
	const struct lease_leader leader = {
	        .session = ca->session->id,
	        .term = ca->leader->term,
	        .connection = ca->leader->target != NULL ? ca->leader->targets : 0,
	        .wants_lease = ca->leader->target != &ca->leader->links->forward &&
	                       ca->core->closing == CLOSE_NOT,
	};

	lease_follow(ca->lease, &leader);
}

bool caching_answer(struct caching *ca, const struct fs_op *op, struct fs_result *res)
{
	/* An UNLOCK must not overtake a change of the file that was made under the lock. */
	if (ca->lease == NULL || (object_op_is_flock(op) && has_open_change(ca, op->ino)))
		return false;
	follow_leader(ca);
	/* Not the loop's time: the process may have been stopped since the loop has read the
	 * clock. */
	if (!lease_answer(ca->lease, op, client_exact_us(ca->core) / 1000, res))
		return false;
	if (object_op_is_flock(op))
		client_schedule(ca->core);
	return true;
}

void caching_prepare(struct caching *ca, const struct client_req *r, const struct link *l,
                     uint32_t protocol_version, struct wire_request *q)
{
	uint64_t now_ms;

	if (ca->lease == NULL || l != ca->leader->target ||
	    (!r->may_cache && r->owner == REQ_OF_CALLER))
		return;
	now_ms = client_exact_us(ca->core) / 1000;
	lease_prepare(ca->lease, q, now_ms);
	if (ca->core->opts.prefetches && protocol_version >= FS_VERSION_0_2 &&
	    l->version >= FS_VERSION_0_2)
		lease_ask_for_more(ca->lease, q, now_ms);
}

void caching_take_reply(struct caching *ca, const struct client_req *r,
                        const struct wire_reply *reply)
{
	if (ca->lease != NULL)
		lease_take_reply(ca->lease, r != NULL ? r->op : NULL, reply,
		                 client_exact_us(ca->core) / 1000);
}

void caching_take_revoke(struct caching *ca, const struct wire_revoke *m)
{
	if (ca->lease == NULL)
		return;
	lease_take_revoke(ca->lease, m);
	client_schedule(ca->core);
}

void caching_claim_ended(struct caching *ca, uint64_t ino, int err)
{
	if (err != 0)
		log_warn("a process has lost its lock of inode %llu, because this mount did not "
		         "reach "
		         "the leader in time; its writes to the file fail (ESTALE)",
		         ull(ino));
	lease_claim_ended(ca->lease, ino);
}

/* ---- the turn ---- */

static uint64_t renew_at_ms(const struct caching *ca)
{
	return ca->renewing ? CLIENT_NEVER : lease_renew_at_ms(ca->lease);
}

void caching_work(struct caching *ca)
{
	uint64_t now_ms = client_exact_us(ca->core) / 1000;
	struct wire_lease report;
	struct fs_op claim;

	if (ca->lease == NULL)
		return;
	follow_leader(ca);
	if (lease_next_report(ca->lease, &report))
		link_send_in_turn(ca->leader->target, FRAME_LEASE, &report);
	if (ca->core->closing != CLOSE_NOT)
		return;
	while (lease_next_claim(ca->lease, now_ms, &claim)) {
		struct client_req *r = req_new(ca->requests, &claim, REQ_CLAIMS_LOCK);

		r->origin = *lease_lock_origin(ca->lease, claim.ino);
		req_move(r, REQ_OUTBOX);
	}
	if (renew_at_ms(ca) <= now_ms) {
		ca->renewing = true;
		req_move(req_new(ca->requests, &(struct fs_op){.kind = FS_OP_RENEW},
		                 REQ_RENEWS_LEASE),
		         REQ_OUTBOX);
	}
}

uint64_t caching_due(const struct caching *ca)
{
	uint64_t at_ms, now_ms;

	if (ca->lease == NULL || ca->core->closing != CLOSE_NOT)
		return CLIENT_NEVER;
	at_ms = client_earlier(renew_at_ms(ca), lease_claim_at_ms(ca->lease));
	now_ms = client_exact_us(ca->core) / 1000;
	if (at_ms == CLIENT_NEVER)
		return CLIENT_NEVER;
	return client_now(ca->core) + (at_ms > now_ms ? at_ms - now_ms : 0);
}
