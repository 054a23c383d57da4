/* The hunks of a unified diff of two texts. */
#ifndef RFS_RAFTCTL_PAST_HUNKS_H
#define RFS_RAFTCTL_PAST_HUNKS_H

#include "../../base/buf.h"
#include "../../base/err.h"

/* Append the hunks that turn `old` into `now`, which must differ, without the lines "---" and "+++".
 * This may run diff(1). Error: it could not be run. */
int past_put_hunks(struct buf *out, const struct buf *old, const struct buf *now,
                   struct rfs_err *err);

#endif
