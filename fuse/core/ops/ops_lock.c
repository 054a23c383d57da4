/* flock(2) and fcntl(2) locks: the operations, and the UNLOCK after close(2). See locks.h. */
#include "ops.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <utlist.h>
#include "../open_files/handle.h"
#include "../locks/locks.h"
#include "../locks/lost_locks.h"
#include "lock_data.h"
#include "optimistic_grant.h"
#include "../locks/optimistic_locks.h"
#include "../caches/pages.h"
#include "../open_files/past_inodes.h"
#include "../state/lost_inodes.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../requests/request.h"
#include "../open_files/requester.h"
#include "../../../src/base/mem.h"
#include "../../../src/base/minmax.h"

/* ---- the mount's own UNLOCK ---- */

/* Returns the lock that the UNLOCK `op` ends, if its program has already released all of it; otherwise NULL. */
static struct held_lock *find_released(struct mount *m, const struct fs_op *op)
{
	const struct inode *i = inode_find(&m->inodes, op->ino);
	struct held_lock *l = i != NULL ? held_lock_find(i, op->lock_owner, lock_op_is_of_bytes(op)) : NULL;

	return l != NULL && held_lock_is_released(l) ? l : NULL;
}

/* A signal or a timeout can end a program's wait for its pages, but the lock must still outlast these. */
static bool must_follow_pages(struct mount *m, const struct fs_op *op)
{
	return op->kind == FS_OP_UNLOCK && mount_has_unwritten_pages(m) && find_released(m, op) != NULL;
}

static void forget_if_lost(struct mount *m, const struct fs_op *op)
{
	struct held_lock *l = find_released(m, op);

	if (l != NULL && l->lost)
		held_lock_give_up(m, l);
}

static void own_unlock_done(struct request *r, const struct fs_result *res)
{
	if (res->err == 0 && res->value == 0 && r->inode != NULL)
		held_lock_note_unlocked(r->mount, r->inode, &r->args.op, res->index);
	forget_if_lost(r->mount, &r->args.op);
}

void lock_start_own_unlock(struct mount *m, const struct fs_op *op, uid_t uid)
{
	const struct request_args a = {.op = *op,
	                               .done = own_unlock_done,
	                               .handles_errors = true,
	                               .awaits_pages = must_follow_pages(m, op),
	                               .uid = uid};

	rfs_check(op->kind == FS_OP_UNLOCK);
	request_start(m, NULL, &a);
}

static struct fs_op unlock_all_op(const struct inode *i, const struct held_lock *l)
{
	return (struct fs_op){.kind = FS_OP_UNLOCK,
	                      .ino = i->ino,
	                      .lock_owner = l->owner,
	                      .flags = l->bytes ? FS_F_LOCK_BYTES : 0};
}

void lock_on_unclaimed(void *mount, const struct fs_op *claim)
{
	struct mount *m = mount_of_session(mount);
	const struct inode *i = inode_find(&m->inodes, lost_inodes_kernel_ino(m, claim->ino));
	struct held_lock *l = i != NULL ? held_lock_find(i, claim->lock_owner, lock_op_is_of_bytes(claim)) : NULL;
	struct fs_op unlock;

	if (l == NULL || l->lost)
		return;
	unlock = unlock_all_op(i, l);
	l->is_unclaimed = l->bytes && l->is_shared;
	held_lock_lose(m, l);
	lock_start_own_unlock(m, &unlock, m->uid); /* other ranges may have entered the log */
}

/* The nodes may have granted a waiting request of the owner since the loss. Takes `l`. */
static void give_up_lost_lock(struct mount *m, struct held_lock *l)
{
	const struct fs_op unlock = unlock_all_op(l->file->inode, l);
	const bool was_broken = l->since_index < l->file->inode->broken_index;
	const uid_t uid = l->file->uid;

	held_lock_give_up(m, l);
	if (was_broken)
		lock_start_own_unlock(m, &unlock, uid);
}

/* The program has released the lost lock `l`, but its file stays open. Takes `l`. */
static void release_lost_lock(struct mount *m, struct held_lock *l)
{
	const struct fs_op unlock = unlock_all_op(l->file->inode, l);

	held_lock_release(m, l, 0, lock_range_end(0, 0));
	if (!mount_has_unwritten_pages(m))
		give_up_lost_lock(m, l);
	else if (!locks_has_own_unlock(l->file->inode, &unlock))
		lock_start_own_unlock(m, &unlock, l->file->uid);
}

/* ---- locking ---- */

