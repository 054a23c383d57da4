/* Saves the session of a client with its unfinished changes, and loads it into another client. */
#include "handover.h"

#include <errno.h>
#include "../base/fields.h"
#include "client_priv.h"
#include "sessions/lock.h"
#include "seen.h"

/* ---- the format of the saved state. Later releases read it, so never reuse a field number. ---- */

struct saved_client {
	uint64_t session, last_seq, last_id, index_seen, lease_epoch;
	uint32_t session_timeout_ms, protocol_version;
	const uint8_t *changes, *locks; /* lists of struct saved_change */
	uint32_t changes_len, locks_len;
	struct wire_fingerprint seen, seen_elsewhere;
	bool leader_has_answered;
	uint64_t outage_ms, cluster_id;
	bool is_resuming;
};

/* An unfinished change, as it is saved for the new process. This struct also saves a lock that the client has granted
 * without waiting for the cluster. For such a lock, only `op`, `r.origin` and `r.sent` are set. */
struct saved_change {
	/* If r.err is set, the change has ended, but its callback was not called yet. */
	struct client_req r;
	uint64_t cancels;
	uint64_t left_ms; /* the time left until the request's deadline; 0: it has none */
	const uint8_t *op;
	uint32_t op_len;
	bool is_cancel, is_claim;
};

#define STRUCT saved_client
static const struct field client_list[] = {
        [1] = FIELD(session),
        [2] = FIELD(last_seq),
        [3] = FIELD(last_id),
        [4] = FIELD(index_seen),
        [5] = FIELD(lease_epoch),
        [6] = FIELD(session_timeout_ms),
        [7] = FIELD(protocol_version),
        [8] = FIELD_DATA(changes, changes_len),
        [9] = FIELD_DATA(locks, locks_len),
        [10] = FIELD(seen.pos.index),
        [11] = FIELD(seen.pos.term),
        [12] = FIELD(seen.digest),
        [13] = FIELD(seen.term_id),
        [14] = FIELD(seen_elsewhere.pos.index),
        [15] = FIELD(seen_elsewhere.pos.term),
        [16] = FIELD(seen_elsewhere.digest),
        [17] = FIELD(seen_elsewhere.term_id),
        [18] = FIELD(leader_has_answered),
        [19] = FIELD(outage_ms),
        /* 20 is retired */
        [21] = FIELD(is_resuming),
        [22] = FIELD(cluster_id),
};
#undef STRUCT

#define STRUCT saved_change
static const struct field change_list[] = {
        [1] = FIELD(r.id),
        [2] = FIELD(r.session),
        [3] = FIELD(r.seq),
        [4] = FIELD(r.waits_for),
        [5] = FIELD(cancels),
        [6] = FIELD(left_ms),
        [7] = FIELD_DATA(op, op_len),
        [8] = FIELD(r.origin.uid),
        [9] = FIELD(r.origin.has_uid),
        [10] = FIELD(is_cancel),
        [11] = FIELD(is_claim),
        [12] = FIELD(r.is_outstanding),
        [13] = FIELD(r.sent),
        [14] = FIELD(r.maybe),
        [15] = FIELD(r.interrupted),
        [16] = FIELD(r.may_cache),
        [17] = FIELD(r.err),
        [18] = FIELD(r.origin.source.job),
        [19] = FIELD(r.origin.source.command),
        [20] = FIELD(r.origin.source.program),
        [21] = FIELD(r.origin.source.user),
        [22] = FIELD(r.is_withdrawn),
};
#undef STRUCT

static const struct fields client_fields = FIELDS(client_list, struct saved_client);
static const struct fields change_fields = FIELDS(change_list, struct saved_change);

/* ---- saving ---- */

static void put_change(struct buf *list, struct saved_change s, const struct fs_op *op)
{
	const struct fields op_fields = fs_op_fields(op->kind);
	SCOPED(buf_free) struct buf encoded = {0};

	fields_put(&encoded, &op_fields, op);
	s.op = encoded.data;
	s.op_len = (uint32_t)encoded.len;
	fields_put_item(list, &change_fields, &s);
}

static void save_change(struct buf *list, const struct client_req *r)
{
	const uint64_t now = client_now(r->requests->core);
	struct saved_change s = {*r, .is_cancel = r->owner == REQ_CANCELS_LOCK,
	                         .is_claim = r->owner == REQ_CLAIMS_LOCK};

	if (!req_is_change(r))
		return;
	s.r.maybe = r->maybe || r->open_mask != 0;
	if (r->cancels != NULL && r->where != REQ_DONE)
		s.cancels = r->cancels->id;
	if (r->deadline_ms != 0)
		s.left_ms = r->deadline_ms > now ? r->deadline_ms - now : 1;
	put_change(list, s, r->op);
}

static void save_range(void *list, const struct fs_op *lock, const struct store_origin *origin)
{
	put_change(list, (struct saved_change){.r.origin = *origin}, lock);
}

