/* Find the leader, and send requests to it. client_priv.h explains how. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "../base/check.h"
#include "../base/clock.h"
#include "../base/log.h"
#include "client_priv.h"

/* ---- asking nodes for the leader ---- */

void route_ask(struct link *l)
{
	struct client *c = l->client;

	if (!l->up || l->asked_ms != CLIENT_NEVER)
		return;
	l->asked_ms = l->last_asked_ms = client_now(c);
	l->asked_us = clock_mono_ns() / 1000;
	c->last_id++;
	wire_put(link_out(l), FRAME_STATUS_REQUEST, &c->last_id);
}

static void ask_all_now(struct client *c)
{
	c->ask_at_ms = client_now(c);
	client_schedule(c);
}

static bool has_waiting_requests(const struct client *c)
{
	return c->by_id != NULL || c->keep_alive_open || c->admins != NULL;
}

/* Returns the time from which on the leader counts as silent if it does not answer any request. */
static uint64_t target_silent_at(const struct client *c)
{
	return c->target != NULL && c->target->n_open > 0 ? c->target->progress_ms + CLIENT_DOUBT_MS
	                                                  : CLIENT_NEVER;
}

static bool is_target_silent(const struct client *c)
{
	return target_silent_at(c) <= client_now(c) || session_in_doubt(c);
}

static uint64_t ask_interval_ms(const struct client *c)
{
	if (c->target != NULL)
		return CLIENT_ASK_DOUBT_MS;
	if (!has_waiting_requests(c))
		return CLIENT_ASK_IDLE_MS;
	return client_now(c) - c->no_target_since_ms < CLIENT_ASK_FAST_MS ? CLIENT_ASK_MS
	                                                                  : CLIENT_ASK_SLOW_MS;
}

static void ask_if_needed(struct client *c)
{
	uint64_t now = client_now(c);

	if (c->closing != CLOSE_NOT || (c->target != NULL && !is_target_silent(c)))
		return;
	/* Ask for the leader earlier than planned if a new request has shortened the interval. */
	if (c->ask_at_ms > now + ask_interval_ms(c))
		c->ask_at_ms = now + ask_interval_ms(c);
	if (c->ask_at_ms > now)
		return;
	for (size_t i = 0; i < c->n_links; i++)
		route_ask(c->links[i]);
	route_ask(&c->forward);
	c->ask_at_ms = now + ask_interval_ms(c);
}

/* Another node says that node `id` leads. Connect to node `id` and ask for its status. */
static void follow_hint(struct client *c, raft_id id, const char *address)
{
	struct link *l = link_learn(c, id, address);

	if (l == NULL || c->target != NULL)
		return;
	c->hinted = l;
	if (!l->up)
		link_dial_soon(l);
	else if (l->last_asked_ms + CLIENT_ASK_MS <= client_now(c))
		route_ask(l);
}

/* ---- read_local: reads that need no leader ---- */

static bool is_local(const struct client *c, const struct client_req *r)
{
	bool of_locks = r->op->kind == FS_OP_LOCK_TEST || r->op->kind == FS_OP_LOCK_LIST;

	return c->opts.read_local && !fs_op_is_write(r->op->kind) && !of_locks &&
	       r->op->kind != FS_OP_IN_USE;
}

/* Returns the node for local reads: the one that answered a status request fastest. The client
 * keeps it until it fails: another node may lack changes that the client has already seen, and
 * refuses its reads until it has them. */
static struct link *choose_nearest(struct client *c)
{
	if (c->nearest != NULL)
		return c->nearest;
	for (size_t i = 0; i < c->n_links; i++) {
		struct link *l = c->links[i];

		if (l->usable && l->round_trip_us != 0 &&
		    (c->nearest == NULL || l->round_trip_us < c->nearest->round_trip_us))
			c->nearest = l;
	}
	return c->nearest;
}

static uint64_t nearest_silent_at(const struct client *c)
{
	return c->nearest != NULL && c->nearest->n_open > 0
	               ? c->nearest->progress_ms + CLIENT_DOUBT_MS
	               : CLIENT_NEVER;
}

/* Stop sending local reads to the nearest node, until it has answered a status request. */
static void leave_nearest(struct client *c)
{
	struct link *l = c->nearest;

	c->nearest = NULL;
	l->round_trip_us = 0;
	route_ask(l);
}

