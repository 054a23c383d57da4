/* Limits FS_OP_PAST_CHANGES and FS_OP_PAST_LIST to one job or command, so that the node can skip the rest of the history.
 *
 * The limit is sent in the field past.points. Nodes up to release 1.0.0 ignore that field in these operations, and send
 * everything. So it needs no protocol version, but the client must still check each item. */
#ifndef RFS_MODEL_PAST_SOURCE_H
#define RFS_MODEL_PAST_SOURCE_H

#include "../base/buf.h"
#include "op.h"

#define PAST_SOURCE_BYTES 16u

/* The longest pause between two changes of one user command. Writes to an open file count for the command that opened
 * it, unless they pause for 60 s. This value is those 60 s plus a margin. */
#define PAST_COMMAND_GAP_NS 62000000000ll

struct past_source {
	uint64_t job;     /* 0: all jobs */
	uint64_t command; /* 0: all commands of the job */
};

/* fs_result.value of FS_OP_PAST_LIST. The numbers are part of the protocol. */
enum past_listed {
	PAST_LISTED_ALL = 0, /* consecutive points */
	/* Pairs of neighbouring points, between which the source may have made a change. */
	PAST_LISTED_PAIRS = 1,
	/* No points, because the caller may not learn their authors. It must use FS_OP_PAST_CHANGES. */
	PAST_LISTED_NONE = 2,
	/* The answers to a struct past_activity: the history shows all its changes, or may lack some. */
	PAST_LISTED_COMPLETE = 3,
	PAST_LISTED_INCOMPLETE = 4,
};

static inline bool past_source_has(struct past_source source, uint64_t job, uint64_t command)
{
	return source.job == 0 ||
	       (job == source.job && (source.command == 0 || command == source.command));
}

/* Limit `op` to `source`. `op` borrows the bytes of `room`, which must be empty. */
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

/* Asks FS_OP_PAST_LIST whether a command or job may have made changes that no point shows. It takes the place of a
 * struct past_source. Nodes up to release 1.1.0 ignore it, and answer PAST_LISTED_ALL. */
struct past_activity {
	struct past_source source;
	uint64_t first,
	        last; /* the log indexes of the first and the last change that the history shows */
};

/* `op` borrows the bytes of `room`, which must be empty. */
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
