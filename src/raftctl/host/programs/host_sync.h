/* Starts and stops the units raftfs-sync@NAME.service, which the administrator has set up. */
#ifndef RFS_RAFTCTL_HOST_HOST_SYNC_H
#define RFS_RAFTCTL_HOST_HOST_SYNC_H

struct host;

/* These functions print a warning after a failure. With --foreground, they do nothing. */

/* Start the enabled units. */
void host_sync_start(const struct host *h);
/* Restart the running units, so that they run the installed raftctl. */
void host_sync_restart(const struct host *h);
/* Stop all units. They stay enabled, and their local copies stay. */
void host_sync_stop(const struct host *h);

#endif
