/* Handles the kernel's READ requests, which come from read(2) or fill the page cache. */
#include "ops.h"

#include <errno.h>
#include <fcntl.h>
#include "../requests/failures.h"
#include "../open_files/handle.h"
#include "../locks/locks.h"
#include "../caches/pages.h"
#include "../open_files/past_inodes.h"
#include "../open_files/sized_reads.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../requests/request.h"
#include "../requests/usage.h"
#include "../dot_raft/virtual.h"

#define PAGE_TRIES_MAX 8u

static struct fs_op read_op(uint64_t ino, uint64_t offset, uint64_t size)
{
	return (struct fs_op){
	        .kind = FS_OP_READ,
	        .ino = ino,
	        .range = {.offset = offset,
	                  .size = size < FS_READ_BYTES_MAX ? size : FS_READ_BYTES_MAX}};
}

/* ---- read(2) ---- */

static void step_done(struct request *r, const struct fs_result *res);

static struct read_call call_of(fuse_req_t req, const struct request_args *a)
{
	struct mount *m = mount_of(req);

	return (struct read_call){.mount = m,
	                          .reading = &a->file->reading,
	                          .tid = fuse_req_ctx(req)->pid,
	                          .offset = a->offset,
	                          .size = a->size,
	                          .ino = a->ino,
	                          .locks_seq = a->locks_seq,
	                          .may_keep = (a->file->flags & O_ACCMODE) == O_RDONLY,
	                          .sized = sized_reads_find(m, a->file, a->size)};
}

/* Returns how many bytes to fetch for the range that a read(2) asks for. Only a read of a read-only file lets other
 * requests overtake it, so only that one reads ahead. */
static uint64_t bytes_to_fetch(struct mount *m, const struct request_args *a)
{
	struct read_ahead *ahead = &a->file->read_ahead;
	const bool is_latest = ahead->offset == a->offset && ahead->size == a->size;
	struct fs_op op = read_op(a->ino, a->offset, a->size);

	if (!is_latest || !read_ahead_is_due(ahead) || (a->file->flags & O_ACCMODE) != O_RDONLY ||
	    m->stale)
		return a->size;
	view_op(&m->view, &op);
	return read_ahead_choose(ahead, client_room_to_read_ahead(m->client, &op), mount_now_ms(m));
}

static void start_step(fuse_req_t req, struct request_args a, enum read_step step)
{
	rfs_check(step != READ_REPLY);
	if (step == READ_CHECK)
		a.op = (struct fs_op){.kind = FS_OP_GETATTR, .ino = a.ino};
	else if (step == READ_WHOLE)
		a.op = read_op(a.ino, 0, FS_READ_BYTES_MAX);
	else if (step == READ_VERSION)
		a.op = read_op(a.ino, a.offset, 1);
	else
		a.op = read_op(a.ino, a.offset, bytes_to_fetch(mount_of(req), &a));
	a.read_step = (int)step;
	a.locks_seq = mount_of(req)->locks_seq;
	a.done = step_done;
	a.handles_errors = a.skips_cache = false;
	request_start(mount_of(req), req, &a);
}

static void take_step(fuse_req_t req, struct request_args a, enum read_step step,
                      const struct read_reply *reply)
{
	if (step == READ_REPLY) {
		rfs_check(reply->len <= a.size);
		a.file->was_read = true;
		(void)send_reply_buf(req, reply->data, reply->len);
		return;
	}
	start_step(req, a, step);
}

static void use_step_result(struct request *r, const struct fs_result *res)
{
	const struct read_call c = call_of(r->req, &r->args);
	struct read_reply reply = {0};
	enum read_step next;

	next = reading_take_result(&c, (enum read_step)r->args.read_step, res, &reply);
	if (r->mount->usage != NULL && next == READ_REPLY)
		usage_note_bytes_read(r, reply.len);
	take_step(request_take(r), r->args, next, &reply);
}

/* ---- reads under a lock ---- */

static void read_pages(fuse_req_t req, struct request_args a);
static void use_pages(struct request *r, const struct fs_result *res);
static void fenced_read_done(struct request *r, const struct fs_result *res);

static void use_result(struct request *r, const struct fs_result *res)
{
	if (r->args.kind == REQUEST_PAGES)
		use_pages(r, res);
	else
		use_step_result(r, res);
}

static void read_again(struct request *r)
{
	if (r->args.kind == REQUEST_PAGES)
		read_pages(request_take(r), r->args);
	else
		start_step(request_take(r), r->args, (enum read_step)r->args.read_step);
}

static void read_under_lock(struct request *r, const struct held_lock *l)
{
	struct request_args again = r->args;

	held_lock_fence_read(r->mount, l, &again.op);
	again.done = fenced_read_done;
	again.handles_errors = again.skips_cache = true;
	request_start(r->mount, request_take(r), &again);
}

/* The nodes do not have the lock that `r` has named. But the program may have replaced it meanwhile, or the next
 * session of the mount may have inherited it. */
static void judge_refused_read(struct request *r)
{
	const struct held_lock *l = locks_find_unconfirmed(r, UINT64_MAX);
	const struct fs_op *op = &r->args.op;
	const struct client *c = r->mount->client;

	if (l == NULL || l->owner != op->lock_owner || l->token != op->lock_token ||
	    op->lock_session != client_session(c)) {
		read_again(r);
	} else if (client_is_resuming(c)) {
		read_under_lock(r, l);
	} else {
		failures_note_lost_lock(r);
		request_reply_code(r, ESTALE);
	}
}

