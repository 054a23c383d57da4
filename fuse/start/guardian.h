/* The guardian: a second process that keeps a mount's file descriptors open while no raftfs process runs.
 *
 * systemd could keep the descriptors too, but that can deadlock. systemd itself reads files in the mount, for path
 * units and EnvironmentFile=. Such a read blocks until the next raftfs starts, and the blocked systemd cannot start it.
 * So if the environment variable RAFTFS_STANDBY is set, the mount recovers without systemd:
 *
 *   - Each raftfs starts a guardian. After that raftfs has exited, the guardian waits for the next raftfs to connect,
 *     sends it the descriptors, and exits.
 *   - If no raftfs connects within a second, the guardian executes an *interim* raftfs. The interim raftfs serves the
 *     mount until the next raftfs connects. It then saves the mount's state and exits, as in a normal restart.
 *   - If no raftfs connects within 30 s, the interim raftfs exits, because an administrator may have stopped the
 *     service.
 *   - The guardian kills a raftfs that hangs or is suspended, as by SIGSTOP. Likewise, raftfs replaces a suspended
 *     guardian. The guardian measures the length of a hang by counting its own wake-ups. A clock, such as that of
 *     systemd's watchdog, would mistake a pause of the whole host for a hang.
 *   - If a killed raftfs cannot exit because one of its threads is blocked on the mount, the guardian aborts the FUSE
 *     connection.
 *
 * If any step fails, the last descriptor of /dev/fuse is closed, so system calls in the mount fail instead of waiting.
 * Without $RAFTFS_STANDBY, there is no guardian.
 *
 * The process name "raft-standby" and the variable RAFTFS_STANDBY keep the word "standby" because they are released
 * names. The guardian is unrelated to the standby nodes for disaster recovery. */
#ifndef RFS_FUSE_START_GUARDIAN_H
#define RFS_FUSE_START_GUARDIAN_H

#include <uv.h>
#include "../../src/base/buf.h"

/* The guardian's process name does not contain "raftfs", so that `pkill -9 raftfs` spares it. */
#define GUARDIAN_NAME "raft-standby"

/* Describes this raftfs process to its guardian, the second process that keeps the mount alive across restarts. All
 * pointers are borrowed. */
struct guardian_owner {
	uv_loop_t *loop;
	const char *mountpoint;
	const struct buf *args; /* the command line; each word ends with a NUL */
};

int guardian_main(int argc, char **argv);

bool guardian_is_wanted(void);
bool guardian_is_interim(void);

/* Start a guardian process that keeps duplicates of the `n` descriptors in `fds`. The new guardian replaces the
 * previous one. Returns 0 or -errno. */
[[nodiscard]] int guardian_start(const struct guardian_owner *owner, const int *fds, size_t n);
void guardian_stop(void);
/* Receive up to `n` descriptors that the guardian process has kept from an earlier raftfs. They are written to `fds` in
 * their original order, and the rest of `fds` is not changed. If the earlier raftfs still runs, this function makes it
 * exit, and blocks until it has exited. */
void guardian_take(const char *mountpoint, int *fds, size_t n);

/* Start sending heartbeats to the guardian process. From then on, this process is killed if `loop` stalls for longer
 * than guardian_watchdog_ms(). `on_lost` is called if the guardian dies. */
void guardian_watch(uv_loop_t *loop, void (*on_lost)(void));

/* Returns the timeout of systemd's watchdog for this service. systemd does not pass the timeout to a raftfs that
 * ExecReload= starts, so the old raftfs sends the timeout to the new one when it hands over the mount. */
uint64_t guardian_watchdog_ms(void);
/* Use the watchdog timeout `ms`, which the previous raftfs process sent when it handed over the mount. */
void guardian_inherit_watchdog(uint64_t ms);

#endif
