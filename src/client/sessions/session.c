/* Opens the session, keeps it open, and decides what happens to changes when it has ended. */
#include "session.h"

#include <errno.h>
#include <stdio.h>
#include "../../base/check.h"
#include "../../base/log.h"
#include "../nodes/crowd.h"

#define CLIENT_KEEP_ALIVE_RETRY_MS 1000u /* time until an unanswered keep-alive is repeated */
#define CLIENT_READER_RETRY_MS     5000u /* time until a reader asks for a refused session again */
#define CLIENT_BYE_MS              1000u /* time limit for closing the session in client_close() */
#define CLIENT_CROWD_ASK_MS 30000u /* time between status requests to a leader with a crowd */
/* A leader counts as distant if connecting to it took this long. */
#define CLIENT_DISTANT_MS 30u

/* An outage can begin just before a keep-alive, so it uses up the session one period earlier. */
static unsigned keep_alives_per_timeout(const struct session *s)
{
	if (links_slack_ms(s->leader->links) > 0) /* a poor link can be silent for seconds */
		return 10;
	if (s->holds_locks)
		return crowd_surrounds(s->leader) ? 10 : 50;
	return 3;
}

static uint64_t keep_alive_period(const struct session *s)
{
	return max_u64(s->core->opts.session_timeout_ms / keep_alives_per_timeout(s), 1);
}

static uint64_t status_period(const struct session *s)
{
	return crowd_surrounds(s->leader) ? CLIENT_CROWD_ASK_MS : s->core->opts.session_timeout_ms / 4;
}

/* ---- opening ---- */

static void session_open(struct session *s)
{
	struct fs_op op = {.kind = FS_OP_SESSION_OPEN,
	                   .timeout_ms = s->core->opts.session_timeout_ms};

	if (client_caches(s->core))
		op.flags = FS_F_LEASED;
	if (s->state == SESSION_SUSPENDED) {
		op.flags |= FS_F_SUSPEND;
		op.lock_session = s->id;
	}
	s->state = s->state == SESSION_SUSPENDED ? SESSION_RESUMING : SESSION_OPENING;
	req_move(req_new(s->requests, &op, REQ_OPENS_SESSION), REQ_OUTBOX);
}

void session_prepare(struct session *s)
{
	if (s->state != SESSION_NONE || s->core->closing != CLOSE_NOT)
		return;
	session_open(s);
	client_schedule(s->core);
}

/* The client could not open a session. End the changes that waited for it: none took effect. */
static void open_failed(struct session *s, int err)
{
	struct client_req *r;

	s->state = SESSION_NONE;
	s->retry_at_ms = s->core->opts.is_reader ? client_now(s->core) + CLIENT_READER_RETRY_MS
	                                         : CLIENT_NEVER;
	if (err != RFS_EVERSION) /* route.c has named the cause */
		(void)snprintf(s->core->last_error, sizeof(s->core->last_error),
		               "cannot open a session: %s", rfs_strerror(err));
	while ((r = s->requests->lists[REQ_PARKED]) != NULL)
		req_end(r, s->core->opts.is_reader ? -EACCES : err);
}

static void session_lost(struct session *s, const char *how);

void session_opened(struct session *s, const struct fs_result *res)
{
	const bool resumes = s->state == SESSION_RESUMING;
	struct client_req *r;

	rfs_check(s->state == SESSION_OPENING || resumes);
	if (resumes && (res->err != 0 || res->value == 0)) {
		session_lost(s, "cannot be resumed");
		return;
	}
	if (res->err != 0 || res->value == 0) {
		open_failed(s, res->err != 0 ? res->err : RFS_EPROTO);
		return;
	}
	if (resumes)
		log_info("session %llu continues as session %llu", ull(s->id), ull(res->value));
	s->state = SESSION_OPEN;
	s->id = s->requests->links->question.session = res->value;
	s->requests->last_seq = s->requests->abandoned_lock_seq = 0;
	s->requests->abandoned_change_seq = s->requests->rejected_below_seq = 0;
	rfs_check(s->requests->by_seq == NULL);
	s->keep_alive_open = false;
	s->keep_alive_at_ms = client_now(s->core) + keep_alive_period(s);
	while ((r = s->requests->lists[REQ_PARKED]) != NULL)
		req_move(r, REQ_OUTBOX);
	client_schedule(s->core);
	if (resumes)
		s->core->opts.on_session_resumed(s->core->opts.ctx, reader_of(res->data, res->data_len));
}

