/* The operations FALLOCATE and COPY. They change a range of a file, but contain no data. */
#include "op_fn.h"

#include <errno.h>
#include "../inodes/file.h"
#include "../inodes/inode.h"
#include "../inodes/quota.h"
#include "../keys/revisions.h"
#include "../lifetime/load.h"
#include "writing.h"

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

/* -EFBIG if the range ends beyond the largest possible file. */
static int check_range(uint64_t offset, uint64_t len)
{
	return offset > FS_FILE_BYTES_MAX || len > FS_FILE_BYTES_MAX - offset ? -EFBIG : 0;
}

int store_op_fallocate(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	enum fs_falloc mode = (enum fs_falloc)op->range.how;
	uint64_t end = op->range.offset + op->range.size, old_size, upto, done;
	bool truncates = store_truncates_first(s, op);
	struct store_inode n;
	int rc;

	if (op->range.how > FS_FALLOC_ZERO_KEEP_SIZE)
		return -EOPNOTSUPP;
	if (op->range.size == 0)
		return -EINVAL;
	/* a hole can be punched at any offset; beyond the end of the file, this changes nothing */
	if (mode != FS_FALLOC_PUNCH && (rc = check_range(op->range.offset, op->range.size)) != 0)
		return rc;
	if ((rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0 ||
	    (rc = store_check_regular(&n)) != 0)
		return rc;
	old_size = n.attr.size;
	if (!keeps_size(mode) && end > old_size &&
	    (rc = store_quota_check(s, n.quota, 0, end - old_size)) != 0)
		return rc;
	store_value_begin(s, &n);
	if (truncates) {
		store_file_resize(s, &n, 0);
		old_size = 0;
	}
	upto = end < op->range.offset || end > old_size ? old_size : end;
	if (makes_zeros(mode) && op->range.offset < upto) {
		done = store_file_zero(s, &n, op->range.offset, upto - op->range.offset);
		res->value = done < upto ? done : 0;
	}
	if (!keeps_size(mode) && end > old_size)
		store_file_resize(s, &n, end);
	store_end_write(s, op, &n, truncates || makes_zeros(mode) || n.attr.size != old_size);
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
	uint64_t left = op->range.from_offset < from->attr.size
	                        ? from->attr.size - op->range.from_offset
	                        : 0;
	uint64_t len = op->range.size < left ? op->range.size : left;

	return len < FS_COPY_BYTES_MAX ? len : FS_COPY_BYTES_MAX;
}

int store_op_copy(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	bool truncates = store_truncates_first(s, op);
	struct store_inode from, to;
	uint64_t len;
	int rc = load_both(s, op, &from, &to);

	if (rc != 0)
		return rc;
	if (truncates && op->ino == op->range.from_ino)
		return -EINVAL;
	len = bytes_to_copy(op, &from);
	if ((rc = check_range(op->range.offset, len)) != 0)
		return rc;
	if (op->ino == op->range.from_ino && op->range.offset < op->range.from_offset + len &&
	    op->range.from_offset < op->range.offset + len)
		return -EINVAL;
	if (op->range.offset + len > to.attr.size &&
	    (rc = store_quota_check(s, to.quota, 0, op->range.offset + len - to.attr.size)) != 0)
		return rc;
	res->value = len;
	if (len > 0 || truncates) {
		buf_clear(&s->out);
		store_file_read(s, &from, op->range.from_offset, len, &s->out);
		if (s->fail.code != 0)
			return STORE_FAILED;
		store_value_begin(s, &to);
		if (truncates)
			store_file_resize(s, &to, 0);
		store_file_write(s, &to, op->range.offset, s->out.data, (size_t)len);
		store_end_write(s, op, &to, true);
	}
	return store_result_attr(res, &to);
}
