/* The addresses of this host's node. */
#ifndef RFS_HOST_ADDRESSES_HOST_ADDRESS_H
#define RFS_HOST_ADDRESSES_HOST_ADDRESS_H

#include "../state/host.h"

/* Set the host and the port of `node` from "HOST" or "HOST:PORT". */
[[nodiscard]] int host_parse_node(const char *text, uint16_t default_port, struct config_node *node,
                                  struct rfs_err *err);
/* Convert "HOST" or "HOST:PORT" to "HOST:PORT", adding the default port if there is none. */
[[nodiscard]] int host_parse_address(const char *text, char address[CONNECTION_ADDRESS_BYTES],
                                     struct rfs_err *err);
/* Returns the id and the addresses of this host's node, as recorded in `h`. If the host has no node, the result has an
 * empty `host` and the default port. */
struct config_node host_get_node(const struct host *h);
void host_set_node(struct host *h, const struct config_node *node);
/* Apply the options --listen and --advertise to the addresses of `node`. */
[[nodiscard]] int host_apply_address_options(const struct host *h, struct config_node *node,
                                             struct rfs_err *err);
/* Choose an address of this host for its node. If `contact`, the address of another node, is not NULL, the local
 * address from which that node is reached is preferred. */
[[nodiscard]] int host_choose_address(const char *contact, char address[CONNECTION_ADDRESS_BYTES],
                                      struct rfs_err *err);
/* Check the node's address: it must not be too long, and its host name must not resolve only to a loopback address. */
[[nodiscard]] int host_check_name(const struct host *h, struct rfs_err *err);
/* Check that the node will be able to listen on its address and port. */
[[nodiscard]] int host_check_listen(const struct host *h, struct rfs_err *err);
/* Check that no other node responds at the address that this host's node announces. Needs the host's certificate, but
 * no cluster file. Error: -EADDRINUSE. */
[[nodiscard]] int host_check_address_unused(const struct host *h, struct rfs_err *err);
/* Set h->api_port to the value of --api-port, or choose a free port. */
[[nodiscard]] int host_choose_api_port(struct host *h, struct rfs_err *err);
/* Print a shell command that exports the address and the certificate for etcdctl. Prints nothing unless this host's
 * node serves etcd's API. */
void host_print_etcdctl(const struct host *h);

#endif
