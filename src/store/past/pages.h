/* The shared header of changes.c, usage.c, traces.c and gap.c, whose operations work through the history page by page.
 * Each operation appends one page of its result to s->out, with a cursor. It returns 1 for the last page, 0 for an
 * earlier one, or an error. */
#ifndef RFS_STORE_PAST_PAGES_H
#define RFS_STORE_PAST_PAGES_H

#include "../records/state.h"

/* The highest history point or inode number that a cursor may contain. A higher one would not fit into a key. */
#define PAST_CURSOR_MAX (UINT64_MAX >> 8)

/* List the files that have changed between two history points (FS_OP_PAST_CHANGES). */
[[nodiscard]] int store_past_changes(struct store *s, const struct fs_op *op);
/* Estimate how much of the history's space each directory uses (FS_OP_PAST_USAGE). */
[[nodiscard]] int store_past_usage(struct store *s, const struct fs_op *op);
/* Find (FS_OP_PAST_TRACE) or erase (FS_OP_PAST_DESTROY) the old values of a file, for `raftctl destroy`. */
[[nodiscard]] int store_past_scan(struct store *s, const struct fs_op *op);
/* Find the first and the last change of a key between two neighbouring history points (model/exact.h). This executes
 * FS_OP_PAST_FIND with FS_F_RECURSIVE or FS_F_EACH. `before` is the newest point at or before the requested time. If
 * that time is after the last change, `before` may represent the current tree (PAST_PENDING). */
[[nodiscard]] int store_past_gap(struct store *s, const struct fs_op *op,
                                 const struct record_point *before);

/* Whether the client has sent a valid list of inode or content numbers in op->destroy.numbers: at most PAST_NUMBERS_MAX
 * of them, in ascending order. */
bool store_numbers_are_valid(const struct fs_op *op);

#endif
