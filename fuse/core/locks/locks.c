/* Remembers the file locks that local processes hold, so that reads and writes fail after their lock was
 * lost. */
#include "locks.h"

#include <errno.h>
#include <stdlib.h>
#include <utlist.h>
#include "../open_files/handle.h"
#include "lost_locks.h"
#include "../../../src/base/log.h"
#include "../../../src/base/mem.h"
#include "../../../src/base/minmax.h"

/* For one change, search /proc for the holders of so many shared locks. */
#define LOCKS_ASKED_MAX 16u
/* After an outage, the calls that have waited in the kernel reach the mount within this time. */
#define QUEUED_CALLS_MS 2000u

struct held_lock *held_lock_find(const struct inode *i, uint64_t owner, bool bytes)
{
	struct held_lock *l;

	DL_FOREACH (i->locks, l) {
		if (l->owner == owner && l->bytes == bytes)
			return l;
	}
	return NULL;
}

struct held_lock *held_lock_find_or_add(struct file *f, uint64_t owner, bool bytes)
{
	struct held_lock *l = held_lock_find(f->inode, owner, bytes);

	if (l == NULL) {
		l = mem_zalloc(sizeof(*l));
		l->owner = owner;
		l->bytes = bytes;
		DL_APPEND(f->inode->locks, l);
	}
	l->file = f;
	return l;
}

void held_lock_remove(struct inode *i, struct held_lock *l)
{
	rfs_check(i->locks != NULL);
	DL_DELETE(i->locks, l);
	buf_free(&l->ranges);
	free(l);
}

static bool op_has_owner(const struct fs_op *op, uint64_t owner, bool bytes)
{
	return op->lock_owner == owner && lock_op_is_of_bytes(op) == bytes;
}

void held_lock_take_token(struct held_lock *l, const struct fs_op *op, uint64_t token)
{
	rfs_check(op->kind == FS_OP_LOCK);
	lock_ranges_remove(&l->ranges, op->lock.offset, lock_range_end(op->lock.offset, op->lock.size));
	if (l->ranges.len == 0 || l->token == 0)
		l->token = token;
}

void held_lock_note_unlocked(struct inode *i, const struct fs_op *op, uint64_t index)
{
	struct held_lock *l = held_lock_find(i, op->lock_owner, lock_op_is_of_bytes(op));
	struct request *r;

	rfs_check(op->kind == FS_OP_UNLOCK);
	DL_FOREACH2(i->lock_requests, r, list_next)
	{
		if (r->args.op.kind == FS_OP_LOCK &&
		    op_has_owner(&r->args.op, op->lock_owner, lock_op_is_of_bytes(op)))
			r->unlocked_at = index;
	}
	if (l == NULL || l->lost || l->token > index)
		return;
	/* If the program still holds other bytes, `raftctl lock break` has removed them. Their token fences its writes. */
	lock_ranges_remove(&l->ranges, op->lock.offset, lock_range_end(op->lock.offset, op->lock.size));
	if (l->ranges.len == 0)
		held_lock_remove(i, l);
}

/* Whether the mount has sent an UNLOCK that releases the lock completely, and has no reply yet. */
static bool is_being_unlocked(const struct inode *i, const struct held_lock *l)
{
	const struct request *r;

	DL_FOREACH2(i->lock_requests, r, list_next)
	{
		const struct fs_op *op = &r->args.op;

		if (op->kind == FS_OP_UNLOCK && op->lock.offset == 0 && op->lock.size == 0 &&
		    op_has_owner(op, l->owner, l->bytes))
			return true;
	}
	return false;
}

static bool is_exclusive(const struct inode *i, const struct held_lock *l)
{
	return !l->is_shared && !l->lost && !is_being_unlocked(i, l);
}

bool locks_has_exclusive_flock(const struct inode *i)
{
	const struct held_lock *l = i->locks;

	while (l != NULL && (l->bytes || !is_exclusive(i, l)))
		l = l->next;
	return l != NULL;
}

bool locks_owner_has_exclusive(const struct inode *i, const struct fs_op *op)
{
	const struct held_lock *l = held_lock_find(i, op->lock_owner, lock_op_is_of_bytes(op));

	return l != NULL && is_exclusive(i, l);
}

void locks_note_token_result(const struct request *r, const struct fs_result *res)
{
	struct held_lock *l =
	        r->token.use == TOKEN_CARRIED ? held_lock_find(r->inode, r->token.owner, r->token.is_of_bytes) : NULL;

	if (l != NULL && res->err == -ESTALE)
		lost_locks_note_break(r->mount, l);
	else if (l != NULL && res->err == 0)
		l->confirmed_index = max_u64(l->confirmed_index, res->index);
}

