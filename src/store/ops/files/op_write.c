/* The operations SETATTR, WRITE, FALLOCATE and COPY. */
#include "op_write.h"

#include <errno.h>
#include <sys/stat.h>
#include "../../../base/minmax.h"
#include "../../inodes/acl.h"
#include "../../inodes/file.h"
#include "../../inodes/inode.h"
#include "../../inodes/quota.h"
#include "../../inodes/xattr.h"
#include "../../keys/revisions.h"
#include "../../lifetime/load.h"
#include "emptying.h"

#define VALID_ALL                                                                                  \
	((uint32_t)(FS_SET_MODE | FS_SET_UID | FS_SET_GID | FS_SET_SIZE | FS_SET_ATIME |           \
	            FS_SET_MTIME | FS_SET_ATIME_NOW | FS_SET_MTIME_NOW | FS_SET_CTIME))

/* ---- steps that all of them share ---- */

/* -EFBIG if the range ends beyond the largest possible file. */
static int check_range(uint64_t offset, uint64_t len)
{
	return offset > FS_FILE_BYTES_MAX || len > FS_FILE_BYTES_MAX - offset ? -EFBIG : 0;
}

static int check_growth(const struct store *s, const struct store_inode *n, uint64_t end)
{
	return end > n->attr.size ? store_quota_check(s, n->quota, 0, end - n->attr.size) : 0;
}

static int read_into_out(struct store *s, const struct store_inode *n, uint64_t from, uint64_t len)
{
	buf_clear(&s->out);
	store_file_read(s, n, from, len, &s->out);
	return store_status(s);
}

/* Clear the set-id bits as Linux does. If the group may not execute the file, the set-group-id bit
 * does not give any rights (it once meant mandatory locking), so it stays. */
static void kill_set_id(struct store_inode *n)
{
	n->attr.mode &= ~(uint32_t)S_ISUID;
	if ((n->attr.mode & S_IXGRP) != 0)
		n->attr.mode &= ~(uint32_t)S_ISGID;
}

/* Remove the capabilities of a changed file, and its set-id bits if `op` says so. */
static void drop_privileges(struct store *s, const struct fs_op *op, struct store_inode *n)
{
	if ((op->flags & FS_F_KILL_SUID) != 0)
		kill_set_id(n);
	store_xattr_drop_privileges(s, n);
}

void store_end_write(struct store *s, const struct fs_op *op, struct store_inode *n, bool content)
{
	drop_privileges(s, op, n);
	store_inode_touch(s, n, content);
	store_end_change(s, n, content);
}

/* ---- changes that a mount sends later than the program made them: the truncation of open(O_TRUNC), and
 * bytes that were changed through a mapping. They must not undo what others have done meanwhile. ---- */

static int truncate_deferred(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = store_inode_load_regular(s, op->ino, &n);
	struct emptying emptying;
	int64_t mtime_ns, ctime_ns;

	if (rc != 0)
		return rc;
	emptying = store_emptying_of(s, op, &n);
	if (!emptying.happens)
		return store_result_attr(res, &n);
	store_value_begin(s, &n);
	store_empty(s, &n, emptying);
	if (n.attr.version <= op->version)
		drop_privileges(s, op, &n);
	mtime_ns = n.attr.mtime_ns;
	ctime_ns = n.attr.ctime_ns;
	store_inode_touch(s, &n, true);
	if ((op->attr.valid & FS_SET_MTIME) != 0 || mtime_ns != op->attr.mtime_ns)
		n.attr.mtime_ns = mtime_ns;
	else if (op->emptying.mtime_ns != 0)
		n.attr.mtime_ns = op->emptying.mtime_ns;
	if (op->emptying.mtime_ns > ctime_ns)
		n.attr.ctime_ns = op->emptying.mtime_ns;
	store_end_change(s, &n, true);
	return store_result_attr(res, &n);
}

static int write_mapped(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	size_t n_groups = op->write.data_len / FS_GROUP_SIZE;
	struct store_inode n;
	int rc;

	if (op->write.data_len % FS_GROUP_SIZE != 0 || op->write.data_len > FS_WRITE_BYTES_MAX)
		return -EINVAL;
	if ((rc = store_inode_load_regular(s, op->ino, &n)) != 0 ||
	    (rc = read_into_out(s, &n, op->write.offset, n_groups * FS_GROUP_BYTES)) != 0)
		return rc;
	res->value = n.attr.version;
	if (s->out.len > 0) {
		for (size_t at = 0; at < s->out.len; at++)
			s->out.data[at] = fs_groups_byte(op->write.data, at, s->out.data[at]);
		store_value_begin(s, &n);
		store_file_write(s, &n, op->write.offset, s->out.data, s->out.len);
		store_end_write(s, op, &n, true);
	}
	return store_result_attr(res, &n);
}

