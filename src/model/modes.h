/* The permissions, user and group that FS_OP_PUT and FS_OP_TXN give to files. */
#ifndef RFS_MODEL_MODES_H
#define RFS_MODEL_MODES_H

#include "op.h"

/* Give a file the mode, user and group that `m` sets. As with chown(2), a file that gets another user
 * or group loses its set-id bits, unless `m` also sets the mode. */
void fs_modes_apply(const struct fs_modes *m, struct fs_attr *a);

#endif
