/* The options --listen and --advertise, which raftd and raftctl share. */
#ifndef RFS_CONFIG_ADDRESS_OPTIONS_H
#define RFS_CONFIG_ADDRESS_OPTIONS_H

#include "../base/err.h"
#include "endpoint.h"

/* The values of the two options. Each is "HOST", "HOST:PORT", or NULL if the option was not given. */
struct address_options {
	const char *listen, *advertise;
};

/* Change the addresses of `node` as the options say. For a node that has no address yet, pass the host "" and the
 * node's default port.
 *
 * --listen alone also changes the announced address, unless the node has a separate one already. With --advertise
 * alone, the node keeps listening where it did. It listens on all addresses instead if it had no address, or if its
 * listening host is the advertised one and is not an address of this machine.
 *
 * Blocks while it looks up a name. Error: RFS_ECONFIG. */
int address_options_apply(struct address_options given, struct config_node *node,
                          struct rfs_err *err);

#endif
