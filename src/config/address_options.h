/* The options --listen and --advertise, which raftd and raftctl share. */
#ifndef RFS_CONFIG_ADDRESS_OPTIONS_H
#define RFS_CONFIG_ADDRESS_OPTIONS_H

#include "../base/err.h"
#include "endpoint.h"

/* The values of the two options. Each is "HOST", "HOST:PORT", or NULL if the option was not given. */
struct address_options {
	const char *listen, *advertise;
};

/* Apply --listen and --advertise to the addresses of `node`. If the node has no address yet, set its host to "" and its
 * port to the default first.
 *
 * --listen alone also changes the announced address, unless the node already has two different addresses.
 *
 * With --advertise alone, the node keeps listening where it did. In two cases it listens on all addresses instead:
 * - The node had no address.
 * - The node was listening on the advertised host, which is not an address of this machine.
 *
 * Blocks while it looks up a name. Error: RFS_ECONFIG. */
[[nodiscard]] int address_options_apply(struct address_options given, struct config_node *node,
                                        struct rfs_err *err);

#endif
