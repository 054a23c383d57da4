/* Opening, writing and closing files. Files are opened for direct I/O. So each read(2) or
 * write(2) of up to 1 MiB is one request, and atomic. With the page cache, pages and size could
 * come from different versions of the file. file_fill_reply() has the exception. */
#include "ops.h"

#include <errno.h>
#include <fcntl.h>
#include <utlist.h>
#include "../open_files/commands.h"
#include "../caches/entries.h"
#include "../caches/kept_names.h"
#include "../caches/kernel_cache.h"
#include "../requests/acknowledged.h"
#include "../requests/failures.h"
#include "../open_files/handle.h"
#include "../open_files/in_use.h"
#include "../locks/fencing.h"
#include "lock_data.h"
#include "../locks/locks.h"
#include "../locks/optimistic_locks.h"
#include "../open_files/owned.h"
#include "../caches/pages.h"
#include "../open_files/past_inodes.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../requests/request.h"
#include "../open_files/requester.h"
#include "../locks/truncation.h"
#include "../locks/truncation_order.h"
#include "../open_files/sized_reads.h"
#include "../dot_raft/virtual.h"
#include "../caches/write_back.h"
#include "../open_files/writing.h"

/* ---- open and close ---- */

static bool opens_for_change(int flags)
{
	return (flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC) != 0;
}

static void reply_with_handle(struct mount *m, fuse_req_t req, const struct fs_attr *attr,
                              int flags)
{
	struct fuse_file_info reply = {.flags = flags};
	struct file *f = file_new(m, attr->ino, flags, fuse_req_ctx(req)->pid);

	if ((flags & O_TRUNC) != 0) {
		truncation_begin(m, f, attr);
		truncation_order_watch(m);
		pages_note_truncated(f->inode);
	} else if (f->inode->files == f) {
		f->inode->kernel_size = attr->size;
	}
	if (attr->size == 0 && (flags & O_ACCMODE) != O_WRONLY)
		pages_note_empty(m, f->inode);
	f->lacks_write = ops_lacks_level(attr, ACCESS_WRITE);
	f->uid = opens_for_change(flags) ? requester_of(req).uid : fuse_req_ctx(req)->uid;
	if (opens_for_change(flags))
		commands_note_open(m, f);
	writing_note_open(m, f);
	entries_note_open(m, f->pid, attr->ino);
	f->opened_ms = mount_now_ms(m);
	kernel_cache_note_open(m, f, attr);
	file_fill_reply(m, f, NULL, &reply);
	if (send_reply_open(req, &reply) != 0) /* open(2) was interrupted, so free `f` */
		file_release(m, f);
}

static bool lacks_right(const struct fs_attr *attr, int flags)
{
	return opens_for_change(flags) && ops_lacks_level(attr, ACCESS_WRITE);
}

static void open_checked_done(struct request *r, const struct fs_result *res)
{
	if (!in_use_may_open(r->mount, r->caller, &res->attr) ||
	    owned_is_removing(r->mount, r->args.ino)) {
		request_reply_code(r, ESTALE);
	} else if (lacks_right(&res->attr, r->args.open_flags)) {
		failures_note_refusal(r, "open", ACCESS_WRITE);
		request_reply_code(r, EACCES);
	} else {
		reply_with_handle(r->mount, request_take(r), &res->attr, r->args.open_flags);
	}
}

/* The kernel may have taken the file's name from its cache, or the call has used no name of this mount. */
static void open_kept_done(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	const struct kept_name *name = kept_names_find(m, r->caller, r->args.ino);

	if (name != NULL && kept_names_doubt(m, r->caller, r->args.ino, name)) {
		request_reply_code(r, ESTALE);
		return;
	}
	if (name != NULL && !file_is_gone(m, &res->attr) && kernel_cache_may_have(m, name->object))
		entries_note_lookup(m, r->caller, &res->attr);
	else if (file_is_gone(m, &res->attr) &&
	         entries_last_lookup(m, r->caller, r->args.ino) != NULL)
		entries_forget_lookup(m, r->caller); /* a repeated call must not fail with ESTALE again */
	open_checked_done(r, res);
}

/* A truncation needs the attributes at the time of open(2). */
static bool is_good_for_truncation(struct mount *m, const struct last_lookup *l)
{
	const struct inode *i = inode_find(&m->inodes, l->ino);

	return (i == NULL || i->files == NULL) && entries_lookup_is_current(m, l);
}

