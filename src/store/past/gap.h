/* Finds when a key has changed between two neighbouring points (model/exact.h). */
#ifndef RFS_STORE_PAST_GAP_H
#define RFS_STORE_PAST_GAP_H

#include "points.h"

/* Append one page of the result of an FS_OP_PAST_FIND with a flag to s->out. `before` is the newest point
 * at or before the time, and may be the pending one. Returns 1 if the page is the last one, 0, or an
 * error. */
int store_past_gap(struct store *s, const struct fs_op *op, const struct record_point *before);

#endif
