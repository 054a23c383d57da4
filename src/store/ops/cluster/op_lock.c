/* The operations LOCK, UNLOCK, LOCK_CANCEL, LOCK_BREAK, LOCK_RESERVE, LOCK_MAP, LOCK_TEST,
 * LOCK_AWAIT and LOCK_LIST. */
#include "op_lock.h"

#include <errno.h>
#include <utlist.h>
#include "../../footprint.h"
#include "../../inodes/inode.h"
#include "../../inodes/zones.h"
#include "../../keys/path.h"
#include "../../lifetime/load.h"
#include "../../records/authors.h"
#include "../../sessions/breaks.h"
#include "../../sessions/lock.h"
#include "../../sessions/lock_table.h"

/* Decode the owner, range and mode of a lock from an operation. Returns 0 or -EINVAL. */
static int decode_lock(const struct fs_op *op, uint64_t session, struct record_lock *r)
{
	uint64_t size =
	        op->lock.size != 0 ? op->lock.size : RECORD_LOCK_LAST_MAX - op->lock.offset + 1;

	*r = (struct record_lock){.session = session,
	                          .owner = op->lock_owner,
	                          .first = op->lock.offset,
	                          .last = op->lock.offset + size - 1,
	                          .pid = op->lock.pid};
	if (op->lock.offset > RECORD_LOCK_LAST_MAX ||
	    size > RECORD_LOCK_LAST_MAX - op->lock.offset + 1)
		return -EINVAL;
	if ((op->flags & FS_F_LOCK_BYTES) != 0)
		r->flags |= RECORD_LOCK_BYTES;
	else if (op->lock.offset != 0 || op->lock.size != 0)
		return -EINVAL;
	if ((op->flags & FS_F_LOCK_SHARED) != 0)
		r->flags |= RECORD_LOCK_SHARED;
	if ((op->flags & FS_F_COVER) == 0)
		return 0;
	r->flags |= RECORD_LOCK_COVER;
	return op->flags == (FS_F_COVER | FS_F_LOCK_BYTES) && op->lock.offset == 0 && op->lock.size == 0 ? 0 : -EINVAL;
}

/* ---- locks that stay with a mount: see FS_F_LEASED ---- */

bool store_lock_stays(struct store *s, uint64_t ino, raft_index index)
{
	struct store_inode n;

	return index != 0 && store_inode_load(s, ino, -ESTALE, &n) == 0 && n.unlocked_at == index;
}

bool store_get_staying_lock(struct store *s, uint64_t ino, struct store_staying_lock *out)
{
	struct store_inode n;

	if (store_inode_load(s, ino, -ESTALE, &n) != 0)
		return false;
	*out = (struct store_staying_lock){n.unlocked_at, n.lock_keeper};
	return n.unlocked_at != 0;
}

/* Like store_lock_stays(), but only the mount with which the lock stays may use it. */
static bool stays_with_session(struct store *s, uint64_t ino, raft_index token, uint64_t session)
{
	struct store_staying_lock l;

	return store_get_staying_lock(s, ino, &l) && l.token == token &&
	       (l.keeper == 0 || l.keeper == session);
}

static void let_lock_stay(struct store *s, const struct lock_file *f)
{
	struct store_inode n;

	if (f->held != NULL || f->waiting != NULL || f->suspended != NULL ||
	    store_inode_load(s, f->ino, -ESTALE, &n) != 0)
		return;
	n.unlocked_at = s->pos.index;
	n.lock_keeper = store_has(s, FEATURE_LOCK_KEEPER) ? s->session : 0;
	store_inode_save_quietly(s, &n);
}

static void end_stay(struct store *s, struct store_inode *n)
{
	if (n->unlocked_at == 0)
		return;
	n->unlocked_at = n->lock_keeper = 0;
	store_inode_save_quietly(s, n);
}

/* ---- byte ranges that mounts lock themselves: see FS_F_LEASED and FS_F_COVER ---- */

static bool has_bytes_in(const struct lock *l, bool counts_shared)
{
	while (l != NULL && ((l->r.flags & RECORD_LOCK_BYTES) == 0 ||
	                     (!counts_shared && (l->r.flags & RECORD_LOCK_SHARED) != 0)))
		l = l->next;
	return l != NULL;
}

