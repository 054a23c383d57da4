/* The addresses of this host's node. */
#ifndef RFS_RAFTCTL_HOST_HOST_ADDRESS_H
#define RFS_RAFTCTL_HOST_HOST_ADDRESS_H

#include "host.h"

/* Set the host and the port of `node` from "HOST" or "HOST:PORT". */
int host_parse_node(const char *text, uint16_t default_port, struct config_node *node,
                    struct rfs_err *err);
/* Convert "HOST" or "HOST:PORT" to "HOST:PORT". */
int host_parse_address(const char *text, char address[CTL_ADDRESS_BYTES], struct rfs_err *err);
/* Choose the address of this host's node. `contact`: the address of another node, or NULL. */
int host_choose_address(const char *contact, char address[CTL_ADDRESS_BYTES], struct rfs_err *err);
/* Refuse an address that is too long, or whose host name means only a loopback address. */
int host_check_name(const char *address, struct rfs_err *err);
/* Check the same, and that a node can listen on `address`. */
int host_check_address(const char *address, struct rfs_err *err);
/* Check that this host is no clone, and still has the address of its node, if it has a node. */
int host_check_unmoved(const struct host *h, struct rfs_err *err);
int host_try_port(const char *host, uint16_t port,
                  struct rfs_err *err); /* errors: of listen_on() */
/* Set h->api_port to the value of --api-port, or choose a free port. */
int host_choose_api_port(struct host *h, struct rfs_err *err);

#endif