/* Whether the result of a LOCK request shows which locks its owner holds now. */
static bool is_outcome_known(int code)
{
	return code == 0 || code == -EAGAIN || code == -EDEADLK || code == -ENOLCK ||
	       code == -ESTALE || code == -EINVAL || code == -EOPNOTSUPP || code == RFS_ENOQUORUM ||
	       code == RFS_ESESSION || code == -EACCES;
}

/* The errno for a request of an owner whose lock `l` is lost. After a refused claim, the program can unlock and begin
 * again, as with an optimistic lock. SQLite does that by itself after EAGAIN. */
static int errno_of_lost_lock(const struct held_lock *l, const struct fs_op *op)
{
	if (!l->is_unclaimed)
		return ESTALE;
	return (op->flags & FS_F_LOCK_WAIT) != 0 ? EDEADLK : EAGAIN;
}

static void start_lock(fuse_req_t req, struct file *f, const struct fs_op *op);

/* Only the cluster can turn an exclusive lock into a shared one. */
static bool may_be_optimistic(const struct inode *i, const struct fs_op *op)
{
	return (op->flags & FS_F_LOCK_SHARED) != 0 && !locks_owner_has_exclusive(i, op);
}

static bool is_outage(const struct mount *m, int code)
{
	return m->stale && (code == RFS_ENOQUORUM || code == RFS_EUNKNOWN);
}

/* The cluster has not granted the shared lock of `r`. If it still does so later, release that lock. */
static void fall_back_to_optimistic(struct request *r, int code)
{
	const struct fs_op *op = &r->args.op;
	const struct held_lock asked = {.owner = op->lock_owner, .bytes = lock_op_is_of_bytes(op)};
	const struct fs_op unlock = unlock_all_op(r->inode, &asked);

	if (code == -EACCES)
		r->args.file->lacks_write = true;
	if (!is_outcome_known(code) && held_lock_find(r->inode, asked.owner, asked.bytes) == NULL)
		lock_start_own_unlock(r->mount, &unlock, r->uid);
	optimistic_grant(request_take(r), r->args.file, op, start_lock);
}

/* The nodes have granted the LOCK `r`, or may have. */
static void note_grant(struct request *r, const struct fs_result *res)
{
	const struct fs_op *op = &r->args.op;
	struct mount *m = r->mount;
	const bool bytes = lock_op_is_of_bytes(op);
	const struct held_lock *old = held_lock_find(r->inode, op->lock_owner, bytes);
	const bool keeps_exclusive = old != NULL && !old->is_shared && (bytes || res->err != 0);
	struct held_lock *l = held_lock_find_or_add(r->args.file, op->lock_owner, bytes);
	/* A lock that has stayed with the mount has an old token. */
	const uint64_t index = r->source == SOURCE_CACHE ? max_u64(res->value, client_seen(m->client).pos.index) : res->value;

	if (l->ranges.len == 0)
		l->since_index = index;
	if (res->err == 0)
		held_lock_take_token(l, op, res->value);
	else if (!bytes)
		l->token = 0;
	if (r->source == SOURCE_CACHE && l->ranges.len == 0)
		l->confirmed_index = index;
	if (res->err == 0)
		lock_ranges_add(&l->ranges, op->lock.offset, lock_range_end(op->lock.offset, op->lock.size));
	l->released_after = 0;
	l->pid = bytes && op->lock.pid != 0 ? (pid_t)op->lock.pid : r->caller;
	l->is_shared = (op->flags & FS_F_LOCK_SHARED) != 0 && !keeps_exclusive;
	l->was_awaited = (op->flags & FS_F_LOCK_WAIT) != 0;
	lost_locks_note_grant(r, l);
	reading_end(m, &r->args.file->reading);
	reading_note_lock(m, r->caller);
	held_lock_check_break(m, l);
}

