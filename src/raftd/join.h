/* Implements raftd --join and --rebuild. These functions are clients of the cluster, and block. */
#ifndef RFS_RAFTD_JOIN_H
#define RFS_RAFTD_JOIN_H

#include "../base/err.h"
#include "../config/config.h"

/* Get the settings of the cluster that node `id` joins. Asks the node at `endpoint` ("HOST:PORT")
 * until it answers, and writes the answer to `dir`/cluster.toml; later calls only read that file.
 * The node uses the certificate in cfg->tls, which is also written to the file. Errors:
 * RFS_ECONFIG, -errno. */
[[nodiscard]] int join_config(struct config *cfg, const char *endpoint, raft_id id, const char *dir,
                              struct rfs_err *err);

/* Replace a node that has lost its data: remove `self` from the cluster, add it again in
 * its role, and rename `dir` to DIR.damaged-TIME. The node then starts without data and gets it
 * from the others. Errors: -EBUSY (the node runs), RFS_ENOQUORUM, RFS_EUNKNOWN, RFS_EIDENTITY,
 * -EINVAL (there is no other voter), -errno. After an error, the call can be repeated. */
[[nodiscard]] int join_rebuild(const struct config *cfg, const struct config_node *self,
                               const char *dir, struct tls_context *tls, struct rfs_err *err);

#endif
