/* SETATTR and WRITE. */
#include "op_fn.h"

#include <errno.h>
#include <sys/stat.h>
#include "../inodes/acl.h"
#include "../inodes/file.h"
#include "../inodes/inode.h"
#include "../inodes/quota.h"
#include "../inodes/xattr.h"
#include "../keys/revisions.h"
#include "../lifetime/load.h"
#include "writing.h"

#define VALID_ALL                                                                                  \
	((uint32_t)(FS_SET_MODE | FS_SET_UID | FS_SET_GID | FS_SET_SIZE | FS_SET_ATIME |           \
	            FS_SET_MTIME | FS_SET_ATIME_NOW | FS_SET_MTIME_NOW | FS_SET_CTIME))

static int check_growth(const struct store *s, const struct store_inode *n, uint64_t end)
{
	return end > n->attr.size ? store_quota_check(s, n->quota, 0, end - n->attr.size) : 0;
}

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
		store_kill_set_id(n);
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
		return store_op_truncate_deferred(s, op, res);
	if ((rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0 ||
	    (rc = check_setattr(s, op, &n)) != 0)
		return rc;
	if ((op->attr.valid & FS_SET_SIZE) != 0) {
		store_value_begin(s, &n);
		if (store_truncates_first(s, op))
			store_file_resize(s, &n, 0);
		store_file_resize(s, &n, op->attr.size);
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

static uint64_t offset_of(const struct fs_op *op, const struct store_inode *n)
{
	if ((op->flags & FS_F_APPEND) == 0)
		return op->write.offset;
	return (op->flags & FS_F_TRUNC) != 0 ? 0 : n->attr.size;
}

int store_op_write(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	uint64_t offset, rewritten_at;
	int rc;

	if ((op->flags & FS_F_MAPPED) != 0)
		return store_op_write_mapped(s, op, res);
	if (op->write.data_len > FS_WRITE_BYTES_MAX)
		return -EINVAL;
	if ((rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0 ||
	    (rc = store_check_regular(&n)) != 0)
		return rc;
	offset = offset_of(op, &n);
	if (offset > FS_FILE_BYTES_MAX || op->write.data_len > FS_FILE_BYTES_MAX - offset)
		return -EFBIG;
	if ((rc = check_growth(s, &n, op->write.data_len > 0 ? offset + op->write.data_len : 0)) !=
	    0)
		return rc;
	res->value = offset;
	rewritten_at = n.rewritten_at;
	store_value_begin(s, &n);
	if ((op->flags & FS_F_TRUNC) != 0)
		store_file_resize(s, &n, 0);
	store_file_write(s, &n, offset, op->write.data, op->write.data_len);
	if ((op->flags & (FS_F_APPEND | FS_F_TRUNC)) == FS_F_APPEND)
		n.rewritten_at = rewritten_at;
	if (op->write.data_len > 0 || (op->flags & FS_F_TRUNC) != 0)
		store_end_write(s, op, &n, true);
	return store_result_attr(res, &n);
}