/* Whether the thread's lookup has all that open(2) must know. */
static bool is_good_for_open(struct mount *m, const struct last_lookup *l, int flags)
{
	return l != NULL && !owned_is_removing(m, l->ino) && !lacks_right(&l->attr, flags) &&
	       ((flags & O_TRUNC) == 0 || is_good_for_truncation(m, l));
}

/* Read the contents once, so that open(2) already fails if they were not kept. Otherwise cp would
 * truncate its destination first. */
static void open_past_file(struct mount *m, fuse_req_t req, struct request_args a)
{
	a.op = (struct fs_op){
	        .kind = FS_OP_READ, .ino = a.ino, .range = {.size = FS_READ_BYTES_MAX}};
	if (opens_for_change(a.open_flags))
		(void)send_reply_err(req, EROFS);
	else
		request_start(m, req, &a);
}

static void refuse_open(fuse_req_t req, uint64_t ino)
{
	failures_note_refused_open(req, ino);
	(void)send_reply_err(req, ESTALE);
}

static void open_file(struct mount *m, fuse_req_t req, struct request_args a)
{
	const struct last_lookup *l = entries_last_lookup(m, fuse_req_ctx(req)->pid, a.ino);
	const struct kept_name *name = kept_names_find(m, fuse_req_ctx(req)->pid, a.ino);

	if (name != NULL) {
		a.found_in = name->dir;
		a.done = open_kept_done;
	}
	if (name == NULL && is_good_for_open(m, l, a.open_flags))
		reply_with_handle(m, req, &l->attr, a.open_flags);
	else
		request_start(m, req, &a);
}

/* An open(2) by name sends no request if the kernel has just looked the name up. By a file
 * handle, or through /proc/PID/fd, the kernel can open a cached inode that does not exist any more.
 * So the mount first checks that the inode exists. It also asks again before it refuses to open a
 * file for writing, because the lookup may be older than a grant. */
void op_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct mount *m = mount_of(req);
	const pid_t tid = fuse_req_ctx(req)->pid;
	const struct request_args a = {
	        .op = {.kind = FS_OP_GETATTR, .ino = ino},
	        .done = open_checked_done,
	        .ino = ino,
	        .open_flags = fi->flags,
	};

	if (virtual_is(ino))
		virtual_open(m, req, ino, fi);
	else if (past_has(m, ino))
		open_past_file(m, req, a);
	else if ((fi->flags & O_TRUNC) != 0 && fencing_stops_thread(m, tid))
		refuse_open(req, ino);
	else
		open_file(m, req, a);
}

/* A thread that has looked the file up before its removal must not open it without a check. */
static void removal_done(struct request *r, const struct fs_result *)
{
	for (size_t k = 0; k < MOUNT_LOOKUPS; k++)
		if (r->mount->lookups[k].ino == r->args.ino)
			r->mount->lookups[k].is_removed = true;
}

/* The nodes check whether this mount's session really owns the file. See owned.h. */
void file_remove_owned(struct mount *m, uint64_t ino, uid_t uid)
{
	const struct request_args a = {
	        .op = {.kind = FS_OP_REMOVE_OWNED, .ino = ino},
	        .done = removal_done,
	        .handles_errors = true,
	        .ino = ino,
	        .uid = uid,
	};

	request_start(m, NULL, &a);
}

static void end_file(struct mount *m, struct file *f)
{
	struct inode *i = f->inode;

	rfs_check(i != NULL && i->files != NULL);
	i->n_users++;
	DL_DELETE(i->files, f);
	writing_note_release(m, f);
	if (i->truncation != NULL && i->truncation->args.file == f)
		i->truncation->args.file = NULL;
	reading_end(m, &f->reading);
	if (i->files == NULL) {
		pages_end(m, i);
		sized_reads_end(m, i);
	}
	if (i->files == NULL && i->may_be_owned) {
		i->may_be_owned = false;
		file_remove_owned(m, i->ino, i->owning_uid);
	}
	lock_end_file(m, f);
	if (i->files == NULL && i->kept) {
		i->kept = false;
		request_start(m, NULL,
		              &(struct request_args){.op = {.kind = FS_OP_RELEASE, .ino = i->ino},
		                                     .uid = f->uid});
	}
	file_free(m, f);
	rfs_check(i->n_users > 0);
	i->n_users--;
	inode_free_if_unused(&m->inodes, i);
}

static void release_done(struct request *r, const struct fs_result *)
{
	rfs_check(r->args.file->is_released);
	end_file(r->mount, r->args.file);
}

