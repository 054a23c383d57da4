/* Sessions: a client may send the same command several times, but it takes effect only once. The
 * store keeps the reply of each command until the client has acknowledged it, and returns it for
 * repeated commands.
 *
 * Each session has slots for replies. A new reply overwrites an acknowledged one, so nothing has to
 * be deleted. store_open() builds the table below from the records. docs/internals/store-format.md (R)
 * describes the slots. */
#include "session.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/hash.h"
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../model/etcd.h"
#include "../../model/object.h"
#include "../footprint.h"
#include "../inodes/acl.h"

struct store_session {
	uint64_t id;
	struct record_session r;
	uint64_t lowest;  /* the client needs no replies to commands below this number any more */
	uint64_t highest; /* no slot has a higher number */
	/* For each slot, the number of the command whose reply it contains. If the number is below
	 * `lowest`, the slot is free. */
	uint64_t *slots;
	size_t n, cap;
	UT_hash_handle hh, by_lease;
};

static struct store_session *find_session(const struct store *s, uint64_t id)
{
	struct store_session *found;

	HASH_FIND(hh, s->sessions->by_id, &id, sizeof(id), found);
	return found;
}

static struct store_session *find_suspended(const struct store *s, uint64_t id)
{
	struct store_session *found;

	HASH_FIND(hh, s->sessions->suspended, &id, sizeof(id), found);
	return found;
}

static struct store_session *find_any_session(const struct store *s, uint64_t id)
{
	struct store_session *found = find_session(s, id);

	return found != NULL ? found : find_suspended(s, id);
}

bool store_session_exists(const struct store *s, uint64_t id)
{
	return find_any_session(s, id) != NULL;
}

bool store_session_known(const struct store *s, uint64_t id)
{
	return find_session(s, id) != NULL;
}

bool store_session_has_client(const struct store *s, uint64_t id)
{
	const struct store_session *ses = find_session(s, id);

	return ses != NULL && ses->r.etcd_lease == 0;
}

uint64_t store_session_timeout_ms(const struct store *s, uint64_t id)
{
	const struct store_session *ses = find_session(s, id);

	return ses != NULL ? ses->r.timeout_ms : 0;
}

bool store_session_caches(const struct store *s, uint64_t id)
{
	const struct store_session *ses = find_session(s, id);

	return ses != NULL && ses->r.caches != 0;
}

uint64_t store_session_caller(const struct store *s, uint64_t id)
{
	const struct store_session *ses = find_session(s, id);

	return ses != NULL ? ses->r.caller : 0;
}

/* A client without TLS may do everything. */
static bool is_foreign(const struct store_session *ses, struct fs_caller caller)
{
	return ses->r.caller != 0 && ses->r.caller != caller.id &&
	       (caller.id != 0 || caller.is_limited);
}

bool store_session_is_foreign(const struct store *s, uint64_t session, struct fs_caller caller)
{
	const struct store_session *ses = find_any_session(s, session);

	return ses != NULL && is_foreign(ses, caller);
}

struct fs_caller store_session_user(const struct store *s)
{
	return s->origin.via != 0 ? (struct fs_caller){.id = s->origin.via} : s->origin.caller;
}

struct record_session *store_session_record(struct store *s, uint64_t id)
{
	struct store_session *ses = find_session(s, id);

	return ses != NULL ? &ses->r : NULL;
}

void store_session_save(struct store *s, uint64_t id, const struct record_session *r)
{
	const struct record_key k = record_key(RECORD_SESSION, id, 0);

	buf_clear(&s->rec);
	record_put_session(&s->rec, r);
	store_state_put(s, &k, s->rec.data, s->rec.len);
}

/* The slot with the reply to command `seq`; ses->n: there is none. */
static size_t find_reply(const struct store_session *ses, uint64_t seq)
{
	size_t i = seq > ses->highest ? ses->n : 0;

	while (i < ses->n && ses->slots[i] != seq)
		i++;
	return i;
}

void store_session_get_numbers(const struct store *s, uint64_t session, uint64_t *lowest,
                               uint64_t *seq)
{
	const struct store_session *ses = find_any_session(s, session);

	*lowest = ses != NULL ? ses->lowest : 0;
	*seq = ses != NULL ? ses->highest : 0;
}

bool store_session_is_new(const struct store *s, uint64_t session, uint64_t seq)
{
	const struct store_session *ses = find_session(s, session);

	return ses != NULL && seq >= ses->lowest && find_reply(ses, seq) == ses->n;
}

