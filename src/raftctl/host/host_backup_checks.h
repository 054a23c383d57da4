/* Checks whether the nightly backup will work with the given settings. systemd or `raftctl --foreground` starts that
 * backup, so it lacks the environment of the user's shell. If a check fails, the error is RFS_ECONFIG. */
#ifndef RFS_RAFTCTL_HOST_HOST_BACKUP_CHECKS_H
#define RFS_RAFTCTL_HOST_HOST_BACKUP_CHECKS_H

#include "host.h"

/* Create the directory, and check that the nightly backup can write to it. */
int host_backups_prepare_dir(const struct host *h, const char *dir, struct rfs_err *err);
/* Check that the nightly backup finds programs that can encrypt to these keys, if there are any. */
int host_backups_check_keys(const struct host *h, const struct buf *recipients,
                            struct rfs_err *err);
/* Check that the encryption program age is installed on the other hosts that make daily backups. Hosts whose nodes do
 * not answer are skipped. */
int host_backups_check_other_hosts(const struct host *h, struct rfs_err *err);
/* Run `step` with the environment variables that the nightly backup will have. If `step` fails, the message in `err`
 * becomes "the nightly backup could not WHAT: ...", and shows the backup's $PATH. `step` returns -EREMOTEIO for a fault
 * at the remote end; $PATH is then left out. */
int host_backups_rehearse(const struct host *h, const char *what,
                          int (*step)(const struct host *h, const void *ctx, struct rfs_err *err),
                          const void *ctx, struct rfs_err *err);

#endif
