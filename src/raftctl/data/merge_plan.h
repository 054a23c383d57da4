/* Decides what `raftctl merge` does with each file.
 *
 * Both sides have the same log up to one entry, and a file's version is the index of its last change, also of a rename.
 * So a higher version proves that a side has changed the file, without any clock or common copy. A file with a lower
 * version that only one side has was removed by the other side.
 *
 * A rename of a directory does not raise the versions below it. So if a changed directory is not the same inode on the
 * other side, all files below it count as changed. In doubt, this keeps a file. */
#ifndef RFS_RAFTCTL_DATA_MERGE_PLAN_H
#define RFS_RAFTCTL_DATA_MERGE_PLAN_H

#include "../keys/calls/list_dir.h"

/* Each list has full paths. In `removed`, a directory comes after its files. */
struct merge_plan {
	struct ctl_dir copied, removed, conflicts;
};

/* Compare the files of `backup` and `cluster`, whose last common log entry is `common`. `plan` is all zero at first,
 * and must also be freed after an error. Errors: those of ctl_wait(). */
int merge_plan_make(struct merge_plan *plan, struct ctl *backup, struct ctl *cluster,
                    raft_index common);
void merge_plan_free(struct merge_plan *plan);

#endif
