/* The addresses of this host's node. */
#ifndef RFS_RAFTCTL_HOST_HOST_ADDRESS_H
#define RFS_RAFTCTL_HOST_HOST_ADDRESS_H

#include "host.h"

/* Convert "HOST" or "HOST:PORT" to "HOST:PORT". */
int host_parse_address(const char *text, char address[CTL_ADDRESS_BYTES], struct rfs_err *err);
/* Choose the address of this host's node. `contact`: the address of another node, or NULL. */
int host_choose_address(const char *contact, char address[CTL_ADDRESS_BYTES], struct rfs_err *err);
/* Check that a node can listen on `address`. */
int host_check_address(const char *address, struct rfs_err *err);
/* Set h->api_port to the value of --api-port, or choose a free port. */
int host_choose_api_port(struct host *h, struct rfs_err *err);

#endif