/* ---- losing ---- */

/* Whether the change can be sent again in a new session. It must certainly not have taken effect:
 * every node that had it has refused it. A lock request is not sent again, because the caller must
 * learn that the locks of the old session are lost. */
static bool can_use_new_session(const struct client_req *r)
{
	return r->op->kind != FS_OP_LOCK && !r->maybe && r->open_mask == 0;
}

/* Whether a node may still answer that the change took effect before the session ended. For a lock
 * request the answer does not matter, because a lock ends with its session. */
static bool may_still_be_answered(const struct client_req *r)
{
	return r->op->kind != FS_OP_LOCK && r->open_mask != 0;
}

static void send_in_new_session(struct session *s, struct client_req *r)
{
	req_renew(r);
	req_move(r, s->state == SESSION_OPEN ? REQ_OUTBOX : REQ_PARKED);
	client_schedule(s->core);
}

static void handle_ended_session(struct session *s, struct client_req *r)
{
	if (r->owner != REQ_OF_CALLER)
		req_drop(r);
	else if (can_use_new_session(r) && r->is_bound)
		req_end(r, RFS_ENOQUORUM);
	else if (can_use_new_session(r))
		send_in_new_session(s, r);
	else if (may_still_be_answered(r))
		req_acknowledge(r, false);
	else
		req_end(r, RFS_ESESSION);
}

static void session_lost(struct session *s, const char *how)
{
	struct client_req *r, *next;
	uint64_t lost = s->id;

	rfs_check(s->id != 0);
	log_warn("session %llu %s, so its locks are lost; the next change opens a new session",
	         (unsigned long long)lost, how);
	(void)snprintf(s->core->last_error, sizeof(s->core->last_error), "session %llu %s",
	               (unsigned long long)lost, how);
	rfs_check(s->core->closing == CLOSE_NOT);
	s->state = SESSION_NONE;
	s->id = s->requests->links->question.session = 0;
	s->keep_alive_open = s->requests->awaits_replies = false;
	HASH_ITER (hh, s->requests->by_id, r, next) {
		if (r->owner == REQ_OPENS_SESSION)
			req_drop(r);
		else if (req_is_change(r) && r->where != REQ_PARKED)
			handle_ended_session(s, r);
	}
	client_schedule(s->core);
	if (s->core->opts.on_session_lost != NULL)
		s->core->opts.on_session_lost(s->core->opts.ctx, lost);
}

/* The nodes still know the session, so a late answer in it may be that of another change. */
void session_give_up(struct session *s)
{
	struct client_req *r, *next;

	if (s->id == 0 || s->core->closing != CLOSE_NOT)
		return;
	session_lost(s, "was given up by this client");
	HASH_ITER (hh, s->requests->by_id, r, next) {
		if (session_is_over(s, r))
			req_end(r, RFS_ESESSION);
	}
}

/* If the client's machine was restored with its memory, or cloned, the nodes have numbers that this client
 * has not used yet. They would answer a new change with the stored result of another one. */
void session_take_status(struct session *s, const struct wire_seen_answer *a)
{
	if (a->session == s->id &&
	    (a->seq > s->requests->last_seq || a->lowest > req_lowest(s->requests)))
		session_give_up(s);
}

bool session_is_over(const struct session *s, const struct client_req *r)
{
	return req_is_change(r) && r->seq != 0 && r->session != s->id;
}

/* ---- resuming ---- */

