/* The addresses at which this host's node serves its metrics, its web page and etcd's API. */
#ifndef RFS_RAFTCTL_HOST_HOST_PAGE_H
#define RFS_RAFTCTL_HOST_HOST_PAGE_H

#include "host.h"

/* Check that the node can listen on the address of --metrics. Needs h->address and h->api_port. */
int host_check_page(const struct host *h, struct rfs_err *err);
/* Append the settings for the node's table in the cluster file: the address of --metrics, or else
 * the default address or the next free port after it. */
int host_put_page_settings(const struct host *h, struct buf *text, struct rfs_err *err);
/* This host's node in the cluster file, valid until the next call. NULL: none, or no valid file. */
const struct config_node *host_load_node(const struct host *h);
/* Print the address that the cluster file has, unless the host serves no page. */
void host_print_page(const struct host *h);
/* Print the line for a shell that sets etcdctl's address and certificate, unless the host has no
 * node that serves etcd's API. */
void host_print_etcdctl(const struct host *h);

#endif
