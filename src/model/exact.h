/* Finds the point of the history that shows a key, and all below it, exactly as it was at a given time or log index.
 * The history keeps the tree only at certain points, and that time lies between two of them. Either point is *exact* if
 * the key did not change between that point and the time.
 *
 * The search uses FS_OP_PAST_FIND with one of two flags, from FS_VERSION_0_3 on. The result is a struct exact_gap,
 * which may take several requests (pages) to complete. fs_result.value is 1 for the last page.
 *
 *   FS_F_RECURSIVE  Find the changes at and below past.path. If past.name is set, only the names in that directory
 *                   that begin with past.name count.
 *   FS_F_EACH       Find the first change of any file after the time (exact_gap.next_index). Set past.to to the
 *                   next_index of the previous page.
 *
 * These functions do no I/O: the caller sends the operations. */
#ifndef RFS_MODEL_EXACT_H
#define RFS_MODEL_EXACT_H

#include "when.h"

/* If this bit is set in fs_op.at, the rest may be any log index, and need not be a point that the history has kept.
 * Each file is then read from the kept point before or after that index, whichever shows the file as it was at the
 * index. If neither does, the read fails with RFS_ENOTKEPT. */
#define EXACT_BETWEEN (1ull << 62)

/* Returns the log index in a value of fs_op.at, without the bit EXACT_BETWEEN. */
static inline uint64_t exact_index_of(uint64_t at)
{
	return at != PAST_NOW ? at & ~EXACT_BETWEEN : at;
}

struct exact_moment {
	uint64_t index; /* a log index; 0: there is no such change */
	uint64_t date_ns;
};

struct exact_gap {
	/* The points in the history before and after the requested time. */
	struct exact_moment before, after;
	bool is_present; /* `after` is the present tree, which the history has not kept yet */
	/* The date of the first change after the point `after`; 0: there is none. */
	uint64_t until_ns;
	/* The key's changes between `before` and `after` are no earlier than `first`, and no later than `last`. */
	struct exact_moment first, last;
	bool has_first;      /* `first` is final: later pages of the result do not change it */
	uint64_t next_index; /* the log index of the oldest known change after the requested time */
	struct past_cursor cursor;
};

void exact_gap_put(struct buf *b, const struct exact_gap *g);
/* Widen the interval from g->first to g->last so that it includes the change `m`. exact_add_first() moves its
 * beginning, and exact_add_last() its end. Both ignore an `m` with index 0. */
void exact_add_first(struct exact_gap *g, struct exact_moment m);
void exact_add_last(struct exact_gap *g, struct exact_moment m);
/* Whether the change `m` is later than the time or log index that `op`, an FS_OP_PAST_FIND, asks for. */
bool exact_is_later(const struct fs_op *op, struct exact_moment m);

/* ---- the client's side of a search ---- */

struct exact_search {
	struct fs_op op; /* the next operation to send */
	struct exact_gap gap;
	/* The result: the value of fs_op.at that reads the key as it was; 0: the history has not kept that version. It
	 * has the bit EXACT_BETWEEN if it need not be a kept point. That happens in a search with FS_F_EACH, and if the
	 * answer is the present tree. */
	uint64_t at;
};

/* `found` is the history point that when_find_op() has found for the time `w`. Returns whether files have changed
 * between that point and the time. If so, only a search can tell which point shows a key as it was at that time. */
bool exact_needs_search(const struct when *w, const struct past_point *found);
/* Begin a search for the version of `key` at the time `w`. The key has no leading slash, and is borrowed. */
struct exact_search exact_search_key(const struct when *w, struct fs_str key, bool is_prefix);
/* Begin a search for the log index that corresponds to the time `w`. A read with the result as fs_op.at gets each file
 * as it was at that time (EXACT_BETWEEN). To continue this search, a caller needs to save only its member `op`. */
struct exact_search exact_search_each(const struct when *w);
/* Process the result of s->op. Returns 1 if s->op must be sent again for the next page, 0 if the search has ended, or
 * an error. */
int exact_search_take(struct exact_search *s, const struct fs_result *res);
/* Call this if a search has found no kept version. It sets `why` to RFS_ENOTKEPT, with a message that names the nearest
 * times for which the history has the key. */
int exact_search_explain(const struct exact_search *s, struct rfs_err *why);

#endif
