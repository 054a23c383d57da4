/* fallocate(2), SEEK_DATA, SEEK_HOLE and copy_file_range(2). */
#include "ops.h"

#include <errno.h>
#include <linux/falloc.h>
#include <stdio.h>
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
	        .file = file_of(req, fi),
	        .ino = ino,
	};

	if (a.file == NULL)
		return;
	if (virtual_is(ino))
		(void)fuse_reply_err(req, EACCES);
	else if (!convert_falloc_mode(mode, &a.op.range.how))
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
	        .file = file_of(req, fi),
	        .ino = ino,
	};

	if (a.file == NULL)
		return;
	if (virtual_is(ino) || (whence != SEEK_DATA && whence != SEEK_HOLE))
		(void)fuse_reply_err(req, EINVAL);
	else
		request_start(mount_of(req), req, &a);
}

/* ---- copy_file_range(2) ----
 *
 * The nodes copy a large file by themselves. A small one is read as by read(2) and then written, so
 * that all calls of cp(1) get one version of it (reading.h). */

static void copy_done(struct request *r, const struct fs_result *res)
{
	(void)fuse_reply_write(request_take(r),
	                       r->args.op.kind == FS_OP_COPY ? res->value : r->args.size);
}

static struct request_args write_args(fuse_req_t req, const struct request_args *read, size_t len)
{
	return (struct request_args){.op = {.kind = FS_OP_WRITE,
	                                    .ino = read->copy_to->inode->ino,
	                                    .write = {.offset = read->copy_offset},
	                                    .flags = file_kill_suid(requester_of(req).uid)},
	                             .done = copy_done,
	                             .file = read->copy_to,
	                             .ino = read->copy_to->inode->ino,
	                             .size = len};
}

void ops_write_copied(fuse_req_t req, const struct request_args *read, const void *data, size_t len)
{
	struct request_args a = write_args(req, read, len);

	if (len == 0) {
		(void)fuse_reply_write(req, 0);
		return;
	}
	/* The kernel ends the next call at the size that it knows, without a request. */
	pages_tell_size(mount_of(req), read->file->inode, read->file->reading.bytes.len);
	a.op.write.data = data;
	a.op.write.data_len = (uint32_t)len;
	request_start(mount_of(req), req, &a);
}

static void start_copy(fuse_req_t req, const struct request_args *by_nodes, struct file *source)
{
	struct mount *m = mount_of(req);
	const struct fs_op *op = &by_nodes->op;
	const uint32_t sent =
	        m->resumed != NULL && m->resumed->change != 0 ? m->resumed->op_kind : FS_OP_NONE;
	struct request_args a = {.file = source,
	                         .ino = op->range.from_ino,
	                         .offset = op->range.from_offset,
	                         .size = op->range.size,
	                         .copy_to = by_nodes->file,
	                         .copy_offset = op->range.offset};

	if (sent == FS_OP_WRITE) {
		a = write_args(req, &a, m->resumed->write_size);
		request_start(m, req, &a);
	} else if (sent == FS_OP_COPY || a.ino == op->ino ||
	           source->inode->kernel_size > FS_READ_BYTES_MAX) {
		request_start(m, req, by_nodes);
	} else {
		ops_start_read(req, &a);
	}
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
		start_copy(req, &a, source);
}
