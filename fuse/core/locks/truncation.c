/* Decides when a file that was opened with O_TRUNC is emptied. */
#include "truncation.h"

#include <errno.h>
#include <utlist.h>
#include "locks.h"
#include "../state/reply.h"

static bool is_pending(const struct file *f)
{
	return f != NULL && f->truncation.state == TRUNCATION_PENDING;
}

static void drop_if_overtaken(struct file *f)
{
	if (f != NULL && f->truncation.state == TRUNCATION_OVERTAKEN)
		f->truncation.state = TRUNCATION_NONE;
}

void truncation_begin(const struct mount *m, struct file *f, const struct fs_attr *attr)
{
	rfs_check((f->flags & O_TRUNC) != 0 && f->truncation.state == TRUNCATION_NONE);
	f->truncation = (struct truncation){.state = TRUNCATION_PENDING,
	                                    .version = attr->version,
	                                    .size = attr->size,
	                                    .mtime_ns = attr->mtime_ns,
	                                    .newest_pid = m->shell->processes->newest(m)};
	f->truncation.n_similar = file_count_similar(m, f);
	locks_note_truncation(m, f);
}

/* ---- before a request ---- */

static bool can_carry(const struct request *r, const struct fs_op *op)
{
	if (op->kind == FS_OP_WRITE)
		return r->args.kind != REQUEST_WRITE_BACK;
	return fs_op_changes_contents(op) && (op->kind != FS_OP_COPY || op->range.from_ino != op->ino);
}

static struct file *find_opened_by(const struct inode *i, pid_t tid)
{
	struct file *f;

	DL_FOREACH (i->files, f) {
		if (is_pending(f) && f->pid == tid && tid != 0)
			return f;
	}
	return NULL;
}

/* Returns the open file whose pending truncation must be applied before `op`; NULL: none. */
static struct file *find_pending_before(const struct request *r, const struct fs_op *op)
{
	bool changes = fs_op_changes_contents(op);
	struct file *f;

	if (is_pending(r->args.file))
		return r->args.file;
	if (!changes && !fs_op_has(op->kind, FS_READS_CONTENTS) && op->kind != FS_OP_UNLOCK)
		return NULL;
	DL_FOREACH (r->inode->files, f) {
		if (is_pending(f) &&
		    (changes || f->is_released || locks_ends_lock_of_truncation(op, f) ||
		     (r->caller != 0 && f->pid == r->caller) ||
		     file_is_held_by(r->mount, f, r->caller) == PROCESS_YES))
			return f;
	}
	return NULL;
}

bool truncation_must_wait(struct request *r, struct fs_op *op, struct file **send_first)
{
	struct file *f = r->args.file, *other;
	bool changes = fs_op_changes_contents(op);
	struct inode *i = r->inode;

	rfs_check(i != NULL && (f == NULL || f->inode == i));
	*send_first = NULL;
	if (r->args.ino == 0 && op->kind != FS_OP_UNLOCK)
		return false;
	if (!can_carry(r, op))
		drop_if_overtaken(f);
	if (i->truncation != NULL) {
		r->truncates = is_pending(f) ? TRUNCATES_BEFORE : TRUNCATES_NOTHING;
		return changes || find_pending_before(r, op) != NULL;
	}
	if (r->args.kind == REQUEST_TRUNCATION ||
	    (f != NULL && f->truncation.state != TRUNCATION_NONE && can_carry(r, op))) {
		op->flags |= r->args.kind == REQUEST_TRUNCATION ? 0 : FS_F_TRUNC;
		r->truncates = TRUNCATES_ITSELF;
		i->truncation = r;
		return false;
	}
	DL_FOREACH (changes ? i->files : NULL, other)
		drop_if_overtaken(other);
	*send_first = find_pending_before(r, op);
	if (changes && f != NULL && f->truncation.state == TRUNCATION_FAILED)
		*send_first = f;
	r->truncates = f != NULL && *send_first == f ? TRUNCATES_BEFORE : TRUNCATES_NOTHING;
	return *send_first != NULL;
}

struct fs_op truncation_op(const struct file *f)
{
	const struct truncation *t = &f->truncation;

	rfs_check(t->state == TRUNCATION_PENDING || t->state == TRUNCATION_FAILED);
	return (struct fs_op){.kind = FS_OP_SETATTR,
	                      .ino = f->inode->ino,
	                      .flags = file_kill_suid(f->uid) | FS_F_DEFERRED,
	                      .version = t->version,
	                      .attr = {.valid = FS_SET_SIZE | (t->mtime_was_set ? FS_SET_MTIME : 0),
	                               .size = t->size,
	                               .mtime_ns = t->mtime_ns}};
}

/* ---- after a request ---- */

/* A file that was opened on the resulting version has not been overtaken: the reply was merely late,
 * or the truncation has spared that version. */
