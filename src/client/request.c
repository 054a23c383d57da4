/* Requests: their lists, their deadlines, and how they end. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/log.h"
#include "../base/mem.h"
#include "client_priv.h"

/* ---- deadlines ---- */

void req_set_deadline(struct client_req *r, uint64_t timeout_ms)
{
	struct client *c = r->client;
	struct client_req *before = c->deadlines != NULL ? c->deadlines->due_prev : NULL;

	if (timeout_ms < 1)
		timeout_ms = 1;
	if (timeout_ms > CLIENT_TIMEOUT_MS_MAX)
		timeout_ms = CLIENT_TIMEOUT_MS_MAX;
	r->timeout_ms = timeout_ms;
	r->deadline_ms = client_now(c) + timeout_ms;
	/* Search the sorted list from its end: a new request usually has the latest deadline. */
	while (before != NULL && before->deadline_ms > r->deadline_ms)
		before = before != c->deadlines ? before->due_prev : NULL;
	DL_APPEND_ELEM2(c->deadlines, before, r, due_prev, due_next);
}

static void clear_deadline(struct client_req *r)
{
	if (r->deadline_ms != 0)
		DL_DELETE2(r->client->deadlines, r, due_prev, due_next);
	r->deadline_ms = 0;
}

uint64_t req_due(const struct client *c)
{
	return c->deadlines != NULL ? c->deadlines->deadline_ms : CLIENT_NEVER;
}

/* ---- creating ---- */

struct client_req *req_new(struct client *c, const struct fs_op *op, enum req_owner owner)
{
	struct client_req *r = mem_zalloc(sizeof(*r));

	RFS_MAGIC_SET(r, CLIENT_REQ_MAGIC);
	r->client = c;
	r->owner = owner;
	r->where = REQ_NOWHERE;
	r->id = ++c->last_id;
	r->op = fs_op_dup(op);
	HASH_ADD(hh, c->by_id, id, sizeof(r->id), r);
	if (owner == REQ_OF_CALLER && fs_op_is_write(op->kind))
		c->n_changes++;
	return r;
}

bool req_is_change(const struct client_req *r)
{
	return fs_op_is_write(r->op->kind) && r->owner != REQ_OPENS_SESSION;
}

void req_move(struct client_req *r, enum req_where where)
{
	struct client *c = r->client;

	if (r->where != REQ_NOWHERE)
		DL_DELETE(c->lists[r->where], r);
	r->where = where;
	if (where != REQ_NOWHERE)
		DL_APPEND(c->lists[where], r);
}

/* ---- which nodes have the request ---- */

void req_set_open(struct client_req *r, struct link *l)
{
	rfs_check((r->open_mask & (1u << l->slot)) == 0);
	r->open_mask |= 1u << l->slot;
	if (l->n_open++ == 0)
		l->progress_ms = client_now(r->client);
}

bool req_clear_open(struct client_req *r, struct link *l)
{
	if ((r->open_mask & (1u << l->slot)) == 0)
		return false;
	r->open_mask &= ~(1u << l->slot);
	rfs_check(l->n_open > 0);
	l->n_open--;
	return true;
}

static void remove_from_outstanding(struct client_req *r)
{
	if (r->is_outstanding)
		DL_DELETE2(r->client->by_seq, r, seq_prev, seq_next);
	r->is_outstanding = false;
}

void req_acknowledge(struct client_req *r, bool patient)
{
	remove_from_outstanding(r);
	if (patient)
		clear_deadline(r);
}

void req_renew(struct client_req *r)
{
	remove_from_outstanding(r);
	r->session = r->seq = 0;
	r->sent = false;
}

/* ---- ending ---- */

/* Remove a request from all tables, so that no reply or lost connection affects it any more. */
static void req_detach(struct client_req *r)
{
	struct client *c = r->client;

	for (size_t i = 0; i < c->n_links; i++)
		(void)req_clear_open(r, c->links[i]);
	(void)req_clear_open(r, &c->forward);
	clear_deadline(r);
	remove_from_outstanding(r);
	HASH_DEL(c->by_id, r);
	if (r->cancel != NULL)
		r->cancel->cancels = NULL;
	if (r->cancels != NULL)
		r->cancels->cancel = NULL;
	if (r->owner == REQ_OF_CALLER && fs_op_is_write(r->op->kind)) {
		rfs_check(c->n_changes > 0);
		c->n_changes--;
	}
}

