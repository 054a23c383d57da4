/* Follows each request of a simulated user to its log entries and replies. Checks that the nodes allow and refuse
 * exactly what the reference model of access rights does. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../src/base/check.h"
#include "../../src/base/hash.h"
#include "../../src/base/mem.h"
#include "../../src/model/object.h"
#include "../../src/model/op_table.h"
#include "../../src/store/store.h"
#include "node.h"
#include "users.h"
#include "watch.h"

struct request_key {
	uint64_t user, life, id;
};

/* A request that a simulated user has sent. One struct covers all retries in the same session. */
struct sent_request {
	struct request_key key;
	uint64_t number[2]; /* session and sequence number */
	struct fs_op *op;
	struct store_origin origin; /* the request's origin when it was first sent */
	/* The user that has sent the request, and the one whose rights apply. They differ if the sender acts on behalf
	 * of another user. */
	unsigned sender, user;
	bool exceeds_role, is_local;
	/* Two log indexes from the time when the request was first sent. `newest` is the last entry that any node had
	 * applied. `acknowledged` is the last entry whose result any user had received. */
	raft_index newest, acknowledged;
	raft_index made_at;
	bool was_executed, was_refused;
	/* An earlier attempt of this request in a session that has ended, or NULL. */
	struct sent_request *earlier;
	UT_hash_handle hh, hh_seq;
};

static bool is_user(const struct sim_host *h)
{
	return h->load == &h->sim->loads[LOAD_USERS] && h->load->state == LOAD_RUNS;
}

static bool is_limited(unsigned user)
{
	return user <= USER_READER;
}

static unsigned user_of_host(const struct sim_host *h)
{
	return ((const struct sim_user *)h->ctx)->at;
}

static unsigned user_of_id(uint64_t id)
{
	unsigned user = 0;

	while (model_subject_id(user) != id)
		rfs_check(++user < MODEL_USERS);
	return user;
}

static enum model_verdict judge_at(const struct sim *s, const struct sent_request *r,
                                   raft_index index)
{
	return is_limited(r->user)
	               ? model_judge(past_state(&s->users->history, index), r->user, r->op)
	               : MODEL_ALLOWED;
}

/* Returns the owner id that the log records for the sessions of `user`. */
static uint64_t session_owner_id(unsigned user)
{
	return user == USER_READER ? ~model_subject_id(user) : model_subject_id(user);
}

static bool is_foreign(const struct sim *s, raft_index index, uint64_t session, unsigned user)
{
	const uint64_t owner = model_session_caller(past_state(&s->users->history, index), session);

	return owner != 0 && owner != session_owner_id(user);
}

/* ---- requests ---- */

/* Find a sent request by its id. A restarted program reuses ids while replies to the old one can still arrive, so the
 * key includes the program's restart counter (`life`). */
static struct sent_request *find_request(const struct sim_host *h, uint64_t life, uint64_t id)
{
	const struct request_key key = {user_of_host(h), life, id};
	struct sent_request *r;

	HASH_FIND(hh, h->sim->users->by_id, &key, sizeof(key), r);
	return r;
}

static bool exceeds_role(unsigned sender, const struct wire_request *q)
{
	const enum fs_op_kind kind = q->op.kind;

	if (q->origin.caller.id != 0 && sender != USER_API)
		return true;
	if (kind == FS_OP_ACCESS_SET || kind == FS_OP_GROUPS_SET || kind == FS_OP_QUOTA_SET ||
	    kind == FS_OP_LOCK_BREAK)
		return is_limited(sender);
	if ((kind == FS_OP_SESSION_OPEN && q->op.flags == FS_F_LEASED) ||
	    kind == FS_OP_SESSION_CLOSE)
		return false;
	return sender == USER_READER && (fs_op_is_write(kind) || kind == FS_OP_ETCD_KEEP_ALIVE);
}

void watch_rights_sent(const struct sim_host *h, const struct wire_request *q)
{
	struct sim_users *us = h->sim->users;
	struct sent_request *r, *earlier;

	if (!is_user(h))
		return;
	earlier = find_request(h, h->life, q->id);
	if (earlier != NULL && earlier->number[0] == q->session && earlier->number[1] == q->seq) {
		earlier->is_local |= q->local;
		return;
	}
	if (earlier != NULL)
		HASH_DELETE(hh, us->by_id, earlier);
	r = mem_alloc(sizeof(*r));
	*r = (struct sent_request){.key = {user_of_host(h), h->life, q->id},
	                           .number = {q->session, q->seq},
	                           .op = fs_op_dup(&q->op),
	                           .origin = q->origin,
	                           .sender = user_of_host(h),
	                           .user = user_of_host(h),
	                           .exceeds_role = exceeds_role(user_of_host(h), q),
	                           .is_local = q->local,
	                           .newest = us->history.n_entries - 1,
	                           .acknowledged = us->acknowledged,
	                           .earlier = earlier};
	if (r->sender == USER_API && q->origin.caller.id != 0)
		r->user = user_of_id(q->origin.caller.id);
	HASH_ADD(hh, us->by_id, key, sizeof(r->key), r);
	if (q->session != 0)
		HASH_ADD(hh_seq, us->by_seq, number, sizeof(r->number), r);
}

