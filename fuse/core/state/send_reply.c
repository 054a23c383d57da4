/* Encodes replies as the structs of <linux/fuse.h>. */
#include "send_reply.h"

#include <errno.h>
#include <linux/fuse.h>
#include <string.h>
#include "mount_state.h"

#define ERRNO_MAX 511 /* the kernel rejects a reply with a higher one */

static int send_and_free(fuse_req_t req, int errnum, const void *body, size_t len)
{
	struct mount *m = mount_of(req);
	const int rc = m->shell->kernel.write_reply(m, req, errnum, body, len);

	fuse_reply_none(req); /* only frees it */
	return rc;
}

int send_reply_err(fuse_req_t req, int errnum)
{
	struct mount *m = mount_of(req);
	const pid_t tid = fuse_req_ctx(req)->pid;

	rfs_check(errnum >= 0 && errnum <= ERRNO_MAX);
	if (errnum == ESTALE && tid > 0)
		(void)repeated_calls_add(&m->repeated_calls, tid, mount_now_ms(m));
	return send_and_free(req, errnum, NULL, 0);
}

int send_reply_buf(fuse_req_t req, const char *bytes, size_t size)
{
	return send_and_free(req, 0, bytes, size);
}

int send_reply_readlink(fuse_req_t req, const char *target)
{
	return send_and_free(req, 0, target, strlen(target));
}

/* ---- names and attributes ---- */

static uint32_t nanoseconds_of(double timeout_s)
{
	rfs_check(timeout_s >= 0);
	return (uint32_t)((timeout_s - (double)(uint64_t)timeout_s) * 1e9);
}

static struct fuse_attr encode_attr(const struct stat *st)
{
	return (struct fuse_attr){.ino = st->st_ino,
	                          .size = (uint64_t)st->st_size,
	                          .blocks = (uint64_t)st->st_blocks,
	                          .atime = (uint64_t)st->st_atim.tv_sec,
	                          .mtime = (uint64_t)st->st_mtim.tv_sec,
	                          .ctime = (uint64_t)st->st_ctim.tv_sec,
	                          .atimensec = (uint32_t)st->st_atim.tv_nsec,
	                          .mtimensec = (uint32_t)st->st_mtim.tv_nsec,
	                          .ctimensec = (uint32_t)st->st_ctim.tv_nsec,
	                          .mode = st->st_mode,
	                          .nlink = (uint32_t)st->st_nlink,
	                          .uid = st->st_uid,
	                          .gid = st->st_gid,
	                          .rdev = (uint32_t)st->st_rdev,
	                          .blksize = (uint32_t)st->st_blksize};
}

static struct fuse_entry_out encode_entry(const struct fuse_entry_param *e)
{
	return (struct fuse_entry_out){.nodeid = e->ino,
	                               .generation = e->generation,
	                               .entry_valid = (uint64_t)e->entry_timeout,
	                               .attr_valid = (uint64_t)e->attr_timeout,
	                               .entry_valid_nsec = nanoseconds_of(e->entry_timeout),
	                               .attr_valid_nsec = nanoseconds_of(e->attr_timeout),
	                               .attr = encode_attr(&e->attr)};
}

/* `out` is not const here and in send_reply_attr(), because a signal handler may clear its timeouts
 * (reply_deadline.h). */
int send_reply_entry(fuse_req_t req, const struct fuse_entry_param *e)
{
	struct fuse_entry_out out = encode_entry(e);

	return send_and_free(req, 0, &out, sizeof(out));
}

int send_reply_attr(fuse_req_t req, const struct stat *st, double timeout_s)
{
	struct fuse_attr_out out = {.attr_valid = (uint64_t)timeout_s,
	                            .attr_valid_nsec = nanoseconds_of(timeout_s),
	                            .attr = encode_attr(st)};

	return send_and_free(req, 0, &out, sizeof(out));
}

int send_reply_statfs(fuse_req_t req, const struct statvfs *st)
{
	const struct fuse_statfs_out out = {.st = {.blocks = st->f_blocks,
	                                           .bfree = st->f_bfree,
	                                           .bavail = st->f_bavail,
	                                           .files = st->f_files,
	                                           .ffree = st->f_ffree,
	                                           .bsize = (uint32_t)st->f_bsize,
	                                           .namelen = (uint32_t)st->f_namemax,
	                                           .frsize = (uint32_t)st->f_frsize}};

	return send_and_free(req, 0, &out, sizeof(out));
}

int send_reply_xattr(fuse_req_t req, size_t size)
{
	const struct fuse_getxattr_out out = {.size = (uint32_t)size};

	return send_and_free(req, 0, &out, sizeof(out));
}

/* ---- open files ---- */

static struct fuse_open_out encode_open(const struct fuse_file_info *fi)
{
	struct fuse_open_out out = {.fh = fi->fh};

	if (fi->direct_io)
		out.open_flags |= FOPEN_DIRECT_IO;
	if (fi->keep_cache)
		out.open_flags |= FOPEN_KEEP_CACHE;
	if (fi->noflush)
		out.open_flags |= FOPEN_NOFLUSH;
	return out;
}

int send_reply_open(fuse_req_t req, const struct fuse_file_info *fi)
{
	const struct fuse_open_out out = encode_open(fi);

	return send_and_free(req, 0, &out, sizeof(out));
}

int send_reply_create(fuse_req_t req, const struct fuse_entry_param *e,
                      const struct fuse_file_info *fi)
{
	const struct {
		struct fuse_entry_out entry;
		struct fuse_open_out open;
	} out = {encode_entry(e), encode_open(fi)};

	static_assert(sizeof(out) == sizeof(out.entry) + sizeof(out.open));
	return send_and_free(req, 0, &out, sizeof(out));
}

int send_reply_write(fuse_req_t req, size_t count)
{
	const struct fuse_write_out out = {.size = (uint32_t)count};

	rfs_check(count <= UINT32_MAX);
	return send_and_free(req, 0, &out, sizeof(out));
}

int send_reply_lock(fuse_req_t req, const struct flock *lock)
{
	struct fuse_lk_out out = {
	        .lk = {.type = (uint32_t)lock->l_type, .pid = (uint32_t)lock->l_pid}};

	if (lock->l_type != F_UNLCK) {
		out.lk.start = (uint64_t)lock->l_start;
		out.lk.end = INT64_MAX;
		if (lock->l_len != 0)
			out.lk.end = out.lk.start + (uint64_t)lock->l_len - 1;
	}
	return send_and_free(req, 0, &out, sizeof(out));
}

int send_reply_lseek(fuse_req_t req, off_t offset)
{
	const struct fuse_lseek_out out = {.offset = (uint64_t)offset};

	return send_and_free(req, 0, &out, sizeof(out));
}
