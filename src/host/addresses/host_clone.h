/* Detects whether this host is a clone of another running machine, such as a copied VM. A clone has the same key as the
 * original, so the cluster cannot distinguish their commands.
 *
 * The decision is based only on what the nodes report. The machine id and the MAC address are not used, because they
 * also change when a machine is restored or migrated. */
#ifndef RFS_HOST_ADDRESSES_HOST_CLONE_H
#define RFS_HOST_ADDRESSES_HOST_CLONE_H

#include "../state/host_cluster.h"

/* If `found` is not conclusive, ask the nodes again until it is. Returns whether this host is a clone. */
bool host_confirm_original(const struct host *h, enum host_original found);
/* Whether the nodes' status replies in `s` show that another machine runs this host's node, so that this host is a
 * clone. If the replies are not conclusive, the nodes are queried again. */
bool host_has_original(const struct host *h, const struct survey *s);

/* Ask the nodes whether this host is a clone. If it is, fail with -ENOTUNIQ, and put advice into `err`.
 *
 * A host with a node is a clone if another machine runs the same node. It is also treated as a clone if its node last
 * exited for that reason, since the original may just be restarting. A host without a node is a clone if another
 * machine runs a mount with the same key. */
[[nodiscard]] int host_check_not_clone(const struct host *h, struct rfs_err *err);

/* Check that this host is not a clone of a running machine, and that it still has the address that its node listens on.
 * A host without a node always passes. */
[[nodiscard]] int host_check_unmoved(const struct host *h, struct rfs_err *err);

/* Ask the nodes, and fail with -EBUSY if this machine runs the node that the cluster really uses. That keeps `leave
 * --clone` from being run on the original. */
[[nodiscard]] int host_check_not_original(const struct host *h, struct rfs_err *err);

/* Set `err` to -ENOTUNIQ, with the message that this host is a clone and what to do about it. Returns that code. */
[[nodiscard]] int host_refuse_clone(const struct host *h, struct rfs_err *err);

#endif