/* Whether `r` tries to interfere with a file that its user may not write. It can do so with UNLOCK, or with
 * REMOVE_OWNED for a file of another session. These two operations need no access right, but the leader must not revoke
 * other clients' cached data for them. */
static bool meddles(const struct model_state *m, const struct sent_request *r)
{
	const struct model_file f = model_file(m, r->op->ino);

	if (!is_limited(r->user) || f.kind != MODEL_NAMED ||
	    model_file_level(m, r->user, r->op->ino) == ACCESS_WRITE)
		return false;
	return r->op->kind == FS_OP_UNLOCK ||
	       (r->op->kind == FS_OP_REMOVE_OWNED && f.owner != r->number[0]);
}

void watch_rights_received(const struct sim_node *v, const struct sim_host *h, uint64_t life,
                           const struct wire_request *q)
{
	struct sim *s = v->sim;
	const struct sent_request *r;
	struct raft_pos applied;

	if (!is_user(h))
		return;
	s->users->idle = NULL;
	if (q == NULL || !node_leads(v))
		return;
	applied = store_applied(v->store);
	r = find_request(h, life, q->id);
	if (r->exceeds_role || judge_at(s, r, applied.index) == MODEL_FORBIDDEN ||
	    is_foreign(s, applied.index, q->session, r->sender) ||
	    meddles(past_state(&s->users->history, applied.index), r))
		s->users->idle = r;
}

/* ---- comparing a result with what the model allows ---- */

/* Check the result `err` of request `r` against the model of rights, as it is after log entry `index`. The leader can
 * refuse a change early, before the change enters the log. So EACCES is also accepted if the model may forbid `r` after
 * any entry from `first` to `index`. */
static void check_verdict(struct sim *s, const struct sent_request *r, int err, raft_index first,
                          raft_index index)
{
	const enum model_verdict verdict = judge_at(s, r, index);
	const char *name = model_subjects[r->user], *what = fs_op_name(r->op->kind);

	if (err != -EACCES) {
		/* A test for locks reports none if the file no longer exists. */
		if (verdict == MODEL_FORBIDDEN ||
		    (verdict == MODEL_FAILS && err == 0 &&
		     !(r->op->kind == FS_OP_LOCK_TEST && EXCUSED(RIGHTS_OF_NAMELESS_FILES))))
			sim_fail(s, "the %s of %s gets %d, but is forbidden after entry %llu", what,
			         name, err, ull(index));
		s->totals.allowed += is_limited(r->user);
		return;
	}
	s->totals.forbidden++;
	for (raft_index i = first; i <= index; i++)
		if (judge_at(s, r, i) != MODEL_ALLOWED)
			return;
	sim_fail(s, "the %s of %s is refused, but is allowed after entry %llu", what, name,
	         ull(index));
}

static void check_not_both(struct sim *s, const struct sent_request *r)
{
	if (r->made_at != 0 && r->was_refused)
		sim_fail(s, "entry %llu makes the %s of %s, which was answered with EACCES",
		         ull(r->made_at), fs_op_name(r->op->kind), model_subjects[r->user]);
}

/* ---- replies ---- */

/* A client may send no operation of the leader, and only the leader knows the time that a lease has left. */
static bool is_malformed(const struct sent_request *r)
{
	return fs_op_by(r->op->kind) == FS_BY_SERVER ||
	       (r->is_local && fs_op_has(r->op->kind, FS_RETURNS_TIME_LEFT));
}

/* A reply without an index does not come from the store. Only two operations that need no right succeed that way. */
static void check_unread(struct sim *s, const struct sent_request *r, int err)
{
	if ((err == 0 && (r->op->kind == FS_OP_IN_USE || r->op->kind == FS_OP_RENEW)) ||
	    (err == -EINVAL && is_malformed(r)))
		return;
	if (err != RFS_ENOTLEADER && err != RFS_EBUSYLIMIT && err != RFS_ESHUTDOWN)
		sim_fail(s, "the %s of %s gets %d without an index", fs_op_name(r->op->kind),
		         model_subjects[r->user], err);
}

