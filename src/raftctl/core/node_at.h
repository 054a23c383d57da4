/* Finds out which node of the cluster answers at an address. */
#ifndef RFS_RAFTCTL_CORE_NODE_AT_H
#define RFS_RAFTCTL_CORE_NODE_AT_H

#include "ctl.h"

/* Returns the id of the node that answers at the host and port of `at`, or 0. Connects to that very address, even if
 * this host's node announces it from behind NAT. `cfg` needs only a path, or the files of a managed certificate. */
raft_id ctl_find_node_at(struct ctl *ctl, const struct config *cfg, const struct config_node *at,
                         uint64_t timeout_ms);

#endif
