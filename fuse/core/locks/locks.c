/* Remembers the file locks that local processes hold, and which of them are lost. */
#include "locks.h"

#include <stdlib.h>
#include <utlist.h>
#include "../open_files/handle.h"
#include "../open_files/pages_state.h"
#include "fencing.h"
#include "lost_locks.h"
#include "../state/lost_inodes.h"
#include "../../../src/base/mem.h"
#include "../../../src/base/minmax.h"
#include "../../../src/model/fence.h"

/* For one request, search /proc for the holders of so many shared locks. */
#define LOCKS_ASKED_MAX 16u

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

void held_lock_remove(struct mount *m, struct held_lock *l)
{
	if (l->lost)
		DL_DELETE2(m->lost_locks, l, lost_prev, lost_next);
	DL_DELETE(l->file->inode->locks, l);
	buf_free(&l->marked_handles);
	buf_free(&l->ranges);
	free(l);
}

void held_lock_release(const struct mount *m, struct held_lock *l, uint64_t start, uint64_t end)
{
	lock_ranges_remove(&l->ranges, start, end);
	if (held_lock_is_released(l) && l->released_after == 0)
		l->released_after = m->last_handle;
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

void held_lock_note_unlocked(struct mount *m, struct inode *i, const struct fs_op *op, uint64_t index)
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
	/* If the program still holds other bytes, `raftctl lock break` has removed them. It must stay fenced. */
	lock_ranges_remove(&l->ranges, op->lock.offset, lock_range_end(op->lock.offset, op->lock.size));
	if (l->ranges.len == 0)
		held_lock_remove(m, l);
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

bool locks_has_lock_of_file(const struct file *f)
{
	const struct held_lock *l = f->inode->locks;

	while (l != NULL && l->file != f)
		l = l->next;
	return l != NULL;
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

/* Whether an unanswered request unlocks or converts the lock. */
static bool is_being_changed(const struct held_lock *l)
{
	for (const struct request *r = l->file->inode->lock_requests; r != NULL; r = r->list_next)
		if (op_has_owner(&r->args.op, l->owner, l->bytes) && (r->args.op.kind == FS_OP_UNLOCK || !l->bytes))
			return true;
	return false;
}

bool held_lock_is_settled(const struct held_lock *l)
{
	return !l->lost && l->token != 0 && !is_being_changed(l);
}

/* ---- the lock of a caller ---- */

static bool descends_from_holder(const struct mount *m, pid_t tid, const struct held_lock *l)
{
	return m->shell->processes->descends_from(m, tid, l->pid) != PROCESS_NO ||
	       m->shell->processes->descends_from(m, tid, l->file->pid) != PROCESS_NO;
}

static bool has_descriptor_of_lock(const struct mount *m, pid_t tid, const struct held_lock *l)
{
	return !l->bytes && file_is_held_by(m, l->file, tid) == PROCESS_YES && fencing_covers_thread(m, l, tid);
}

/* Returns a valid lock of `i` under which thread `tid` may believe to act, or NULL. */
static const struct held_lock *find_lock_of_thread(const struct mount *m, const struct inode *i,
                                                   pid_t tid)
{
	const struct held_lock *l;
	unsigned n = 0;

	for (l = i->locks; l != NULL && n < LOCKS_ASKED_MAX; l = l->next) {
		if (l->lost || l->ranges.len == 0)
			continue;
		if (descends_from_holder(m, tid, l) || has_descriptor_of_lock(m, tid, l))
			return l;
		n++;
	}
	return NULL;
}

/* A lock that waits for the reply to its UNLOCK has no ranges. */
const struct held_lock *locks_find_of_reader(const struct request *r)
{
	const struct inode *i = r->inode != NULL ? r->inode : inode_find(&r->mount->inodes, r->args.op.ino);

	if (i == NULL || i->locks == NULL || r->own)
		return NULL;
	for (const struct held_lock *l = i->locks; l != NULL; l = l->next)
		if (l->file == r->args.file && !l->lost && l->ranges.len > 0)
			return l;
	return find_lock_of_thread(r->mount, i, r->caller);
}

uint64_t locks_token_of_reader(const struct request *r)
{
	const struct held_lock *l = locks_find_of_reader(r);

	return l != NULL ? l->token : 0;
}

/* ---- lost locks ---- */

void held_lock_restore_loss(struct mount *m, struct held_lock *l)
{
	rfs_check(!l->lost);
	l->lost = true;
	DL_APPEND2(m->lost_locks, l, lost_prev, lost_next);
}

/* The holder of `l` has opened these files before it released the lost lock, so their truncation must not happen. */
static void fence_pending_truncations(struct mount *m, const struct held_lock *l)
{
	for (struct file *f = m->truncations.pending; f != NULL; f = f->truncation.next)
		if (fencing_covers_file(m, l, f))
			f->truncation.lock_is_lost = true;
}

/* A holder must not read the pages that other programs have fetched since the loss. */
void held_lock_lose(struct mount *m, struct held_lock *l)
{
	struct pages *p = l->file->inode->pages;

	if (held_lock_is_released(l)) {
		fence_pending_truncations(m, l);
		if (!mount_has_unwritten_pages(m) || !is_being_changed(l)) {
			held_lock_remove(m, l);
			return;
		}
	}
	lost_locks_report(m, l);
	held_lock_restore_loss(m, l);
	for (const struct pages *mapped = m->pages.all; mapped != NULL; mapped = mapped->next)
		if (mapped->is_writable)
			fencing_mark_mapped_files(m, l, mapped->inode);
	if (p != NULL && p->version != 0) {
		p->must_remove = true;
		mount_set_timer(m, MOUNT_TIMER_PAGES, 0);
	}
}

void held_lock_give_up(struct mount *m, struct held_lock *l)
{
	rfs_check(l->lost);
	fence_pending_truncations(m, l);
	held_lock_remove(m, l);
}

/* As in Linux, a shared flock(2) lock ends when its conversion has to wait. */
static bool is_being_upgraded(const struct held_lock *l)
{
	if (l->bytes || !l->is_shared)
		return false;
	for (const struct request *r = l->file->inode->lock_requests; r != NULL; r = r->list_next) {
		const struct fs_op *op = &r->args.op;

		if (op->kind == FS_OP_LOCK && op_has_owner(op, l->owner, false) && (op->flags & FS_F_LOCK_SHARED) == 0)
			return true;
	}
	return false;
}

void locks_lose_all(struct mount *m)
{
	struct held_lock *l, *next;

	m->last_break_index = 0;
	for (struct inode *i = m->inodes.by_ino; i != NULL; i = i->hh.next) {
		i->broken_index = 0;
		DL_FOREACH_SAFE (i->locks, l, next) {
			if (l->has_survived || l->lost)
				l->has_survived = false;
			else if (is_being_upgraded(l))
				held_lock_remove(m, l);
			else
				held_lock_lose(m, l);
		}
	}
}

void held_lock_check_break(struct mount *m, struct held_lock *l)
{
	const bool has_effects =
	        !held_lock_is_released(l) || (mount_has_unwritten_pages(m) && is_being_changed(l));

	if (!l->lost && has_effects && l->since_index < l->file->inode->broken_index)
		held_lock_lose(m, l);
}

static void note_break(struct mount *m, struct inode *i, uint64_t index)
{
	i->broken_index = max_u64(i->broken_index, index);
	for (struct held_lock *l = i->locks; l != NULL; l = l->next) {
		if (l->ranges.len == 0 && l->since_index < index) /* its UNLOCK may wait for a truncation */
			fence_pending_truncations(m, l);
		held_lock_check_break(m, l);
	}
}

void locks_note_breaks(struct mount *m, const struct fs_result *res)
{
	struct reader marks = reader_of(res->data, res->data_len);
	struct fence_mark broken;

	while (fence_mark_next(&marks, &broken)) {
		const uint64_t ino = broken.ino != 0 ? lost_inodes_kernel_ino(m, broken.ino) : 0;

		m->last_break_index = max_u64(m->last_break_index, broken.index);
		for (struct inode *i = m->inodes.by_ino; i != NULL; i = i->hh.next)
			if (broken.ino == 0 || i->ino == ino)
				note_break(m, i, broken.index);
	}
}

void locks_confirm(const struct inode *i, uint64_t index)
{
	for (struct held_lock *l = i->locks; l != NULL; l = l->next)
		l->confirmed_index = max_u64(l->confirmed_index, index);
}

/* ---- reads under a lock ---- */

static bool is_unconfirmed(const struct held_lock *l, uint64_t version)
{
	return !l->lost && l->token != 0 && version > max_u64(l->token, l->confirmed_index);
}

const struct held_lock *locks_find_unconfirmed(const struct request *r, uint64_t version)
{
	const struct held_lock *l = r->inode->locks;

	while (l != NULL && !is_unconfirmed(l, version))
		l = l->next;
	if (l == NULL) /* finding the caller's lock may need /proc */
		return NULL;
	l = locks_find_of_reader(r);
	return l != NULL && is_unconfirmed(l, version) && !is_being_upgraded(l) ? l : NULL;
}

void held_lock_fence_read(const struct mount *m, const struct held_lock *l, struct fs_op *op)
{
	rfs_check(op->kind == FS_OP_READ && !l->lost);
	op->flags = (op->flags & FS_F_LEASED) | FS_F_FENCED | (l->bytes ? FS_F_LOCK_BYTES : 0u);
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

static bool has_lock_of_released_file(const struct inode *i)
{
	for (const struct held_lock *l = i->locks; l != NULL; l = l->next)
		if (l->file->is_released)
			return true;
	return false;
}

bool locks_must_wait(const struct request *r)
{
	if (r->inode == NULL || !fs_op_has(r->args.op.kind, FS_TESTS_LOCKS))
		return false;
	if (r->args.kind == REQUEST_OPTIMISTIC && r->mount->stale)
		return false;
	return has_own_unlock_before(r) || has_lock_of_released_file(r->inode);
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