static void check_read(const struct sim_node *v, const struct sent_request *r,
                       const struct fs_result *res)
{
	struct sim *s = v->sim;
	const raft_index changed_at = past_state(&s->users->history, r->newest)->rules.changed_at;

	if (res->index == 0) {
		check_unread(s, r, res->err);
		return;
	}
	if (r->op->kind == FS_OP_LOCK_AWAIT) {
		if (res->err != RFS_ESESSION &&
		    is_foreign(s, res->index, r->op->lock_session, r->user))
			sim_fail(s, "%s learns about the locks of another's session",
			         model_subjects[r->user]);
		return;
	}
	check_verdict(s, r, res->err, res->index, res->index);
	/* The time that a lease has left depends on no other state, so only the right to ask must be current. */
	if (fs_op_has(r->op->kind, FS_RETURNS_TIME_LEFT) && (r->op->flags & FS_F_NAMES) == 0 &&
	    judge_at(s, r, r->newest) == judge_at(s, r, res->index))
		return;
	if (res->index < changed_at && !(r->is_local && EXCUSED(STALE_READ_IS_OLD)))
		sim_fail(s, "the %s of %s ignores the earlier change of rights in entry %llu",
		         fs_op_name(r->op->kind), model_subjects[r->user], ull(changed_at));
}

static void check_reply(const struct sim_node *v, struct sent_request *r,
                        const struct wire_reply *reply)
{
	const struct fs_result *res = &reply->result;
	struct sim *s = v->sim;

	if (is_limited(r->user))
		watch_reply_leaks(v, r->user, r->op, reply);
	if (r->exceeds_role) {
		/* Until it has raised an old protocol version, a leader asks for all requests again. */
		const bool is_early =
		        res->err == RFS_EBUSYLIMIT && store_version(v->store) < FS_VERSION_MIN;

		if (res->err != -EACCES && res->err != RFS_ENOTLEADER && !is_early &&
		    !(res->err == -EINVAL && is_malformed(r)))
			sim_fail(s, "the %s of %s gets %d, but its role forbids it",
			         fs_op_name(r->op->kind), model_subjects[r->sender], res->err);
		return;
	}
	if (!fs_op_is_write(r->op->kind)) {
		check_read(v, r, res);
		return;
	}
	s->users->acknowledged = MAX(s->users->acknowledged, res->index);
	r->was_refused |= res->err == -EACCES;
	check_not_both(s, r);
	if (res->err == -EACCES && res->index == 0)
		check_verdict(s, r, res->err, r->acknowledged, s->users->history.n_entries - 1);
	if (r->op->kind == FS_OP_SESSION_OPEN && res->err == 0 &&
	    model_session_caller(past_state(&s->users->history, res->index), res->value) !=
	            session_owner_id(r->sender))
		sim_fail(s, "the entry that opens a session for %s does not name it",
		         model_subjects[r->sender]);
}

bool watch_rights_answered(const struct sim_node *v, const struct sim_host *h, uint64_t life,
                           const struct wire_message *m)
{
	struct sim *s = v->sim;
	const struct sent_request *idle;
	unsigned user;

	if (!is_user(h))
		return true;
	user = user_of_host(h);
	idle = s->users->idle;
	if (m->type == FRAME_REVOKE && idle != NULL)
		sim_fail(s, "the %s of %s is not allowed, but empties the cache of %s",
		         fs_op_name(idle->op->kind), model_subjects[idle->user],
		         model_subjects[user]);
	if (m->type == FRAME_KEEP_ALIVE_REPLY && !m->keep_alive_reply->expired &&
	    is_foreign(s, store_applied(v->store).index, m->keep_alive_reply->session, user))
		sim_fail(s, "%s keeps another's session alive", model_subjects[user]);
	if (m->type == FRAME_EVENTS && is_limited(user) &&
	    !(watch_epoch_of(v) != 0 && EXCUSED(CHECKS_KNOW_ONE_HISTORY)))
		watch_event_leaks(v, user, m->events);
	/* A node of the old site can answer a waiting read after it has got the state of the new site. */
	if (m->type == FRAME_REPLY && m->reply->id != 0 &&
	    !(watch_epoch_of(v) != 0 && EXCUSED(CHECKS_KNOW_ONE_HISTORY)))
		check_reply(v, find_request(h, life, m->reply->id), m->reply);
	return !(m->type == FRAME_REPLY && m->reply->id >= USER_FORGED) &&
	       !(m->type == FRAME_EVENTS && m->events->id >= USER_FORGED);
}

