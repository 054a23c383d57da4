/* fallocate(2), SEEK_DATA, SEEK_HOLE and copy_file_range(2). The nodes do all the work. */
#include "ops.h"

#include <errno.h>
#include <linux/falloc.h>
#include <stdio.h>
#include "../open_files/handle.h"
#include "../caches/pages.h"
#include "../open_files/past_inodes.h"
#include "../requests/request.h"
#include "../open_files/requester.h"
#include "../dot_raft/virtual.h"
#include "../state/send_reply.h"

/* The nodes change a large range in several steps. res->value is the offset of the next step. After
 * a signal the reply is ETIMEDOUT instead of EINTR, because a part has already been changed. */
static void fallocate_done(struct request *r, const struct fs_result *res)
{
	struct request_args rest = r->args;

	if (res->value <= rest.op.range.offset) {
		request_reply_code(r, 0);
	} else if (r->interrupted) {
		request_reply_code(r, ETIMEDOUT);
	} else {
		rest.op.range.size -= res->value - rest.op.range.offset;
		rest.op.range.offset = res->value;
		request_start(r->mount, request_take(r), &rest);
	}
}

/* False: an unknown mode of fallocate(2), which the kernel refuses for FUSE anyway. */
static bool convert_falloc_mode(int mode, enum fs_falloc *ours)
{
	switch (mode) {
	case 0: *ours = FS_FALLOC_EXTEND; return true;
	case FALLOC_FL_KEEP_SIZE: *ours = FS_FALLOC_KEEP_SIZE; return true;
	case FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE: *ours = FS_FALLOC_PUNCH; return true;
	case FALLOC_FL_ZERO_RANGE: *ours = FS_FALLOC_ZERO; return true;
	case FALLOC_FL_ZERO_RANGE | FALLOC_FL_KEEP_SIZE:
		*ours = FS_FALLOC_ZERO_KEEP_SIZE;
		return true;
	default: return false;
	}
}

void op_fallocate(fuse_req_t req, fuse_ino_t ino, int mode, off_t offset, off_t length,
                  struct fuse_file_info *fi)
{
	struct request_args a = {
	        .op = {.kind = FS_OP_FALLOCATE,
	               .ino = ino,
	               .range = {.offset = (uint64_t)offset, .size = (uint64_t)length},
	               .flags = file_kill_suid(requester_of(req).uid)},
	        .done = fallocate_done,
	        .ino = ino,
	};

	a.file = file_with_inode(req, fi, EACCES);
	if (a.file == NULL)
		return;
	if ((mode & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE)) != 0) {
		pages_note_edited(a.file->inode, (uint64_t)offset, 0);
		pages_note_edited(a.file->inode, (uint64_t)offset + (uint64_t)length, 0);
	}
	if (!convert_falloc_mode(mode, &a.op.range.how))
		(void)send_reply_err(req, EOPNOTSUPP);
	else
		request_start(mount_of(req), req, &a);
}

static void seek_done(struct request *r, const struct fs_result *res)
{
	(void)send_reply_lseek(request_take(r), (off_t)res->value);
}

void op_lseek(fuse_req_t req, fuse_ino_t ino, off_t off, int whence, struct fuse_file_info *fi)
{
	const struct request_args a = {
	        .op = {.kind = FS_OP_SEEK,
	               .ino = ino,
	               .range = {.offset = (uint64_t)off},
	               .flags = whence == SEEK_HOLE ? FS_F_HOLE : 0},
	        .done = seek_done,
	        .file = file_with_inode(req, fi, EINVAL),
	        .ino = ino,
	};

	if (a.file == NULL)
		return;
	if (whence != SEEK_DATA && whence != SEEK_HOLE)
		(void)send_reply_err(req, EINVAL);
	else
		request_start(mount_of(req), req, &a);
}

/* ---- copy_file_range(2) ---- */

/* A program that copies a file of up to 1 MiB with copy_file_range(2) gets one version, in one change.
 *
 * cp(1) asks for all bytes, until a call returns 0. But the kernel cuts each call at the size that it saw
 * last, and accepts no larger result. So the nodes copy all that the program has asked for in the first
 * call, and the mount answers the following calls from that result: first the rest, and then the end. */

/* If the kernel knows the size, the call that returns 0 sends no request. A later request is then for
 * bytes that were appended. */
#define END_KEPT_MS 100u

static bool starts_copy(const struct fs_op *op)
{
	return op->range.from_offset == 0 && op->range.from_ino != op->ino;
}

/* Whether the first call has done the work of this one, which is `op`. Then *n is its result. */
static bool is_copied_already(const struct mount *m, struct file *source, const struct file *target,
                              const struct fs_op *op, uint64_t *n)
{
	struct copying *c = &source->copying;
	const uint64_t left = c->copied - c->next;
	const bool answers = c->target == target->handle && op->range.from_offset == c->next &&
	                     op->range.offset == c->start + c->next &&
	                     (left > 0 || mount_now_ms(m) < c->ends_until_ms);

	rfs_check(c->next <= c->copied);
	*n = left < op->range.size ? left : op->range.size;
	c->next += *n;
	if (!answers || *n == 0)
		*c = (struct copying){0};
	return answers;
}

