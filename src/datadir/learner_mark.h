/* `raftctl rebuild` removes a node from the cluster, and adds it again. If the node was a learner, it must be added as
 * a learner, but the cluster forgets that role at the removal. So an empty marker file records the role, in case the
 * rebuild is interrupted and run again. The file's path is that of the data directory, followed by ".learner". */
#ifndef RFS_DATADIR_LEARNER_MARK_H
#define RFS_DATADIR_LEARNER_MARK_H

#include "../base/err.h"

bool learner_mark_exists(const char *dir);
/* Create the marker file for the data directory `dir` if `stays_learner` is true, and otherwise remove the file. The
 * change is synced to disk. `dir` need not exist. Returns 0 or -errno. */
[[nodiscard]] int learner_mark_set(const char *dir, bool stays_learner, struct rfs_err *err);

#endif
