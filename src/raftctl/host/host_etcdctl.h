/* Shows how to use etcdctl with this host's node. */
#ifndef RFS_RAFTCTL_HOST_HOST_ETCDCTL_H
#define RFS_RAFTCTL_HOST_HOST_ETCDCTL_H

#include "host.h"

/* Print the line for a shell that sets etcdctl's address and certificate, unless the host has no
 * node that serves etcd's API. */
void host_print_etcdctl(const struct host *h);

#endif
