/* Predicts whether a directory can get its own history mode. Such a directory and the files below it form a *zone*
 * (model/access.h). These checks mirror those of the state machine in store/ops/cluster/rezone.c. */
#ifndef RFS_HISTORY_NEW_ZONE_H
#define RFS_HISTORY_NEW_ZONE_H

#include "../raftctl/core/ctl.h"

/* Check whether the directory `ino` can get its own history mode. The check lists everything below the directory. Pass
 * 0 for a directory that does not exist yet.
 *
 * Returns the error with which FS_OP_ACCESS_SET would fail (-EUSERS, -E2BIG or -EXDEV), or an error of
 * own_rights_get(). Even if the result is 0, the cluster may still refuse: see docs/internals/rare-cases.md. */
int new_zone_check(struct ctl *ctl, uint64_t ino);

#endif
