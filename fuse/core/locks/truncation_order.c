/* Orders requests after the truncations of earlier open(2) calls. */
#include "truncation_order.h"

#include <fcntl.h>
#include "locks.h"
#include "truncation.h"

#define FIRST_CHECK_MS 2u /* most waits are over by then, and have cost no question to /proc */
#define CHECK_EVERY_MS 10u
/* One check is not enough, because the opener also sleeps while the mount has not yet read its write. */
#define IDLE_CHECKS 3u

static void check_within(struct mount *m, uint64_t ms)
{
	const uint64_t at_ms = mount_now_ms(m) + ms;

	if (m->timer_is_set[MOUNT_TIMER_TRUNCATIONS] && m->truncations.check_at_ms <= at_ms)
		return;
	m->truncations.check_at_ms = at_ms;
	mount_set_timer(m, MOUNT_TIMER_TRUNCATIONS, ms);
}

void truncation_order_watch(struct mount *m)
{
	for (struct file *f = m->truncations.pending; f != NULL; f = f->truncation.next) {
		if (f->truncation.deadline_ms == 0) {
			f->truncation.deadline_ms = mount_now_ms(m) + TRUNCATION_DELAY_MS;
			check_within(m, TRUNCATION_DELAY_MS);
		}
	}
}

/* ---- which requests wait ---- */

/* Whether a program's change of the contents has arrived, and has not ended. */
static bool has_writer(const struct inode *i)
{
	for (const struct request *r = i->changes; r != NULL; r = r->list_next)
		if (r->args.kind == REQUEST_ORDINARY && fs_op_changes_contents(&r->args.op))
			return true;
	return false;
}

static bool ends_lock(const struct request *r)
{
	const struct file *f = r->args.file;

	if (request_is_barrier(r))
		return f != NULL && f->is_released && locks_has_lock_of_file(f);
	if (r->args.op.kind == FS_OP_LOCK) /* a conversion */
		return (r->args.op.flags & FS_F_LOCK_SHARED) != 0 && r->inode != NULL &&
		       locks_owner_has_exclusive(r->inode, &r->args.op);
	return r->args.op.kind == FS_OP_UNLOCK;
}

static bool changes_files(const struct request *r)
{
	return r->is_change && !r->own && !fs_op_has(r->args.op.kind, FS_SETS_LOCK) &&
	       r->args.op.kind != FS_OP_LOCK_MAP;
}

static bool changes_contents_of(const struct request *r, const struct file *f)
{
	return r->inode == f->inode && fs_op_changes_contents(&r->args.op);
}

static bool reads_contents_of(const struct request *r, const struct file *f)
{
	const struct fs_op *op = &r->args.op;

	if (op->kind == FS_OP_COPY)
		return op->range.from_ino == f->inode->ino;
	return r->inode == f->inode && fs_op_has(op->kind, FS_READS_CONTENTS);
}

static bool needs_truncation_of(const struct request *r, const struct file *f)
{
	return r->args.needs_truncation && r->inode == f->inode;
}

static bool syncs(const struct request *r, const struct file *f)
{
	return r->args.kind == REQUEST_FSYNC && r->inode == f->inode;
}

/* Two writes that are under way at the same time need no order, and could wait for each other. */
static bool may_pass_writer(const struct request *r, const struct file *f)
{
	if (!fs_op_changes_contents(&r->args.op) || !has_writer(f->inode))
		return false;
	return !reads_contents_of(r, f) || f->inode->truncation == NULL;
}

static bool must_follow(const struct request *r, const struct file *f)
{
	const struct truncation *t = &f->truncation;

	if (changes_contents_of(r, f))
		return !truncation_can_carry(r);
	if ((r->args.file == f && r->args.ino != 0) || syncs(r, f) || needs_truncation_of(r, f))
		return true;
	if (!r->is_change && reads_contents_of(r, f))
		return t->size > 0;
	if (f->opened_ms > r->began_ms)
		return false;
	if (ends_lock(r))
		return true;
	return changes_files(r) && (t->size > 0 || r->inode == f->inode) && !may_pass_writer(r, f);
}

static bool comes_from_opener(const struct request *r, const struct file *f)
{
	return r->args.file == f || (r->caller > 0 && r->caller == f->pid);
}

bool truncation_order_holds_back(const struct request *r, struct file **send_now)
{
	struct mount *m = r->mount;
	bool waits = r->inode != NULL && r->inode->truncation != NULL &&
	             fs_op_changes_contents(&r->args.op);

	*send_now = NULL;
	if (r->args.kind == REQUEST_TRUNCATION)
		return false;
	for (struct file *f = m->truncations.pending; f != NULL; f = f->truncation.next) {
		if (!must_follow(r, f))
			continue;
		waits = true;
		if (f->inode->truncation == NULL &&
		    (changes_contents_of(r, f) ||
		     (comes_from_opener(r, f) && !has_writer(f->inode))))
			*send_now = f;
	}
	if (waits && *send_now == NULL)
		check_within(m, FIRST_CHECK_MS);
	return waits;
}

