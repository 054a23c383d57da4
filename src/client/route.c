/* Sends requests, and handles their replies.
 *
 * Known fault: A large read, write or backup starts over after a failover or a broken connection. If you set a timeout,
 * allow twice the time. */
#include "route.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "../wire/old_cluster.h"
#include "sessions/lock.h"

#define CLIENT_BUSY_MS    10u /* time until a request is repeated after RFS_EBUSYLIMIT */
#define CLIENT_STALLED_MS 10u /* time until the client checks a full send buffer again */
/* The hello and the first requests fit into one TLS record. So a node that refuses the hello has read all bytes, and no
 * TCP reset destroys its answer. */
#define FIRST_OP_BYTES_MAX 1024u

void route_link_lost(struct route *rt, struct link *l)
{
	struct client_req *r, *next;

	crowd_leave(rt->crowd, l);
	HASH_ITER (hh, rt->requests->by_id, r, next) {
		if (r->waits_at == l)
			r->waits_at = NULL;
		if (!req_clear_open(r, l))
			continue;
		req_set_maybe(r, l);
		if (nearest_answers(rt->nearest, r))
			req_move(r, REQ_OUTBOX);
		else if (session_is_over(rt->session, r) && r->open_mask == 0)
			req_end(r, RFS_ESESSION); /* no node is left that could answer */
		else if (l == rt->chosen->link)
			req_move(r, REQ_OUTBOX);
	}
	/* The next connection can have a certificate with other rights. */
	if (rt->nearest->link == l)
		local_cache_clear(rt->local_cache);
	nearest_link_lost(rt->nearest, l);
	if (rt->chosen->link == l)
		rt->chosen->link = NULL;
	client_schedule(rt->core);
}

/* ---- deadlines ---- */

/* The error is RFS_ENOQUORUM if the request has certainly not taken effect. */
void route_time_out(struct route *rt, struct client_req *r)
{
	lock_withdraw(rt->session, r);
	req_end(r,
	        req_is_change(r) && (r->open_mask != 0 || r->maybe) ? RFS_EUNKNOWN : RFS_ENOQUORUM);
}

/* Store why a request timed out. An error of the connection explains more than the timeout. */
static void set_timeout_error(struct requests *rs, const struct client_req *r)
{
	if (rs->links->conn_error[0] != '\0')
		memcpy(rs->core->last_error, rs->links->conn_error, sizeof(rs->core->last_error));
	else
		(void)snprintf(rs->core->last_error, sizeof(rs->core->last_error),
		               "%s: no answer within %llu ms", fs_op_name(r->op->kind),
		               (unsigned long long)r->timeout_ms);
}

void route_expire(struct route *rt)
{
	while (req_due(rt->requests) <= client_now(rt->core)) {
		struct client_req *r = rt->requests->deadlines;
		const uint64_t restart_ms = max_u64(leader_restart_ms(rt->leader),
		                                    r->is_in_batch ? rt->batch_restart_ms : 0);

		if (r->owner == REQ_OF_CALLER && restart_ms + r->timeout_ms > r->deadline_ms) {
			req_restart_timeout(r, restart_ms);
			continue;
		}
		if (r->owner == REQ_OF_CALLER)
			set_timeout_error(rt->requests, r);
		if (r->owner == REQ_CLOSES_SESSION)
			req_drop(r);
		else
			route_time_out(rt, r);
	}
}

/* ---- replies ---- */

/* The node is too busy: send the request again after CLIENT_BUSY_MS. */
static void retry_busy_later(struct route *rt, struct client_req *r)
{
	if (rt->requests->lists[REQ_BUSY] == NULL)
		rt->busy_at_ms = client_now(rt->core) + CLIENT_BUSY_MS;
	req_move(r, REQ_BUSY);
	client_schedule(rt->core);
}

/* Pass the result of a request to the part that has made it. Takes `r`. */
static void finish_request(struct route *rt, struct client_req *r, const struct fs_result *res)
{
	enum req_owner owner = r->owner;
	struct client_req *lock = r->cancels;
	struct fs_op claim;

	if (owner == REQ_CLAIMS_LOCK)
		claim = *r->op;
	req_note_result(r, res);
	if (r->is_in_batch)
		rt->batch_restart_ms = client_now(rt->core);
	if (owner != REQ_OF_CALLER) {
		req_drop(r);
		client_schedule(rt->core);
	}
	switch (owner) {
	case REQ_OF_CALLER: req_answer(r, res); break;
	case REQ_OPENS_SESSION: session_opened(rt->session, res); break;
	case REQ_CLOSES_SESSION: break;
	case REQ_CLAIMS_LOCK: lease_claim_ended(rt->lease, &claim, res->err); break;
	case REQ_RENEWS_LEASE: rt->lease->renewing = false; break;
	case REQ_CANCELS_LOCK:
		if (lock != NULL)
			lock_cancel_ended(lock, res->err);
		break;
	}
}