/* ---- tokens ---- */

/* Returns the lock on which a change through `f` by `owner` (0: unknown) depends. If there are
 * several, prefer a lost lock, and then a flock(2) lock. */
static const struct held_lock *find_lock_of_change(const struct file *f, uint64_t owner)
{
	const struct held_lock *l, *found = NULL;

	DL_FOREACH (f->inode->locks, l) {
		bool concerned = l->file == f || (l->bytes && owner != 0 && l->owner == owner);

		if (concerned && l->lost)
			return l;
		if (concerned && (found == NULL || !l->bytes) &&
		    (!l->bytes || owner == 0 || l->owner == owner))
			found = l;
	}
	return found;
}

static bool descends_from_holder(const struct mount *m, pid_t tid, const struct held_lock *l)
{
	return m->shell->processes->descends_from(m, tid, l->pid) != PROCESS_NO ||
	       m->shell->processes->descends_from(m, tid, l->file->pid) != PROCESS_NO;
}

static bool has_descriptor_of_lock(const struct mount *m, pid_t tid, const struct held_lock *l)
{
	return !l->bytes && file_is_held_by(m, l->file, tid) == PROCESS_YES;
}

static bool may_act_for(const struct mount *m, pid_t tid, const struct held_lock *l)
{
	return descends_from_holder(m, tid, l) || has_descriptor_of_lock(m, tid, l);
}

/* Returns a lock of `i` for which is_of_thread() is true. Prefers one that is not lost. */
static const struct held_lock *search_locks(const struct mount *m, const struct inode *i, pid_t tid,
                                            bool (*is_of_thread)(const struct mount *m, pid_t tid,
                                                                 const struct held_lock *l))
{
	const struct held_lock *l, *lost = NULL;
	unsigned n = 0;

	DL_FOREACH (i->locks, l) {
		if ((!l->lost && ++n > LOCKS_ASKED_MAX) || !is_of_thread(m, tid, l))
			continue;
		if (!l->lost)
			return l;
		lost = l;
	}
	return lost;
}

/* Returns a lock under which thread `tid` may believe to act. Ancestors count first: in /proc, the
 * inherited descriptor of a lost lock looks like that of the next holder. */
static const struct held_lock *find_lock_of_thread(const struct mount *m, const struct inode *i,
                                                   pid_t tid)
{
	const struct held_lock *l = search_locks(m, i, tid, descends_from_holder);

	return l != NULL ? l : search_locks(m, i, tid, has_descriptor_of_lock);
}

/* A file that was opened under a valid lock depends only on that one. */
static bool truncation_depends_on(const struct mount *m, const struct file *f,
                                  const struct held_lock *l)
{
	const struct truncation *t = &f->truncation;

	return t->lock.exists ? t->lock.owner == l->owner && t->lock.bytes == l->bytes
	                      : may_act_for(m, f->pid, l);
}

void held_lock_give_up(const struct mount *m, struct held_lock *l)
{
	struct file *f;

	rfs_check(l->lost);
	DL_FOREACH (l->file->inode->files, f) {
		if (f->truncation.state == TRUNCATION_PENDING && truncation_depends_on(m, f, l))
			f->truncation.lock_is_lost = true;
	}
	held_lock_remove(l->file->inode, l);
}

static bool descends_from_loser(const struct mount *m, pid_t tid, const struct held_lock *l)
{
	return l->lost && descends_from_holder(m, tid, l);
}

bool locks_may_have_queued_under_lost_lock(const struct mount *m, pid_t tid)
{
	if (tid <= 0 || m->queued_calls_end_ms == 0 || mount_now_ms(m) >= m->queued_calls_end_ms)
		return false;
	for (const struct inode *i = m->inodes.by_ino; i != NULL; i = i->hh.next) {
		if (search_locks(m, i, tid, descends_from_loser) != NULL)
			return true;
	}
	return false;
}

/* A lock that waits for the reply to its UNLOCK has no ranges. */
const struct held_lock *locks_find_of_reader(const struct request *r)
{
	const struct inode *i = r->inode != NULL ? r->inode : inode_find(&r->mount->inodes, r->args.op.ino);
	const struct held_lock *l;

	if (i == NULL || i->locks == NULL || r->own)
		return NULL;
	l = r->args.file != NULL ? find_lock_of_change(r->args.file, 0) : NULL;
	if (l == NULL)
		l = find_lock_of_thread(r->mount, i, r->caller);
	return l != NULL && l->ranges.len > 0 ? l : NULL;
}

