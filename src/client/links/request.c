/* Requests: their lists, their deadlines, and how they end. */
#include "request.h"

#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/spares.h"

/* ---- deadlines ---- */

static void insert_deadline(struct client_req *r, uint64_t deadline_ms)
{
	struct requests *rs = r->requests;
	struct client_req *before = rs->deadlines != NULL ? rs->deadlines->due_prev : NULL;

	r->deadline_ms = deadline_ms;
	/* Search the sorted list from its end: a new request usually has the latest deadline. */
	while (before != NULL && before->deadline_ms > r->deadline_ms)
		before = before != rs->deadlines ? before->due_prev : NULL;
	DL_APPEND_ELEM2(rs->deadlines, before, r, due_prev, due_next);
}

static void clear_deadline(struct client_req *r)
{
	if (r->deadline_ms != 0)
		DL_DELETE2(r->requests->deadlines, r, due_prev, due_next);
	r->deadline_ms = 0;
}

void req_set_deadline(struct client_req *r, uint64_t timeout_ms)
{
	r->timeout_ms = min_u64(max_u64(timeout_ms, 1), CLIENT_TIMEOUT_MS_MAX);
	req_restart_timeout(r, client_now(r->requests->core));
}

void req_restart_timeout(struct client_req *r, uint64_t from_ms)
{
	clear_deadline(r);
	insert_deadline(r, from_ms + r->timeout_ms);
}

uint64_t req_due(const struct requests *rs)
{
	return rs->deadlines != NULL ? rs->deadlines->deadline_ms : CLIENT_NEVER;
}

/* ---- creating ---- */

struct client_req *req_new(struct requests *rs, const struct fs_op *op, enum req_owner owner)
{
	struct client_req *r = mem_zalloc(sizeof(*r));

	RFS_MAGIC_SET(r, CLIENT_REQ_MAGIC);
	r->requests = rs;
	r->owner = owner;
	r->id = ++rs->core->last_id;
	r->op = fs_op_dup(op);
	HASH_ADD(hh, rs->by_id, id, sizeof(r->id), r);
	if (owner == REQ_OF_CALLER && fs_op_is_write(op->kind))
		rs->n_changes++;
	if (!rs->core->opts.read_local || fs_op_is_write(op->kind) || fs_op_has(op->kind, FS_NEEDS_LEADER))
		silence_note_request(&rs->silence, client_now(rs->core));
	return r;
}

bool req_is_change(const struct client_req *r)
{
	return fs_op_is_write(r->op->kind) && r->owner != REQ_OPENS_SESSION;
}

void req_move(struct client_req *r, enum req_where where)
{
	struct requests *rs = r->requests;

	if (r->where != REQ_NOWHERE)
		DL_DELETE(rs->lists[r->where], r);
	r->where = where;
	if (where != REQ_NOWHERE)
		DL_APPEND(rs->lists[where], r);
}

/* ---- which nodes have the request ---- */

bool req_is_open(const struct client_req *r, const struct link *l)
{
	return (r->open_mask & (1u << l->slot)) != 0;
}

void req_set_open(struct client_req *r, struct link *l)
{
	rfs_check(!req_is_open(r, l));
	r->open_mask |= 1u << l->slot;
	if (l->n_open++ == 0)
		l->progress_ms = client_now(r->requests->core);
}

bool req_clear_open(struct client_req *r, struct link *l)
{
	if (!req_is_open(r, l))
		return false;
	r->open_mask &= ~(1u << l->slot);
	rfs_check(l->n_open > 0);
	l->n_open--;
	return true;
}

void req_set_maybe(struct client_req *r, const struct link *l)
{
	r->maybe_at = !r->maybe || r->maybe_at == l->id ? l->id : 0;
	r->maybe = true;
}

/* ---- sequence numbers ---- */

void req_number(struct client_req *r, uint64_t session)
{
	if (r->seq != 0)
		return;
	rfs_check(session != 0);
	r->session = session;
	r->seq = ++r->requests->last_seq;
	r->is_outstanding = true;
	DL_APPEND2(r->requests->by_seq, r, seq_prev, seq_next);
	r->first_lowest = req_lowest(r->requests);
}

uint64_t req_lowest(const struct requests *rs)
{
	return rs->by_seq != NULL ? rs->by_seq->seq : rs->last_seq + 1;
}