void client_save(const struct client *c, struct buf *out)
{
	struct saved_client s = {.session = c->session.id,
	                         .last_seq = c->requests.last_seq,
	                         .last_id = c->core.last_id,
	                         .index_seen = c->nearest.index_seen,
	                         .lease_epoch = c->lease.epoch,
	                         .session_timeout_ms = c->core.opts.session_timeout_ms,
	                         .protocol_version = c->core.protocol_version,
	                         .leader_has_answered = c->requests.silence.has_answered,
	                         .outage_ms = client_outage_ms(c),
	                         .is_resuming = session_is_resuming(&c->session),
	                         .cluster_id = c->links.cluster_id,
	                         .seen = client_seen(c),
	                         .seen_elsewhere = c->links.question.seen[WIRE_SEEN_ELSEWHERE]};
	SCOPED(buf_free) struct buf changes = {0}, locks = {0};
	const struct client_req *r;
	const struct local_lock *k;

	for (r = c->requests.by_id; r != NULL; r = r->hh.next)
		save_change(&changes, r);
	DL_FOREACH (c->requests.lists[REQ_DONE], r)
		save_change(&changes, r);
	DL_FOREACH (c->lease.followed.session == s.session ? c->lease.locks : NULL, k)
		put_change(&locks,
		           (struct saved_change){.r.origin = k->origin, .r.sent = k->claimed},
		           &k->claim);
	if (c->lease.followed.session == s.session)
		kept_ranges_save(&c->lease.ranges, save_range, &locks);
	s.changes = changes.data;
	s.changes_len = (uint32_t)changes.len;
	s.locks = locks.data;
	s.locks_len = (uint32_t)locks.len;
	fields_put(out, &client_fields, &s);
}

uint64_t client_change_number(const struct client_req *r)
{
	return r->id;
}

/* ---- checking ---- */

static bool next_change(struct reader *list, struct saved_change *s, struct fs_op *op)
{
	if (!fields_next_item(list, &change_fields, s))
		return false;
	list->bad = fs_op_get(s->op, s->op_len, op, NULL) != 0 || !fs_op_is_write(op->kind);
	return !list->bad;
}

static bool are_changes_valid(const struct client *c, const struct saved_client *saved)
{
	struct reader list = reader_of(saved->changes, saved->changes_len);
	struct saved_change s;
	struct fs_op op;

	while (next_change(&list, &s, &op)) {
		bool is_own = s.is_cancel || s.is_claim;

		if (s.r.id == 0 || s.r.id > saved->last_id ||
		    (s.r.seq == 0) != (s.r.session == 0) ||
		    (s.is_claim && !client_caches(&c->core)) ||
		    (is_own && (s.r.err != 0 || s.left_ms != 0 ||
		                (s.r.seq != 0 && s.r.session != saved->session))))
			return false;
	}
	return !list.bad;
}

static bool are_locks_valid(const struct client *c, const struct saved_client *saved)
{
	struct reader list = reader_of(saved->locks, saved->locks_len);
	struct saved_change s;
	struct fs_op op;

	while (next_change(&list, &s, &op))
		if (!client_caches(&c->core) || op.kind != FS_OP_LOCK)
			return false;
	return !list.bad;
}

/* ---- loading ---- */

static void ignore_result(void *, const struct fs_result *)
{
}

static struct client_req *find_loaded(struct client *c, uint64_t number)
{
	const uint64_t id = c->first_loaded_id + number;
	struct client_req *r;

	HASH_FIND(hh, c->requests.by_id, &id, sizeof(id), r);
	if (r == NULL)
		DL_SEARCH_SCALAR(c->requests.lists[REQ_DONE], r, id, id);
	return r;
}

static struct client_req *restore_change(struct client *c, const struct saved_change *s,
                                         const struct fs_op *op)
{
	enum req_owner owner = s->is_cancel  ? REQ_CANCELS_LOCK
	                       : s->is_claim ? REQ_CLAIMS_LOCK
	                                     : REQ_OF_CALLER;
	struct client_req *r;

	c->core.last_id = c->first_loaded_id + s->r.id - 1;
	r = req_new(&c->requests, op, owner);
	r->client = c;
	r->cb = ignore_result;
	r->origin = s->r.origin;
	r->session = s->r.session;
	r->seq = s->r.seq;
	r->waits_for = s->r.waits_for;
	r->sent = s->r.sent;
	r->maybe = s->r.maybe;
	r->is_withdrawn = s->r.is_withdrawn;
	r->interrupted = s->r.interrupted;
	r->may_cache = s->r.may_cache;
	r->is_outstanding = s->r.is_outstanding;
	if (r->is_outstanding)
		DL_APPEND2(c->requests.by_seq, r, seq_prev, seq_next);
	if (s->left_ms != 0)
		req_set_deadline(r, s->left_ms);
	return r;
}

