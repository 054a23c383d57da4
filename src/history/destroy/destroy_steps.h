/* Sends the operations of `raftctl destroy`. Each works on many records, and may take several requests. */
#ifndef RFS_HISTORY_DESTROY_DESTROY_STEPS_H
#define RFS_HISTORY_DESTROY_DESTROY_STEPS_H

#include "destruction.h"

struct destroy_step {
	struct fs_op op;
	/* Called for each record that an FS_OP_PAST_TRACE returns. */
	void (*on_trace)(struct destroy_step *step, const struct past_trace *t);
	struct destruction *f;
	void *ctx; /* for the use of on_trace() */
	/* The results of on_trace(): sets of inode numbers, or of the numbers under which file contents are stored.
	 * Each callback decides which sets it fills. */
	struct destroy_numbers found, dirs, named;
	struct fs_result res; /* the result of the last request */
};

/* Send step->op repeatedly, each time with the cursor from the last reply, until the nodes report that it is complete.
 * A reply can lack its cursor if the nodes have erased it while scrubbing their disks. Then the previous cursor is sent
 * again. */
void destroy_repeat_step(struct destroy_step *step);
/* Run step->op on one kind of records in the store, such as inodes or directory entries. `records` is the kind.
 * `numbers` limits the operation to these inode or content numbers, and must be sorted. If it is NULL, all records of
 * the kind are processed. */
void destroy_run_step(struct destroy_step *step, enum past_records records,
                      const struct destroy_numbers *numbers);

#endif