/* Whether the nodes would still accept a LOCK, or a change under a lock, that has ended here without an answer. */
static bool has_abandoned_lock(const struct requests *rs)
{
	return req_lowest(rs) <= rs->abandoned_lock_seq;
}

static void remove_from_outstanding(struct client_req *r)
{
	struct requests *rs = r->requests;

	if (!r->is_outstanding)
		return;
	/* Requests for locks may have waited for this change. */
	if (rs->awaits_replies || (has_abandoned_lock(rs) && rs->lists[REQ_OUTBOX] != NULL))
		client_schedule(rs->core);
	if (!r->has_result && !fs_op_has(r->op->kind, FS_SETS_LOCK))
		rs->abandoned_change_seq = max_u64(rs->abandoned_change_seq, r->seq);
	DL_DELETE2(rs->by_seq, r, seq_prev, seq_next);
	r->is_outstanding = false;
}

void req_note_result(struct client_req *r, const struct fs_result *res)
{
	struct requests *rs = r->requests;

	r->has_result = res->index != 0;
	if (r->is_outstanding && r->has_result && res->err == 0)
		rs->rejected_below_seq = max_u64(rs->rejected_below_seq, r->first_lowest);
}

bool req_may_apply_late(const struct requests *rs)
{
	return rs->abandoned_change_seq != 0 && rs->abandoned_change_seq >= rs->rejected_below_seq;
}

bool req_waits_for_abandoned_lock(const struct client_req *r)
{
	const enum fs_op_kind kind = r->op->kind;

	return has_abandoned_lock(r->requests) && r->seq == 0 && r->owner != REQ_CLAIMS_LOCK &&
	       (kind == FS_OP_LOCK || kind == FS_OP_UNLOCK || kind == FS_OP_LOCK_CANCEL);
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
	struct requests *rs = r->requests;
	const bool may_still_arrive = r->is_outstanding && (r->open_mask != 0 || r->maybe);
	const bool may_need_lock = r->is_bound && !fs_op_has(r->op->kind, FS_SETS_LOCK);

	if (may_still_arrive && (r->op->kind == FS_OP_LOCK || may_need_lock))
		rs->abandoned_lock_seq = max_u64(rs->abandoned_lock_seq, r->seq);
	if (may_still_arrive && may_need_lock)
		rs->n_abandoned++;
	for (size_t i = 0; i < rs->links->n; i++)
		(void)req_clear_open(r, rs->links->nodes[i]);
	(void)req_clear_open(r, &rs->links->forward);
	clear_deadline(r);
	remove_from_outstanding(r);
	HASH_DEL(rs->by_id, r);
	if (r->cancel != NULL)
		r->cancel->cancels = NULL;
	if (r->cancels != NULL)
		r->cancels->cancel = NULL;
	if (r->owner == REQ_OF_CALLER && fs_op_is_write(r->op->kind)) {
		rfs_check(rs->n_changes > 0);
		rs->n_changes--;
	}
}

void req_end(struct client_req *r, int err)
{
	rfs_check(r->where != REQ_DONE);
	req_detach(r);
	r->err = err;
	req_move(r, REQ_DONE);
	client_schedule(r->requests->core);
}

static void remove_request(struct client_req *r)
{
	if (r->where != REQ_DONE)
		req_detach(r);
	req_move(r, REQ_NOWHERE);
}

static void free_request(struct client_req *r)
{
	r->magic = 0;
	spares_free(r->op);
	spares_free(r);
}

void req_answer(struct client_req *r, const struct fs_result *res)
{
	rfs_check(r->owner == REQ_OF_CALLER);
	remove_request(r);
	r->cb(r->ctx, res);
	free_request(r);
}

void req_drop(struct client_req *r)
{
	remove_request(r);
	free_request(r);
}

void req_drop_all(struct requests *rs)
{
	while (rs->by_id != NULL)
		req_drop(rs->by_id);
	while (rs->lists[REQ_DONE] != NULL)
		req_drop(rs->lists[REQ_DONE]);
}

void req_call_done(struct requests *rs)
{
	struct client_req *r;

	while ((r = rs->lists[REQ_DONE]) != NULL)
		req_answer(r, &(struct fs_result){.err = r->err});
}

void req_end_all(struct requests *rs, int err)
{
	struct client_req *r, *next;

	HASH_ITER (hh, rs->by_id, r, next) {
		if (r->owner == REQ_OF_CALLER)
			req_end(r, req_is_change(r) && r->maybe ? RFS_EUNKNOWN : err);
	}
}
