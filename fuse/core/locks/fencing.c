/* Finds out whether a request comes from the holder of a lost lock. */
#include "fencing.h"

#include <fcntl.h>
#include <string.h>
#include "../open_files/handle.h"
#include "../../../src/model/fence.h"

#define ANCESTORS_MAX 64u
#define INIT_PID 1 /* it is the ancestor of every process, so descending from it means nothing */

/* ---- the holders of a lock ---- */

static bool descends_from(const struct mount *m, pid_t tid, pid_t ancestor)
{
	if (ancestor <= INIT_PID)
		return ancestor == INIT_PID && tid == INIT_PID;
	return tid == ancestor ||
	       m->shell->processes->descends_from(m, tid, ancestor) == PROCESS_YES;
}

static bool is_visible(const struct mount *m, pid_t tid)
{
	pid_t process, parent;

	return m->shell->processes->get_ids(m, tid, &process, &parent);
}

static bool has_hidden_holder(const struct mount *m, const struct held_lock *l)
{
	if (l->pid <= 0)
		return true;
	return !is_visible(m, l->pid) &&
	       file_has_lookalike_in(m, l->file, l->pid) == PROCESS_UNKNOWN;
}

/* /proc does not show to which open file a descriptor belongs. So a process has the file of the lock, unless it can have
 * got its descriptor from another open(2). */
static bool has_open_file(const struct mount *m, const struct held_lock *l, pid_t process)
{
	const struct file *f = l->file;
	enum process_answer answer;

	if (f->directory != 0)
		return m->shell->processes->find_flock(m, process, f->directory,
		                                       &(struct flock_search){.fd = -1}) ==
		       FLOCK_EXCLUSIVE;
	answer = file_has_lookalike_in(m, f, process);
	if (answer == PROCESS_NO)
		return false;
	if (descends_from(m, process, l->pid) || descends_from(m, process, f->pid))
		return true;
	for (const struct file *other = f->inode->files; other != NULL; other = other->next)
		if (file_looks_alike(f, other) && descends_from(m, process, other->pid))
			return false;
	return answer == PROCESS_YES;
}

static pid_t find_origin(const struct mount *m, pid_t process, pid_t parent)
{
	const struct mount_processes *ask = m->shell->processes;

	return ask->find_origin != NULL ? ask->find_origin(m, process) : parent;
}

/* An fcntl(2) lock outlives its process only if it belongs to the open file (F_OFD_SETLK). */
bool fencing_covers_thread(const struct mount *m, const struct held_lock *l, pid_t tid)
{
	pid_t next = tid, process, parent;

	if (!is_visible(m, tid))
		return has_hidden_holder(m, l);
	if (l->bytes && descends_from(m, tid, l->pid))
		return true;
	if (l->bytes && l->pid != INIT_PID && is_visible(m, l->pid) &&
	    !m->shell->processes->is_exiting(m, l->pid))
		return false;
	for (unsigned n = 0;
	     n < ANCESTORS_MAX && m->shell->processes->get_ids(m, next, &process, &parent); n++) {
		if (has_open_file(m, l, process))
			return true;
		next = find_origin(m, process, parent);
		if (next == INIT_PID)
			break;
	}
	/* A mapping keeps an open file without a descriptor. */
	return !l->bytes && !l->file->is_released && descends_from(m, tid, l->file->mapper);
}

static bool is_marked(const struct held_lock *l, const struct file *f)
{
	for (size_t at = 0; at < l->marked_handles.len; at += sizeof(f->handle))
		if (memcmp(l->marked_handles.data + at, &f->handle, sizeof(f->handle)) == 0)
			return true;
	return false;
}

bool fencing_covers_file(const struct mount *m, const struct held_lock *l, const struct file *f)
{
	if (l->released_after != 0 && f->handle > l->released_after)
		return false;
	if (f == l->file || is_marked(l, f) || descends_from(m, f->pid, l->pid) ||
	    fencing_covers_thread(m, l, f->pid))
		return true;
	/* A child can have inherited the mapping without a descriptor. */
	if (f->mapper > 0 && f->mapper != f->pid && fencing_covers_thread(m, l, f->mapper))
		return true;
	/* No process has a descriptor of a released file. */
	if (!l->bytes && l->file->is_released && descends_from(m, f->pid, l->file->pid))
		return true;
	if (file_is_held_by(m, f, l->pid) == PROCESS_YES)
		return true;
	return file_may_change_pages(f) && m->shell->processes->has_mapping != NULL &&
	       m->shell->processes->has_mapping(m, l->pid, f->inode->ino);
}

static void drop_marks_of_closed_files(const struct mount *m, struct held_lock *l)
{
	uint64_t *handles = (uint64_t *)l->marked_handles.data;
	size_t n = 0;

	for (size_t k = 0; k < l->marked_handles.len / sizeof(*handles); k++)
		if (file_find(m, handles[k]) != NULL)
			handles[n++] = handles[k];
	l->marked_handles.len = n * sizeof(*handles);
}