bool session_is_resuming(const struct session *s)
{
	return s->state == SESSION_SUSPENDED || s->state == SESSION_RESUMING;
}

static bool may_resume(const struct session *s)
{
	return s->core->opts.on_session_resumed != NULL && !s->core->opts.is_reader;
}

/* The changes that were sent stay as they are, until the nodes answer them. So do claims. */
void session_suspended(struct session *s)
{
	struct client_req *r, *next;

	log_warn("session %llu has expired, because this client did not reach the leader in time; resuming it", ull(s->id));
	s->state = SESSION_SUSPENDED;
	s->keep_alive_open = false;
	s->requests->awaits_replies = true;
	HASH_ITER (hh, s->requests->by_id, r, next) {
		if (!req_is_change(r) || r->owner == REQ_CLAIMS_LOCK)
			continue;
		if (r->owner != REQ_OF_CALLER)
			req_drop(r);
		else if (r->op->kind == FS_OP_LOCK)
			req_end(r, RFS_ESESSION);
		else if (r->seq == 0)
			req_end(r, RFS_ENOQUORUM);
	}
	client_schedule(s->core);
}

void session_resume_if_settled(struct session *s)
{
	if (s->state != SESSION_SUSPENDED || s->requests->by_seq != NULL || s->core->closing != CLOSE_NOT)
		return;
	s->requests->awaits_replies = false;
	session_open(s);
}

void session_refused(struct session *s, struct client_req *r, bool is_not_made)
{
	const bool is_claim = r->owner == REQ_CLAIMS_LOCK;

	if (r->session != s->id) {
		handle_ended_session(s, r);
		return;
	}
	if (s->state == SESSION_OPEN && !may_resume(s)) {
		session_lost(s, "has ended"); /* also decides what happens to `r` */
		return;
	}
	if (is_claim) /* its next refusal is final */
		req_move(r, REQ_OUTBOX);
	else if (r->owner == REQ_OF_CALLER && r->op->kind != FS_OP_LOCK)
		req_end(r, is_not_made || can_use_new_session(r) ? RFS_ENOQUORUM : RFS_ESESSION);
	if (s->state == SESSION_OPEN)
		session_suspended(s);
}

/* ---- keeping ---- */

void session_set_holds_locks(struct session *s, bool holds)
{
	if (holds == s->holds_locks)
		return;
	s->holds_locks = holds;
	if (holds && !s->keep_alive_open)
		session_keep_alive_now(s);
}

void session_take_keep_alive(struct session *s, const struct wire_keep_alive_reply *reply)
{
	if (s->state != SESSION_OPEN || reply->session != s->id || s->core->closing != CLOSE_NOT)
		return;
	if (reply->expired) {
		if (may_resume(s))
			session_suspended(s);
		else
			session_lost(s, "has ended");
		return;
	}
	s->keep_alive_open = false;
	s->keep_alive_at_ms = client_now(s->core) + keep_alive_period(s);
	if (s->leader->target != NULL && client_now(s->core) - s->leader->target->last_asked_ms >=
	                                         status_period(s))
		link_ask(s->leader->target); /* learn of new members regularly */
}

void session_keep_alive_now(struct session *s)
{
	s->keep_alive_at_ms = client_now(s->core);
	client_schedule(s->core);
}

/* If the old leader has not answered a keep-alive, send one to the new leader at once. */
static void follow_target(struct session *s)
{
	if (s->targets == s->leader->targets)
		return;
	s->targets = s->leader->targets;
	if (s->state != SESSION_OPEN || !s->keep_alive_open)
		return;
	s->keep_alive_open = false;
	s->keep_alive_at_ms = client_now(s->core);
}

static uint64_t doubt_at(const struct session *s)
{
	const struct link *l = s->leader->target;

	return l != NULL ? link_limit_at(l, s->keep_alive_sent_ms, CLIENT_DOUBT_MS)
	                 : s->keep_alive_sent_ms + CLIENT_DOUBT_MS;
}

