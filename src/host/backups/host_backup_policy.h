/* The *policy*: the settings for daily backups that the cluster stores for all its hosts. A host fetches the policy
 * before each backup. It saves a copy in case no majority responds next time. */
#ifndef RFS_HOST_BACKUPS_HOST_BACKUP_POLICY_H
#define RFS_HOST_BACKUPS_HOST_BACKUP_POLICY_H

#include "../../backup/backup_plan.h"
#include "../state/host.h"

/* Load this host's saved copy of the cluster's backup settings. If there is none, set *policy to the defaults and
 * return false. The caller frees policy->recipients. */
bool host_policy_load(const struct host *h, struct backup_policy *policy);
/* Fetch the backup settings from the cluster, which needs a majority. They replace *policy and this host's saved copy.
 * After an error, both are unchanged. */
[[nodiscard]] int host_policy_fetch(const struct host *h, uint64_t timeout_ms,
                                    struct backup_policy *policy, struct rfs_err *err);
/* Try briefly to fetch the backup settings from the cluster, and fall back on this host's saved copy. Returns false if
 * neither is available. */
bool host_policy_refresh(const struct host *h, struct backup_policy *policy);
[[nodiscard]] int host_policy_publish(const struct host *h, const struct backup_policy *policy,
                                      struct rfs_err *err);

#endif