/* ---- checking the clients' caches ---- */

/* Whether a cached result equals the store's. Ignore fs_attr.limit, which the store does not fill in. */
static bool is_same_result(const struct fs_result *cached, const struct fs_result *truth)
{
	struct fs_attr attr = cached->attr;

	attr.limit = 0;
	if (cached->err != 0 || truth->err != 0)
		return cached->err == truth->err;
	return memcmp(&attr, &truth->attr, sizeof(attr)) == 0 &&
	       cached->data_len == truth->data_len &&
	       (truth->data_len == 0 || memcmp(cached->data, truth->data, truth->data_len) == 0);
}

/* A listing of the past may end with an entry that only has a cookie. That depends on the names of the present. */
static void drop_cookie_entry(struct fs_result *res)
{
	struct reader r = reader_of(res->data, res->data_len);
	size_t left = reader_left(&r);
	struct fs_dirent d;

	while (fs_dirent_next(&r, &d) && d.attr.ino != 0)
		left = reader_left(&r);
	res->data_len -= (uint32_t)left;
}

/* The history can lose a version with a change of the present. A cache may still have it. A page of a listing
 * ends where the node has done enough work. */
static bool is_same_past(const struct fs_op *op, struct fs_result *cached, struct fs_result *truth)
{
	if (op->kind == FS_OP_READDIR && cached->err == 0 && truth->err == 0) {
		drop_cookie_entry(cached);
		drop_cookie_entry(truth);
		if (cached->value == 0 && cached->data_len < truth->data_len)
			truth->data_len = cached->data_len;
		if (truth->value == 0 && truth->data_len < cached->data_len)
			cached->data_len = truth->data_len;
	}
	return truth->err == RFS_ENOTKEPT || is_same_result(cached, truth);
}

/* Check each answer in the user's cache against the reference store (sim.newest). That store has every acknowledged
 * change of rights, because it applies an entry as soon as any node does. */
void watch_rights_cache(void *user)
{
	const struct sim_user *u = user;
	struct sim *s = u->host->sim;
	struct fs_result cached, truth;
	bool is_forbidden;

	for (unsigned i = 0; i < USER_READS && u->caches && is_user(u->host); i++) {
		const struct fs_op *op = u->reads[i];

		/* A point that was found may since have got a successor, which the result names. */
		if (op == NULL || op->kind == FS_OP_PAST_FIND ||
		    !client_answer_cached(u->host->client, op, &cached))
			continue;
		rfs_check(store_read_as(s->newest, (struct fs_caller){u->host->id, true}, op,
		                        &truth, NULL) == 0);
		is_forbidden =
		        model_judge(past_newest(&s->users->history), u->at, op) == MODEL_FORBIDDEN;
		if (is_forbidden || !(op->at != 0 ? is_same_past(op, &cached, &truth)
		                                  : is_same_result(&cached, &truth)))
			sim_fail(s,
			         "the cache of %s answers %d to a %s of inode %llu, name '%.*s', "
			         "at point %llu, which is %s; the store gives %d",
			         model_subjects[u->at], cached.err, fs_op_name(op->kind),
			         ull(op->ino + op->entry.parent), (int)op->entry.name.len,
			         op->entry.name.len > 0 ? op->entry.name.p : "", ull(op->at),
			         is_forbidden ? "forbidden" : "outdated", truth.err);
	}
}

/* ---- checking applied log entries ---- */

static void check_origin(struct sim *s, const struct sent_request *r, const struct store_origin *o,
                         raft_index index)
{
	if (r->exceeds_role)
		sim_fail(s, "entry %llu has a %s that the role of %s forbids", ull(index),
		         fs_op_name(r->op->kind), model_subjects[r->sender]);
	if (o->caller.id != session_owner_id(r->user) ||
	    o->caller.is_limited != is_limited(r->user) ||
	    o->via != (r->user != r->sender ? model_subject_id(r->sender) : 0) ||
	    (r->origin.has_uid && o->has_uid && o->uid != r->origin.uid))
		sim_fail(s, "entry %llu does not name its caller %s", ull(index),
		         model_subjects[r->user]);
}

/* Check that an entry has altered only files that its caller may write, whatever its arguments were. There are two
 * exceptions: files that are removed with their session, and links that disappear while the store frees a removed
 * tree. */