static void lock_done(struct request *r, const struct fs_result *res)
{
	const struct fs_op *op = &r->args.op;
	struct inode *i = r->args.file->inode;
	bool bytes = lock_op_is_of_bytes(op);
	struct held_lock *l = held_lock_find(i, op->lock_owner, bytes);
	const bool was_mapped_here = (op->flags & FS_F_MAPPED) != 0 && lock_data_stays_on_this_host(i, NULL);

	rfs_check(op->kind == FS_OP_LOCK && r->inode == i);
	if (l != NULL && l->lost) {
		/* The request may have got a lock in the next session, which no process knows of. */
		const struct fs_op unlock = unlock_all_op(i, l);

		if (res->err == 0 || !is_outcome_known(res->err))
			lock_start_own_unlock(r->mount, &unlock, r->uid);
		request_reply_code(r, errno_of_lost_lock(l, op));
		return;
	}
	if ((res->err == -EACCES || is_outage(r->mount, res->err)) && may_be_optimistic(i, op)) {
		fall_back_to_optimistic(r, res->err);
		return;
	}
	if (!bytes && (res->err == 0 || res->err == -EAGAIN)) /* a conversion */
		optimistic_unlock(r->mount, i, op);
	if (res->err == 0 && res->value < r->unlocked_at) {
		/* A later UNLOCK was answered first, so the lock does not exist any more. */
	} else if (res->err == 0 || !is_outcome_known(res->err)) {
		note_grant(r, res);
	} else if (l != NULL && !bytes && res->err == -EAGAIN) {
		/* As in Linux, a failed conversion of a flock(2) lock releases the lock. */
		held_lock_remove(r->mount, l);
	}
	if (res->err == 0 && !was_mapped_here)
		lock_data_reply_to_grant(r);
	else
		request_reply_code(r, reply_errno_ino(res->err, true));
}

/* ---- unlocking ---- */

/* An unlock never fails. If the cluster has not made it, the mount repeats it without the program. */
static void unlock_done(struct request *r, const struct fs_result *res)
{
	const bool is_over = res->err == 0 || res->err == RFS_ESESSION || res->err == RFS_ESHUTDOWN;

	rfs_check(r->args.op.kind == FS_OP_UNLOCK && r->inode != NULL);
	if (res->err == 0 && res->value == 0)
		held_lock_note_unlocked(r->mount, r->inode, &r->args.op, res->index);
	if (is_over)
		forget_if_lost(r->mount, &r->args.op);
	else if (!locks_has_own_unlock(r->inode, &r->args.op))
		lock_start_own_unlock(r->mount, &r->args.op, r->uid);
	request_reply_code(r, r->args.close_errno);
}

static void unlock_process(struct mount *m, fuse_req_t req, struct file *f, uint64_t owner, int errnum)
{
	struct held_lock *l = held_lock_find(f->inode, owner, true);
	struct request_args a = {.kind = REQUEST_CLOSE,
	                         .done = unlock_done,
	                         .handles_errors = true,
	                         .file = f};

	rfs_check(req != NULL);
	a.close_errno = errnum = errnum != 0 ? errnum : f->deferred_errno;
	optimistic_unlock(m, f->inode,
	                  &(struct fs_op){FS_OP_UNLOCK, FS_F_LOCK_BYTES, .lock_owner = owner});
	if (l == NULL || l->lost) {
		if (l != NULL)
			release_lost_lock(m, l);
		(void)send_reply_err(req, errnum);
		return;
	}
	lost_locks_note_release(m, l);
	held_lock_release(m, l, 0, lock_range_end(0, 0));
	a.op = unlock_all_op(f->inode, l);
	a.awaits_pages = must_follow_pages(m, &a.op);
	if (m->closing || fuse_req_interrupted(req)) {
		lock_start_own_unlock(m, &a.op, requester_of(req).uid);
		(void)send_reply_err(req, errnum);
	} else {
		request_start(m, req, &a);
	}
}

static void close_write_back_done(struct request *r, const struct fs_result *)
{
	unlock_process(r->mount, request_take(r), r->args.file, r->args.lock_owner, r->args.close_errno);
}

/* After a handover, the previous process may have sent the LOCK or UNLOCK, which must not be sent twice. */
static bool must_write_back(struct mount *m, const struct held_lock *l, bool ends)
{
	return (m->resumed == NULL || m->resumed->change == 0) && lock_data_write_back(m, l, ends);
}

void lock_end_process(struct mount *m, fuse_req_t req, struct file *f, uint64_t owner, int errnum)
{
	const struct request_args a = {.kind = REQUEST_CLOSE,
	                               .done = close_write_back_done,
	                               .handles_errors = true,
	                               .awaits_pages = true,
	                               .file = f,
	                               .lock_owner = owner,
	                               .close_errno = errnum};

	if (must_write_back(m, held_lock_find(f->inode, owner, true), true))
		request_start(m, req, &a);
	else
		unlock_process(m, req, f, owner, errnum);
}

void lock_end_file(struct mount *m, struct file *f)
{
	struct held_lock *l, *next;

	optimistic_end_file(m, f);
	DL_FOREACH_SAFE (f->inode->locks, l, next) {
		const struct fs_op op = unlock_all_op(f->inode, l);

		if (l->file != f)
			continue;
		lost_locks_note_release(m, l);
		if (l->lost) {
			give_up_lost_lock(m, l);
		} else {
			held_lock_remove(m, l);
			lock_start_own_unlock(m, &op, f->uid);
		}
	}
}

