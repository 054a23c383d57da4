/* Waits for a lock, and stops waiting. */
#include "lock.h"

#include <errno.h>
#include "../../base/check.h"

static bool is_lock(const struct client_req *r)
{
	return r->owner == REQ_OF_CALLER && r->op->kind == FS_OP_LOCK;
}

/* Whether the client must send LOCK_CANCEL to remove a lock request from the queue. If the session
 * has ended, the nodes have already removed the request. */
static bool can_cancel(const struct session *s, const struct client_req *r)
{
	return r->sent && s->state == SESSION_OPEN && r->session == s->id &&
	       s->core->closing == CLOSE_NOT;
}

static struct client_req *send_cancel(const struct client_req *r, uint32_t flags)
{
	struct fs_op op = {
	        .kind = FS_OP_LOCK_CANCEL, .ino = r->op->ino, .lock_seq = r->seq, .flags = flags};
	struct client_req *cancel = req_new(r->requests, &op, REQ_CANCELS_LOCK);

	req_move(cancel, REQ_OUTBOX);
	client_schedule(r->requests->core);
	return cancel;
}

static void cancel_lock(struct client_req *r)
{
	r->cancel = send_cancel(r, 0);
	r->cancel->cancels = r;
}

void lock_queued(struct session *s, struct client_req *r, struct link *l, uint64_t asked)
{
	if (!is_lock(r) || asked == 0) {
		req_end(r, RFS_EPROTO);
		return;
	}
	if (r->waits_for == 0) {
		r->waits_for = asked;
		req_acknowledge(r, true);
	}
	if (l == s->leader->target || r->waits_at == NULL)
		r->waits_at = l;
	if (r->interrupted && r->cancel == NULL && can_cancel(s, r))
		cancel_lock(r);
}

/* A node has neither the lock nor the request for it any more. If this client has sent LOCK_CANCEL,
 * the reply to that decides how the request ends. Otherwise the lock was granted, and released or
 * broken since: the request succeeds, and later writes with its token fail. But a lock of bytes may also
 * have been refused because of a mapping, which no token protects. */
void lock_gone(struct client_req *r)
{
	const struct fs_result res = {.err = (r->op->flags & FS_F_LOCK_BYTES) != 0 ? -ENOLCK : 0,
	                              .value = r->waits_for,
	                              .index = r->waits_for};

	r->waits_at = NULL;
	if (r->cancel == NULL)
		req_answer(r, &res);
}

/* A node answers a repeated request with success if its owner has any lock on the file, even if the
 * request was cancelled. So the reply to LOCK_CANCEL decides here too. */
void lock_granted_while_cancelling(struct client_req *r, uint64_t token)
{
	r->waits_at = NULL;
	r->granted = token;
}

void lock_cancel_ended(struct client_req *r, int err)
{
	const struct fs_result interrupted = {.err = -EINTR};

	r->cancel = NULL;
	if (err == 0)
		req_answer(r, &interrupted);
	else if (r->granted != 0)
		req_answer(r, &(struct fs_result){.value = r->granted, .index = r->granted});
	else if (r->waits_for != 0 && r->open_mask == 0 && r->where == REQ_NOWHERE)
		req_move(r, REQ_OUTBOX); /* the lock was granted first: ask for its token */
}

void lock_interrupt(struct session *s, struct client_req *r)
{
	if (r->where == REQ_DONE || r->interrupted)
		return;
	rfs_check(is_lock(r));
	r->interrupted = true;
	if (can_cancel(s, r))
		cancel_lock(r);
	else
		req_end(r, -EINTR);
}

void lock_withdraw(struct session *s, const struct client_req *r)
{
	if (is_lock(r) && (r->op->flags & FS_F_LOCK_WAIT) != 0 && can_cancel(s, r))
		(void)send_cancel(r, FS_F_LOCK_UNDO);
}

void lock_abandon(struct session *s, struct client_req *r)
{
	rfs_check(is_lock(r));
	if (r->where != REQ_DONE && can_cancel(s, r))
		(void)send_cancel(r, FS_F_LOCK_UNDO);
	req_drop(r);
}
