/* Sends the LOCK and UNLOCK requests for locked directories, and watches their holders. */
#include "directory_mirrors.h"

#include <errno.h>
#include <utlist.h>
#include "../locks/directory_locks.h"
#include "../locks/locks.h"
#include "../locks/lost_locks.h"
#include "../open_files/handle.h"
#include "ops.h"
#include "../requests/request.h"
#include "../state/last_error.h"

/* The kernel does not report LOCK_UN, so the mount asks /proc this often. */
#define TICK_MS 100u

static struct fs_op op_of(enum fs_op_kind kind, const struct open_directory *d)
{
	return (struct fs_op){.kind = kind, .ino = d->ino, .lock_owner = DIRECTORY_LOCK_OWNER};
}

/* ---- taking the lock ---- */

static void send_lock(struct mount *m, struct open_directory *d, enum mirror_state mirror);

static void note_grant(const struct request *r, const struct open_directory *d, uint64_t token)
{
	struct held_lock *l = held_lock_find_or_add(r->args.file, DIRECTORY_LOCK_OWNER, false);

	l->token = l->since_index = token;
	l->pid = d->holder.process;
	lock_ranges_add(&l->ranges, 0, lock_range_end(0, 0));
	lost_locks_note_grant(r, l);
	held_lock_check_break(r->mount, l);
}

/* Handle the result of a mirror's LOCK.
 *
 * If another host keeps the lock, the calls of the local holder fail with ENOLCK, and .raft/last_error says why. Before
 * Linux 7.3, a path through a subdirectory can fail with ENOMEM instead. The calls of other programs are never refused. */
static void lock_done(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	struct open_directory *d = open_directories_find(&m->directories, r->args.file->directory);
	const struct fs_op unlock = op_of(FS_OP_UNLOCK, d);
	const bool is_withdrawn = d->mirror == MIRROR_NONE;
	const bool may_be_granted =
	        is_withdrawn || (last_error_is_for(res->err) && res->err != RFS_ENOQUORUM);

	if (m->closing)
		return;
	if (may_be_granted && !locks_has_own_unlock(r->inode, &unlock))
		lock_start_own_unlock(m, &unlock, r->uid);
	if (is_withdrawn)
		return;
	if (res->err == 0) {
		note_grant(r, d, res->value);
		open_directories_set_mirror(&m->directories, d, MIRROR_GRANTED);
	} else if (res->err == -EAGAIN && d->mirror == MIRROR_ASKING) {
		d->wait_end_ms = mount_now_ms(m) + m->options->timeout_ms;
		send_lock(m, d, MIRROR_QUEUED);
	} else if (last_error_is_for(res->err)) {
		open_directories_set_mirror(&m->directories, d, MIRROR_DUE);
	} else {
		open_directories_set_mirror(&m->directories, d, MIRROR_UNAVAILABLE);
	}
	requests_resume_queue(m, &m->directories.waiters);
}

static void send_lock(struct mount *m, struct open_directory *d, enum mirror_state mirror)
{
	struct request_args a = {.kind = REQUEST_QUIET,
	                         .op = op_of(FS_OP_LOCK, d),
	                         .done = lock_done,
	                         .handles_errors = true,
	                         .file = file_find(m, d->holder.handle)};

	a.op.flags = mirror == MIRROR_QUEUED ? FS_F_LOCK_WAIT : 0;
	a.op.lock.pid = (uint32_t)d->holder.process;
	file_attach_directory(m, a.file);
	open_directories_set_mirror(&m->directories, d, mirror);
	request_start(m, NULL, &a);
}

/* ---- releasing the lock ---- */

static void end_mirror(struct mount *m, struct open_directory *d)
{
	struct file *f = file_find(m, d->holder.handle);
	struct request *r;

	open_directories_set_mirror(&m->directories, d, MIRROR_NONE);
	if (f->inode == NULL)
		return;
	r = f->inode->lock_requests;
	while (r != NULL && r->args.op.kind != FS_OP_LOCK)
		r = r->list_next;
	if (r != NULL)
		request_fail(r, -EINTR);
	lock_end_file(m, f);
}

