/* Lets a mount outlast its process, with the help of the service manager (base/service_manager.h).
 *
 * The manager keeps two descriptors for the next process: one of /dev/fuse, and a memory file with the
 * state (saved_mount.h). While it has the first one, the kernel lets calls wait.
 *
 *   - For a crash, it has a *clone* of the device, and the state without files and locks. The kernel
 *     fails the requests that were read through a device when that device is closed. So the requests of
 *     the dead process end with ECONNABORTED, and the others wait. Rejected: the same device and
 *     FUSE_NOTIFY_RESEND, because that needs Linux 6.9, and a change could be made twice.
 *   - For a restart (SIGUSR1), it gets the device itself and the whole state.
 *
 * The next process first takes both out of the manager. If it then fails, the mount is dead, and a later
 * process mounts on top of it (mountpoint.h). */
#ifndef RFS_FUSE_START_SERVICE_H
#define RFS_FUSE_START_SERVICE_H

#include <sys/types.h>
#include "program.h"

/* If an earlier process has left a mount that this one can continue, set p->mountpoint and
 * p->inherited, and return true. Until service_resume(), calls in that mount wait. */
bool service_find_mount(struct program *p);
/* Serve that mount. The client must have started. Returns 0 or an exit code. */
int service_resume(struct program *p);

/* The mount works: inform the manager, store the mount, and feed the watchdog from now on. */
void service_become_ready(struct program *p);
/* Whether process `pid` may take the mount over: the manager must be able to supervise it. */
bool service_includes(pid_t pid);

/* The mount ends, so no later process may continue it. */
void service_stop(const struct program *p);
/* After the mount has ended: unmount the dead mount that it has covered, if that is visible now. */
void service_end(const struct program *p);

#endif