/* If the nearest node is silent, send its unanswered reads to another one. */
static void leave_silent_nearest(struct client *c)
{
	struct link *l = c->nearest;
	struct client_req *r, *next;

	if (nearest_silent_at(c) > client_now(c))
		return;
	HASH_ITER (hh, c->by_id, r, next) {
		if (is_local(c, r) && req_clear_open(r, l))
			req_move(r, REQ_OUTBOX);
	}
	leave_nearest(c);
}

static struct link *choose_link(struct client *c, const struct client_req *r)
{
	struct link *l;

	if (is_local(c, r))
		return choose_nearest(c);
	l = chosen_for(c, r);
	return l != NULL ? l : c->target;
}

/* ---- the target ---- */

/* Send all requests that the new leader does not have yet, in their original order. */
static void resend_all(struct client *c, const struct link *l)
{
	struct client_req *r, *next;

	HASH_ITER (hh, c->by_id, r, next) {
		if (r->where == REQ_PARKED)
			continue;
		if ((r->open_mask & (1u << l->slot)) != 0 || r->waits_at == l)
			req_move(r, REQ_NOWHERE);
		else
			req_move(r, REQ_OUTBOX);
	}
}

static void set_target(struct client *c, struct link *l, uint64_t term)
{
	log_debug("node %llu %s leads in term %llu", (unsigned long long)l->id, l->address,
	          (unsigned long long)term);
	c->target = l;
	c->targets++;
	c->hinted = NULL;
	c->leader_term = term;
	c->leader_heard_ms = client_now(c);
	c->stalled = false;
	c->conn_error[0] = '\0';
	l->progress_ms = client_now(c);
	l->retry_span_ms = 0;
	resend_all(c, l);
	session_new_target(c);
	client_schedule(c);
}

static void drop_target(struct client *c)
{
	c->target = NULL;
	c->stalled = false;
	c->no_target_since_ms = client_now(c);
	session_forget_bye(c);
}

/* Whether to replace the current connection to the leader by `l`, which reaches the same leader. A
 * direct connection is better than a forwarded one, as long as it works. */
static bool is_better_link(const struct client *c, const struct link *l)
{
	return link_is_forwarded(l) ? link_silent_at(c->target) <= client_now(c)
	                            : link_is_forwarded(c->target);
}

/* Decide whether a node that says that it leads in `term` becomes the target (client_priv.h). */
static void handle_leader_claim(struct link *l, uint64_t term)
{
	struct client *c = l->client;
	uint64_t now = client_now(c);

	if (l == c->target) {
		c->leader_term = term > c->leader_term ? term : c->leader_term;
		client_schedule(c); /* a new term ends the lease */
		return;
	}
	if (!l->usable || c->closing != CLOSE_NOT)
		return;
	/* The node that should forward to the leader is now the leader itself. Ignore its messages
	 * on the forwarding connection: the client also has a direct one. */
	if (link_is_forwarded(l) && l->id == l->through)
		return;
	/* A term has only one leader. So a node that claims the known term is the known leader,
	 * which can be reached again. A node that claims an older term is a former leader, which
	 * has not heard of the new one. But if no newer leader appears for a while, the cluster has
	 * been created anew, and its terms have begun again. */
	if (term > c->leader_term ||
	    (c->target == NULL &&
	     (term == c->leader_term || now - c->no_target_since_ms >= CLIENT_OLD_CLAIM_MS)) ||
	    (c->target != NULL && term == c->leader_term && is_better_link(c, l)))
		set_target(c, l, term);
}

void route_refused(struct link *l, raft_id leader, const char *leader_address)
{
	struct client *c = l->client;

	if (c->target == l) {
		drop_target(c);
		c->ask_at_ms = client_now(c) + CLIENT_ASK_MS;
	}
	c->hinted = NULL;
	if (leader != 0 && leader != l->id)
		follow_hint(c, leader, leader_address);
	client_schedule(c);
}

/* ---- events of links ---- */

void route_link_lost(struct link *l)
{
	struct client *c = l->client;
	struct client_req *r, *next;

	HASH_ITER (hh, c->by_id, r, next) {
		if (r->waits_at == l)
			r->waits_at = NULL;
		if (!req_clear_open(r, l))
			continue;
		r->maybe = true;
		if (is_local(c, r))
			req_move(r, REQ_OUTBOX);
		else if (session_is_over(r) && r->open_mask == 0)
			req_end(r, RFS_ESESSION); /* no node is left that could answer */
		else if (l == c->chosen)
			req_move(r, REQ_OUTBOX);
	}
	l->round_trip_us = 0;
	if (c->nearest == l)
		c->nearest = NULL;
	if (c->chosen == l)
		c->chosen = NULL;
	client_schedule(c);
	if (c->target != l)
		return;
	drop_target(c);
	ask_all_now(c);
}