/* Returns the number of bytes to request for the call of thread `tid`. If /proc hides the caller, a call
 * for exactly the kernel's size to the start of a file has probably been cut. */
static uint64_t choose_copy_size(const struct mount *m, const struct file *source,
                                 const struct fs_op *op, pid_t tid)
{
	const uint64_t size = op->range.size;
	uint64_t asked;

	if (!starts_copy(op) || size >= FS_COPY_BYTES_MAX)
		return size;
	asked = m->shell->processes->copy_length(m, tid);
	if (asked == 0 && op->range.offset == 0 && size == source->inode->kernel_size)
		return FS_COPY_BYTES_MAX;
	return asked >= FS_COPY_BYTES_MAX ? FS_COPY_BYTES_MAX : size;
}

/* The nodes have copied `copied` bytes for `r`. r->args.size is the kernel's size of the call. Returns the
 * result of the call. */
static uint64_t take_copy_result(const struct request *r, struct file *source, uint64_t copied)
{
	const struct fs_op *op = &r->args.op;
	const uint64_t n = copied < r->args.size ? copied : r->args.size;
	struct copying *c = &source->copying;

	RFS_MAGIC_CHECK(source, FILE_MAGIC);
	if (!starts_copy(op) || n == 0)
		return n;
	*c = (struct copying){r->args.file->handle, op->range.offset, n, copied, 0};
	if (copied < op->range.size && copied < FS_COPY_BYTES_MAX)
		c->ends_until_ms =
		        copied < r->args.size ? UINT64_MAX : mount_now_ms(r->mount) + END_KEPT_MS;
	if (copied > n)
		pages_tell_size(r->mount, source->inode, copied);
	return n;
}

/* Whether the source may go on where the kernel would end the copy, so that the kernel must learn its size
 * before the reply. */
static bool needs_source_size(const struct request *r, const struct file *source, uint64_t copied)
{
	const struct fs_op *op = &r->args.op;

	return (copied == op->range.size || copied == FS_COPY_BYTES_MAX) &&
	       op->range.from_offset + copied >= source->inode->kernel_size;
}

/* args.size bytes have been copied, whether this request has succeeded or not. */
static void source_size_done(struct request *r, const struct fs_result *res)
{
	if (res->err == 0)
		pages_tell_size(r->mount, r->inode, res->attr.size);
	(void)send_reply_write(request_take(r), (size_t)r->args.size);
}

static void copy_done(struct request *r, const struct fs_result *res)
{
	struct file *source = r->args.ctx;
	const struct request_args size = {.op = {.kind = FS_OP_GETATTR, .ino = source->inode->ino},
	                                  .done = source_size_done,
	                                  .handles_errors = true,
	                                  .file = source,
	                                  .size = take_copy_result(r, source, res->value)};

	if (needs_source_size(r, source, res->value))
		request_start(r->mount, request_take(r), &size);
	else
		(void)send_reply_write(request_take(r), (size_t)size.size);
}

static void start_copy(fuse_req_t req, struct request_args a, struct file *source)
{
	struct mount *m = mount_of(req);
	uint64_t n;

	if (is_copied_already(m, source, a.file, &a.op, &n)) {
		(void)send_reply_write(req, (size_t)n);
		return;
	}
	a.ctx = source;
	a.size = a.op.range.size;
	a.op.range.size = choose_copy_size(m, source, &a.op, fuse_req_ctx(req)->pid);
	request_start(m, req, &a);
}

void op_copy_file_range(fuse_req_t req, fuse_ino_t from, off_t from_off,
                        struct fuse_file_info *from_fi, fuse_ino_t to, off_t to_off,
                        struct fuse_file_info *to_fi, size_t len, int flags)
{
	const struct request_args a = {
	        .op = {.kind = FS_OP_COPY,
	               .range = {.from_ino = from,
	                         .from_offset = (uint64_t)from_off,
	                         .offset = (uint64_t)to_off,
	                         .size = len},
	               .ino = to,
	               .flags = file_kill_suid(requester_of(req).uid)},
	        .done = copy_done,
	        .file = file_of(req, to_fi),
	        .ino = to,
	};
	struct file *source = a.file != NULL ? file_of(req, from_fi) : NULL;

	if (source == NULL)
		return;
	/* After EOPNOTSUPP, the kernel copies with read and write requests. */
	if (flags != 0)
		(void)send_reply_err(req, EINVAL);
	else if (virtual_is(from) || virtual_is(to) || past_has(mount_of(req), from) ||
	         source->inode->optimistic_locks != NULL)
		(void)send_reply_err(req, EOPNOTSUPP);
	else
		start_copy(req, a, source);
}
