/* Updates the kernel's pages and sizes when a lock begins or ends. */
#include "lock_data.h"

#include <fcntl.h>
#include "../caches/pages.h"
#include "../locks/fencing.h"
#include "../locks/truncation.h"
#include "../requests/request.h"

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

bool lock_data_write_back(struct mount *m, const struct held_lock *l)
{
	if (l == NULL || m->closing)
		return false;
	for (struct pages *p = m->pages.all; p != NULL; p = p->next) {
		if (!p->is_writable || (!l->lost && lock_data_stays_on_this_host(p->inode, l)))
			continue;
		if (may_have_changed(m, l, p->inode))
			pages_remove_for_lock(m, p);
	}
	return m->pages.n_awaited > 0 || m->pages.n_acknowledged > 0;
}

/* ---- after a grant ---- */

static bool is_open_for_appending(const struct inode *i)
{
	for (const struct file *f = i->files; f != NULL; f = f->next)
		if ((f->flags & O_APPEND) != 0)
			return true;
	return false;
}

/* The program has the lock, so it must learn that even if a signal or a timeout ends this step. */
static void update_done(struct request *r, const struct fs_result *res)
{
	/* The kernel may have ignored the reply that has set kernel_size. */
	if (res->err == 0 && r->args.size > 0 && r->args.size == r->inode->kernel_size &&
	    is_open_for_appending(r->inode))
		r->mount->shell->kernel.grow_file(r->mount, r->inode->ino, r->args.size);
	else if (res->err == 0)
		pages_tell_size(r->mount, r->inode, r->args.size);
	request_reply_code(r, 0);
}

static void attributes_done(struct request *r, const struct fs_result *res)
{
	struct request_args next = r->args;

	if (res->err != 0 || truncation_is_pending(r->inode)) {
		request_reply_code(r, 0);
		return;
	}
	pages_update_for_lock(r->mount, r->inode, &res->attr, is_open_for_appending(r->inode));
	next.op = (struct fs_op){.kind = FS_OP_NONE};
	next.done = update_done;
	next.awaits_pages = true;
	next.size = res->attr.size;
	request_start(r->mount, request_take(r), &next);
}

void lock_data_reply_to_grant(struct request *r)
{
	const struct inode *i = r->inode;
	const bool has_pages = i->pages != NULL && i->pages->was_read;
	const struct request_args a = {.kind = REQUEST_QUIET,
	                               .op = {.kind = FS_OP_GETATTR, .ino = i->ino},
	                               .done = attributes_done,
	                               .handles_errors = true,
	                               .file = r->args.file};

	/* A lock that has stayed with this mount has had no other holder. */
	if (r->source == SOURCE_CACHE || !(has_pages || is_open_for_appending(i)))
		request_reply_code(r, 0);
	else
		request_start(r->mount, request_take(r), &a);
}
