/* Updates the kernel's pages and sizes when a lock begins or ends. */
#include "lock_data.h"

#include <fcntl.h>
#include "../caches/pages.h"
#include "../locks/fencing.h"
#include "../locks/truncation.h"
#include "../open_files/past_inodes.h"
#include "../requests/request.h"

#define UPDATES_MAX 32u /* files for one lock; each can cost a round trip */

/* ---- before an unlock ---- */

bool lock_data_stays_on_this_host(const struct inode *i, const struct held_lock *ending)
{
	for (const struct held_lock *l = i->locks; l != NULL; l = l->next)
		if (l != ending && l->bytes && !l->lost && l->ranges.len > 0)
			return true;
	return false;
}

static bool may_have_changed(const struct mount *m, const struct held_lock *l,
                             const struct inode *i)
{
	/* The last fcntl(2) lock also ends the work of this host's earlier holders. */
	if (i == l->file->inode && l->bytes)
		return true;
	if (l->is_shared && !l->lost)
		return false;
	for (const struct file *f = i->files; f != NULL; f = f->next)
		if ((f->flags & O_ACCMODE) == O_RDWR && fencing_covers_file(m, l, f))
			return true;
	return false;
}

bool lock_data_write_back(struct mount *m, const struct held_lock *l, bool ends)
{
	if (l == NULL || m->closing)
		return false;
	for (struct pages *p = m->pages.all; p != NULL; p = p->next) {
		if (!p->is_writable ||
		    (!l->lost && lock_data_stays_on_this_host(p->inode, ends ? l : NULL)))
			continue;
		if (may_have_changed(m, l, p->inode))
			pages_remove_for_lock(m, p);
	}
	return mount_has_unwritten_pages(m);
}

/* ---- after a grant ---- */

static bool is_open_for_appending(const struct inode *i)
{
	for (const struct file *f = i->files; f != NULL; f = f->next)
		if ((f->flags & O_APPEND) != 0)
			return true;
	return false;
}

/* read(2) and stat(2) ask the mount, but appends, mappings, sendfile(2) and copies use the size that the kernel has. */
static bool uses_size_of_kernel(const struct file *f)
{
	return (f->flags & O_ACCMODE) != O_WRONLY || (f->flags & O_APPEND) != 0;
}

static bool is_known_to_be_current(const struct mount *m, const struct inode *i)
{
	const struct fs_op op = {.kind = FS_OP_GETATTR, .ino = i->ino};
	struct fs_result res;

	return client_answer_cached(m->client, &op, &res) && res.err == 0 &&
	       res.attr.size == i->kernel_size && (i->pages == NULL || !i->pages->must_remove);
}

/* Whether thread `holder`, which has locked another file, may use outdated pages or an outdated size of `i`. A file that
 * has had locks of its own is left to those. */
static bool is_outdated_for(const struct mount *m, const struct inode *i, pid_t holder)
{
	if (i->files == NULL || i->is_directory || i->was_locked || past_has(m, i->ino) ||
	    is_known_to_be_current(m, i))
		return false;
	for (const struct file *f = i->files; f != NULL; f = f->next)
		if (uses_size_of_kernel(f) &&
		    (f->pid == holder || file_has_lookalike_in(m, f, holder) != PROCESS_NO))
			return true;
	return false;
}

static void attributes_done(struct request *r, const struct fs_result *res);

/* `after` is the inode that the search for other files has reached. */
static void start_update(fuse_req_t req, uint64_t ino, uint64_t after, unsigned n_done)
{
	request_start(mount_of(req), req,
	              &(struct request_args){.kind = REQUEST_QUIET,
	                                     .op = {.kind = FS_OP_GETATTR, .ino = ino},
	                                     .done = attributes_done,
	                                     .handles_errors = true,
	                                     .follows_grant = true,
	                                     .ino = ino,
	                                     .offset = after,
	                                     .tries = n_done + 1});
}

/* The program has the lock, so it must learn that even if a signal or a timeout ends an update. */
static void update_next_file(struct request *r, uint64_t after, unsigned n_done, int code)
{
	const struct inode *next = NULL;

	for (const struct inode *i = r->mount->inodes.by_ino; i != NULL; i = i->hh.next)
		if (i->ino > after && (next == NULL || i->ino < next->ino) &&
		    is_outdated_for(r->mount, i, r->caller))
			next = i;
	if (next == NULL || n_done >= UPDATES_MAX || r->interrupted || code == RFS_ENOQUORUM)
		request_reply_code(r, 0);
	else
		start_update(request_take(r), next->ino, next->ino, n_done);
}

static void update_done(struct request *r, const struct fs_result *res)
{
	struct inode *i = r->inode;
	const bool is_open = res->err == 0 && i != NULL && i->files != NULL;

	/* The kernel may have ignored the reply that has set kernel_size. */
	if (is_open && r->args.size > 0 && r->args.size == i->kernel_size &&
	    is_open_for_appending(i))
		r->mount->shell->kernel.grow_file(r->mount, i->ino, r->args.size);
	else if (is_open)
		pages_tell_size(r->mount, i, r->args.size);
	update_next_file(r, r->args.offset, r->args.tries, res->err);
}

static void attributes_done(struct request *r, const struct fs_result *res)
{
	struct request_args next = r->args;
	struct inode *i = r->inode;

	if (res->err != 0 || i == NULL || i->files == NULL || truncation_is_pending(i)) {
		update_next_file(r, r->args.offset, r->args.tries, res->err);
		return;
	}
	pages_update_for_lock(r->mount, i, &res->attr);
	next.op = (struct fs_op){.kind = FS_OP_NONE};
	next.done = update_done;
	next.awaits_pages = r->mount->pages.n_awaited > 0;
	next.size = res->attr.size;
	request_start(r->mount, request_take(r), &next);
}

/* A database locks parts of its file, and calls fstat(2) next anyway. */
static bool needs_update_of_locked_file(const struct request *r)
{
	const struct inode *i = r->inode;

	if ((i->pages != NULL && i->pages->was_read) || is_open_for_appending(i))
		return true;
	return r->args.op.lock.size == 0 && !i->is_directory && uses_size_of_kernel(r->args.file) &&
	       !is_known_to_be_current(r->mount, i);
}

void lock_data_reply_to_grant(struct request *r)
{
	struct inode *i = r->inode;

	i->was_locked = true;
	/* A lock that has stayed with this mount has had no other holder. */
	if (r->source == SOURCE_CACHE)
		request_reply_code(r, 0);
	else if (needs_update_of_locked_file(r))
		start_update(request_take(r), i->ino, 0, 0);
	else
		update_next_file(r, 0, 0, 0);
}

void lock_data_continue_after_grant(fuse_req_t req, struct file *f)
{
	f->inode->was_locked = true;
	start_update(req, f->inode->ino, 0, 0);
}