static void req_free(struct client_req *r)
{
	r->magic = 0;
	free(r->op);
	free(r);
}

void req_end(struct client_req *r, int err)
{
	rfs_check(r->where != REQ_DONE);
	req_detach(r);
	r->err = err;
	req_move(r, REQ_DONE);
	client_schedule(r->client);
}

void req_answer(struct client_req *r, const struct fs_result *res)
{
	struct client *c = r->client;
	enum req_owner owner = r->owner;
	struct client_req *lock = r->cancels;
	uint64_t ino = r->op->ino;
	client_cb cb = r->cb;
	void *ctx = r->ctx;

	req_detach(r);
	req_move(r, REQ_NOWHERE);
	req_free(r);
	switch (owner) {
	case REQ_OF_CALLER: cb(ctx, res); break;
	case REQ_OPENS_SESSION: session_opened(c, res); break;
	case REQ_CLOSES_SESSION:
		c->bye = NULL;
		client_schedule(c);
		break;
	case REQ_CLAIMS_LOCK:
		if (res->err != 0)
			log_warn("a process has lost its lock of inode %llu, because this mount "
			         "did not reach the leader in time; its writes to the file fail "
			         "(ESTALE)",
			         ull(ino));
		lease_claim_ended(c->lease, ino);
		client_schedule(c);
		break;
	case REQ_RENEWS_LEASE:
		c->renewing = false;
		client_schedule(c);
		break;
	case REQ_CANCELS_LOCK:
		if (lock != NULL)
			lock_cancel_ended(lock, res->err);
		break;
	}
}

void req_drop(struct client_req *r)
{
	if (r->where != REQ_DONE)
		req_detach(r);
	req_move(r, REQ_NOWHERE);
	req_free(r);
}

void req_call_done(struct client *c)
{
	struct client_req *r;

	while ((r = c->lists[REQ_DONE]) != NULL) {
		struct fs_result res = {.err = r->err};
		client_cb cb = r->cb;
		void *ctx = r->ctx;

		rfs_check(r->owner == REQ_OF_CALLER);
		req_drop(r);
		cb(ctx, &res);
	}
}

void req_end_all(struct client *c, int err)
{
	struct client_req *r, *next;

	HASH_ITER (hh, c->by_id, r, next) {
		if (r->owner == REQ_OF_CALLER)
			req_end(r, req_is_change(r) && r->maybe ? RFS_EUNKNOWN : err);
	}
}

/* ---- the end of a deadline ---- */

/* The error of a request whose deadline has passed: RFS_ENOQUORUM if the request has certainly not
 * taken effect, otherwise RFS_EUNKNOWN. */
static int outcome_at_deadline(const struct client_req *r)
{
	return req_is_change(r) && (r->open_mask != 0 || r->maybe) ? RFS_EUNKNOWN : RFS_ENOQUORUM;
}

/* Store why a request timed out. An error of the connection explains more than the timeout. */
static void set_timeout_error(struct client *c, const struct client_req *r)
{
	if (c->conn_error[0] != '\0')
		memcpy(c->last_error, c->conn_error, sizeof(c->last_error));
	else
		(void)snprintf(c->last_error, sizeof(c->last_error), "%s: no answer within %llu ms",
		               fs_op_name(r->op->kind), (unsigned long long)r->timeout_ms);
}

void client_expire(struct client_req *r)
{
	RFS_MAGIC_CHECK(r, CLIENT_REQ_MAGIC);
	if (r->where != REQ_DONE)
		req_end(r, outcome_at_deadline(r));
}

void req_expire(struct client *c)
{
	uint64_t now = client_now(c);

	while (req_due(c) <= now) {
		struct client_req *r = c->deadlines;

		if (r->owner == REQ_CLOSES_SESSION) {
			req_drop(r);
			c->bye = NULL;
			continue;
		}
		set_timeout_error(c, r);
		req_end(r, outcome_at_deadline(r));
	}
}
