/* One run of the daily backup: `raftctl backups now`. */
#ifndef RFS_HOST_BACKUPS_HOST_BACKUP_JOB_H
#define RFS_HOST_BACKUPS_HOST_BACKUP_JOB_H

#include "../state/host.h"

/* Make and check a backup, delete old ones, and copy the new one off-site if that is configured. The result is written
 * to a file, from which the node reports it in its status. */
[[nodiscard]] int host_backup_run(const struct host *h, struct rfs_err *err);

#endif
