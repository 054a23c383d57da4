/* Starts and stops the systemd units raftfs-sync@NAME.service that the administrator has set up on this host. */
#ifndef RFS_HOST_PROGRAMS_HOST_SYNC_H
#define RFS_HOST_PROGRAMS_HOST_SYNC_H

struct host;

/* If systemctl fails, the functions below only print a warning. They do nothing on a host that was set up with
 * --foreground, because such a host does not use systemd for raftfs. */

/* Start the sync units that are enabled. */
void host_sync_start(const struct host *h);
/* Restart the sync units that are running, so that they use the currently installed raftctl binary. */
void host_sync_restart(const struct host *h);
/* Stop all sync units. They stay enabled, and the local copies of the synced directories are kept. */
void host_sync_stop(const struct host *h);

#endif
