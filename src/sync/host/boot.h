/* Lets `raftctl sync` wait for file systems during the boot, when it runs in the unit raftfs-sync-prepare@NAME.service.
 * Outside that unit, these functions do nothing, or return false.
 *
 * That unit runs before NAME.service, the service that reads the synced files. Some services, such as a firewall, start
 * before the file systems are mounted. So if the unit simply declared After= on the mounts, systemd could find an
 * ordering cycle. */
#ifndef RFS_SYNC_HOST_BOOT_H
#define RFS_SYNC_HOST_BOOT_H

#include "../../cluster/local/connection.h"

/* Whether systemd cannot start `unit` until this process has exited. */
bool boot_is_blocking(struct connection *c, const char *unit);
/* Wait until systemd has finished starting `unit`. Returns immediately if `unit` is itself waiting for this process.
 *
 * The wait normally ends at `end_ms`. There is no timeout if the service that reads the synced files is ordered after
 * `unit`, because giving up would not let that service start any sooner. */
void boot_wait_for_unit(struct connection *c, const char *unit, uint64_t end_ms);
/* Use boot_wait_for_unit() to wait until the local file systems are mounted and the root file system is writable. */
void boot_wait_for_file_systems(struct connection *c);

#endif