static void fenced_read_done(struct request *r, const struct fs_result *res)
{
	if (res->err == 0) {
		locks_note_fenced_read(r, res->attr.version);
		use_result(r, res);
	} else if (res->err == RFS_EPRECONDITION) {
		judge_refused_read(r);
	} else {
		request_reply_code(r, reply_errno_ino(res->err, false));
	}
}

static void step_done(struct request *r, const struct fs_result *res)
{
	const struct held_lock *l =
	        r->args.op.kind == FS_OP_READ ? locks_find_unconfirmed(r, res->attr.version) : NULL;

	if (l == NULL)
		use_result(r, res);
	else
		read_under_lock(r, l);
}

static void reply_with_data(struct request *r, const struct fs_result *res)
{
	const size_t len = res->data_len < r->args.size ? res->data_len : r->args.size;

	if (r->mount->usage != NULL)
		usage_note_bytes_read(r, len);
	(void)send_reply_buf(request_take(r), res->data, len);
}

/* ---- reads for the kernel's page cache ---- */

static void use_pages(struct request *r, const struct fs_result *res)
{
	rfs_check(r->args.kind == REQUEST_PAGES && r->inode != NULL);
	if (r->mount->pages.all_revoked_ms != 0 ||
	    (++r->args.tries < PAGE_TRIES_MAX && pages_expect_change(r->mount, r->inode))) {
		read_again(r);
		return;
	}
	pages_note_read(r->mount, r->inode, r->args.offset, r->args.size, res);
	reply_with_data(r, res);
}

static void read_pages(fuse_req_t req, struct request_args a)
{
	a.kind = REQUEST_PAGES;
	a.op = read_op(a.ino, a.offset, a.size);
	a.op.flags = FS_F_LEASED; /* even if other hosts have changed the file lately */
	a.done = step_done;
	a.handles_errors = a.skips_cache = false;
	request_start(mount_of(req), req, &a);
}

static const struct held_lock *find_lock_of_bytes(const struct inode *i)
{
	const struct held_lock *l = i->locks;

	while (l != NULL && (!l->bytes || l->lost))
		l = l->next;
	return l;
}

/* Handle the result of FS_OP_LOCK_MAP, which asks the nodes to let this host map a locked file. If they refuse, the
 * program must be stopped. A failed read of a page causes SIGBUS, so the mount avoids that where it can:
 *   - A program with non-blocking locks, such as SQLite, gets the page. Its next lock fails with ENOLCK, before it
 *     changes anything.
 *   - For a program with a blocking lock, such as LMDB, the read fails. LMDB takes no further lock that could fail. */
static void mapped_done(struct request *r, const struct fs_result *res)
{
	const struct held_lock *l = find_lock_of_bytes(r->inode);

	if (res->err != 0 && l != NULL && l->was_awaited)
		request_reply_code(r, EIO);
	else
		read_pages(request_take(r), r->args);
}

/* Whether this read of pages may be the first for a writable mapping of a locked file. The nodes allow such a mapping
 * on only one host, so the mount must ask them before the kernel gets a page. It cannot wait and ask with the next
 * LOCK, because the process may never lock the file again. */
static bool maps_locked_file(const struct mount *m, const struct file *f)
{
	if (m->resumed != NULL)
		return m->resumed->op_kind == FS_OP_LOCK_MAP;
	return find_lock_of_bytes(f->inode) != NULL && (f->flags & O_ACCMODE) == O_RDWR &&
	       (f->inode->pages == NULL || !f->inode->pages->is_writable);
}

/* fi->lock_owner distinguishes a read(2) from a read for the page cache, because the kernel sets it only for direct
 * I/O. */
void op_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off, struct fuse_file_info *fi)
{
	struct request_args a = {
	        .file = file_of(req, fi), .ino = ino, .offset = (uint64_t)off, .size = size};
	struct read_reply reply = {0};
	struct read_call c;

	if (a.file == NULL)
		return;
	if (virtual_is(ino)) {
		virtual_read(req, size, off, a.file, fi->lock_owner == 0);
		return;
	}
	c = call_of(req, &a);
	if (fi->lock_owner == 0) {
		a.file->may_be_mapped = true;
		a.file->mapper = c.tid;
	}
	if (fi->lock_owner != 0 && past_has(c.mount, ino)) {
		/* The open file keeps no copy of an old version (reading.h). That version never changes, and it must
		 * become unreadable as soon as `raftctl destroy` erases it. */
		a.op = read_op(ino, a.offset, size);
		a.done = reply_with_data;
		request_start(c.mount, req, &a);
	} else if (fi->lock_owner != 0) {
		read_ahead_note_read(&a.file->read_ahead, a.offset, size, mount_now_ms(c.mount));
		take_step(req, a, reading_begin(&c, a.file->inode->kernel_size), &reply);
	} else if (maps_locked_file(c.mount, a.file)) {
		a.op = (struct fs_op){.kind = FS_OP_LOCK_MAP, .ino = ino};
		a.done = mapped_done;
		a.handles_errors = true;
		request_start(c.mount, req, &a);
	} else {
		read_pages(req, a);
	}
}