/* ---- SETATTR and WRITE ---- */

static int check_setattr(const struct store *s, const struct fs_op *op, const struct store_inode *n)
{
	int rc;

	if ((op->attr.valid & FS_SET_SIZE) != 0) {
		if ((rc = store_check_regular(n)) != 0)
			return rc;
		if (op->attr.size > FS_FILE_BYTES_MAX)
			return -EFBIG;
		if ((rc = check_growth(s, n, op->attr.size)) != 0)
			return rc;
	}
	return (op->attr.valid & FS_SET_MODE) != 0 &&
	                       (op->attr.mode & ~(uint32_t)(S_IFMT | 07777)) != 0
	               ? -EINVAL
	               : 0;
}

static void set_owner_and_mode(const struct fs_op *op, struct store_inode *n)
{
	bool chown = (op->attr.valid & (FS_SET_UID | FS_SET_GID)) != 0;
	/* A mount reports the sticky bit for files with an owning session or a time to live. `chmod
	 * u+x` sends that bit back, so ignore it for these files. */
	uint32_t bits = n->attr.owner != 0 || n->attr.ttl_s != 0 ? 06777 : 07777;

	if (chown || (op->attr.valid & FS_SET_MODE) != 0)
		/* Keep the directory even when empty, or its permissions would be lost. */
		n->vanishes_if_empty = false;
	if ((op->attr.valid & FS_SET_UID) != 0)
		n->attr.uid = op->attr.uid;
	if ((op->attr.valid & FS_SET_GID) != 0)
		n->attr.gid = op->attr.gid;
	if ((op->attr.valid & FS_SET_MODE) != 0)
		n->attr.mode = (n->attr.mode & S_IFMT) | (op->attr.mode & bits);
	else if (!S_ISDIR(n->attr.mode) && (chown || (op->flags & FS_F_KILL_SUID) != 0))
		kill_set_id(n);
}

static void set_times(struct store *s, const struct fs_op *op, struct store_inode *n)
{
	int64_t old_ctime = n->attr.ctime_ns;
	/* if true, store_inode_touch() also sets mtime */
	bool now = (op->attr.valid & (FS_SET_SIZE | FS_SET_MTIME_NOW)) != 0;

	store_inode_touch(s, n, now);
	if ((op->attr.valid & FS_SET_CTIME) != 0 && op->attr.ctime_ns > old_ctime)
		n->attr.ctime_ns = op->attr.ctime_ns;
	if ((op->attr.valid & FS_SET_ATIME_NOW) != 0)
		n->attr.atime_ns = s->now_ns;
	else if ((op->attr.valid & FS_SET_ATIME) != 0)
		n->attr.atime_ns = op->attr.atime_ns;
	if ((op->attr.valid & FS_SET_MTIME) != 0 && (op->attr.valid & FS_SET_MTIME_NOW) == 0)
		n->attr.mtime_ns = op->attr.mtime_ns;
}