static void add_session(struct store *s, uint64_t id, const struct record_session *r)
{
	struct store_session *n = mem_zalloc(sizeof(*n));

	n->id = id;
	n->r = *r;
	if (r->suspended_at != 0)
		HASH_ADD(hh, s->sessions->suspended, id, sizeof(n->id), n);
	else
		HASH_ADD(hh, s->sessions->by_id, id, sizeof(n->id), n);
	if (r->etcd_lease != 0)
		HASH_ADD(by_lease, s->sessions->by_lease, r.etcd_lease, sizeof(r->etcd_lease), n);
}

static void remove_session(struct store *s, struct store_session *ses)
{
	if (ses->r.suspended_at != 0)
		HASH_DELETE(hh, s->sessions->suspended, ses);
	else
		HASH_DELETE(hh, s->sessions->by_id, ses);
	if (ses->r.etcd_lease != 0)
		HASH_DELETE(by_lease, s->sessions->by_lease, ses);
	free(ses->slots);
	free(ses);
}

void store_session_free_all(struct store *s)
{
	while (s->sessions->by_id != NULL)
		remove_session(s, s->sessions->by_id);
	while (s->sessions->suspended != NULL)
		remove_session(s, s->sessions->suspended);
}

void store_each_session(struct store *s, void (*each)(void *ctx, uint64_t id, uint64_t timeout_ms),
                        void *ctx)
{
	struct store_session *at, *next;

	HASH_ITER (hh, s->sessions->by_id, at, next) {
		each(ctx, at->id, at->r.timeout_ms);
	}
}

/* ---- a command ---- */

static int return_stored_reply(struct store *s, const struct store_session *ses, uint32_t slot,
                               uint64_t seq, struct fs_result *res)
{
	struct record_key k = record_key(RECORD_REPLY, ses->id, slot);
	struct record_reply r;
	struct engine_bytes v;
	const char *bad;
	int rc = store_state_get(s, &k, &v);

	if (rc < 0)
		return rc;
	bad = rc == 0 ? "the stored reply to this command is missing" : record_get_reply(v, &r);
	if (bad == NULL && r.seq != seq)
		bad = "this record contains the reply to another command";
	if (bad != NULL)
		return store_fail_record(s, record_key_bytes(&k), bad);
	buf_clear(&s->out);
	buf_put(&s->out, r.res.data, r.res.data_len);
	*res = r.res;
	res->data = s->out.data;
	if (res->has_attr)
		res->attr.acl_limits = store_acl_find_limits(s, res->attr.ino);
	return res->err;
}

/* Choose a slot for a new reply: the first one whose old reply has a number below `lowest`, or else
 * a new slot. STORE_REPLIES_MAX or more: the session has no free slot. */
static uint32_t pick_slot(const struct store_session *ses, uint64_t lowest)
{
	for (size_t i = 0; i < ses->n; i++)
		if (ses->slots[i] < lowest)
			return (uint32_t)i;
	return (uint32_t)ses->n;
}

/* A suspended session makes no new change. It only records a claim, because a process has held that lock since before
 * the suspension. The stored reply to any other LOCK would promise a lock that may have passed on since. */
static bool is_refused_while_suspended(const struct store_cmd *cmd, bool has_reply)
{
	if (cmd->op->kind == FS_OP_LOCK)
		return !object_op_is_claim(cmd->op);
	return !has_reply;
}

int store_session_enter(struct store *s, const struct store_cmd *cmd, struct fs_result *res,
                        struct store_entry_ticket *t)
{
	const struct fs_caller user = store_session_user(s);
	struct store_session *ses;
	size_t stored;

