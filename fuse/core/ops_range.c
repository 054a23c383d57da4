/* fallocate(2), SEEK_DATA, SEEK_HOLE and copy_file_range(2). The nodes do all the work. */
#include "ops.h"

#include <errno.h>
#include <linux/falloc.h>
#include <stdio.h>
#include "copying.h"
#include "handle.h"
#include "pages.h"
#include "past_inodes.h"
#include "reply.h"
#include "request.h"
#include "requester.h"
#include "virtual.h"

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
	if (!convert_falloc_mode(mode, &a.op.range.how))
		(void)fuse_reply_err(req, EOPNOTSUPP);
	else
		request_start(mount_of(req), req, &a);
}

static void seek_done(struct request *r, const struct fs_result *res)
{
	(void)fuse_reply_lseek(request_take(r), (off_t)res->value);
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
		(void)fuse_reply_err(req, EINVAL);
	else
		request_start(mount_of(req), req, &a);
}

/* args.size bytes have been copied, whether this request has succeeded or not. */
static void source_size_done(struct request *r, const struct fs_result *res)
{
	if (res->err == 0)
		pages_tell_size(r->mount, r->inode, res->attr.size);
	(void)fuse_reply_write(request_take(r), (size_t)r->args.size);
}

static void copy_done(struct request *r, const struct fs_result *res)
{
	struct file *source = r->args.ctx;
	const struct request_args size = {.op = {.kind = FS_OP_GETATTR, .ino = source->inode->ino},
	                                  .done = source_size_done,
	                                  .handles_errors = true,
	                                  .file = source,
	                                  .size = copying_take_result(r, source, res->value)};

	if (copying_needs_size(r, source, res->value))
		request_start(r->mount, request_take(r), &size);
	else
		(void)fuse_reply_write(request_take(r), (size_t)size.size);
}

static void start_copy(fuse_req_t req, struct request_args a, struct file *source)
{
	struct mount *m = mount_of(req);
	uint64_t n;

	if (copying_answers(m, source, a.file, &a.op, &n)) {
		(void)fuse_reply_write(req, (size_t)n);
		return;
	}
	a.ctx = source;
	a.size = a.op.range.size;
	a.op.range.size = copying_choose_size(m, source, &a.op, fuse_req_ctx(req)->pid);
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
	/* After EOPNOTSUPP, the kernel copies with read and write requests. If the source file has
	 * a pending truncation, the first read request sends it. */
	if (flags != 0)
		(void)fuse_reply_err(req, EINVAL);
	else if (virtual_is(from) || virtual_is(to) || past_has(mount_of(req), from) ||
	         source->truncation.state == TRUNCATION_PENDING)
		(void)fuse_reply_err(req, EOPNOTSUPP);
	else
		start_copy(req, a, source);
}