static void note_applied(struct inode *i, struct file *f, const struct fs_result *res)
{
	struct file *other;

	if (f != NULL)
		f->truncation.state = TRUNCATION_NONE;
	DL_FOREACH (i->files, other) {
		if (is_pending(other) &&
		    (!res->has_attr || other->truncation.version < res->attr.version))
			other->truncation.state = TRUNCATION_OVERTAKEN;
	}
}

static void note_mtime_set(struct inode *i, int64_t mtime_ns)
{
	struct file *f;

	DL_FOREACH (i->files, f) {
		f->truncation.mtime_ns = mtime_ns;
		f->truncation.mtime_was_set = true;
	}
}

void truncation_fail(struct file *f)
{
	if (f->truncation.state != TRUNCATION_NONE)
		f->truncation.state = TRUNCATION_FAILED;
}

static bool is_awaited_by_unlock(const struct request *r)
{
	const struct request *waiter;

	DL_FOREACH2(r->inode->truncation_waiters, waiter, wait_next)
	{
		if (waiter->args.op.kind == FS_OP_UNLOCK &&
		    find_pending_before(waiter, &waiter->args.op) == r->args.file)
			return true;
	}
	return false;
}

/* A truncation alone may fail for the sake of another file's request. It then stays pending, unless
 * its lock is lost, or is about to be released. */
static bool has_failed_for_good(const struct request *r, int code)
{
	if (code == 0 || code == -ESTALE || r->args.kind != REQUEST_TRUNCATION)
		return code != 0;
	return is_awaited_by_unlock(r);
}

/* False if the truncation has spared the file, its new end, or its modification time. */
static bool has_emptied_now(const struct fs_result *res)
{
	return res->err == 0 && res->has_attr && res->attr.version == res->index &&
	       res->attr.size == 0 && res->attr.mtime_ns == res->attr.ctime_ns;
}

void truncation_note_end(const struct request *r, const struct fs_result *res)
{
	struct file *f = r->args.file;

	rfs_check(r->inode != NULL);
	if (f != NULL && r->args.kind == REQUEST_TRUNCATION)
		f->truncation.has_other_mtime = has_emptied_now(res) && f->truncation.shown_ns != 0;
	/* An unlock never fails, so close(2) must report the error. */
	if (f != NULL && r->args.kind == REQUEST_TRUNCATION && has_failed_for_good(r, res->err) &&
	    is_awaited_by_unlock(r))
		f->deferred_errno = reply_errno_ino(res->err, true);
	if (r->truncates == TRUNCATES_ITSELF && res->err == 0)
		note_applied(r->inode, f, res);
	else if (res->err == 0 && (r->args.op.attr.valid & (FS_SET_MTIME | FS_SET_MTIME_NOW)) != 0)
		note_mtime_set(r->inode, res->attr.mtime_ns);
	else if (f != NULL && has_failed_for_good(r, res->err) &&
	         (r->truncates != TRUNCATES_NOTHING || fs_op_changes_contents(&r->args.op)))
		truncation_fail(f);
}

bool truncation_note_close(const struct mount *m, struct file *f, pid_t tid)
{
	bool was_closed = f->truncation.was_closed;
	enum process_answer held;

	file_recount_similar(m, f, tid);
	if (!is_pending(f))
		return false;
	f->truncation.was_closed = true;
	held = file_is_held_after_close(m, f, tid, f->truncation.newest_pid);
	return held == PROCESS_NO || (held == PROCESS_UNKNOWN && was_closed);
}

/* ---- questions of the kernel ---- */

bool truncation_is_pending_for(const struct inode *i, pid_t tid)
{
	return find_opened_by(i, tid) != NULL;
}

void truncation_show(const struct mount *m, const struct inode *i, pid_t tid, struct fs_attr *attr)
{
	struct file *f = find_opened_by(i, tid);
	struct truncation *t;

	rfs_check(f != NULL);
	t = &f->truncation;
	attr->size = attr->blocks = 0;
	if (t->mtime_was_set || t->mtime_ns != attr->mtime_ns)
		return;
	if (t->shown_ns == 0)
		t->shown_ns = (int64_t)m->shell->date_ns(m);
	attr->mtime_ns = t->shown_ns;
}

bool truncation_take_time_op(struct file *f, struct fs_op *op)
{
	const bool is_needed = f->truncation.has_other_mtime;

	f->truncation.has_other_mtime = false;
	*op = (struct fs_op){.kind = FS_OP_SETATTR,
	                     .ino = f->inode->ino,
	                     .attr = {.valid = FS_SET_MTIME, .mtime_ns = f->truncation.shown_ns}};
	return is_needed;
}

bool truncation_answers_capability(const struct inode *i, pid_t tid)
{
	struct file *f;

	DL_FOREACH (i->files, f) {
		if (f->pid == tid && is_pending(f) && !f->truncation.capability_asked) {
			f->truncation.capability_asked = true;
			return true;
		}
	}
	return false;
}