uint64_t locks_token_of_reader(const struct request *r)
{
	const struct held_lock *l = locks_find_of_reader(r);

	return l != NULL ? l->token : 0;
}

void locks_note_truncation(const struct mount *m, struct file *f)
{
	const struct held_lock *l = f->pid > 0 ? find_lock_of_thread(m, f->inode, f->pid) : NULL;

	rfs_check(f->truncation.state == TRUNCATION_PENDING);
	if (l == NULL || l->lost)
		return;
	f->truncation.lock.exists = true;
	f->truncation.lock.bytes = l->bytes;
	f->truncation.lock.owner = l->owner;
	f->truncation.lock.token = l->token;
}

bool locks_ends_lock_of_truncation(const struct fs_op *op, const struct file *f)
{
	const struct truncation *t = &f->truncation;

	return op->kind == FS_OP_UNLOCK && t->lock.exists &&
	       op_has_owner(op, t->lock.owner, t->lock.bytes);
}

/* Returns the lock under which `f` was opened. If that has been closed since, its UNLOCK waits for the
 * truncation, and the result is `closed`. */
static const struct held_lock *find_lock_of_truncation(const struct file *f,
                                                       struct held_lock *closed)
{
	const struct truncation *t = &f->truncation;
	const struct held_lock *l = held_lock_find(f->inode, t->lock.owner, t->lock.bytes);

	rfs_check(t->lock.exists && closed != NULL);
	*closed = (struct held_lock){
	        .owner = t->lock.owner, .bytes = t->lock.bytes, .token = t->lock.token};
	return l != NULL ? l : closed;
}

/* The file of the truncation `r` was released after an attempt with a token. Returns the lock of that attempt. If the
 * mount no longer has it, the result is `closed`, which counts as lost. */
static const struct held_lock *find_lock_of_last_attempt(const struct request *r, struct held_lock *closed)
{
	const struct held_lock *l = held_lock_find(r->inode, r->token.owner, r->token.is_of_bytes);

	rfs_check(r->token.use != TOKEN_NEVER && closed != NULL);
	*closed = (struct held_lock){.lost = true};
	return l != NULL ? l : closed;
}

/* Returns the lock on which the change `r` depends, or NULL. */
static const struct held_lock *find_lock_of_request(const struct request *r,
                                                    struct held_lock *closed)
{
	bool is_truncation = r->args.kind == REQUEST_TRUNCATION;
	const struct file *f = r->args.file;
	const struct held_lock *l = f != NULL ? find_lock_of_change(f, r->args.lock_owner) : NULL;

	if (is_truncation && f == NULL && r->token.use != TOKEN_NEVER)
		return find_lock_of_last_attempt(r, closed);
	if (l != NULL || (r->own && (f == NULL || !is_truncation)))
		return l;
	if (is_truncation && f->truncation.lock.exists)
		return find_lock_of_truncation(f, closed);
	return find_lock_of_thread(r->mount, r->inode, r->own ? f->pid : r->caller);
}

/* Whether an unanswered request unlocks or converts the lock, which makes its token invalid. An
 * UNLOCK that waits for a truncation does not count: that truncation needs the token. */
static bool is_token_ending(const struct inode *i, const struct held_lock *l)
{
	const struct request *r;

	DL_FOREACH2(i->lock_requests, r, list_next)
	{
		const struct fs_op *op = &r->args.op;

		if (op_has_owner(op, l->owner, l->bytes) &&
		    (op->kind == FS_OP_UNLOCK || !l->bytes) &&
		    r->waits_for != WAIT_TRUNCATION)
			return true;
	}
	return false;
}

static bool has_usable_token(const struct inode *i, const struct held_lock *l)
{
	return l->token != 0 && !is_token_ending(i, l);
}

bool held_lock_is_settled(const struct held_lock *l)
{
	return !l->lost && has_usable_token(l->file->inode, l);
}

/* Returns the lock to use for the truncation `r`, which itself depends on `own` (NULL: none). If `r`
 * is sent for a change through another open file, it also depends on the lock of that change. An
 * operation has only one token. The older one proves both locks, because the end of a session and
 * `raftctl lock break` each remove all locks of the file. */