bool store_ranges_are_free(struct store *s, uint64_t ino, bool only_for_sharing)
{
	const struct lock_file *f = lock_file_find(s, ino);
	const bool counts_shared = !only_for_sharing;
	struct store_inode n;

	if (!store_has(s, FEATURE_KEPT_RANGES) || store_inode_load(s, ino, -ESTALE, &n) != 0)
		return false;
	if (f == NULL)
		return true;
	return n.mapped_by == 0 && !has_bytes_in(f->held, counts_shared) &&
	       !has_bytes_in(f->waiting, counts_shared) && !has_bytes_in(f->suspended, counts_shared);
}

static bool is_covered(const struct lock_file *f)
{
	const struct lock *l = f != NULL ? f->held : NULL;

	while (l != NULL && !lock_is_cover(&l->r))
		l = l->next;
	return l != NULL;
}

bool store_has_cover(const struct store *s, uint64_t ino)
{
	return is_covered(lock_file_find(s, ino));
}

void store_each_covered_file(const struct store *s, void (*each)(void *ctx, uint64_t ino), void *ctx)
{
	for (const struct lock_file *f = s->locks->files; f != NULL; f = f->hh.next)
		if (is_covered(f))
			each(ctx, f->ino);
}

/* Whether the request claims a range or takes a cover, which older protocol versions treat as an ordinary request. */
static bool continues_local_ranges(const struct store *s, const struct fs_op *op)
{
	return store_has(s, FEATURE_KEPT_RANGES) && !object_op_is_flock(op) &&
	       (object_op_is_claim(op) || object_op_takes_cover(op));
}

/* Whether no writer can have come between the locks that the mount has granted and this request. */
static bool are_local_ranges_valid(const struct store *s, const struct fs_op *op, const struct store_inode *n)
{
	const struct lock_file *f = lock_file_find(s, op->ino);

	if (op->lock_token == 0 || op->lock_token >= s->pos.index || (op->flags & FS_F_LOCK_WAIT) != 0)
		return false;
	if (f != NULL && lock_has_cover(f, s->session))
		return true;
	return (op->flags & (FS_F_LOCK_SHARED | FS_F_COVER)) != 0 && n->write_locked_at <= op->lock_token;
}

/* ---- reservations: see FS_OP_LOCK_RESERVE ---- */

/* The reservation of the file `ino` for the session of the current command; NULL: none. */
static struct lock *find_own_reservation(const struct store *s, uint64_t ino)
{
	const struct lock_holder *h = lock_holder_find(s, s->session);
	const struct lock_file *f = h != NULL ? lock_file_find(s, ino) : NULL;
	struct lock *l;

	if (f == NULL)
		return NULL;
	l = h->n_reserved > 0 ? f->held : f->suspended;
	while (l != NULL && (l->holder != h || !lock_is_reserved(&l->r)))
		l = l->next;
	return l;
}

static void end_reservation(struct store *s, const struct lock *l)
{
	struct lock_file *f = lock_file_find(s, l->ino);

	lock_give_up(s, f, l->r);
	lock_file_trim(s, f);
}

static void end_reservations_of(struct store *s, uint64_t session)
{
	const struct lock_holder *h = lock_holder_find(s, session);
	struct lock *l, *next;

	/* Ending a reservation removes no other held lock: only flock(2) requests are granted, and
	 * their owners had no lock on this file. */
	for (l = h != NULL ? h->held : NULL; l != NULL && h->n_reserved > 0; l = next) {
		next = l->holder_next;
		if (lock_is_reserved(&l->r))
			end_reservation(s, l);
	}
}

static int reserve_lock(struct store *s, uint64_t ino, raft_index token)
{
	struct record_lock r = {.last = RECORD_LOCK_LAST_MAX,
	                        .asked = s->pos.index,
	                        .token = s->pos.index,
	                        .since = token,
	                        .flags = RECORD_LOCK_RESERVED};
	struct store_inode n;
	int rc = store_inode_load(s, ino, -ESTALE, &n);

	if (rc != 0)
		return rc;
	if (n.unlocked_at != token || n.lock_keeper == 0)
		return -ESTALE;
	r.session = n.lock_keeper;
	end_stay(s, &n);
	if (store_session_has_client(s, r.session))
		lock_add(s, lock_file_get(s, ino), r.asked, &r);
	return 0;
}

