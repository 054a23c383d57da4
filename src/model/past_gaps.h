/* Instead of a filter (past_source.h), FS_OP_PAST_CHANGES with FS_F_EACH can carry a request for gaps. The result then
 * also names the paths whose changes are missing because their history was off. These items have no files. */
#ifndef RFS_MODEL_PAST_GAPS_H
#define RFS_MODEL_PAST_GAPS_H

#include "../base/buf.h"
#include "op.h"

#define PAST_GAPS_BYTES 8u

/* The request is encoded into `room`, which must be an empty buffer. `op` points into `room` afterwards. */
static inline void past_gaps_put(struct fs_op *op, struct buf *room)
{
	buf_put_u64(room, 0);
	op->past.points = room->data;
	op->past.points_len = PAST_GAPS_BYTES;
}

#endif
