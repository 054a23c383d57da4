/* One run of the daily backup. */
#ifndef RFS_RAFTCTL_HOST_HOST_BACKUP_JOB_H
#define RFS_RAFTCTL_HOST_HOST_BACKUP_JOB_H

#include "host.h"

#define HOST_MAKER_BYTES (2 * CERT_WORD_MAX + 2)
/* Write what the names of this host's backups contain (data/backup_dir.h). Returns `maker`. */
const char *host_backup_maker(const struct host *h, char maker[HOST_MAKER_BYTES]);
/* Make and check a backup, delete old ones, and report the result to the node. */
int host_backup_run(const struct host *h, struct rfs_err *err);

#endif
