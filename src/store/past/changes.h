/* Lists the changes between points. */
#ifndef RFS_STORE_PAST_CHANGES_H
#define RFS_STORE_PAST_CHANGES_H

#include "../records/state.h"

/* Append one page of the result of FS_OP_PAST_CHANGES to s->out. Returns 1 if it is the last one, 0, or
 * an error. */
int store_past_changes(struct store *s, const struct fs_op *op);

#endif
