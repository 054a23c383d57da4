/* Steps that the operations SETATTR, WRITE, FALLOCATE and COPY share. */
#ifndef RFS_STORE_OPS_WRITING_H
#define RFS_STORE_OPS_WRITING_H

#include "../records/state.h"

/* Whether a SETATTR, FALLOCATE or COPY empties the file first. */
static inline bool store_truncates_first(const struct store *s, const struct fs_op *op)
{
	return (op->flags & FS_F_TRUNC) != 0 && store_has(s, FEATURE_TRUNCATE_FIRST);
}

/* Clear the set-id bits as Linux does. If the group may not execute the file, the set-group-id bit
 * does not give any rights (it once meant mandatory locking), so it stays. */
void store_kill_set_id(struct store_inode *n);
/* Remove the capabilities of a changed file, and its set-id bits if `op` says so. */
void store_drop_privileges(struct store *s, const struct fs_op *op, struct store_inode *n);
/* Call this after a change of a file's content. It removes capabilities, and set-id bits if `op`
 * says so, updates ctime, and if `content` is set also mtime, saves the inode and calls
 * opts.on_change. */
void store_end_write(struct store *s, const struct fs_op *op, struct store_inode *n, bool content);

#endif
