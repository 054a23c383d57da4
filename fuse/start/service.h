/* Lets a mount outlast its raftfs process. Until the next raftfs starts, another process keeps the mount open. That
 * *keeper* is the guardian (guardian.h), or else the service manager (base/process/service_manager.h).
 *
 * The keeper holds a descriptor of /dev/fuse, and a memory file with the mount's state (saved_mount.h). While /dev/fuse
 * is open, system calls in the mount wait instead of failing.
 *
 *   - In case of a crash, the keeper holds a *clone* of the descriptor, and a state without open files and locks. When
 *     a descriptor is closed, the kernel fails the requests that were read from it. So the requests that the dead
 *     process had read fail with ECONNABORTED, and the others wait. If the keeper may store enough descriptors, it also
 *     holds the original one. The next process answers the dead process's lookups on that descriptor, and then closes
 *     it (../crash_journal.h).
 *   - For a planned restart (restart.c), the keeper gets the original descriptor and the whole state.
 *
 * raftfs does not use FUSE_NOTIFY_RESEND to get the requests again after a crash. That needs Linux 6.9, and a change
 * could be made twice.
 *
 * The next process first takes the descriptors from the keeper. If it then fails, the mount is dead, and a later
 * process mounts on top of it (mountpoint.h). */
#ifndef RFS_FUSE_START_SERVICE_H
#define RFS_FUSE_START_SERVICE_H

#include <sys/types.h>
#include "guardian.h"
#include "../mount.h"

/* The descriptors that are stored for the next process. Add new ones only at the end. The last two are -1 after a
 * planned restart, and if the keeper has no room for them. */
enum { SERVICE_STATE, SERVICE_DEVICE, SERVICE_JOURNAL, SERVICE_OLD_DEVICE, SERVICE_FDS };

/* Whether raftfs runs as a service, under systemd or `raftctl --foreground`. */
bool service_runs_this_process(void);
/* Whether a guardian or the service manager can keep the mount's descriptors. */
bool service_can_store(void);
/* For a restart: pass the whole state and `device` to the guardian or the service manager, in place of what was stored
 * before. The caller keeps `device`. Returns 0 or -errno. */
[[nodiscard]] int service_store(const struct buf *state, int device);
/* Store what the next process needs to continue the mount after a crash. A failure is only logged. */
void service_store_for_crash(void);
/* Make the guardian or the service manager close the mount's descriptors, so that no later process continues the
 * mount. */
void service_discard(void);
/* Take the stored descriptors from the service manager or the guardian. Returns false unless an earlier process left
 * both a saved state and a descriptor of /dev/fuse. */
bool service_take_stored(const char *mountpoint, int fds[SERVICE_FDS]);
void service_close_taken(const int fds[SERVICE_FDS]);

/* Call this once the mount responds, and before service_store() or service_store_for_crash(). It stores the mount's
 * descriptors in case of a crash. */
void service_begin_serving(const struct guardian_owner *owner, const struct mount *m);
/* Then notify the service manager that raftfs is ready, and start the heartbeats for the manager's watchdog.
 * `is_continued` says that this process has inherited the mount from an earlier one. */
void service_announce(bool is_continued);
/* Whether the mount may be handed over to process `pid`. If a service manager runs raftfs, `pid` must belong to the
 * same service, so that the manager can supervise it. */
bool service_includes(pid_t pid);
/* Call this after unmounting. If this mount had covered one whose raftfs had died, unmount that one too. */
void service_end(const char *mountpoint);

#endif