/* A leader has refused a change because disks are full. So its own log has no copy of the change, and
 * it will make none. But the caller may get ENOSPC only if no other node can make the change.
 *
 * If another node may have a copy, the client *withdraws* the change. It sends a stand-in with the same sequence number:
 * a LOCK_CANCEL of no lock, which full disks accept, and which fails with ENOENT. The nodes execute only the first of
 * the two, and answer the other one with the stored reply. */
static void take_refusal(struct route *rt, struct link *l, struct client_req *r,
                         const struct fs_result *res)
{
	bool is_outdated = l != rt->leader->target && l != chosen_for(rt->chosen, r);

	if (is_outdated || r->open_mask != 0) {
		retry_busy_later(rt, r);
	} else if (r->maybe && r->maybe_at != l->id) {
		r->is_withdrawn = true;
		retry_busy_later(rt, r);
	} else {
		finish_request(rt, r, res);
	}
}

/* A change of an ended session is not sent again, so it cannot wait after the last node has refused it. */
static void end_if_session_is_over(struct route *rt, uint64_t id)
{
	struct client_req *r;

	HASH_FIND(hh, rt->requests->by_id, &id, sizeof(id), r);
	if (r != NULL && session_is_over(rt->session, r) && r->open_mask == 0)
		session_refused(rt->session, r, false);
}

/* Only a node that reaches a majority answers a request, unless that is a local read. */
static void note_answer(struct route *rt, const struct client_req *r)
{
	if (!nearest_answers(rt->nearest, r))
		silence_note_answer(&rt->requests->silence);
}

/* A claim that the nodes refuse has failed for good. A suspended session waits until all claims have ended. */
static void take_session_refusal(struct route *rt, struct client_req *r, const struct fs_result *res)
{
	if (!req_is_change(r) || r->owner == REQ_CLOSES_SESSION ||
	    (r->owner == REQ_CLAIMS_LOCK && session_is_resuming(rt->session)))
		finish_request(rt, r, res);
	else
		session_refused(rt->session, r, res->value == FS_CHANGE_NOT_MADE);
}

/* Whether the node has not executed a read, so that another node may have an answer. Any other error is the result. */
static bool is_read_refused(int err)
{
	return err == RFS_ENOTLEADER || err == RFS_ENOQUORUM || err == RFS_EUNKNOWN ||
	       err == RFS_EBUSYLIMIT || err == RFS_ESHUTDOWN;
}

/* The first change of a client only opens its session, so refusing its reply keeps the client from changing any file. */
static bool refuse_old_cluster(struct route *rt, struct link *l, struct client_req *r, const struct wire_reply *reply)
{
	if (reply->protocol_version >= FS_VERSION_MIN || reply->result.index == 0 || r == NULL ||
	    nearest_answers(rt->nearest, r) || !req_clear_open(r, l))
		return false;
	(void)snprintf(rt->core->last_error, sizeof(rt->core->last_error), OLD_CLUSTER_FORMAT,
	               reply->protocol_version, FS_VERSION_MIN);
	finish_request(rt, r, &(struct fs_result){.err = RFS_EVERSION});
	return true;
}

