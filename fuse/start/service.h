/* Lets a mount outlast its process, with the help of the service manager (base/service_manager.h).
 *
 * The manager keeps two descriptors for the next process: one of /dev/fuse, and a memory file with the
 * state (saved_mount.h). While it has the first one, the kernel lets calls wait.
 *
 *   - For a crash, it has a *clone* of the device, and the state without files and locks. The kernel
 *     fails the requests that were read through a device when that device is closed. So the requests of
 *     the dead process end with ECONNABORTED, and the others wait. Rejected: the same device and
 *     FUSE_NOTIFY_RESEND, because that needs Linux 6.9, and a change could be made twice.
 *   - For a restart (restart.h), it gets the device itself and the whole state.
 *
 * The next process first takes both out of the manager. If it then fails, the mount is dead, and a later
 * process mounts on top of it (mountpoint.h). */
#ifndef RFS_FUSE_START_SERVICE_H
#define RFS_FUSE_START_SERVICE_H

#include <sys/types.h>
#include "../mount.h"

/* Replace what the manager keeps. The caller keeps `device`. Returns 0 or -errno. */
int service_store(const struct buf *state, int device);
/* Let the manager close both descriptors, so that no later process continues the mount. */
void service_discard(void);
/* Take both descriptors out of the manager. False: an earlier process has not left both. */
bool service_take_stored(int *state, int *device);

/* The mount works: store it for a crash, inform the manager, and feed its watchdog from now on. */
void service_become_ready(uv_loop_t *loop, const struct mount *m, const char *mountpoint);
/* Whether process `pid` may take the mount over: the manager must be able to supervise it. */
bool service_includes(pid_t pid);
/* After the mount has ended: unmount the dead mount that it has covered, if that is visible now. */
void service_end(const char *mountpoint);

#endif