static void mark_if_covered(const struct mount *m, struct held_lock *l, const struct file *f)
{
	if (f == l->file || is_marked(l, f) || !fencing_covers_file(m, l, f))
		return;
	drop_marks_of_closed_files(m, l);
	buf_put(&l->marked_handles, &f->handle, sizeof(f->handle));
}

/* The processes that have opened or mapped a file, and their ancestors. */
struct family {
	pid_t processes[2 * ANCESTORS_MAX];
	unsigned n;
};

static void add_ancestors(const struct mount *m, pid_t tid, struct family *all)
{
	pid_t process, parent;

	for (unsigned n = 0;
	     n < ANCESTORS_MAX && m->shell->processes->get_ids(m, tid, &process, &parent); n++) {
		all->processes[all->n++] = process;
		tid = find_origin(m, process, parent);
	}
}

/* A thread that has exited may have left its lock to anybody. */
static bool may_belong_to(const struct mount *m, const struct family *all, pid_t tid)
{
	pid_t process, parent;

	if (!m->shell->processes->get_ids(m, tid, &process, &parent))
		return true;
	for (unsigned k = 0; k < all->n; k++)
		if (all->processes[k] == process)
			return true;
	return false;
}

/* A host can have many locks, and the whole question takes many reads in /proc. */
void fencing_mark_file(const struct mount *m, const struct file *f)
{
	struct family all = {};

	for (const struct inode *i = m->inodes.by_ino; i != NULL; i = i->hh.next) {
		for (struct held_lock *l = i->locks; l != NULL; l = l->next) {
			if (all.n == 0) {
				add_ancestors(m, f->pid, &all);
				add_ancestors(m, f->mapper != f->pid ? f->mapper : 0, &all);
			}
			if (may_belong_to(m, &all, l->pid) ||
			    (l->file->pid != l->pid && may_belong_to(m, &all, l->file->pid)))
				mark_if_covered(m, l, f);
		}
	}
}

void fencing_mark_mapped_files(const struct mount *m, struct held_lock *l, const struct inode *i)
{
	for (const struct file *f = i->files; f != NULL; f = f->next)
		if ((f->flags & O_ACCMODE) == O_RDWR)
			mark_if_covered(m, l, f);
}

/* ---- fenced requests ---- */

bool fencing_stops_thread(const struct mount *m, pid_t tid)
{
	for (const struct held_lock *l = m->lost_locks; l != NULL; l = l->lost_next)
		if (!held_lock_is_released(l) && fencing_covers_thread(m, l, tid))
			return true;
	return false;
}

static bool covers_caller(const struct request *r, const struct held_lock *l)
{
	if (held_lock_is_released(l))
		return false;
	return r->args.file == l->file || fencing_covers_thread(r->mount, l, r->caller);
}

/* A changed page can come from any mapping of its file. */
static bool covers_write_back(const struct request *r, const struct held_lock *l)
{
	for (const struct file *f = r->inode->files; f != NULL; f = f->next)
		if (file_may_change_pages(f) && fencing_covers_file(r->mount, l, f))
			return true;
	return false;
}

static bool covers_change(const struct request *r, const struct held_lock *l)
{
	const struct fs_op *op = &r->args.op;

	if (op->kind == FS_OP_LOCK)
		return !held_lock_is_released(l) && l->file->inode == r->inode &&
		       l->owner == op->lock_owner &&
		       l->bytes == ((op->flags & FS_F_LOCK_BYTES) != 0);
	if (op->kind == FS_OP_UNLOCK || op->kind == FS_OP_LOCK_MAP)
		return false;
	if (r->args.kind == REQUEST_WRITE_BACK)
		return covers_write_back(r, l);
	if (r->args.kind == REQUEST_TRUNCATION)
		return r->args.file == NULL || fencing_covers_file(r->mount, l, r->args.file);
	return !r->own && covers_caller(r, l);
}

bool fencing_stops_change(const struct request *r)
{
	const struct file *f = r->args.file;

	if (r->args.kind == REQUEST_TRUNCATION && f != NULL && f->truncation.lock_is_lost)
		return true;
	for (const struct held_lock *l = r->mount->lost_locks; l != NULL; l = l->lost_next)
		if (covers_change(r, l))
			return true;
	return false;
}

bool fencing_stops_read(const struct request *r)
{
	for (const struct held_lock *l = r->mount->lost_locks; l != NULL; l = l->lost_next)
		if (l->file->inode == r->inode && !r->own && covers_caller(r, l))
			return true;
	return false;
}

/* ---- what the nodes check ---- */

void fencing_put_fence(const struct mount *m, struct buf *fence)
{
	fence_mark_put(fence, (struct fence_mark){.index = m->last_break_index});
	client_put_shared_marks(m->client, fence);
}