bool truncation_order_shares_failure(const struct request *r, const struct file *f)
{
	const struct fs_op *op = &r->args.op;
	/* Such a write may have got its offset from lseek(2) to the end. */
	const bool may_rely_on_size = f->truncation.shown_ns != 0 && op->kind == FS_OP_WRITE &&
	                              (op->flags & FS_F_APPEND) == 0;

	return r->inode == f->inode && op->kind != FS_OP_UNLOCK &&
	       (comes_from_opener(r, f) || may_rely_on_size);
}

bool truncation_order_note_close(const struct mount *m, struct file *f, pid_t tid)
{
	if (f->truncation.state != TRUNCATION_PENDING)
		return false;
	f->truncation.n_idle = 0;
	return file_has_lookalike_in(m, f, tid) == PROCESS_NO &&
	       (tid == f->pid || file_has_lookalike_in(m, f, f->pid) == PROCESS_NO);
}

/* ---- when a truncation goes alone ---- */

enum urgency { AT_DEADLINE, WHEN_IDLE, AT_ONCE };

static bool is_thread_of_opener(const struct mount *m, pid_t tid, const struct file *f)
{
	pid_t process, opener, parent;

	return m->shell->processes->get_ids(m, tid, &process, &parent) &&
	       m->shell->processes->get_ids(m, f->pid, &opener, &parent) && process == opener;
}

/* Such a thread has a descriptor that looks like `f`, even if it has not inherited `f`. */
static bool has_opened_lookalike(pid_t tid, const struct file *f)
{
	for (const struct file *g = f->inode->files; g != NULL; g = g->next)
		if (g != f && g->pid == tid &&
		    ((g->flags ^ f->flags) & (O_ACCMODE | O_APPEND)) == 0)
			return true;
	return false;
}

static enum urgency urgency_for(const struct request *r, const struct file *f)
{
	if (is_thread_of_opener(r->mount, r->caller, f))
		return WHEN_IDLE;
	if (r->caller > 0 && file_has_lookalike_in(r->mount, f, r->caller) == PROCESS_YES)
		return has_opened_lookalike(r->caller, f) ? WHEN_IDLE : AT_ONCE;
	return reads_contents_of(r, f) || needs_truncation_of(r, f) ? AT_DEADLINE : WHEN_IDLE;
}

/* Hundreds of requests can wait, and /proc is slow. A reader of another program is the only one that can wait long. */
static enum urgency find_urgency(const struct mount *m, const struct file *f)
{
	enum urgency urgency = AT_DEADLINE;

	for (const struct request *r = m->truncations.waiters; r != NULL && urgency == AT_DEADLINE;
	     r = r->wait_next)
		if (must_follow(r, f))
			urgency = urgency_for(r, f);
	return urgency;
}

static bool is_opener_idle(const struct mount *m, struct file *f)
{
	return f->pid <= 0 ||
	       m->shell->processes->has_handled_reply(m, f->pid, &f->truncation.cpu_ns);
}

static bool is_due(const struct mount *m, struct file *f, uint64_t now_ms)
{
	struct truncation *t = &f->truncation;
	enum urgency urgency;

	if (now_ms < f->opened_ms + FIRST_CHECK_MS || now_ms < t->idle_ms + CHECK_EVERY_MS ||
	    f->inode->truncation != NULL || has_writer(f->inode))
		return false;
	urgency = find_urgency(m, f);
	if (urgency == AT_DEADLINE && now_ms < t->deadline_ms) {
		t->n_idle = 0;
		return false;
	}
	t->idle_ms = now_ms;
	t->n_idle = now_ms >= t->deadline_ms || is_opener_idle(m, f) ? t->n_idle + 1 : 0;
	return urgency == AT_ONCE || t->n_idle >= IDLE_CHECKS;
}

void truncation_order_check(struct mount *m)
{
	const uint64_t now_ms = mount_now_ms(m);

	for (struct file *f = m->truncations.pending; f != NULL; f = f->truncation.next) {
		struct truncation *t = &f->truncation;

		t->is_due = is_due(m, f, now_ms);
		if (m->truncations.waiters != NULL || now_ms >= t->deadline_ms)
			check_within(m, CHECK_EVERY_MS);
		else
			check_within(m, t->deadline_ms - now_ms);
	}
}

struct file *truncation_order_take_due(struct mount *m)
{
	for (struct file *f = m->truncations.pending; f != NULL; f = f->truncation.next) {
		if (f->truncation.is_due && f->inode->truncation == NULL) {
			f->truncation.is_due = false;
			return f;
		}
	}
	return NULL;
}