static const struct held_lock *choose_lock_of_truncation(struct request *r,
                                                         const struct held_lock *own)
{
	const struct request *waiters = r->inode->truncation_waiters;
	const struct request *change = waiters != NULL ? waiters->wait_prev : NULL; /* the last */
	const struct held_lock *l;

	if (change == NULL || change->own || !fs_op_changes_contents(&change->args.op) ||
	    change->args.file == r->args.file || (own != NULL && own->lost))
		return own;
	l = find_lock_of_request(change, NULL);
	if (l == NULL ||
	    (own != NULL && !l->lost && (!has_usable_token(r->inode, l) || l->token >= own->token)))
		return own;
	r->token.lender = change->unique;
	return l;
}

int locks_add_token(struct request *r, struct fs_op *op)
{
	const struct file *f = r->args.file;
	const struct held_lock *l;
	struct held_lock closed;

	if (r->token.use == TOKEN_CARRIED) /* the request has been prepared before */
		r->token.use = TOKEN_EARLIER;
	r->token.lender = 0;
	if (r->args.kind == REQUEST_TRUNCATION && f != NULL && f->truncation.lock_is_lost)
		return -ESTALE;
	if (r->inode == NULL || !r->is_change || r->args.ino == 0)
		return 0;
	l = find_lock_of_request(r, &closed);
	if (r->args.kind == REQUEST_TRUNCATION)
		l = choose_lock_of_truncation(r, l);
	if (l == NULL)
		return 0;
	if (l->lost)
		return -ESTALE;
	op->flags |= FS_F_FENCED | (l->bytes ? FS_F_LOCK_BYTES : 0u);
	op->lock_owner = l->owner;
	if (!has_usable_token(r->inode, l)) {
		op->lock_session = client_session(r->mount->client);
		return 0;
	}
	op->lock_token = l->token;
	r->token.use = TOKEN_CARRIED;
	r->token.is_of_bytes = l->bytes;
	r->token.owner = l->owner;
	return 0;
}

/* ---- the end of the session ---- */

/* As in Linux, a flock(2) lock ends when its conversion has to wait. */
static bool is_being_converted(const struct inode *i, const struct held_lock *l)
{
	const struct request *r = i->lock_requests;

	while (r != NULL && (r->args.op.kind != FS_OP_LOCK || !op_has_owner(&r->args.op, l->owner, false)))
		r = r->list_next;
	return r != NULL && !l->bytes;
}

static bool relies_on_lock(const struct request *r, const struct inode *i, const struct held_lock *l,
                           bool is_held)
{
	const struct fs_op *op = &r->args.op;

	if (op->kind == FS_OP_LOCK)
		return is_held && r->inode == i && op_has_owner(op, l->owner, l->bytes);
	if (r->token.use != TOKEN_NEVER && r->inode == i)
		return r->token.owner == l->owner && r->token.is_of_bytes == l->bytes;
	return is_held && r->is_change && op->kind != FS_OP_UNLOCK && r->caller != 0 &&
	       descends_from_holder(r->mount, r->caller, l);
}

/* A call that has waited must not do what its program meant to do under `l`, not even to another file. A new holder may
 * have worked there meanwhile. Most such calls have waited at a step of their path, and have yet to send their change. */
static void mark_waiting_requests(struct mount *m, const struct inode *i, const struct held_lock *l, bool is_held)
{
	const uint64_t now = mount_now_ms(m), last_wait_ms = m->repeated_calls.last_wait_ms;

	if (is_held && last_wait_ms != 0 && now < last_wait_ms + QUEUED_CALLS_MS)
		m->queued_calls_end_ms = now + QUEUED_CALLS_MS;
	for (struct request *r = m->session_waiters; r != NULL; r = r->wait_next)
		if (relies_on_lock(r, i, l, is_held))
			r->loss = LOSS_OF_LOCK;
}

/* Returns false if the program does not believe that it holds `l`. */
static bool lose_lock(struct mount *m, struct inode *i, struct held_lock *l)
{
	const bool is_held = l->ranges.len > 0 && !is_being_unlocked(i, l) && !is_being_converted(i, l);

	if (!l->is_unclaimed) /* like an optimistic lock, it has protected only its own file */
		mark_waiting_requests(m, i, l, is_held);
	if (!is_held) {
		held_lock_remove(i, l);
		return false;
	}
	lost_locks_report(m, l);
	l->lost = true;
	return true;
}

void held_lock_lose(struct mount *m, struct held_lock *l)
{
	rfs_check(!l->lost);
	(void)lose_lock(m, l->file->inode, l);
}