/* Returns whether the locks of `f` must wait for pages or truncations before they end. */
static bool begin_releasing_locks(struct mount *m, const struct file *f, bool *awaits_pages)
{
	bool awaits_truncations = false;

	for (struct held_lock *l = f->inode->locks; l != NULL; l = l->next) {
		if (l->file != f)
			continue;
		*awaits_pages |= lock_data_write_back(m, l, true);
		awaits_truncations |= !l->lost && m->truncations.pending != NULL;
		if (l->released_after == 0)
			l->released_after = m->last_handle;
	}
	return *awaits_pages || awaits_truncations;
}

/* Pending truncations must be applied before the file's locks end, and so must the write-back of their holder's pages. */
void file_release(struct mount *m, struct file *f)
{
	struct request_args a = {
	        .kind = REQUEST_QUIET, .done = release_done, .handles_errors = true, .file = f};

	RFS_MAGIC_CHECK(f, FILE_MAGIC);
	commands_note_release(m, f);
	if (f->inode == NULL) {
		file_free_plain(m, f);
		return;
	}
	f->is_released = true;
	if (begin_releasing_locks(m, f, &a.awaits_pages) || f->truncation.state == TRUNCATION_PENDING) {
		a.ino = f->inode->ino;
		request_start(m, NULL, &a);
	} else {
		end_file(m, f);
	}
}

void files_drop_all(struct mount *m)
{
	struct inode *i, *next;
	struct file *f;

	HASH_ITER (hh, m->inodes.by_ino, i, next) {
		while (i->locks != NULL)
			held_lock_remove(m, i->locks);
		while ((f = i->files) != NULL) {
			optimistic_end_file(m, f);
			DL_DELETE(i->files, f);
			file_free(m, f);
		}
		pages_end(m, i);
		sized_reads_end(m, i);
		inode_free_if_unused(&m->inodes, i);
	}
	while (m->plain_files != NULL)
		file_free_plain(m, m->plain_files);
}

static bool may_have_unwritten_pages(const struct mount *m, const struct file *f)
{
	return (f->flags & O_ACCMODE) == O_RDWR && acknowledged_has_inode(m, f->inode);
}

static void write_backs_done(struct request *r, const struct fs_result *res)
{
	if (res->err != 0) {
		request_start(r->mount, request_take(r), &r->args);
		return;
	}
	file_release(r->mount, r->args.file);
	request_reply_code(r, 0);
}

/* Also for directories. The kernel releases a file as soon as its write-backs have their replies, but an acknowledged
 * one still needs the file. */
void op_release(fuse_req_t req, fuse_ino_t, struct fuse_file_info *fi)
{
	struct mount *m = mount_of(req);
	struct file *f = file_find(m, fi->fh);

	if (f != NULL && may_have_unwritten_pages(m, f)) {
		request_start(m, req,
		              &(struct request_args){.kind = REQUEST_QUIET, .done = write_backs_done, .handles_errors = true, .file = f});
		return;
	}
	if (f != NULL)
		file_release(m, f);
	(void)send_reply_err(req, 0);
}

/* ---- write ---- */

/* The kernel names a lock owner only in the requests of direct I/O. */
static bool is_through_pages(const struct mount *m, const struct request_args *a)
{
	return m->kernel_refuses_mappings && a->lock_owner == 0;
}

static void write_done(struct request *r, const struct fs_result *)
{
	if (r->args.offset + r->args.size > r->inode->kernel_size)
		r->inode->kernel_size = r->args.offset + r->args.size;
	if (is_through_pages(r->mount, &r->args))
		pages_note_unknown(r->mount, r->inode);
	(void)send_reply_write(request_take(r), r->args.size);
}

/* RWF_APPEND and RWF_NOAPPEND of pwritev2(2). Debian 12's headers lack the second. */
#define WRITE_APPEND   0x10u
#define WRITE_NOAPPEND 0x20u

static bool has_write_flag(fuse_req_t req, const struct file *f, const struct fuse_file_info *fi,
                           unsigned flag)
{
	const struct mount *m = mount_of(req);

	return (m->shell->processes->write_flags(m, fuse_req_ctx(req)->pid, f->inode->ino, fi->flags) & flag) != 0;
}

/* The kernel does not pass RWF_APPEND on. It sends such a write to the end of the file that it knows, where another host
 * may have written. Only /proc shows the flag. */
