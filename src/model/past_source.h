/* A filter for the operations that read the history, FS_OP_PAST_CHANGES and FS_OP_PAST_LIST. It selects the changes of
 * one job or user command (source.h), so that the node can skip the rest of the history.
 *
 * The client sends the filter in fs_op.past.points. */
#ifndef RFS_MODEL_PAST_SOURCE_H
#define RFS_MODEL_PAST_SOURCE_H

#include "../base/buf.h"
#include "op.h"

#define PAST_SOURCE_BYTES 16u

/* Two changes that are further apart than this never count as the same user command in the history. A command may pause
 * for up to 60 s between writes to a file that it keeps open. The other 2 s are a margin. */
#define PAST_COMMAND_GAP_NS 62000000000ll

struct past_source {
	uint64_t job;     /* 0: all jobs */
	uint64_t command; /* 0: all commands of the job */
};

/* What the reply to FS_OP_PAST_LIST contains, as returned in fs_result.value. The numbers are part of the protocol. */
enum past_listed {
	PAST_LISTED_ALL = 0, /* consecutive history points, without filtering */
	/* Pairs of adjacent history points. The requested job or command may have made a change between the two points
	 * of each pair. */
	PAST_LISTED_PAIRS = 1,
	/* No points, because access rules forbid the caller to see who made the changes. The caller must use
	 * FS_OP_PAST_CHANGES instead. */
	PAST_LISTED_NONE = 2,
	/* The answers to the query `struct past_activity` below. COMPLETE: the history shows all changes that the
	 * requested job or command made. INCOMPLETE: the history may be missing some of those changes. */
	PAST_LISTED_COMPLETE = 3,
	PAST_LISTED_INCOMPLETE = 4,
};

static inline bool past_source_has(struct past_source source, uint64_t job, uint64_t command)
{
	return source.job == 0 ||
	       (job == source.job && (source.command == 0 || command == source.command));
}

/* Make `op`, a read of the history, ask only for the changes that the job or command `source` made. The filter is
 * encoded into `room`, which must be an empty buffer. `op` points into `room` afterwards. */
static inline void past_source_put(struct fs_op *op, struct past_source source, struct buf *room)
{
	if (source.job == 0)
		return;
	buf_put_u64(room, source.job);
	buf_put_u64(room, source.command);
	op->past.points = room->data;
	op->past.points_len = PAST_SOURCE_BYTES;
}

static inline struct past_source past_source_get(const struct fs_op *op)
{
	struct reader r = reader_of(op->past.points, op->past.points_len);
	struct past_source source = {0};

	if (op->past.points_len == PAST_SOURCE_BYTES) {
		source.job = reader_u64(&r);
		source.command = reader_u64(&r);
	}
	return source;
}

/* A query that a client sends in FS_OP_PAST_LIST. It asks whether some changes of a job or user command may be missing
 * from the history. */
struct past_activity {
	struct past_source source;
	uint64_t first, last; /* log indexes of the first and last known change of `source` */
};

/* Make `op` ask whether the history is missing changes of the job or command a.source. The query is encoded into
 * `room`, which must be an empty buffer. `op` points into `room` afterwards. */
static inline void past_activity_put(struct fs_op *op, struct past_activity a, struct buf *room)
{
	past_source_put(op, a.source, room);
	buf_put_u64(room, a.first);
	buf_put_u64(room, a.last);
	op->past.points = room->data;
	op->past.points_len = (uint32_t)room->len;
}

static inline bool past_activity_get(const struct fs_op *op, struct past_activity *a)
{
	struct reader r = reader_of(op->past.points, op->past.points_len);

	a->source.job = reader_u64(&r);
	a->source.command = reader_u64(&r);
	a->first = reader_u64(&r);
	a->last = reader_u64(&r);
	return !r.bad;
}

#endif