void locks_lose_all(struct mount *m)
{
	struct held_lock *l, *next_lock;
	struct inode *i, *next;
	unsigned n = 0;

	HASH_ITER (hh, m->inodes.by_ino, i, next) {
		DL_FOREACH_SAFE (i->locks, l, next_lock) {
			if (l->has_survived)
				l->has_survived = false;
			else if (!l->lost)
				n += lose_lock(m, i, l);
		}
	}
	if (n > 0)
		log_warn("%u locks of processes on this mount were lost, because the cluster ended "
		         "the mount's session; writes "
		         "to the locked files fail (ESTALE) until the processes close or unlock "
		         "them",
		         n);
}

/* ---- reads under a lock ---- */

static bool is_unconfirmed(const struct held_lock *l, uint64_t version)
{
	return l->token != 0 && version > max_u64(l->token, l->confirmed_index);
}

const struct held_lock *locks_find_unconfirmed(const struct request *r, uint64_t version)
{
	const struct held_lock *l = r->inode->locks;

	while (l != NULL && !is_unconfirmed(l, version))
		l = l->next;
	if (l == NULL) /* finding the caller's lock may need /proc */
		return NULL;
	l = locks_find_of_reader(r);
	return l != NULL && is_unconfirmed(l, version) && !is_being_converted(r->inode, l) ? l : NULL;
}

void held_lock_fence_read(const struct mount *m, const struct held_lock *l, struct fs_op *op)
{
	rfs_check(op->kind == FS_OP_READ && !l->lost);
	op->flags = FS_F_FENCED | (l->bytes ? FS_F_LOCK_BYTES : 0u);
	op->lock_owner = l->owner;
	op->lock_token = l->token;
	op->lock_session = client_session(m->client);
}

void locks_note_fenced_read(const struct request *r, uint64_t version)
{
	const struct fs_op *op = &r->args.op;
	struct held_lock *l = held_lock_find(r->inode, op->lock_owner, lock_op_is_of_bytes(op));

	if (l != NULL && l->token == op->lock_token)
		l->confirmed_index = max_u64(l->confirmed_index, version);
}

/* ---- the order of requests ---- */

bool locks_is_own_unlock(const struct request *r)
{
	return r->own && r->args.op.kind == FS_OP_UNLOCK;
}

bool locks_has_own_unlock(const struct inode *i, const struct fs_op *op)
{
	const struct request *r;

	DL_FOREACH2(i->lock_requests, r, list_next)
	{
		if (locks_is_own_unlock(r) &&
		    op_has_owner(&r->args.op, op->lock_owner, lock_op_is_of_bytes(op)) &&
		    r->args.op.lock.offset == op->lock.offset && r->args.op.lock.size == op->lock.size)
			return true;
	}
	return false;
}

static bool has_own_unlock_before(const struct request *r)
{
	const struct request *other;

	DL_FOREACH2(r->inode->lock_requests, other, list_next)
	{
		if (other == r || locks_is_own_unlock(other))
			return other != r;
	}
	return false;
}

static bool is_token_in_use(const struct inode *i, uint64_t owner, bool bytes)
{
	const struct request *r;

	DL_FOREACH2(i->changes, r, list_next)
	{
		if (r->token.use == TOKEN_CARRIED && r->token.owner == owner && r->token.is_of_bytes == bytes)
			return true;
	}
	return false;
}

bool locks_must_wait(const struct request *r)
{
	const struct fs_op *op = &r->args.op;
	bool asks = fs_op_has(op->kind, FS_TESTS_LOCKS);
	/* A flock(2) request can convert a lock that is already held. The old token is then
	 * invalid. An fcntl(2) request only adds a range to the locks of a process. */
	bool ends_token =
	        op->kind == FS_OP_UNLOCK || (op->kind == FS_OP_LOCK && !lock_op_is_of_bytes(op));

	if (r->inode == NULL || (r->args.kind == REQUEST_OPTIMISTIC && r->mount->stale))
		return false;
	return (asks && has_own_unlock_before(r)) ||
	       (ends_token && is_token_in_use(r->inode, op->lock_owner, lock_op_is_of_bytes(op)));
}

bool locks_can_retry(const struct request *r)
{
	const struct held_lock *l;

	/* Only a blocking request ends with each signal. */
	if (r->args.op.kind != FS_OP_LOCK || (r->interrupted && (r->args.op.flags & FS_F_LOCK_WAIT) != 0))
		return false;
	l = held_lock_find(r->inode, r->args.op.lock_owner, lock_op_is_of_bytes(&r->args.op));
	return l == NULL || !l->lost;
}
