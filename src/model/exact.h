/* Finds the point of the history that shows a key, and all below it, exactly as it was at a given time or log index.
 * The history keeps the tree only at certain points, and that time lies between two of them. Either point is *exact* if
 * the key did not change between that point and the time.
 *
 * The search uses FS_OP_PAST_FIND with one of two flags. The result is a struct exact_gap,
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

/* A flag in fs_op.at that allows a read at any log index, and not only at a history point. The other bits are the
 * index. The node reads each file from the history point before or after the index, whichever has the version that the
 * file had at the index. If neither has it, the read fails with RFS_ENOTKEPT. */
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
	/* The two history points between which the requested time lies. */
	struct exact_moment before, after;
	/* The history has no point after the requested time yet, so `after` describes the current tree. */
	bool is_present;
	/* When the tree first changed after the history point `after`; 0: it has not changed since. */
	uint64_t until_ns;
	/* Bounds for when the key changed between the points `before` and `after`: not before `first`, and not after
	 * `last`. */
	struct exact_moment first, last;
	bool has_first; /* `first` is final, even if the search needs more requests */
	/* The log index of the first change after the requested time, among the changes found so far. */
	uint64_t next_index;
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
	/* The result of the search: put it into fs_op.at to read the key as it was at the requested time. 0: the
	 * history has not kept that version. The bit EXACT_BETWEEN is set after a search with FS_F_EACH, and if the
	 * current tree has the wanted version. */
	uint64_t at;
};

/* Whether a search is needed to read a key as it was at the time `w`. `found` is the result of when_find_op() for `w`.
 * A search is needed if files have changed between the history point `found` and `w`. */
bool exact_needs_search(const struct when *w, const struct past_point *found);
/* Begin a search for the version of `key` at the time `w`. The key has no leading slash, and is borrowed. */
struct exact_search exact_search_key(const struct when *w, struct fs_str key, bool is_prefix);
/* Begin a search that converts the time `w` to a log index with the flag EXACT_BETWEEN. A read with that value in
 * fs_op.at gets each file as it was at the time `w`. To resume the search later, it is enough to save its member
 * `op`. */
struct exact_search exact_search_each(const struct when *w);
/* Process the result of s->op. Returns 1 if s->op must be sent again for the next page, 0 if the search has ended, or
 * an error. */
[[nodiscard]] int exact_search_take(struct exact_search *s, const struct fs_result *res);
/* Call this if a search has found no kept version. It sets `why` to RFS_ENOTKEPT, with a message that names the nearest
 * times for which the history has the key. */
[[nodiscard]] int exact_search_explain(const struct exact_search *s, struct rfs_err *why);

#endif