bool session_in_doubt(const struct session *s)
{
	return s->keep_alive_open && doubt_at(s) <= client_now(s->core);
}

static void send_keep_alive(struct session *s)
{
	uint64_t again_ms = min_u64(keep_alive_period(s), CLIENT_KEEP_ALIVE_RETRY_MS);

	link_send(s->leader->target, FRAME_KEEP_ALIVE, &s->id);
	s->keep_alives++;
	if (!s->keep_alive_open)
		s->keep_alive_sent_ms = client_now(s->core);
	s->keep_alive_open = true;
	s->keep_alive_at_ms = client_now(s->core) + again_ms;
}

/* When to open a session only to get a lease. */
static uint64_t open_for_lease_ms(const struct session *s)
{
	const struct link *target = s->leader->target;

	if (!client_caches(s->core) || target == NULL || s->is_awaited)
		return CLIENT_NEVER;
	if (s->core->opts.is_reader && target == &s->leader->links->forward)
		return CLIENT_NEVER;
	return s->retry_at_ms;
}

void session_work(struct session *s)
{
	/* While the client closes: do not wait for the end of the session if no leader is known that
	 * could end it. The nodes end the session after its timeout. */
	if (s->core->closing != CLOSE_NOT && s->leader->target == NULL &&
	    s->requests->by_id != NULL)
		req_drop(s->requests->by_id);
	if (s->core->closing != CLOSE_NOT)
		return;
	follow_target(s);
	if (s->state == SESSION_NONE &&
	    (s->requests->lists[REQ_PARKED] != NULL || open_for_lease_ms(s) <= client_now(s->core)))
		session_open(s);
	if (s->leader->links->sampled_ms == client_now(s->core)) /* the link may just have turned poor */
		s->keep_alive_at_ms =
		        min_u64(s->keep_alive_at_ms, client_now(s->core) + keep_alive_period(s));
	if (s->state == SESSION_OPEN && s->leader->target != NULL &&
	    s->keep_alive_at_ms <= client_now(s->core))
		send_keep_alive(s);
}

void session_keep_alive_early(struct session *s)
{
	if (s->state == SESSION_OPEN && s->leader->target != NULL && !s->keep_alive_open &&
	    s->keep_alive_at_ms <= client_now(s->core) + keep_alive_period(s) / 4)
		send_keep_alive(s);
}

uint64_t session_due(const struct session *s)
{
	uint64_t due;

	if (s->state == SESSION_NONE && s->core->closing == CLOSE_NOT && s->retry_at_ms != 0)
		return open_for_lease_ms(s);
	if (s->state != SESSION_OPEN || s->leader->target == NULL || s->core->closing != CLOSE_NOT)
		return CLIENT_NEVER;
	due = s->keep_alive_at_ms;
	if (s->keep_alive_open && !session_in_doubt(s))
		due = min_u64(due, doubt_at(s));
	return due;
}

/* ---- closing ---- */

void session_close(struct session *s)
{
	struct fs_op op = {.kind = FS_OP_SESSION_CLOSE};
	struct client_req *bye;

	if (s->state != SESSION_OPEN || s->leader->target == NULL)
		return;
	bye = req_new(s->requests, &op, REQ_CLOSES_SESSION);
	req_set_deadline(bye, CLIENT_BYE_MS);
	req_move(bye, REQ_OUTBOX);
}

/* With a near leader, the wait costs little, and the next command finds the cluster at rest.
 *
 * So only with a distant leader does a command exit before the end of its session is confirmed. The command must have
 * succeeded, hold no locks and own no files. If the request is lost, the empty session expires. */
void session_leave_early(struct session *s)
{
	struct client_req *bye = s->requests->by_id;
	const struct link *l = s->leader->target;

	if (s->is_empty && bye != NULL && bye->owner == REQ_CLOSES_SESSION && l != NULL &&
	    req_is_open(bye, l) && !link_is_forwarded(l) && l->setup_ms >= CLIENT_DISTANT_MS)
		req_drop(bye);
}