/* Check that a node belongs to the client's cluster. If the caller has not named a cluster, this is
 * the cluster of the first node that answers. The caller's list of nodes may mix two clusters. */
static void check_cluster(struct link *l, const struct wire_status *st)
{
	struct client *c = l->client;
	struct rfs_err err = {0};

	if (l->usable)
		return;
	if (c->identity.cluster[0] == '\0')
		(void)snprintf(c->identity.cluster, sizeof(c->identity.cluster), "%s", st->cluster);
	if (strcmp(c->identity.cluster, st->cluster) == 0) {
		l->usable = true;
		return;
	}
	(void)rfs_err_set(&err, RFS_EIDENTITY, "the node belongs to cluster \"%s\", not to \"%s\"",
	                  st->cluster, c->identity.cluster);
	link_restart(l, &err);
}

void route_take_status(struct link *l, const struct wire_status *st)
{
	struct client *c = l->client;

	l->asked_ms = CLIENT_NEVER;
	check_cluster(l, st);
	if (!l->usable)
		return;
	l->round_trip_us = clock_mono_ns() / 1000 - l->asked_us + 1;
	l->leader_id = st->leader_id;
	if (link_is_forwarded(l))
		l->id = st->node_id;
	if (c->nearest == NULL && c->lists[REQ_OUTBOX] != NULL)
		client_schedule(c);
	for (size_t i = 0; i < st->n_members; i++)
		(void)link_learn(c, st->members[i].id, st->members[i].address);
	if (st->leader_id != 0 && st->leader_id == l->id) {
		handle_leader_claim(l, st->term);
		return;
	}
	if (c->target == l && st->term >= c->leader_term) {
		drop_target(c);
		ask_all_now(c);
	}
	if (st->term < c->leader_term)
		return;
	c->hinted = NULL;
	if (st->leader_id != 0)
		follow_hint(c, st->leader_id, st->leader_address);
}

/* ---- replies ---- */

/* The node is too busy: send the request again after CLIENT_BUSY_MS. */
static void retry_busy_later(struct client_req *r)
{
	struct client *c = r->client;

	if (c->lists[REQ_BUSY] == NULL)
		c->busy_at_ms = client_now(c) + CLIENT_BUSY_MS;
	req_move(r, REQ_BUSY);
	client_schedule(c);
}

/* A leader refuses a change with ENOSPC only if its own log has no copy of the change. But a newer
 * leader may have a copy. So the client waits for the answer of the newest leader that it knows. */
static bool is_outdated_refusal(const struct link *l, const struct client_req *r, int err)
{
	return err == -ENOSPC && l != l->client->target && l != chosen_for(l->client, r);
}

void route_take_reply(struct link *l, const struct wire_reply *reply)
{
	struct client *c = l->client;
	struct client_req *r;
	int err = reply->result.err;

	if (reply->id == 0) {
		route_refused(l, reply->leader_id, reply->leader_address);
		return;
	}
	c->protocol_version = reply->protocol_version;
	HASH_FIND(hh, c->by_id, &reply->id, sizeof(reply->id), r);
	if (c->lease != NULL)
		lease_take_reply(c->lease, r != NULL ? r->op : NULL, reply);
	/* Ignore the reply if the request has ended, or if this node has already answered it. */
	if (r == NULL || (!req_clear_open(r, l) && r->waits_at != l))
		return;
	l->progress_ms = client_now(c);
	if (c->stalled)
		client_schedule(c);
	if (is_local(c, r) && err <= RFS_ENOTLEADER) {
		if (l == c->nearest && err != RFS_EBUSYLIMIT)
			leave_nearest(c);
		retry_busy_later(r);
	} else if (err == RFS_ENOTLEADER || err == RFS_ESHUTDOWN || err == RFS_EUNKNOWN) {
		r->maybe = r->maybe || err == RFS_EUNKNOWN;
		if (r->waits_at == l)
			r->waits_at = NULL;
		if (l == c->chosen)
			chosen_refused(r, reply->leader_id);
		route_refused(l, reply->leader_id, reply->leader_address);
	} else if (err == RFS_EBUSYLIMIT) {
		if (l == c->target || l == c->chosen)
			retry_busy_later(r);
	} else if (err == RFS_ESESSION) {
		if (req_is_change(r) && r->owner != REQ_CLOSES_SESSION)
			session_refused(r);
		else
			req_answer(r, &reply->result);
	} else if (err == RFS_EWAITING) {
		lock_queued(r, l, reply->result.value);
	} else if (err == -ENOENT && r->waits_for != 0) {
		lock_gone(r);
	} else if (is_outdated_refusal(l, r, err)) {
		retry_busy_later(r);
	} else {
		if (reply->result.index > c->index_seen)
			c->index_seen = reply->result.index;
		req_answer(r, &reply->result);
	}
}

