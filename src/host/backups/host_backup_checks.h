/* Checks whether the nightly backup will work with the given settings. systemd or `raftctl --foreground` starts that
 * backup, so it does not have the environment of the user's shell. If a check fails, the error is RFS_ECONFIG. */
#ifndef RFS_HOST_BACKUPS_HOST_BACKUP_CHECKS_H
#define RFS_HOST_BACKUPS_HOST_BACKUP_CHECKS_H

#include "../state/host.h"
#include "host_backup_choices.h"

/* Create the directory, and check that the nightly backup can write to it. */
[[nodiscard]] int host_backups_prepare_dir(const struct host *h, const char *dir,
                                           struct rfs_err *err);
/* Check that the nightly backup will be able to run age, and to encrypt to the public keys in `recipients`. Succeeds if
 * `recipients` is empty. */
[[nodiscard]] int host_backups_check_keys(const struct host *h, const struct backup_choices *c,
                                          const struct buf *recipients, struct rfs_err *err);
/* Check that the encryption program age is installed on the other hosts that make daily backups. Hosts whose nodes do
 * not respond are skipped. */
[[nodiscard]] int host_backups_check_other_hosts(const struct host *h, struct rfs_err *err);
/* Call `step` with the environment variables that the nightly backup will have. If `step` fails, the message in `err`
 * becomes "the nightly backup would not be able to WHAT: ...", where WHAT is `what`. The message also shows the
 * backup's $PATH, unless `step` returned -EREMOTEIO, which means a fault of the remote server. */
[[nodiscard]] int
host_backups_rehearse(const struct host *h, const struct backup_choices *c, const char *what,
                      int (*step)(const struct host *h, const void *ctx, struct rfs_err *err),
                      const void *ctx, struct rfs_err *err);

#endif
