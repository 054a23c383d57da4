/* Decides which tree shows exactly what was at and below a key at a time, or at a log index, that lies
 * between two points. The point before is exact if the key's first change after it came later than the
 * time. The point after is exact if the key's last change before it came earlier.
 *
 * From FS_VERSION_0_3 on, FS_OP_PAST_FIND returns pages of a struct exact_gap if it has one of two flags:
 *
 *   FS_F_RECURSIVE  for the changes at and below past.path. With past.name: only for the names in that
 *                   directory that begin with it.
 *   FS_F_EACH       for exact_gap.next_index. past.to is that of the previous page.
 *
 * fs_result.value is 1 for the last page. The caller sends the operations. */
#ifndef RFS_MODEL_EXACT_H
#define RFS_MODEL_EXACT_H

#include "when.h"

/* With this bit, fs_op.at is any log index. Each file is then read from the point before or after that
 * index, whichever is exact for the file. If none is, the read fails with RFS_ENOTKEPT. */
#define EXACT_BETWEEN (1ull << 62)

/* The log index in a value of fs_op.at. */
static inline uint64_t exact_index_of(uint64_t at)
{
	return at != PAST_NOW ? at & ~EXACT_BETWEEN : at;
}

struct exact_moment {
	uint64_t index; /* 0: none */
	uint64_t date_ns;
};

struct exact_gap {
	struct exact_moment before, after; /* the two points */
	bool is_present;                   /* `after` is the last change, and is no point yet */
	uint64_t until_ns;                 /* the date of the first change after `after`; 0: none */
	/* The key has not changed before `first`, and not after `last`. */
	struct exact_moment first, last;
	bool has_first;      /* later pages do not change `first` */
	uint64_t next_index; /* the oldest change that is known to be later than the time */
	struct past_cursor cursor;
};

void exact_gap_put(struct buf *b, const struct exact_gap *g);
/* Let `g` include a first change, or a last one. Index 0 changes nothing. */
void exact_add_first(struct exact_gap *g, struct exact_moment m);
void exact_add_last(struct exact_gap *g, struct exact_moment m);
/* Whether `m` is later than the time or index that the FS_OP_PAST_FIND `op` asks for. */
bool exact_is_later(const struct fs_op *op, struct exact_moment m);

/* ---- the client ---- */

struct exact_search {
	struct fs_op op; /* the next operation to send */
	struct exact_gap gap;
	/* The result, for fs_op.at; 0: no tree is exact. It has EXACT_BETWEEN after a search with
	 * FS_F_EACH, and if the key has not changed since the time and is in no later point. */
	uint64_t at;
};

/* Whether `found`, the result of when_find_op(), may differ from the tree that `w` names. */
bool exact_needs_search(const struct when *w, const struct past_point *found);
/* Begin a search for `key`, which has no slash in front and is borrowed. */
struct exact_search exact_search_key(const struct when *w, struct fs_str key, bool is_prefix);
/* Begin a search for an index at which each file can be read on its own. Its only state is `op`. */
struct exact_search exact_search_each(const struct when *w);
/* Take the result of s->op. Returns 1 if s->op must be sent again, 0 at the end, or an error. */
int exact_search_take(struct exact_search *s, const struct fs_result *res);
/* After a search without a result: set `why` to RFS_ENOTKEPT, and name the nearest exact times. */
int exact_search_explain(const struct exact_search *s, struct rfs_err *why);

#endif
