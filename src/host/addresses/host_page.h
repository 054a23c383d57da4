/* The address at which this host's node serves its metrics and its status page. */
#ifndef RFS_HOST_ADDRESSES_HOST_PAGE_H
#define RFS_HOST_ADDRESSES_HOST_PAGE_H

#include "../state/host.h"

/* Check that the node can listen on the address of --metrics. h->address and h->api_port must be set already. */
[[nodiscard]] int host_check_page(const struct host *h, struct rfs_err *err);
/* Append the cluster file's lines metrics_host and metrics_port to `text`, with the values of --metrics. Without that
 * option, use the default address, and search upwards from the default port for a free one. */
[[nodiscard]] int host_put_page_settings(const struct host *h, struct buf *text,
                                         struct rfs_err *err);
/* Print the URL of the status page according to the cluster file, unless the host serves none. */
void host_print_page(const struct host *h);

#endif
