/* Finds out which node of the cluster is listening at an address. */
#ifndef RFS_CLUSTER_LOCAL_NODE_AT_H
#define RFS_CLUSTER_LOCAL_NODE_AT_H

#include "connection.h"

/* Returns the id of the node that responds at the host and port of `at`, or 0 if none does. This function always sends
 * the request to `at`, even if `at` is the public address of this host's node behind NAT. (Other requests to that node
 * use a local address.) `cfg` may be incomplete: it needs only the path of the cluster file, or the TLS files of a
 * managed certificate (cfg->tls). `tls` replaces the certificate of the cluster file. */
raft_id connection_find_node_at(const struct config *cfg, const struct config_tls_given *tls,
                                const struct config_node *at, uint64_t timeout_ms);

#endif