/* The next holder on this host may already work under the cluster's lock, so that lock must not end in between. `closed`
 * may be NULL. Returns false if there is no such holder. */
static bool pass_mirror_on(struct mount *m, struct open_directory *d, const struct file *closed)
{
	struct held_lock *l = directory_locks_find_granted(m, d);
	struct directory_holder next;

	if (l == NULL || l->lost || !directory_locks_find_next_holder(m, d, closed, &next))
		return false;
	d->holder = next;
	l->pid = next.process;
	l->file = file_find(m, next.handle);
	file_attach_directory(m, l->file);
	return true;
}

/* /proc does not show to which open file a descriptor belongs. So if the holder has opened the directory twice, the
 * mirror may belong to the wrong one, `closed`. Returns false if the lock has really ended with `closed`. */
static bool move_mirror(struct mount *m, struct open_directory *d, const struct file *closed)
{
	struct held_lock *l = directory_locks_find_granted(m, d);
	struct file *other;

	if (l == NULL || open_directory_count(d) < 2 ||
	    directory_locks_check_holder(m, d) != FLOCK_EXCLUSIVE)
		return false;
	other = file_find(m, open_directory_handle(d, 0));
	if (other == closed)
		other = file_find(m, open_directory_handle(d, 1));
	file_attach_directory(m, other);
	l->file = other;
	d->holder.handle = other->handle;
	return true;
}

/* The cluster's lock ends when its holder closes the directory or exits. If only a process that has inherited the
 * descriptor is left, the lock ends when that process closes it. */
void op_releasedir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct mount *m = mount_of(req);
	const struct file *f = file_find(m, fi->fh);
	struct open_directory *d =
	        f != NULL ? open_directories_find(&m->directories, f->directory) : NULL;
	const bool ends_mirror = d != NULL && d->mirror != MIRROR_NONE &&
	                         d->holder.handle == f->handle && !move_mirror(m, d, f) &&
	                         !pass_mirror_on(m, d, f);

	if (ends_mirror)
		end_mirror(m, d);
	op_release(req, ino, fi);
	if (!ends_mirror)
		return;
	/* The next holder may be waiting for the mirror that has just ended. */
	d = open_directories_find(&m->directories, ino);
	if (d != NULL)
		directory_locks_mirror_next_holder(m, d);
	requests_resume_queue(m, &m->directories.waiters);
}

/* ---- the timer ---- */

/* If the holder has no descriptor any more, another process may have inherited it. The mirror then lasts until the
 * kernel releases the open file.
 *
 * The timer calls this every 100 ms for each mirror. */
static void check_mirror(struct mount *m, struct open_directory *d)
{
	if (directory_locks_check_holder(m, d) == FLOCK_NOT_EXCLUSIVE) {
		if (pass_mirror_on(m, d, NULL))
			return;
		end_mirror(m, d);
		directory_locks_mirror_next_holder(m, d);
	} else if (d->mirror == MIRROR_DUE && !m->stale) {
		send_lock(m, d, MIRROR_ASKING);
	}
}

void directory_mirrors_on_timer(struct mount *m)
{
	struct open_directory *d, *next;

	DL_FOREACH_SAFE (m->directories.mirrored, d, next)
		check_mirror(m, d);
	requests_resume_queue(m, &m->directories.waiters);
	if (m->directories.mirrored != NULL && !m->timer_is_set[MOUNT_TIMER_DIRECTORIES])
		mount_set_timer(m, MOUNT_TIMER_DIRECTORIES, TICK_MS);
}

void directory_mirrors_start(struct mount *m)
{
	for (struct open_directory *d = m->directories.by_ino; d != NULL; d = d->hh.next) {
		const struct held_lock *l = directory_locks_find_granted(m, d);

		if (l == NULL)
			continue;
		d->holder = (struct directory_holder){l->pid, -1, .handle = l->file->handle};
		open_directories_set_mirror(&m->directories, d, MIRROR_GRANTED);
		mount_set_timer(m, MOUNT_TIMER_DIRECTORIES, TICK_MS);
	}
}
