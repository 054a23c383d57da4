/* A copy of the reference store, on which watch_undo.c runs an undo. Meanwhile other sessions lock its files. */
#ifndef RFS_SIM_UNDO_COPY_H
#define RFS_SIM_UNDO_COPY_H

#include "../../src/raftctl/past/undo/undo_request.h"
#include "watch_past.h"

struct undo_copy *undo_copy_new(struct past_watch *w, uint64_t seed);
void undo_copy_free(struct undo_copy *c);
/* From now on, the operations of `ctl` go to the copy. */
void undo_copy_connect(struct undo_copy *c, struct ctl *ctl);
/* Apply `op` as a change of the command `command`, which is also the number of its job. */
struct fs_result undo_copy_change(struct undo_copy *c, uint32_t command, enum past_keep keep,
                                  const struct fs_op *op);
/* Begin to drop the history's points from `first` to `last`, and leave that work unfinished. */
void undo_copy_begin_drop(struct undo_copy *c, raft_index first, raft_index last);
/* End a session, so that its files vanish. The history gets no point for that. */
void undo_copy_expire(struct undo_copy *c, uint64_t session);
/* Let the command of an entry create one more file, beside a file that then vanishes. A directory of etcd's API
 * vanishes too. */
void undo_copy_continue(struct undo_copy *c, const struct watched_entry *of);
/* Lock the files of the prepared undo, and apply its steps. The simulation fails if that changes the contents of a file
 * on which another program has an exclusive lock, or if it is refused without such a lock. Returns whether the undo is
 * done. The caller frees result->files. */
bool undo_copy_run(struct undo_copy *c, struct undo *u, struct tree_copy *result);

/* watch_undo.c: plan the undo of the command of entry `index`. Returns false if undo refuses. The caller frees `r`. */
bool watch_undo_plan(struct past_watch *w, struct ctl *ctl, raft_index index,
                     struct undo_request *r);
/* undo_cases.c */
void undo_cases_try_one(struct past_watch *w);
/* Let cleanup change a file between a change and the creation of its point. Works with each protocol version. */
void undo_cases_try_late_point(struct past_watch *w);

#endif
