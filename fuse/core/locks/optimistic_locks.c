/* Remembers the shared locks that the mount has granted itself, and hides later versions from their holders.
 *
 * Known fault: An optimistic shared lock can wait for as long as writers keep changing the file. The file must stay
 * unchanged for a round trip. Give the host write access to the file, or pause the writers. */
#include "optimistic_locks.h"

#include <errno.h>
#include <stdlib.h>
#include <utlist.h>
#include "../open_files/handle.h"
#include "locks.h"
#include "../open_files/pages_state.h"
#include "../../../src/base/mem.h"
#include "../../../src/base/minmax.h"

/* ---- locking and unlocking ---- */

static bool has_owner_of(const struct optimistic_lock *l, const struct fs_op *op)
{
	return l->owner == op->lock_owner && l->bytes == lock_op_is_of_bytes(op);
}

const struct optimistic_lock *optimistic_find(const struct inode *i, const struct fs_op *op)
{
	const struct optimistic_lock *l = i->optimistic_locks;

	rfs_check(op->kind == FS_OP_LOCK || op->kind == FS_OP_UNLOCK ||
	          op->kind == FS_OP_LOCK_TEST);
	while (l != NULL && !has_owner_of(l, op))
		l = l->next;
	return l;
}

static struct optimistic_lock *new_lock(struct mount *m, const struct optimistic_lock *like,
                                        struct fs_str copy)
{
	struct optimistic_lock *l = mem_dup(like, sizeof(*l));

	l->copy = (struct buf){0};
	if (copy.len == l->size && m->reading_bytes + copy.len <= READING_TOTAL_BYTES_MAX)
		buf_put(&l->copy, copy.p, copy.len);
	m->reading_bytes += l->copy.len;
	return l;
}

static void remove_lock(struct mount *m, struct inode *i, struct optimistic_lock *l)
{
	rfs_check(m->reading_bytes >= l->copy.len);
	DL_DELETE(i->optimistic_locks, l);
	m->reading_bytes -= l->copy.len;
	buf_free(&l->copy);
	free(l);
}

int optimistic_add(struct mount *m, struct file *f, pid_t tid, const struct fs_op *op,
                   const struct fs_result *file)
{
	const struct optimistic_lock granted = {
	        .owner = op->lock_owner,
	        .bytes = lock_op_is_of_bytes(op),
	        .pid = tid,
	        .file = f,
	        .start = op->lock.offset,
	        .end = lock_range_end(op->lock.offset, op->lock.size),
	        .version = file->attr.version,
	        .size = file->attr.size,
	        .mtime_ns = file->attr.mtime_ns,
	};
	const struct optimistic_lock *own = optimistic_find(f->inode, op);
	struct optimistic_lock *l;
	unsigned n;

	rfs_check(op->kind == FS_OP_LOCK && file->err == 0);
	rfs_check(own == NULL || own->version == granted.version);
	DL_COUNT(f->inode->optimistic_locks, l, n);
	if (n >= OPTIMISTIC_LOCKS_MAX)
		return -ENOLCK;
	optimistic_unlock(m, f->inode, op);
	l = new_lock(m, &granted, (struct fs_str){file->data, file->data_len});
	DL_PREPEND(f->inode->optimistic_locks, l);
	return 0;
}

void optimistic_restore(struct mount *m, const struct optimistic_lock *saved, struct fs_str copy)
{
	struct optimistic_lock *l = new_lock(m, saved, copy);

	DL_APPEND(l->file->inode->optimistic_locks, l);
}

/* Unlock the middle of `l`, which splits it into two locks. If the inode already has OPTIMISTIC_LOCKS_MAX locks, the
 * range stays locked instead. That is harmless, because an optimistic lock blocks nobody. */
static void cut_hole(struct mount *m, struct optimistic_lock *l, uint64_t start, uint64_t end)
{
	struct optimistic_lock rest = *l, *each;
	unsigned n;

	rfs_check(l->start < start && end < l->end);
	DL_COUNT(l->file->inode->optimistic_locks, each, n);
	if (n >= OPTIMISTIC_LOCKS_MAX)
		return;
	l->end = start;
	rest.start = end;
	optimistic_restore(m, &rest, FS_STR(""));
}

void optimistic_unlock(struct mount *m, struct inode *i, const struct fs_op *op)
{
	const uint64_t start = op->lock.offset, end = lock_range_end(start, op->lock.size);
	struct optimistic_lock *l, *next;

	rfs_check(op->kind == FS_OP_LOCK || op->kind == FS_OP_UNLOCK);
	DL_FOREACH_SAFE (i->optimistic_locks, l, next) {
		if (!has_owner_of(l, op) || l->end <= start || end <= l->start)
			continue;
		if (l->start < start && end < l->end)
			cut_hole(m, l, start, end);
		else if (l->start < start)
			l->end = start;
		else if (end < l->end)
			l->start = end;
		else
			remove_lock(m, i, l);
	}
}