int store_op_setattr(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc;

	if ((op->attr.valid & ~VALID_ALL) != 0)
		return -EINVAL;
	if ((op->flags & FS_F_DEFERRED) != 0)
		return truncate_deferred(s, op, res);
	if ((rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0 ||
	    (rc = check_setattr(s, op, &n)) != 0)
		return rc;
	if ((op->attr.valid & FS_SET_SIZE) != 0) {
		store_value_begin(s, &n);
		store_empty(s, &n, store_emptying_of(s, op, &n));
		store_file_resize(s, &n, op->attr.size);
		store_note_truncation(s, &n);
	}
	if ((op->attr.valid & (FS_SET_SIZE | FS_SET_UID | FS_SET_GID)) != 0)
		store_xattr_drop_privileges(s, &n);
	set_owner_and_mode(op, &n);
	if ((op->attr.valid & FS_SET_MODE) != 0)
		store_acl_chmod(s, &n);
	set_times(s, op, &n);
	store_end_change(s, &n, (op->attr.valid & FS_SET_SIZE) != 0);
	return store_result_attr(res, &n);
}

int store_op_write(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const bool appends = (op->flags & FS_F_APPEND) != 0;
	struct emptying emptying;
	struct store_inode n;
	uint64_t offset, rewritten_at;
	int rc;

	if ((op->flags & FS_F_MAPPED) != 0)
		return write_mapped(s, op, res);
	if (op->write.data_len > FS_WRITE_BYTES_MAX)
		return -EINVAL;
	if ((rc = store_inode_load_regular(s, op->ino, &n)) != 0)
		return rc;
	emptying = store_emptying_of(s, op, &n);
	offset = appends ? emptying.size_after : op->write.offset;
	if ((rc = check_range(offset, op->write.data_len)) != 0 ||
	    (op->write.data_len > 0 &&
	     (rc = check_growth(s, &n, offset + op->write.data_len)) != 0))
		return rc;
	res->value = offset;
	rewritten_at = n.rewritten_at;
	store_value_begin(s, &n);
	store_empty(s, &n, emptying);
	store_file_write(s, &n, offset, op->write.data, op->write.data_len);
	if (appends && !emptying.happens)
		n.rewritten_at = rewritten_at;
	if (op->write.data_len > 0 || emptying.happens)
		store_end_write(s, op, &n, true);
	return store_result_attr(res, &n);
}

/* ---- FALLOCATE and COPY: they change a range of a file, but contain no data ---- */

static bool keeps_size(enum fs_falloc mode)
{
	return mode == FS_FALLOC_KEEP_SIZE || mode == FS_FALLOC_PUNCH ||
	       mode == FS_FALLOC_ZERO_KEEP_SIZE;
}

static bool makes_zeros(enum fs_falloc mode)
{
	return mode == FS_FALLOC_PUNCH || mode == FS_FALLOC_ZERO ||
	       mode == FS_FALLOC_ZERO_KEEP_SIZE;
}

int store_op_fallocate(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	enum fs_falloc mode = (enum fs_falloc)op->range.how;
	uint64_t end = op->range.offset + op->range.size, old_size, upto, done;
	struct emptying emptying;
	struct store_inode n;
	int rc;

	if (op->range.how > FS_FALLOC_ZERO_KEEP_SIZE)
		return -EOPNOTSUPP;
	if (op->range.size == 0)
		return -EINVAL;
	/* a hole can be punched at any offset; beyond the end of the file, this changes nothing */
	if (mode != FS_FALLOC_PUNCH && (rc = check_range(op->range.offset, op->range.size)) != 0)
		return rc;
	if ((rc = store_inode_load_regular(s, op->ino, &n)) != 0)
		return rc;
	emptying = store_emptying_of(s, op, &n);
	old_size = emptying.size_after;
	if (!keeps_size(mode) && (rc = check_growth(s, &n, end)) != 0)
		return rc;
	store_value_begin(s, &n);
	store_empty(s, &n, emptying);
	upto = end < op->range.offset || end > old_size ? old_size : end;
	if (makes_zeros(mode) && op->range.offset < upto) {
		done = store_file_zero(s, &n, op->range.offset, upto - op->range.offset);
		res->value = done < upto ? done : 0;
	}
	if (!keeps_size(mode) && end > old_size)
		store_file_resize(s, &n, end);
	store_end_write(s, op, &n, emptying.happens || makes_zeros(mode) || n.attr.size != old_size);
	return store_result_attr(res, &n);
}

/* Read the inodes of both files of a COPY operation, and check that they are regular files. */
static int load_both(struct store *s, const struct fs_op *op, struct store_inode *from,
                     struct store_inode *to)
{
	int rc = store_inode_load(s, op->range.from_ino, -ESTALE, from);

	if (rc == 0)
		rc = store_inode_load(s, op->ino, -ESTALE, to);
	if (rc == 0)
		rc = store_check_regular(from);
	return rc == 0 ? store_check_regular(to) : rc;
}

static uint64_t bytes_to_copy(const struct fs_op *op, const struct store_inode *from)
{
	const uint64_t left = from->attr.size - min_u64(op->range.from_offset, from->attr.size);

	return min_u64(min_u64(op->range.size, left), FS_COPY_BYTES_MAX);
}

int store_op_copy(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode from, to;
	struct emptying emptying;
	uint64_t len;
	int rc = load_both(s, op, &from, &to);

	if (rc != 0)
		return rc;
	emptying = store_emptying_of(s, op, &to);
	if (emptying.happens && op->ino == op->range.from_ino)
		return -EINVAL;
	len = bytes_to_copy(op, &from);
	if ((rc = check_range(op->range.offset, len)) != 0)
		return rc;
	if (op->ino == op->range.from_ino && op->range.offset < op->range.from_offset + len &&
	    op->range.from_offset < op->range.offset + len)
		return -EINVAL;
	if ((rc = check_growth(s, &to, op->range.offset + len)) != 0)
		return rc;
	res->value = len;
	if (len > 0 || emptying.happens) {
		store_value_begin(s, &to);
		store_empty(s, &to, emptying);
		if (read_into_out(s, &from, op->range.from_offset, len) != 0)
			return STORE_FAILED;
		store_file_write(s, &to, op->range.offset, s->out.data, (size_t)len);
		store_end_write(s, op, &to, true);
	}
	return store_result_attr(res, &to);
}