int store_op_lock_reserve(struct store *s, const struct fs_op *op, struct fs_result *)
{
	if (s->session != 0)
		return -EINVAL;
	if ((op->flags & FS_F_LOCK_UNDO) == 0)
		return reserve_lock(s, op->ino, op->lock_token);
	end_reservations_of(s, op->session);
	return 0;
}

void store_each_session_with_reservations(const struct store *s,
                                          void (*each)(void *ctx, uint64_t id), void *ctx)
{
	for (const struct lock_holder *h = s->locks->holders; h != NULL; h = h->hh.next)
		if (h->n_reserved > 0)
			each(ctx, h->session);
}

/* ---- changes ---- */

static void note_requester(const struct store *s, struct record_lock *r)
{
	if (!store_has(s, FEATURE_SOURCES))
		return;
	r->author = s->author;
	r->author_uid = store_author_uid(s);
	r->program = s->source.program;
	r->user = s->source.user;
}

int store_op_lock(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct record_lock ask;
	struct store_inode n;
	struct lock_file *f;
	struct lock *reserved;
	bool replaces;
	int rc;

	if (s->session == 0)
		return -EINVAL;
	if ((rc = decode_lock(op, s->session, &ask)) != 0 ||
	    (rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0)
		return rc;
	reserved = object_op_is_flock(op) ? find_own_reservation(s, op->ino) : NULL;
	replaces =
	        reserved != NULL && object_op_is_claim(op) && reserved->r.since == op->lock_token;
	if (continues_local_ranges(s, op)) {
		if (!are_local_ranges_valid(s, op, &n))
			return -ESTALE;
		ask.since = op->lock_token;
	} else if (object_op_is_flock(op) && object_op_is_claim(op)) {
		if (replaces)
			lock_remove(s, lock_file_find(s, op->ino), reserved);
		else if (!stays_with_session(s, op->ino, op->lock_token, s->session))
			return -ESTALE;
		/* Keep the lock's fencing token, so that changes that carry it remain valid. */
		ask.since = op->lock_token;
	} else if (reserved != NULL) {
		end_reservation(s, reserved); /* a mount that held the lock would have claimed it */
	}
	if (object_op_is_flock(op))
		end_stay(s, &n);
	ask.asked = s->pos.index;
	ask.seq = s->seq;
	note_requester(s, &ask);
	f = lock_file_get(s, op->ino);
	if ((op->flags & FS_F_MAPPED) != 0)
		ask.flags |= RECORD_LOCK_MAPS;
	/* A claim does not wait behind the requests that have waited for its reservation. */
	rc = lock_ask(s, f, &ask, (op->flags & FS_F_LOCK_WAIT) != 0 && !replaces, res);
	lock_file_trim(s, f);
	if (!store_session_known(s, s->session)) /* a claim in a suspended session */
		store_locks_suspend_session(s, s->session);
	return rc;
}

int store_op_lock_map(struct store *s, const struct fs_op *op, struct fs_result *)
{
	const struct lock_file *f = lock_file_find(s, op->ino);

	return f != NULL ? lock_map(s, f, s->session) : 0;
}

int store_op_unlock(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct lock_file *f = lock_file_find(s, op->ino);
	struct record_lock range;
	struct lock *l;
	int rc;

	if (s->session == 0)
		return -EINVAL;
	if ((rc = decode_lock(op, s->session, &range)) != 0 || f == NULL)
		return rc;
	range.asked = s->pos.index;
	lock_give_up(s, f, range);
	DL_FOREACH (f->held, l) {
		if (lock_same_owner(&l->r, &range))
			res->value++;
	}
	if (object_op_is_flock(op) && (op->flags & FS_F_LEASED) != 0)
		let_lock_stay(s, f);
	lock_file_trim(s, f);
	return 0;
}

static struct lock *find_request(struct lock *list, uint64_t session, uint64_t seq)
{
	struct lock *l;

	DL_FOREACH (list, l) {
		if (l->r.session == session && l->r.seq == seq)
			return l;
	}
	return NULL;
}

int store_op_lock_cancel(struct store *s, const struct fs_op *op, struct fs_result *)
{
	struct lock_file *f = lock_file_find(s, op->ino);
	struct lock *l;
	int rc = -ENOENT;

	if (s->session == 0)
		return -EINVAL;
	if (f == NULL)
		return -ENOENT;
	if ((l = find_request(f->waiting, s->session, op->lock_seq)) != NULL) {
		lock_cancel(s, f, l);
		rc = 0;
	} else if ((op->flags & FS_F_LOCK_UNDO) != 0 &&
	           (l = find_request(f->held, s->session, op->lock_seq)) != NULL &&
	           (l->r.flags & RECORD_LOCK_BYTES) == 0) {
		lock_give_up(s, f, l->r);
		rc = 0;
	}
	lock_file_trim(s, f);
	return rc;
}

int store_op_lock_break(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	struct lock_file *f;
	int rc = store_path_load(s, op->path, &n);

	if (rc != 0)
		return rc;
	store_result_attr(res, &n);
	f = lock_file_find(s, n.attr.ino);
	if (f == NULL)
		return 0;
	store_breaks_note(s, f);
	res->value = lock_break(s, f);
	lock_file_trim(s, f);
	return 0;
}

/* Whether the list `l` has the lock on which `op` depends. */
static bool has_lock_of_token(const struct lock *l, const struct fs_op *op, uint64_t session)
{
	const uint32_t space = (op->flags & FS_F_LOCK_BYTES) != 0 ? RECORD_LOCK_BYTES : 0;

	for (; l != NULL; l = l->next) {
		if (l->r.session == session &&
		    (l->r.owner == op->lock_owner || lock_is_reserved(&l->r) || lock_is_cover(&l->r)) &&
		    (l->r.flags & RECORD_LOCK_BYTES) == space && l->r.since <= op->lock_token)
			return true;
	}
	return false;
}

static bool is_token_valid(struct store *s, const struct fs_op *op, uint64_t session)
{
	const struct lock_file *f = lock_file_find(s, op->ino);

	if (f != NULL && has_lock_of_token(f->held, op, session))
		return true;
	return (op->flags & FS_F_LOCK_BYTES) == 0 && stays_with_session(s, op->ino, op->lock_token, session);
}

bool store_lock_stands(struct store *s, const struct fs_op *op)
{
	if (op->lock_token == 0)
		return s->session != 0 && s->session == op->lock_session;
	return s->session != 0 && is_token_valid(s, op, s->session);
}

bool store_lock_protects_read(struct store *s, const struct fs_op *op)
{
	const struct lock_file *f = lock_file_find(s, op->ino);

	return is_token_valid(s, op, op->lock_session) ||
	       (f != NULL && has_lock_of_token(f->suspended, op, op->lock_session));
}

/* ---- reads ---- */

static void put_lock(struct store *s, uint64_t ino, uint64_t id, const struct record_lock *r)
{
	uint64_t size = r->last - r->first + 1;
	struct fs_lock l = {
	        .ino = ino,
	        .id = id,
	        .session = r->session,
	        .owner = r->owner,
	        .offset = r->first,
	        .size = r->last < RECORD_LOCK_LAST_MAX ? size : 0,
	        .token = lock_waits(r) ? r->asked : r->token,
	        .pid = (uint32_t)r->pid,
	};

	if ((r->flags & RECORD_LOCK_BYTES) != 0)
		l.flags |= FS_F_LOCK_BYTES;
	if ((r->flags & RECORD_LOCK_SHARED) != 0)
		l.flags |= FS_F_LOCK_SHARED;
	if (lock_waits(r))
		l.flags |= FS_F_LOCK_WAIT;
	fs_lock_put(&s->out, &l);
}

static int compare_locks(const struct lock *a, const struct lock *b)
{
	if (a->ino != b->ino)
		return a->ino < b->ino ? -1 : 1;
	return (a->id > b->id) - (a->id < b->id);
}

void store_put_locks_of_session(struct store *s, uint64_t session)
{
	struct lock_holder *h = lock_holder_find(s, session);
	const struct lock *l;

	if (h == NULL)
		return;
	/* The order in memory differs between the nodes, but their results must not. */
	DL_SORT2(h->held, compare_locks, holder_prev, holder_next);
	DL_FOREACH2(h->held, l, holder_next)
	{
		put_lock(s, l->ino, l->id, &l->r);
	}
}

/* res->value: the log index since which the owner of the returned lock has had locks on the file. */
int store_op_lock_test(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const struct lock_file *f = lock_file_find(s, op->ino);
	const struct lock *l;
	struct record_lock ask;
	int rc = decode_lock(op, op->lock_session, &ask);

	/* A lock can exist longer than its file, whose zone is then unknown. */
	if (rc != 0 || f == NULL || store_level_of_inode(s, s->view, op->ino) < ACCESS_READ)
		return rc;
	if (lock_is_mapped_by_other(s, f, &ask))
		return -ENOLCK;
	l = lock_blocker(f, &ask);
	if (l == NULL)
		return 0;
	put_lock(s, l->ino, l->id, &l->r);
	res->value = l->r.since;
	return 0;
}

/* RFS_EWAITING: the request for a lock still waits. 0: its owner has got a lock on the file since. Locks may
 * have been merged, so res->value is the highest token of the owner's locks there. */
int store_op_lock_await(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const struct lock_file *f = lock_file_find(s, op->ino);
	const struct record_lock of = {
	        .session = op->lock_session,
	        .owner = op->lock_owner,
	        .flags = (op->flags & FS_F_LOCK_BYTES) != 0 ? RECORD_LOCK_BYTES : 0,
	};
	const struct lock *l;

	if (!store_session_known(s, op->lock_session) ||
	    store_session_is_foreign(s, op->lock_session, s->origin.caller))
		return RFS_ESESSION;
	if (f == NULL)
		return -ENOENT;
	DL_FOREACH (f->waiting, l) {
		if (l->r.asked == op->lock_token && l->r.session == op->lock_session)
			return RFS_EWAITING;
	}
	DL_FOREACH (f->held, l) {
		if (lock_same_owner(&l->r, &of) && l->r.token > res->value)
			res->value = l->r.token;
	}
	return res->value != 0 && res->value >= op->lock_token ? 0 : -ENOENT;
}

static void put_requester(struct store *s, const struct record_lock *r)
{
	const struct past_stamp who = lock_requester(s, r);

	past_stamp_put(&s->out, &who);
}

/* With FS_F_EACH, a struct past_stamp follows each lock. The last one may exceed list.bytes_max. */
int store_op_lock_list(struct store *s, const struct fs_op *op, struct fs_result *)
{
	struct record_key prefix = record_prefix(RECORD_LOCK);
	struct record_key from = record_key(RECORD_LOCK, op->ino, op->list.after + 1);
	uint64_t most =
	        op->list.bytes_max < FS_READ_BYTES_MAX ? op->list.bytes_max : FS_READ_BYTES_MAX;
	struct record_lock r;
	struct store_walk w;
	const char *bad;
	int rc = 0;

	if (op->list.after == UINT64_MAX || most < FS_LOCK_BYTES)
		return -EINVAL;
	store_walk_open(s, &w, &prefix, &from);
	while (s->out.len + FS_LOCK_BYTES <= most && (rc = store_walk_next(s, &w)) > 0) {
		bad = record_get_lock(w.value, w.key.second, &r);
		if (bad != NULL) {
			rc = store_fail_record(s, w.key_bytes, bad);
			break;
		}
		if (lock_is_suspended(&r) || store_level_of_inode(s, s->view, w.key.first) < ACCESS_READ)
			continue;
		put_lock(s, w.key.first, w.key.second, &r);
		if ((op->flags & FS_F_EACH) != 0)
			put_requester(s, &r);
	}
	store_walk_close(&w);
	return rc < 0 ? rc : 0;
}
