/* Recognizes a cluster whose nodes the current user runs on this machine, as after `raftctl cluster start`. Both
 * functions return false on a host that was set up with `raftctl init` or `raftctl join`, because such a host's cluster
 * file does not list the other nodes. */
#ifndef RFS_FUSE_START_OWN_CLUSTER_H
#define RFS_FUSE_START_OWN_CLUSTER_H

struct config;

/* Whether the current user created the cluster and runs all of its nodes. The function checks who owns each node's data
 * directory. A node without a data directory is accepted only if it has a loopback address and TLS is off. */
bool own_cluster_exists(const struct config *cfg);
/* Whether this user could start the whole cluster on this machine: all nodes have loopback addresses, and no node's
 * data directory belongs to another user. */
bool own_cluster_can_start(const struct config *cfg);

#endif