	*t = (struct store_entry_ticket){0};
	if (cmd->session == 0)
		return 1;
	ses = find_any_session(s, cmd->session);
	if (ses == NULL || ses->r.etcd_lease != 0 || is_foreign(ses, user))
		return RFS_ESESSION;
	if (ses->r.caller == 0 && user.id != 0) { /* the session is older than FS_VERSION_0_2 */
		ses->r.caller = user.id;
		store_session_save(s, ses->id, &ses->r);
	}
	/* A client that has given up its session repeats a change with the `lowest` of its next one. */
	if (ses->r.suspended_at != 0 && cmd->lowest > cmd->seq)
		return RFS_ESESSION;
	if (cmd->seq == 0 || cmd->lowest > cmd->seq)
		return -EINVAL;
	if (cmd->seq < ses->lowest) /* the client has received this reply; it may be deleted */
		return RFS_EUNKNOWN;
	stored = find_reply(ses, cmd->seq);
	if (ses->r.suspended_at != 0 && is_refused_while_suspended(cmd, stored < ses->n)) {
		res->value = stored < ses->n ? 0 : FS_CHANGE_NOT_MADE;
		return RFS_ESESSION;
	}
	if (stored < ses->n)
		return return_stored_reply(s, ses, (uint32_t)stored, cmd->seq, res);
	t->lowest = cmd->lowest > ses->lowest ? cmd->lowest : ses->lowest;
	t->slot = pick_slot(ses, t->lowest);
	if (t->slot >= STORE_REPLIES_MAX)
		return RFS_EBUSYLIMIT;
	t->session = ses;
	return 1;
}

/* Note in the session's table in memory that a slot, old or new, has the reply to command `seq`. */
static void fill_slot(struct store_session *ses, size_t slot, uint64_t seq, uint64_t lowest)
{
	if (slot == ses->n) {
		ses->slots = mem_grow(ses->slots, &ses->cap, slot + 1, sizeof(*ses->slots));
		ses->n++;
	}
	ses->slots[slot] = seq;
	if (seq > ses->highest)
		ses->highest = seq;
	if (lowest > ses->lowest)
		ses->lowest = lowest;
}

void store_session_leave(struct store *s, const struct store_cmd *cmd, const struct fs_result *res,
                         const struct store_entry_ticket *t)
{
	struct record_reply r = {cmd->seq, t->lowest, *res};
	struct record_key k = record_key(RECORD_REPLY, cmd->session, t->slot);

	/* store no reply if the command had no session, or has closed its session */
	if (t->session == NULL || !store_session_exists(s, cmd->session))
		return;
	if (r.res.data_len > STORE_REPLY_DATA_MAX) /* see FS_OP_ETCD_CHANGE */
		r.res.data_len = 0;
	rfs_check(r.seq != 0 && r.lowest <= r.seq);
	rfs_check(t->slot <= t->session->n && t->slot < STORE_REPLIES_MAX);
	fill_slot(t->session, t->slot, cmd->seq, t->lowest);
	buf_clear(&s->rec);
	record_put_reply(&s->rec, &r);
	store_state_put(s, &k, s->rec.data, s->rec.len);
}

/* Returns false only if `res` is a result of etcd's API in which no key has a value. */
static bool may_contain_value(const struct fs_result *res)
{
	struct reader r = reader_of(res->data, res->data_len);
	struct etcd_result result;
	struct etcd_key key;

	while (reader_left(&r) > 0) {
		if (!etcd_result_next(&r, &result))
			return true;
		for (uint32_t i = 0; i < result.n_keys; i++)
			if (!etcd_key_next(&r, &key) || key.value.len > 0)
				return true;
	}
	return false;
}

/* A reply of etcd's API may contain values. A client that repeats its request then gets no data, as if
 * the reply had been too large to store. The data of an error contains no value. */
int store_replies_scrub(struct store *s, struct past_cursor *next, uint64_t most)
{
	const struct record_key prefix = record_prefix(RECORD_REPLY);
	struct record_key k = record_key(RECORD_REPLY, next->first, next->second);
	struct record_reply r;
	struct store_walk w;
	int rc;

	store_walk_open(s, &w, &prefix, &k);
	for (uint64_t steps = 0; (rc = store_walk_next(s, &w)) == 1 && steps < most; steps++) {
		steps += w.value.len / STORE_INLINE_BYTES;
		if (record_get_reply(w.value, &r) != NULL || r.res.err != 0 || r.res.data_len == 0)
			continue;
		if (store_has(s, FEATURE_SCRUB_ONLY_VALUES) && !may_contain_value(&r.res))
			continue;
		r.res.data_len = 0;
		k = record_key(RECORD_REPLY, w.key.first, w.key.second);
		buf_clear(&s->rec);
		record_put_reply(&s->rec, &r);
		store_state_put(s, &k, s->rec.data, s->rec.len);
	}
	if (rc == 1)
		*next = (struct past_cursor){.first = w.key.first, .second = w.key.second};
	store_walk_close(&w);
	return rc < 0 ? rc : rc == 0;
}

/* ---- opening and ending ---- */

