/* Adds advice to the error of a failed init, join or move if the cause may be that a host is behind NAT. The functions
 * may offer a corrected command (host_offer.h). */
#ifndef RFS_HOST_ADDRESSES_HOST_NAT_H
#define RFS_HOST_ADDRESSES_HOST_NAT_H

#include "../state/host.h"

/* Call this if this host does not have the address that --listen names. Adds the advice to use --advertise to `err`. */
void host_nat_explain_listen(const struct host *h, struct rfs_err *err);
/* Call this if the leader could not connect to this host's new `node`. Adds advice about NAT to `err`. `seen_at` is the
 * source address of this host's connections as the cluster sees it. Its port is 0 if that address is not known. */
void host_nat_explain_silence(const struct host *h, const struct config_node *node,
                              const struct config_node *seen_at, struct rfs_err *err);
/* Call this if a node responded at the address `contact`, but does not respond at the address that it announces. If no
 * node announces `contact`, the node there is probably behind NAT. This function then replaces the message in `err`
 * with advice about NAT. */
void host_nat_explain_contact(const struct host *h, const char *contact, struct rfs_err *err);

#endif
