/* Keeps the name .raft/status in the kernel's cache, so that the file can be read in any outage. For a name that it
 * lacks, the kernel locks the top directory, and a change that waits for the cluster may hold that lock.
 *
 * The probe at the start looks the name up (probe.h). The kernel evicts unused names under memory pressure and in a
 * remount, so another probe follows each eviction. Rejected: an open descriptor, which would keep the mount busy. */
#ifndef RFS_FUSE_STATUS_NAME_H
#define RFS_FUSE_STATUS_NAME_H

#include "linux_mount.h"

#define STATUS_NAME_HANDLES 1u

void status_name_open(struct linux_mount *m);
/* Let the operations in `ops` report evictions. */
void status_name_wrap_operations(struct fuse_lowlevel_ops *ops);
/* Look the name up soon, because the kernel may lack it. */
void status_name_refresh(struct linux_mount *m);
void status_name_close(struct linux_mount *m, uv_close_cb closed);

#endif