/* ---- the operations ---- */

static void ask_cluster(fuse_req_t req, struct file *f, const struct fs_op *op)
{
	const struct request_args a = {.op = *op,
	                               .done = op->kind == FS_OP_UNLOCK ? unlock_done : lock_done,
	                               .handles_errors = true,
	                               .awaits_pages = must_follow_pages(mount_of(req), op),
	                               .file = f};

	rfs_check(op->kind == FS_OP_LOCK || op->kind == FS_OP_UNLOCK);
	request_start(mount_of(req), req, &a);
}

/* Whether the cluster may be about to grant a lock to the owner of `op`. */
static bool has_request_of_owner(const struct inode *i, const struct fs_op *op)
{
	const struct request *r = i->lock_requests;

	while (r != NULL && r->args.op.lock_owner != op->lock_owner)
		r = r->list_next;
	return r != NULL;
}

/* If the owner's lock is lost, the UNLOCK succeeds at once. The fence ends when the owner has released all its bytes. */
static void start_unlock(fuse_req_t req, struct file *f, const struct fs_op *op)
{
	struct held_lock *l = held_lock_find(f->inode, op->lock_owner, lock_op_is_of_bytes(op));
	const bool is_held = l != NULL && !l->lost;

	optimistic_unlock(mount_of(req), f->inode, op);
	if (l != NULL) {
		lost_locks_note_release(mount_of(req), l);
		held_lock_release(mount_of(req), l, op->lock.offset, lock_range_end(op->lock.offset, op->lock.size));
	}
	if (l != NULL && l->lost && l->ranges.len == 0)
		release_lost_lock(mount_of(req), l);
	if (!is_held && !has_request_of_owner(f->inode, op))
		(void)send_reply_err(req, 0);
	else
		ask_cluster(req, f, op);
}

/* fcntl(2) promises that no writer comes between a shared lock and its conversion. An optimistic lock has kept no
 * writer away, so the program must unlock and begin again. */
static bool is_unsafe_conversion(const struct file *f, const struct fs_op *op)
{
	return (op->flags & (FS_F_LOCK_BYTES | FS_F_LOCK_SHARED)) == FS_F_LOCK_BYTES &&
	       optimistic_find(f->inode, op) != NULL;
}

static void start_lock(fuse_req_t req, struct file *f, const struct fs_op *op)
{
	const struct held_lock *l = held_lock_find(f->inode, op->lock_owner, lock_op_is_of_bytes(op));
	const struct mount *m = mount_of(req);
	const bool was_sent = m->resumed != NULL && m->resumed->change != 0;

	if (m->resumed != NULL && m->resumed->follows_grant)
		lock_data_continue_after_grant(req, f);
	else if (l != NULL && l->lost && !held_lock_is_released(l))
		(void)send_reply_err(req, errno_of_lost_lock(l, op));
	else if (past_has(m, op->ino) && (op->flags & FS_F_LOCK_SHARED) != 0)
		(void)send_reply_err(req, 0); /* the past has no writers */
	else if (!was_sent && is_unsafe_conversion(f, op))
		(void)send_reply_err(req, (op->flags & FS_F_LOCK_WAIT) != 0 ? EDEADLK : EAGAIN);
	else if (!was_sent && may_be_optimistic(f->inode, op) && optimistic_is_needed(m, f, op))
		optimistic_grant(req, f, op, start_lock);
	else
		ask_cluster(req, f, op);
}

static void continue_lock_op(fuse_req_t req, struct file *f, const struct fs_op *op)
{
	if (op->kind == FS_OP_UNLOCK)
		start_unlock(req, f, op);
	else
		start_lock(req, f, op);
}

static void write_back_done(struct request *r, const struct fs_result *)
{
	struct fs_op *op = r->args.ctx;

	continue_lock_op(request_take(r), r->args.file, op);
	free(op);
}

static bool ends_lock(const struct held_lock *l, const struct fs_op *op)
{
	SCOPED(buf_free) struct buf rest = {};

	if (op->kind == FS_OP_LOCK)
		return false;
	buf_put(&rest, l->ranges.data, l->ranges.len);
	lock_ranges_remove(&rest, op->lock.offset, lock_range_end(op->lock.offset, op->lock.size));
	return rest.len == 0;
}

