/* Changes that a mount sends later than the program made them: the truncation of open(O_TRUNC), and
 * bytes that were changed through a mapping. They must not undo what others have done meanwhile. */
#include "op_fn.h"

#include <errno.h>
#include "../inodes/file.h"
#include "../inodes/inode.h"
#include "../keys/revisions.h"
#include "../lifetime/load.h"
#include "writing.h"

static int load_regular(struct store *s, uint64_t ino, struct store_inode *n)
{
	int rc = store_inode_load(s, ino, -ESTALE, n);

	return rc != 0 ? rc : store_check_regular(n);
}

static int read_into_out(struct store *s, const struct store_inode *n, uint64_t from, uint64_t len)
{
	buf_clear(&s->out);
	store_file_read(s, n, from, len, &s->out);
	return s->fail.code != 0 ? STORE_FAILED : 0;
}

int store_op_truncate_deferred(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = load_regular(s, op->ino, &n);
	int64_t mtime_ns;

	if (rc != 0)
		return rc;
	if (n.rewritten_at > op->version || n.attr.size < op->attr.size ||
	    n.attr.size - op->attr.size > FS_COPY_BYTES_MAX)
		return store_result_attr(res, &n);
	if ((rc = read_into_out(s, &n, op->attr.size, FS_COPY_BYTES_MAX)) != 0)
		return rc;
	store_value_begin(s, &n);
	store_file_resize(s, &n, 0);
	store_file_write(s, &n, 0, s->out.data, s->out.len);
	if (n.attr.version <= op->version)
		store_drop_privileges(s, op, &n);
	mtime_ns = n.attr.mtime_ns;
	store_inode_touch(s, &n, true);
	if ((op->attr.valid & FS_SET_MTIME) != 0 || mtime_ns != op->attr.mtime_ns)
		n.attr.mtime_ns = mtime_ns;
	store_end_change(s, &n, true);
	return store_result_attr(res, &n);
}

int store_op_write_mapped(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	size_t n_groups = op->write.data_len / FS_GROUP_SIZE;
	struct store_inode n;
	int rc;

	if (op->write.data_len % FS_GROUP_SIZE != 0 || op->write.data_len > FS_WRITE_BYTES_MAX)
		return -EINVAL;
	if ((rc = load_regular(s, op->ino, &n)) != 0 ||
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