void route_take_reply(struct route *rt, struct link *l, const struct wire_reply *reply)
{
	struct client_req *r;
	const uint64_t id = reply->id & ~WIRE_ID_BULK;
	int err = reply->result.err;

	if (reply->id == 0) {
		leader_refused(rt->leader, l, reply->leader_id, reply->leader_address);
		return;
	}
	rt->core->protocol_version = reply->protocol_version;
	HASH_FIND(hh, rt->requests->by_id, &id, sizeof(id), r);
	if (refuse_old_cluster(rt, l, r, reply))
		return;
	lease_take_reply(rt->lease, r != NULL ? r->op : NULL, reply);
	if (r == NULL && err == 0) /* the batch also waits behind answers to cancelled requests */
		rt->batch_restart_ms = client_now(rt->core);
	/* Ignore the reply if the request has ended, or if this node has already answered it. */
	if (r == NULL || (!req_clear_open(r, l) && r->waits_at != l))
		return;
	l->progress_ms = client_now(rt->core);
	if (reply->result.index != 0 || err > RFS_ECORRUPT)
		note_answer(rt, r);
	local_cache_take_reply(rt->local_cache, r, reply);
	nearest_note_index(rt->nearest, l, reply->result.index);
	if (rt->stalled)
		client_schedule(rt->core);
	if (nearest_answers(rt->nearest, r) && is_read_refused(err)) {
		if (l == rt->nearest->link && err != RFS_EBUSYLIMIT)
			nearest_leave(rt->nearest);
		else if (l == rt->nearest->link)
			nearest_note_lag(rt->nearest);
		retry_busy_later(rt, r);
	} else if (l == crowd_follower_for(rt->crowd, r) && l != rt->leader->target && is_read_refused(err)) {
		crowd_leave(rt->crowd, l);
		retry_busy_later(rt, r);
	} else if (err == RFS_ENOTLEADER || err == RFS_ESHUTDOWN || err == RFS_EUNKNOWN) {
		if (err == RFS_EUNKNOWN)
			req_set_maybe(r, l);
		if (r->waits_at == l)
			r->waits_at = NULL;
		if (l == rt->chosen->link)
			chosen_refused(rt->chosen, r, reply->leader_id);
		leader_refused(rt->leader, l, reply->leader_id, reply->leader_address);
		end_if_session_is_over(rt, id);
	} else if (err == RFS_EBUSYLIMIT) {
		if (l == rt->leader->target || l == rt->chosen->link)
			retry_busy_later(rt, r);
		else
			end_if_session_is_over(rt, id);
	} else if (err == RFS_ESESSION) {
		take_session_refusal(rt, r, &reply->result);
	} else if (err == RFS_EWAITING) {
		lock_queued(rt->session, r, l, reply->result.value);
	} else if (err == -ENOENT && r->waits_for != 0) {
		lock_gone(r);
	} else if (err == -ENOENT && r->is_withdrawn) {
		finish_request(rt, r, &(struct fs_result){.err = -ENOSPC, .index = reply->result.index});
	} else if (err == 0 && r->cancel != NULL) {
		lock_granted_while_cancelling(r, reply->result.value);
	} else if (lease_doubts_read(rt->lease, r->op)) {
		retry_busy_later(rt, r);
	} else if (err == -ENOSPC && reply->result.index == 0) {
		take_refusal(rt, l, r, &reply->result);
	} else {
		if (rt->core->opts.gathers)
			gathering_note_reply(&rt->gathering, r, client_now(rt->core));
		finish_request(rt, r, &reply->result);
	}
}

/* ---- sending ---- */

static struct link *choose_link(struct route *rt, const struct client_req *r)
{
	struct link *l;

	if (nearest_answers(rt->nearest, r))
		return nearest_choose(rt->nearest);
	l = chosen_for(rt->chosen, r);
	l = l != NULL ? l : crowd_follower_for(rt->crowd, r);
	l = l != NULL ? l : rt->leader->target;
	return l == NULL && fs_op_is_held_renewal(r->op) ? rt->leader->lagging : l;
}

static void send_copy(struct route *rt, struct client_req *r, struct link *l)
{
	struct wire_request w = {.id = r->id, .op = *r->op};

	if (r->waits_for != 0) {
		w.op.kind = FS_OP_LOCK_AWAIT;
		w.op.lock_session = r->session;
		w.op.lock_token = r->waits_for;
	} else if (r->op->kind == FS_OP_LOCK_TEST) {
		w.op.lock_session = rt->session->id;
	} else if (req_is_change(r)) {
		req_number(r, rt->session->id);
		w.session = r->session;
		w.seq = r->seq;
		w.lowest = req_lowest(rt->requests);
	}
	w.origin = r->origin;
	w.local = nearest_answers(rt->nearest, r);
	w.min_index = w.local ? rt->nearest->index_seen : 0;
	if (r->is_bulk && !w.local) /* no local read may be older than an earlier reply */
		w.id |= WIRE_ID_BULK;
	if (r->summary != NULL) {
		w.summary = r->summary->data;
		w.summary_len = (uint32_t)r->summary->len;
	}
	if (r->sent)
		rt->retries++;
	r->sent = true;
	req_move(r, REQ_NOWHERE);
	req_set_open(r, l);
	lease_prepare(rt->lease, r, l, &w);
	local_cache_prepare(rt->local_cache, r, &w);
	if (r->is_withdrawn && r->waits_for == 0)
		w.op = (struct fs_op){.kind = FS_OP_LOCK_CANCEL};
	link_send_in_turn(l, FRAME_REQUEST, &w);
}