void optimistic_end_file(struct mount *m, const struct file *f)
{
	struct optimistic_lock *l, *next;

	DL_FOREACH_SAFE (f->inode->optimistic_locks, l, next) {
		if (l->file == f)
			remove_lock(m, f->inode, l);
	}
}

/* ---- finding the lock that a caller holds ---- */

struct holding {
	const struct optimistic_lock *lock; /* NULL if the caller holds no lock */
	/* False if /proc hides the caller, so the mount only assumes that it holds `lock`. */
	bool is_certain;
};

static enum process_answer descends_from_holder(const struct mount *m, pid_t tid,
                                                const struct optimistic_lock *l)
{
	const enum process_answer answer = m->shell->processes->descends_from(m, tid, l->pid);

	return answer == PROCESS_NO && l->file->pid != l->pid
	               ? m->shell->processes->descends_from(m, tid, l->file->pid)
	               : answer;
}

/* Find the optimistic lock that the caller of `r` holds on `i`. Prefer a lock that was taken through the request's open
 * file, and then one of the calling thread. Otherwise take the newest lock of the caller's process or of an
 * ancestor. */
static struct holding find_holding(const struct request *r, const struct inode *i)
{
	const struct file *f = r->args.file;
	const pid_t tid = r->caller == 0 && f != NULL ? f->pid : r->caller;
	const struct optimistic_lock *l;

	DL_FOREACH (i->optimistic_locks, l) {
		if (l->file == f && (!l->bytes || l->pid == tid))
			return (struct holding){l, true};
	}
	DL_FOREACH (i->optimistic_locks, l) {
		if (l->pid == tid && tid != 0)
			return (struct holding){l, true};
	}
	DL_FOREACH (i->optimistic_locks, l) {
		const enum process_answer answer =
		        l->file == f ? PROCESS_YES : descends_from_holder(r->mount, tid, l);

		if (answer != PROCESS_NO)
			return (struct holding){l, answer == PROCESS_YES};
	}
	return (struct holding){0};
}

bool optimistic_is_holder(const struct request *r)
{
	return r->inode != NULL && (!r->own || r->args.file != NULL) &&
	       find_holding(r, r->inode).lock != NULL;
}

/* ---- showing the locked version to reads ---- */

bool optimistic_has_other_version(const struct inode *i, uint64_t version)
{
	const struct optimistic_lock *l = i->optimistic_locks;

	while (l != NULL && l->version == version)
		l = l->next;
	return l != NULL;
}

static bool show_locked_version(const struct optimistic_lock *l, const struct fs_op *op,
                                struct fs_result *res)
{
	const struct pages *pages = l->file->inode->pages;
	const uint64_t offset = min_u64(op->range.offset, l->size);
	const bool has_same_size = res->attr.size == l->size;

	res->attr.version = l->version;
	res->attr.size = l->size;
	res->attr.mtime_ns = l->mtime_ns;
	/* If the kernel has pages of the file, a GETATTR must not report another size than the current one. The kernel
	 * would cut the mappings of all processes at that size. */
	if (op->kind == FS_OP_GETATTR)
		return has_same_size || pages == NULL || !pages->was_read;
	if (op->kind != FS_OP_READ || l->bytes || l->copy.len != l->size)
		return false;
	res->data_len = (uint32_t)min_u64(op->range.size, l->size - offset);
	res->data = res->data_len > 0 ? l->copy.data + offset : NULL;
	return true;
}

bool optimistic_show_version(const struct request *r, struct fs_result *res)
{
	const struct fs_op *op = &r->args.op;
	const struct inode *i;
	struct holding h;

	if ((op->kind != FS_OP_READ && op->kind != FS_OP_GETATTR && op->kind != FS_OP_SEEK) ||
	    (res->err != 0 && res->err != -ENXIO) || !res->has_attr || r->own ||
	    r->args.kind == REQUEST_OPTIMISTIC)
		return true;
	i = inode_find(&r->mount->inodes, op->ino);
	if (i == NULL || !optimistic_has_other_version(i, res->attr.version))
		return true;
	h = find_holding(r, i);
	if (h.lock == NULL)
		return true;
	/* All processes share the page cache, so it cannot hold an older version just for the lock's holder. While any
	 * lock is tied to an older version, a holder's reads through the page cache therefore fail. */
	if (r->args.kind == REQUEST_PAGES)
		return false;
	return h.lock->version == res->attr.version ||
	       (h.is_certain && show_locked_version(h.lock, op, res));
}