/* Whether `op` lets other hosts take a lock that `l` has kept from them. */
static bool lets_others_in(const struct held_lock *l, const struct fs_op *op)
{
	if (ends_lock(l, op))
		return true;
	return !l->lost && !l->is_shared &&
	       (op->kind == FS_OP_UNLOCK || (op->flags & FS_F_LOCK_SHARED) != 0);
}

static void start_lock_op(fuse_req_t req, struct file *f, const struct fs_op *op)
{
	struct mount *m = mount_of(req);
	const struct held_lock *l = held_lock_find(f->inode, op->lock_owner, lock_op_is_of_bytes(op));

	if (l == NULL || m->pages.all == NULL || !lets_others_in(l, op) ||
	    !must_write_back(m, l, ends_lock(l, op))) {
		continue_lock_op(req, f, op);
		return;
	}
	request_start(m, req,
	              &(struct request_args){.kind = REQUEST_QUIET, .done = write_back_done, .handles_errors = true, .awaits_pages = true, .file = f, .ctx = mem_dup(op, sizeof(*op))});
}

void op_flock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, int how)
{
	struct fs_op op = {.kind = (how & LOCK_UN) != 0 ? FS_OP_UNLOCK : FS_OP_LOCK,
	                   .ino = ino,
	                   .lock_owner = fi->lock_owner,
	                   .lock = {.pid = (uint32_t)fuse_req_ctx(req)->pid}};
	struct file *f = file_with_inode(req, fi, EOPNOTSUPP);

	if (f == NULL)
		return;
	if (op.kind == FS_OP_LOCK)
		op.flags = ((how & LOCK_SH) != 0 ? FS_F_LOCK_SHARED : 0) |
		           ((how & LOCK_NB) == 0 ? FS_F_LOCK_WAIT : 0);
	start_lock_op(req, f, &op);
}

static void set_range(struct fs_op *op, const struct flock *lock)
{
	op->lock.offset = (uint64_t)lock->l_start;
	op->lock.size = (uint64_t)lock->l_len;
	op->lock.pid = (uint32_t)lock->l_pid;
	op->flags = FS_F_LOCK_BYTES;
	if (lock->l_type == F_RDLCK)
		op->flags |= FS_F_LOCK_SHARED;
}

/* Whether processes may share memory through the file. Other hosts would not see it in time. */
static bool is_mapped(const struct inode *i)
{
	return i->pages != NULL && i->pages->is_writable;
}

void op_setlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock,
              int sleep)
{
	struct fs_op op = {.kind = lock->l_type == F_UNLCK ? FS_OP_UNLOCK : FS_OP_LOCK,
	                   .ino = ino,
	                   .lock_owner = fi->lock_owner};
	struct file *f = file_with_inode(req, fi, EOPNOTSUPP);

	if (f == NULL)
		return;
	mount_of(req)->has_byte_locks = true;
	set_range(&op, lock);
	if (sleep != 0 && op.kind == FS_OP_LOCK)
		op.flags |= FS_F_LOCK_WAIT;
	if (op.kind == FS_OP_LOCK && is_mapped(f->inode))
		op.flags |= FS_F_MAPPED;
	start_lock_op(req, f, &op);
}

static void getlk_done(struct request *r, const struct fs_result *res)
{
	struct flock out = {.l_type = F_UNLCK};
	struct reader rd = reader_of(res->data, res->data_len);
	struct fs_lock l;

	if (fs_lock_next(&rd, &l)) {
		out.l_type = (l.flags & FS_F_LOCK_SHARED) != 0 ? F_RDLCK : F_WRLCK;
		out.l_whence = SEEK_SET;
		out.l_start = (off_t)l.offset;
		out.l_len = (off_t)l.size;
		/* The id of a process that uses another mount is reported as 0. */
		out.l_pid = l.session == client_session(r->mount->client) ? (pid_t)l.pid : 0;
	}
	(void)send_reply_lock(request_take(r), &out);
}

void op_getlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock)
{
	struct request_args a = {
	        .op = {.kind = FS_OP_LOCK_TEST, .ino = ino, .lock_owner = fi->lock_owner},
	        .done = getlk_done,
	        .file = file_with_inode(req, fi, EOPNOTSUPP),
	};

	if (a.file == NULL)
		return;
	set_range(&a.op, lock);
	if (optimistic_find(a.file->inode, &a.op) != NULL)
		a.kind = REQUEST_OPTIMISTIC;
	if (past_has(mount_of(req), ino))
		(void)send_reply_lock(req, &(struct flock){.l_type = F_UNLCK});
	else
		request_start(mount_of(req), req, &a);
}