static void send_outbox(struct route *rt)
{
	struct client_req *r, *next;

	rt->stalled = false;
	DL_FOREACH_SAFE (rt->requests->lists[REQ_OUTBOX], r, next) {
		struct link *l = choose_link(rt, r);

		if (l == NULL && !rt->core->opts.read_local && rt->chosen->link == NULL && rt->leader->lagging == NULL)
			return;
		if (l == NULL || req_waits_for_abandoned_lock(r) || !lease_may_send(rt->lease, r->op))
			continue;
		rt->stalled = rt->core->shell.unsent_bytes(l->conn) > CLIENT_QUEUED_BYTES_MAX;
		if (rt->stalled)
			return;
		if (req_is_open(r, l))
			req_move(r, REQ_NOWHERE); /* the node has this request already */
		else
			send_copy(rt, r, l);
	}
}

/* These requests do no harm on a node that does not lead: it refuses them, or first checks with the leader. */
static bool may_go_with_hello(const struct client_req *r)
{
	return !req_is_change(r) && r->origin.caller.id == 0 && fs_op_size(r->op) <= FIRST_OP_BYTES_MAX;
}

/* In the client's first turn, send its requests to the likely leader with the hello. They also stay in the outbox. */
static void send_first_requests(struct route *rt)
{
	const struct links *ls = rt->requests->links;
	const struct link *l =
	        ls->n == 1 ? ls->nodes[0] : link_find(ls, rt->core->opts.likely_leader, "", 0);
	const struct client_req *r;

	if (l == NULL || !l->asked_with_hello || !l->named_cluster || rt->chosen->link != NULL)
		return;
	rt->first_link = l;
	/* A short program ends with its first answer, so a new roster must arrive before that. */
	if (rt->core->shell.describe_roster != NULL) {
		const struct wire_renewal ask = rt->core->shell.describe_roster(rt->core->shell.ctx);

		rt->core->shell.send_with_hello(l->conn, FRAME_RENEWAL, &ask);
	}
	DL_FOREACH (rt->requests->lists[REQ_OUTBOX], r) {
		if (rt->n_first == ROUTE_FIRST_MAX || !may_go_with_hello(r))
			break;
		rt->first_ids[rt->n_first++] = r->id;
		rt->core->shell.send_with_hello(l->conn, FRAME_REQUEST,
		                                &(struct wire_request){.id = r->id, .op = *r->op});
	}
}

void route_end_dial(struct route *rt, struct link *l)
{
	if (l != rt->first_link)
		return;
	rt->first_link = NULL;
	for (size_t i = 0; l->up && i < rt->n_first; i++) {
		struct client_req *r;

		HASH_FIND(hh, rt->requests->by_id, &rt->first_ids[i], sizeof(r->id), r);
		if (r != NULL && !r->sent)
			req_set_open(r, l);
	}
}

static void retry_busy(struct route *rt)
{
	struct client_req *r;

	if (rt->busy_at_ms > client_now(rt->core))
		return;
	while ((r = rt->requests->lists[REQ_BUSY]) != NULL)
		req_move(r, REQ_OUTBOX);
}

void route_work(struct route *rt)
{
	if (!rt->has_started)
		send_first_requests(rt);
	rt->has_started = true;
	retry_busy(rt);
	if (!gathering_holds(&rt->gathering, rt->requests->lists[REQ_OUTBOX], client_now(rt->core)))
		send_outbox(rt);
}

uint64_t route_due(const struct route *rt)
{
	uint64_t due = rt->requests->lists[REQ_BUSY] != NULL ? rt->busy_at_ms : CLIENT_NEVER;

	if (rt->gathering.until_ms != 0)
		due = min_u64(due, rt->gathering.until_ms);
	if (rt->stalled)
		due = min_u64(due, client_now(rt->core) + CLIENT_STALLED_MS);
	return due;
}
