/* The commands that change a host which is set up. Each function is in the file of its name. */
#ifndef RFS_HOST_SETUP_HOST_CHANGES_H
#define RFS_HOST_SETUP_HOST_CHANGES_H

#include "../../cluster/old_hosts.h"
#include "../state/host.h"

/* Give the node the address in h->choices, or detect its new one. `addresses` are new addresses of nodes, perhaps also
 * of this host's node. */
[[nodiscard]] int host_move(struct host *h, const char *const *addresses, size_t n,
                            struct rfs_err *err);

/* Find the host, and recreate its settings if it has lost them, but still has its data directory. */
[[nodiscard]] int host_reconfigure(struct host *h, struct rfs_err *err);

/* Replace the mounts and the node by the installed programs. With `force`, continue even if other nodes are down, or
 * programs lose locks. `others` must be zero, and gets the hosts that still need the upgrade; always free it.
 * *sees_all says whether that list covers all mounts. */
[[nodiscard]] int host_upgrade(struct host *h, bool force, struct old_hosts *others, bool *sees_all,
                               struct rfs_err *err);

/* ---- host_further_mounts.c ---- */

/* Mount the cluster at `path` with `options`, now and at each start of the host. A failure leaves nothing behind. */
[[nodiscard]] int host_add_mount(struct host *h, const char *path, const char *options,
                                 struct rfs_err *err);
/* Undo host_add_mount(). Programs lose their open files in the mount. */
[[nodiscard]] int host_remove_mount(struct host *h, const char *path, struct rfs_err *err);

#endif