void store_session_add(struct store *s, uint64_t id, const struct record_session *r)
{
	store_session_save(s, id, r);
	add_session(s, id, r);
	s->m.counts.sessions++;
}

void store_session_remove(struct store *s, uint64_t id)
{
	struct store_session *ses = find_any_session(s, id);
	struct record_key k = record_key(RECORD_SESSION, id, 0);

	rfs_check(ses != NULL);
	store_state_del(s, &k);
	for (size_t i = 0; i < ses->n; i++) {
		k = record_key(RECORD_REPLY, id, i);
		store_state_del(s, &k);
	}
	remove_session(s, ses);
	s->m.counts.sessions--;
}

/* ---- suspension ---- */

void store_session_suspend(struct store *s, uint64_t id)
{
	struct store_session *ses = find_session(s, id);

	rfs_check(ses != NULL && ses->r.etcd_lease == 0);
	HASH_DELETE(hh, s->sessions->by_id, ses);
	HASH_ADD(hh, s->sessions->suspended, id, sizeof(ses->id), ses);
	ses->r.suspended_at = s->pos.index;
	store_session_save(s, id, &ses->r);
}

struct record_session *store_session_suspended(struct store *s, uint64_t id)
{
	struct store_session *ses = find_suspended(s, id);

	return ses != NULL ? &ses->r : NULL;
}

size_t store_sessions_count_suspended(const struct store *s)
{
	return HASH_COUNT(s->sessions->suspended);
}

void store_each_suspended_session(struct store *s, void (*each)(void *ctx, uint64_t id), void *ctx)
{
	struct store_session *at, *next;

	HASH_ITER (hh, s->sessions->suspended, at, next) {
		each(ctx, at->id);
	}
}

/* ---- leases of etcd's API ---- */

uint64_t store_session_of_lease(const struct store *s, uint64_t lease)
{
	const struct store_session *found;

	HASH_FIND(by_lease, s->sessions->by_lease, &lease, sizeof(lease), found);
	return found != NULL ? found->id : 0;
}

/* This may have to read the record: a store from store_reader_open() has no table of sessions. */
uint64_t store_lease_of(struct store *s, uint64_t session)
{
	const struct store_session *known;
	struct record_session r = {0};

	if (session == 0)
		return 0;
	known = find_session(s, session);
	if (known != NULL) {
		r = known->r;
	} else {
		const struct record_key k = record_key(RECORD_SESSION, session, 0);
		struct engine_bytes v;
		const char *bad = store_state_get(s, &k, &v) > 0 ? record_get_session(v, &r) : NULL;

		if (bad != NULL)
			store_fail_record(s, record_key_bytes(&k), bad);
	}
	return r.etcd_lease != 0 ? r.etcd_lease : ETCD_SESSION_LEASES + session;
}

size_t store_leases_count(const struct store *s)
{
	return HASH_CNT(by_lease, s->sessions->by_lease);
}

void store_leases_list(const struct store *s, struct buf *out)
{
	for (const struct store_session *at = s->sessions->by_lease; at != NULL;
	     at = at->by_lease.next)
		if (s->view == NULL || at->r.caller == s->origin.caller.id)
			buf_put_u64(out, at->r.etcd_lease);
}

/* ---- at open ---- */

const char *store_session_load(struct store *s, const struct store_walk *w, void *)
{
	struct record_session r;
	const char *bad = record_get_session(w->value, &r);

	add_session(s, w->key.first, &r);
	return bad;
}

const char *store_reply_load(struct store *s, const struct store_walk *w, void *)
{
	struct store_session *ses = find_any_session(s, w->key.first);
	struct record_reply r;
	const char *bad = record_get_reply(w->value, &r);

	if (bad != NULL)
		return bad;
	if (ses == NULL)
		return "this reply belongs to a session that does not exist";
	if (w->key.second != ses->n || ses->n >= STORE_REPLIES_MAX)
		return "the session's stored replies have a gap, or too high slot numbers";
	fill_slot(ses, ses->n, r.seq, r.lowest);
	return NULL;
}

/* The session of a mount can be examined, but only the mount keeps it alive. */
uint64_t store_session_of_lease_read(const struct store *s, const struct fs_op *op)
{
	const uint64_t session = store_session_of_lease(s, op->lease.id),
	               of_client = op->lease.id - ETCD_SESSION_LEASES;

	return session == 0 && op->kind == FS_OP_ETCD_LEASE && store_session_has_client(s, of_client)
	               ? of_client
	               : session;
}
