/* Predicts whether a directory can get a history mode of its own, which makes it a zone (model/access.h). The rules are
 * those of store/ops/cluster/rezone.c. */
#ifndef RFS_RAFTCTL_PAST_NEW_ZONE_H
#define RFS_RAFTCTL_PAST_NEW_ZONE_H

#include "../core/ctl.h"

/* Check the directory with inode `ino`, or a directory that does not exist yet if `ino` is 0. This lists its tree.
 * Returns the refusal of FS_OP_ACCESS_SET (-EUSERS, -E2BIG or -EXDEV), or an error of own_rights_get(). The cluster
 * may still refuse after a result of 0: see docs/internals/rare-cases.md. */
int new_zone_check(struct ctl *ctl, uint64_t ino);

#endif