static void check_effects(struct sim *s, const struct sent_request *r, raft_index index)
{
	const struct model_state *before = past_state(&s->users->history, index - 1);
	const struct model_state *after = past_state(&s->users->history, index);
	const enum fs_op_kind kind = r->op->kind;

	if (!is_limited(r->user) || ((kind == FS_OP_REMOVE_OWNED || kind == FS_OP_SESSION_CLOSE ||
	                              kind == FS_OP_ETCD_REVOKE) &&
	                             EXCUSED(REMOVALS_WITHOUT_RIGHT)))
		return;
	for (uint64_t ino = 0; ino < after->n_files; ino++) {
		const struct model_file old = model_file(before, ino), f = after->files[ino];

		if (((f.version == index &&
		      (f.nlink >= old.nlink || !EXCUSED(REMOVALS_WITHOUT_RIGHT))) ||
		     f.nameless_at == index) &&
		    model_file_level(after, r->user, ino) != ACCESS_WRITE)
			sim_fail(s, "the %s of %s in entry %llu changes the closed inode %llu",
			         fs_op_name(kind), model_subjects[r->user], ull(index), ull(ino));
	}
}

static void check_token(struct sim *s, const struct sent_request *r, raft_index index)
{
	const struct fs_op *op = r->op;

	if (op->lock_owner == USER_NO_LOCK &&
	    (op->lock_token >= index ||
	     s->users->history.entries[op->lock_token].session != r->number[0]))
		sim_fail(s, "the %s of %s in entry %llu uses a lock that stays with another",
		         fs_op_name(op->kind), model_subjects[r->user], ull(index));
}

static void check_command(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res,
                          raft_index index)
{
	const uint64_t number[2] = {cmd->session, cmd->seq};
	struct sent_request *r;

	HASH_FIND(hh_seq, s->users->by_seq, number, sizeof(number), r);
	if (r == NULL) /* it is from another load */
		return;
	check_origin(s, r, &cmd->origin, index);
	if (res->err != RFS_ESESSION && is_foreign(s, index - 1, cmd->session, r->sender))
		sim_fail(s, "%s uses another's session in entry %llu", model_subjects[r->sender],
		         ull(index));
	if (res->err == RFS_ESESSION && store_session_has_client(s->newest, cmd->session) &&
	    !is_foreign(s, index - 1, cmd->session, r->sender))
		sim_fail(s, "%s cannot use its own session in entry %llu",
		         model_subjects[r->sender], ull(index));
	if (r->was_executed || res->err == RFS_ESESSION || res->err == RFS_EUNKNOWN ||
	    res->err == RFS_EBUSYLIMIT)
		return;
	r->was_executed = true;
	/* The client has withdrawn its change, and the stand-in needs no right (take_refusal() in route.c). */
	if (cmd->op->kind == FS_OP_LOCK_CANCEL && r->op->kind != FS_OP_LOCK_CANCEL) {
		if (res->err != -ENOENT)
			sim_fail(s, "the stand-in of %s in entry %llu gets %d",
			         model_subjects[r->user], ull(index), res->err);
		return;
	}
	check_verdict(s, r, res->err, cmd->origin.is_refused ? r->acknowledged : index - 1,
	              index - 1);
	if (res->err != 0)
		return;
	r->made_at = index;
	load_note_success(&s->loads[LOAD_USERS]);
	check_not_both(s, r);
	check_effects(s, r, index);
	check_token(s, r, index);
}

void watch_rights_applied(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	const raft_index index = store_applied(s->newest).index;
	struct rights_history *h = &s->users->history;

	past_add(h, cmd != NULL && res->err == 0 && res->index == index ? cmd : NULL, res);
	if (cmd != NULL)
		past_adopt_session(h, cmd);
	s->totals.rules += past_newest(h)->rules.changed_at == index;
	if (cmd != NULL && cmd->seq != 0)
		check_command(s, cmd, res, index);
	for (unsigned i = 0; i < MODEL_USERS; i++)
		if (s->users->all[i].host != NULL && s->users->all[i].host->client != NULL)
			watch_rights_cache(&s->users->all[i]);
	watch_rare_leaks(s);
}

void watch_rights_free(struct sim_users *us)
{
	struct sent_request *latest = us->by_id;

	HASH_CLEAR(hh_seq, us->by_seq);
	HASH_CLEAR(hh, us->by_id);
	while (latest != NULL) {
		struct sent_request *r = latest;

		latest = latest->hh.next;
		while (r != NULL) {
			struct sent_request *earlier = r->earlier;

			free(r->op);
			free(r);
			r = earlier;
		}
	}
}