static void load_change(struct client *c, const struct saved_change *s, const struct fs_op *op)
{
	struct client_req *lock = s->cancels != 0 ? find_loaded(c, s->cancels) : NULL;
	struct client_req *r = restore_change(c, s, op);

	if (lock != NULL && lock->where != REQ_DONE && lock->owner == REQ_OF_CALLER &&
	    lock->cancel == NULL) {
		r->cancels = lock;
		lock->cancel = r;
	}
	if (s->r.err != 0)
		req_end(r, s->r.err);
	else if (session_is_over(&c->session, r))
		/* The change's session has ended, so a retry cannot fetch the reply. Only the old process could have
		 * received it. */
		req_end(r, RFS_ESESSION);
	else
		req_move(r, c->session.state == SESSION_OPEN ? REQ_OUTBOX : REQ_PARKED);
}

static int compare_seq(const struct client_req *a, const struct client_req *b)
{
	return (a->seq > b->seq) - (a->seq < b->seq);
}

static void load_changes(struct client *c, const struct saved_client *saved)
{
	struct reader list = reader_of(saved->changes, saved->changes_len);
	struct saved_change s;
	struct fs_op op;

	c->first_loaded_id = c->core.last_id;
	while (next_change(&list, &s, &op))
		load_change(c, &s, &op);
	c->core.last_id = c->first_loaded_id + saved->last_id;
	/* cppcheck-suppress nullPointer ; the macro checks for an empty list */
	DL_SORT2(c->requests.by_seq, compare_seq, seq_prev, seq_next);
}

static void load_lease(struct client_lease *lease, const struct saved_client *saved)
{
	struct reader list = reader_of(saved->locks, saved->locks_len);
	struct saved_change s;
	struct fs_op claim;

	lease_inherit(lease, saved->session, saved->lease_epoch);
	while (next_change(&list, &s, &claim))
		lease_inherit_lock(lease, &claim, &s.r.origin, s.r.sent);
}

static void load_session(struct client *c, const struct saved_client *saved)
{
	struct client_opts *opts = &c->core.opts;

	c->session.state = SESSION_OPEN;
	c->session.id = c->links.question.session = saved->session;
	c->session.keep_alive_at_ms = client_now(&c->core);
	c->requests.last_seq = saved->last_seq;
	/* The saved state does not say whether a LOCK request was abandoned without a reply. To be safe, assume that
	 * the last change was such a LOCK. New lock requests then wait until the loaded changes have their replies
	 * (req_waits_for_abandoned_lock()). */
	c->requests.abandoned_lock_seq = saved->last_seq;
	c->requests.abandoned_change_seq = saved->last_seq; /* likewise */
	/* The nodes keep the timeout with which the session was opened, so use that one if it is shorter than this
	 * client's. */
	if (saved->session_timeout_ms != 0 && saved->session_timeout_ms < opts->session_timeout_ms)
		opts->session_timeout_ms = saved->session_timeout_ms;
}

void client_await_session(struct client *c, bool awaits)
{
	c->session.is_awaited = awaits;
	client_schedule(&c->core);
}

int client_load(struct client *c, const void *state, size_t n, struct rfs_err *err)
{
	struct saved_client saved = {0};

	if (c->session.state != SESSION_NONE || c->requests.n_changes > 0)
		return rfs_err_set(err, -EBUSY, "the client already has a session");
	if (fields_get(state, n, &client_fields, &saved, err) != 0)
		return RFS_ECORRUPT;
	if (!are_changes_valid(c, &saved) || !are_locks_valid(c, &saved))
		return rfs_err_set(err, RFS_ECORRUPT, "the saved session contains invalid changes");
	if (saved.session != 0)
		load_session(c, &saved);
	if (client_caches(&c->core))
		load_lease(&c->lease, &saved);
	load_changes(c, &saved);
	/* The session may have an heir by now, and the nodes could then not say whether a new change in it was made. */
	if (saved.is_resuming && saved.session != 0 && c->core.opts.on_session_resumed != NULL)
		session_suspended(&c->session);
	if (c->core.protocol_version == 0)
		c->core.protocol_version = saved.protocol_version;
	if (c->nearest.index_seen < saved.index_seen)
		c->nearest.index_seen = saved.index_seen;
	if (saved.leader_has_answered)
		silence_inherit(&c->requests.silence, client_now(&c->core), saved.outage_ms);
	if (saved.cluster_id != 0)
		c->links.cluster_id = saved.cluster_id;
	seen_inherit(c, &saved.seen, &saved.seen_elsewhere);
	client_await_session(c, false);
	return 0;
}

/* ---- attaching callbacks to loaded changes ---- */

static bool is_unadopted(const struct client_req *r)
{
	return r->owner == REQ_OF_CALLER && r->cb == ignore_result;
}

struct client_req *client_adopt_change(struct client *c, uint64_t number, client_cb cb, void *ctx)
{
	struct client_req *r = find_loaded(c, number);

	if (r == NULL || !is_unadopted(r))
		return NULL;
	r->cb = cb;
	r->ctx = ctx;
	return r;
}

void client_abandon_unadopted_locks(struct client *c)
{
	struct client_req *r, *next;

	HASH_ITER (hh, c->requests.by_id, r, next) {
		if (is_unadopted(r) && r->op->kind == FS_OP_LOCK)
			lock_abandon(&c->session, r);
	}
}
