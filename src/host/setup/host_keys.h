/* Gives a host that is set up new keys, for `raftctl rejoin`. The functions belong to struct host_machine.
 *
 * The new certificate is from the host's own cluster, or from one that was restored from its backup. A restored cluster
 * has another name, and its first node may have this host's id. The host then takes the name and the id that its
 * certificate says. */
#ifndef RFS_HOST_SETUP_HOST_KEYS_H
#define RFS_HOST_SETUP_HOST_KEYS_H

#include "../state/host.h"

[[nodiscard]] int host_keys_enroll(const struct host *h, const char *contact, const char *token,
                                   struct rfs_err *err);
[[nodiscard]] int host_keys_replace(const struct host *h, struct rfs_err *err);
[[nodiscard]] int host_keys_adopt_identity(struct host *h, struct rfs_err *err);

/* If the new keys are for a restored cluster, return the log index of its backup. Otherwise return 0. */
uint64_t host_keys_find_restore(const struct host *h);
/* Record on a new cluster's first host that it has restored a backup with this roster and log index. */
[[nodiscard]] int host_keys_note_restore(const struct host *h, const struct roster *former,
                                         uint64_t index, struct rfs_err *err);

#endif
