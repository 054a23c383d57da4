/* Replaces the data of this host's node with a copy from the other nodes. A node without its data could vote twice in a
 * term, so it is removed and added again. */
#ifndef RFS_HOST_PROCEDURES_REBUILD_H
#define RFS_HOST_PROCEDURES_REBUILD_H

#include "../state/host.h"

/* Returns when the node has its former role again. After an error, repeating the call continues the rebuild. */
[[nodiscard]] int host_rebuild(const struct host *h, struct rfs_err *err);

#endif