/* ---- sending ---- */

static void send_copy(struct client_req *r, struct link *l)
{
	struct client *c = r->client;
	struct wire_request w = {.id = r->id, .op = *r->op};

	if (r->waits_for != 0) {
		w.op.kind = FS_OP_LOCK_AWAIT;
		w.op.lock_session = r->session;
		w.op.lock_token = r->waits_for;
	} else if (r->op->kind == FS_OP_LOCK_TEST) {
		w.op.lock_session = c->session_state == SESSION_OPEN ? c->session : 0;
	} else if (req_is_change(r)) {
		if (r->seq == 0) {
			rfs_check(c->session_state == SESSION_OPEN);
			r->session = c->session;
			r->seq = ++c->last_seq;
			r->is_outstanding = true;
			DL_APPEND2(c->by_seq, r, seq_prev, seq_next);
		}
		w.session = r->session;
		w.seq = r->seq;
		/* The client needs no stored replies to changes with lower numbers any more. */
		w.lowest = c->by_seq != NULL ? c->by_seq->seq : c->last_seq + 1;
	}
	w.local = is_local(c, r);
	w.min_index = w.local ? c->index_seen : 0;
	if (r->sent)
		c->retries++;
	r->sent = true;
	req_move(r, REQ_NOWHERE);
	req_set_open(r, l);
	caching_prepare(r, l, &w);
	wire_put(link_out_in_turn(l), FRAME_REQUEST, &w);
}

/* Send the waiting requests, until the send buffer of a connection is full. */
static void send_outbox(struct client *c)
{
	struct client_req *r, *next;

	c->stalled = false;
	DL_FOREACH_SAFE (c->lists[REQ_OUTBOX], r, next) {
		struct link *l = choose_link(c, r);

		if (l == NULL && !c->opts.read_local && c->chosen == NULL)
			return;
		if (l == NULL || (c->lease != NULL && !lease_may_send(c->lease, r->op)))
			continue;
		c->stalled = net_conn_queued(l->conn) > CLIENT_QUEUED_BYTES_MAX;
		if (c->stalled)
			return;
		if ((r->open_mask & (1u << l->slot)) != 0)
			req_move(r, REQ_NOWHERE); /* the node has this request already */
		else
			send_copy(r, l);
		if (net_conn_out(l->conn)->len >= CLIENT_FLUSH_BYTES)
			net_conn_flush(l->conn);
	}
}

static void retry_busy(struct client *c)
{
	struct client_req *r;

	if (c->busy_at_ms > client_now(c))
		return;
	while ((r = c->lists[REQ_BUSY]) != NULL)
		req_move(r, REQ_OUTBOX);
}

void route_work(struct client *c)
{
	retry_busy(c);
	leave_silent_nearest(c);
	chosen_work(c);
	ask_if_needed(c);
	send_outbox(c);
}

uint64_t route_due(const struct client *c)
{
	uint64_t due = CLIENT_NEVER;

	if (c->lists[REQ_BUSY] != NULL)
		due = client_earlier(due, c->busy_at_ms);
	if (c->stalled)
		due = client_earlier(due, client_now(c) + CLIENT_STALLED_MS);
	due = client_earlier(due, nearest_silent_at(c));
	due = client_earlier(due, chosen_due(c));
	if (c->closing != CLOSE_NOT)
		return due;
	if (c->target == NULL || is_target_silent(c))
		due = client_earlier(due, c->ask_at_ms);
	else
		due = client_earlier(due, target_silent_at(c));
	return due;
}