static bool is_append(fuse_req_t req, const struct fuse_file_info *fi, uint64_t offset)
{
	const struct mount *m = mount_of(req);
	struct file *f = file_find(m, fi->fh);

	if (fi->writepage) /* mapped pages are written to their own offset, even with O_APPEND */
		return false;
	if (f == NULL || f->inode == NULL || m->shell->processes->write_flags == NULL)
		return (fi->flags & O_APPEND) != 0;
	/* The kernel does not pass RWF_NOAPPEND on either. */
	if ((fi->flags & O_APPEND) != 0)
		return offset == f->inode->kernel_size || !has_write_flag(req, f, fi, WRITE_NOAPPEND);
	if (!f->has_appended && offset < f->inode->kernel_size)
		return false;
	if (offset == 0 && f->truncation.may_overwrite)
		return false;
	if (!has_write_flag(req, f, fi, WRITE_APPEND))
		return false;
	f->has_appended = true;
	return true;
}

void op_write(fuse_req_t req, fuse_ino_t ino, const char *bytes, size_t size, off_t off,
              struct fuse_file_info *fi)
{
	const bool append = is_append(req, fi, (uint64_t)off);
	struct request_args a = {
	        .kind = fi->writepage != 0 ? REQUEST_WRITE_BACK : REQUEST_ORDINARY,
	        .op = {.kind = FS_OP_WRITE,
	               .ino = ino,
	               .write = {.offset = append ? 0 : (uint64_t)off,
	                         .data = bytes,
	                         .data_len = (uint32_t)size},
	               .flags = (append ? FS_F_APPEND : 0) | file_kill_suid(requester_of(req).uid)},
	        .done = write_done,
	        .ino = ino,
	        .offset = (uint64_t)off,
	        .size = size,
	        .lock_owner = fi->lock_owner,
	};

	a.file = file_with_inode(req, fi, EACCES);
	if (a.file == NULL)
		return;
	if (fi->writepage == 0 && is_through_pages(mount_of(req), &a))
		pages_note_edited(a.file->inode, (uint64_t)off, size);
	if (size > FS_WRITE_BYTES_MAX) /* never: the kernel knows this limit (max_write) */
		(void)send_reply_err(req, EIO);
	else if (fi->writepage != 0)
		write_back_start(req, &a);
	else
		request_start(mount_of(req), req, &a);
}

/* ---- flush and fsync ---- */

static void flush_done(struct request *r, const struct fs_result *res)
{
	rfs_check(r->args.kind == REQUEST_CLOSE && request_is_barrier(r));
	lock_end_process(r->mount, request_take(r), r->args.file, r->args.lock_owner,
	                 reply_errno_ino(res->err, true));
}

/* close(2) of one descriptor: first the truncation, then the UNLOCK. After a handover it continues at
 * its step, because /proc may now show other descriptors.
 *
 * The kernel sends FLUSH for each close(2) of a writable file. FOPEN_NOFLUSH would save that request, but the
 * truncation and the UNLOCK would then happen after close(2) has returned. On Debian's kernels, close(2) also waits
 * until another program's write(2) to the file has returned. */
void op_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct mount *m = mount_of(req);
	const struct request_args a = {
	        .kind = REQUEST_CLOSE,
	        .done = flush_done,
	        .handles_errors = true,
	        .file = file_find(m, fi->fh),
	        .ino = ino,
	        .lock_owner = fi->lock_owner,
	};

	if (virtual_is(ino) || a.file == NULL)
		(void)send_reply_err(req, 0);
	else if (m->resumed != NULL && m->resumed->op_kind == FS_OP_UNLOCK)
		lock_end_process(m, req, a.file, a.lock_owner, (int)m->resumed->close_errno);
	else if (m->resumed == NULL && !truncation_order_note_close(m, a.file, fuse_req_ctx(req)->pid) &&
	         !may_have_unwritten_pages(m, a.file))
		lock_end_process(m, req, a.file, a.lock_owner, 0);
	else
		request_start(m, req, &a);
}

static void fsync_done(struct request *r, const struct fs_result *)
{
	struct file *f = r->args.file;
	const int errnum = f->has_synced_errno ? 0 : f->deferred_errno;

	f->has_synced_errno = true;
	request_reply_code(r, errnum);
}

void op_fsync(fuse_req_t req, fuse_ino_t ino, int, struct fuse_file_info *fi)
{
	const struct request_args a = {
	        .kind = REQUEST_FSYNC, .done = fsync_done, .file = file_with_inode(req, fi, 0), .ino = ino};

	if (a.file != NULL)
		request_start(mount_of(req), req, &a);
}
