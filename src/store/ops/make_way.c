/* Finds out how far an operation makes a file grow. */
#include "make_way.h"

#include <errno.h>
#include <sys/stat.h>
#include "../inodes/content.h"
#include "../inodes/file.h"
#include "../lifetime/departing.h"
#include "../lifetime/load.h"
#include "../lifetime/tree.h"
#include "op_access.h"

/* The size that the file `n` will have at least after the operation; 0: the operation does not make
 * files longer. */
static uint64_t end_after(const struct fs_op *op, const struct store_inode *n)
{
	uint64_t from = op->range.offset, len = op->range.size;

	if (!fs_op_changes_contents(op) || (op->flags & (FS_F_DEFERRED | FS_F_MAPPED)) != 0)
		return 0;
	if (op->kind == FS_OP_SETATTR)
		return op->attr.size;
	if (op->kind == FS_OP_WRITE) {
		from = (op->flags & FS_F_APPEND) != 0 ? n->attr.size : op->write.offset;
		len = (op->flags & FS_F_TRUNC) == 0 ? op->write.data_len : 0;
	}
	return len > 0 && from <= FS_FILE_BYTES_MAX && len <= FS_FILE_BYTES_MAX - from ? from + len
	                                                                               : 0;
}

int store_make_way(struct store *s, const struct fs_op *op)
{
	struct store_inode n;
	int rc;

	/* A new zone cannot reach the files of a removal that is under way. */
	if (op->kind == FS_OP_ACCESS_SET &&
	    (s->trees->aside.n > 0 || s->departing->parts != NULL) && store_may_begin_zone(s, op))
		return RFS_EBUSYLIMIT;
	if (s->contents->freeing.n == 0 || end_after(op, &(struct store_inode){0}) == 0)
		return 0;
	rc = store_inode_load(s, op->ino, -ESTALE, &n);
	if (rc != 0 || !S_ISREG(n.attr.mode))
		return rc == STORE_FAILED ? rc : 0;
	return store_file_make_way(s, &n, end_after(op, &n));
}
