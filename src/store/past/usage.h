/* Estimates which directories use the space of the history. */
#ifndef RFS_STORE_PAST_USAGE_H
#define RFS_STORE_PAST_USAGE_H

#include "../records/state.h"

/* Append one page of the result of FS_OP_PAST_USAGE to s->out. Returns 1 if it is the last one, 0, or an
 * error. */
int store_past_usage(struct store *s, const struct fs_op *op);

#endif
