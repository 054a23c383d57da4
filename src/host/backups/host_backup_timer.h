/* Starts the daily backup on a host that runs with --foreground, where there is no systemd timer. */
#ifndef RFS_HOST_BACKUPS_HOST_BACKUP_TIMER_H
#define RFS_HOST_BACKUPS_HOST_BACKUP_TIMER_H

#include "../state/host.h"

/* Start `raftctl backups now` as a child process if a backup is due. Call this regularly. It does not
 * block, and the caller must reap the child. */
void host_backup_start_if_due(const struct host *h);

#endif
