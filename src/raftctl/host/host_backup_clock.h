/* The timer of the daily backup on a host without systemd. */
#ifndef RFS_RAFTCTL_HOST_HOST_BACKUP_CLOCK_H
#define RFS_RAFTCTL_HOST_HOST_BACKUP_CLOCK_H

#include "host.h"

/* For the supervisor of --foreground: start `raftctl backups now` if it is time. Does not block. */
void host_backup_start_if_due(const struct host *h);

#endif
