/* A system call reaches a file without a LOOKUP while the kernel keeps its name (kernel_cache.h). That name is current
 * only if threads process their replies in time. Opening and changing a file must not depend on that, so the mount checks
 * the name itself. If it cannot confirm the name, it replies ESTALE, and the kernel repeats the call with a LOOKUP. */
#ifndef RFS_FUSE_KEPT_NAMES_H
#define RFS_FUSE_KEPT_NAMES_H

#include "../state/mount_state.h"

/* Returns the name by which thread `tid` may have reached `ino` without a LOOKUP, or NULL. */
const struct kept_name *kept_names_find(const struct mount *m, pid_t tid, uint64_t ino);
/* Whether the thread must repeat its system call, because `name` may not lead to `ino` any more. */
bool kept_names_doubt(struct mount *m, pid_t tid, uint64_t ino, const struct kept_name *name);
/* For a request that changes `ino`: reply ESTALE if its name is in doubt. Returns whether it has replied. */
bool kept_names_refuse_change(fuse_req_t req, uint64_t ino);

#endif
