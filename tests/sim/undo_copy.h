/* A copy of the reference store, on which watch_undo.c runs an undo. During the undo, other sessions lock files in the
 * copy. */
#ifndef RFS_SIM_UNDO_COPY_H
#define RFS_SIM_UNDO_COPY_H

#include "../../src/history/history.h"
#include "watch_past.h"

struct undo_copy *undo_copy_new(struct past_watch *w, uint64_t seed);
void undo_copy_free(struct undo_copy *c);
struct cluster *undo_copy_cluster(struct undo_copy *c); /* its operations go to the copy */
/* Apply `op` to the copy, as a change by the user command with the number `command`. The change gets the same number as
 * its job. */
struct fs_result undo_copy_change(struct undo_copy *c, uint32_t command, enum past_keep keep,
                                  const struct fs_op *op);
/* Begin to drop the history's points from `first` to `last`, and leave that work unfinished. */
void undo_copy_begin_drop(struct undo_copy *c, raft_index first, raft_index last);
/* Expire a session, so that the files that it owns are removed. The history gets no point for this removal. */
void undo_copy_expire(struct undo_copy *c, uint64_t session);
/* Extend the user command of the log entry `of`: it creates one more file and one more etcd key. Each shares its
 * directory with a file or key that then disappears with its session or lease. The key's directory disappears too. */
void undo_copy_continue(struct undo_copy *c, const struct watched_entry *of);
/* Lock the files of the prepared undo, and apply its steps. The simulation fails if the undo changes the contents of a
 * file on which another program has an exclusive lock, or if the undo cannot get its locks although no such lock
 * exists. Returns whether the undo was applied. Sets *result to the tree afterwards; the caller frees result->files. */
bool undo_copy_run(struct undo_copy *c, struct undo *u, struct tree_copy *result);

/* watch_undo.c: Plan the undo of the user command that the log entry `index` belongs to. Returns false if the undo is
 * refused. The caller frees `u`. */
bool watch_undo_plan(struct past_watch *w, struct cluster *cluster, raft_index index,
                     struct undo *u);
/* undo_cases.c */
void undo_cases_try_one(struct past_watch *w);
/* Check that a point of the history stays correct if the background cleanup modifies a file after the point's change,
 * but before the point is created. */
void undo_cases_try_late_point(struct past_watch *w);

#endif
