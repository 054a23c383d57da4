/* The standby: a second process that keeps a mount's descriptors while no raftfs runs.
 *
 * systemd could keep the descriptors too, but that can deadlock. systemd reads files in the mount, for path units and
 * EnvironmentFile=. Such a read waits for the next raftfs, which the blocked systemd never starts. So with
 * $RAFTFS_STANDBY, the mount recovers without systemd:
 *
 *   - Each raftfs starts a standby. When raftfs has ended, the standby sends the descriptors to the next
 *     raftfs that connects, and exits.
 *   - If none connects within a second, the standby executes raftfs itself. This interim raftfs serves
 *     the mount until the next raftfs connects, and then ends as in a restart.
 *   - An interim raftfs gives up after 30 s, because the service may have been stopped.
 *   - The standby kills a raftfs that hangs or is stopped, and raftfs replaces a stopped standby. The
 *     standby measures a hang by counting its own wake-ups. A clock, such as that of systemd's watchdog,
 *     would mistake a pause of the whole host for a hang.
 *   - If a thread of a killed raftfs waits for the mount, the standby aborts the connection.
 *
 * If any step fails, the last descriptor of /dev/fuse is closed, so calls fail instead of waiting.
 * Without $RAFTFS_STANDBY, these functions do nothing. */
#ifndef RFS_FUSE_START_STANDBY_H
#define RFS_FUSE_START_STANDBY_H

#include <uv.h>
#include "../../src/base/buf.h"

/* The standby's process name does not contain "raftfs", so that `pkill -9 raftfs` spares it. */
#define STANDBY_NAME "raft-standby"

/* What a standby must know about this raftfs. All of it is borrowed. */
struct standby_owner {
	uv_loop_t *loop;
	const char *mountpoint;
	const struct buf *args; /* the command line; each word ends with a NUL */
};

int standby_main(int argc, char **argv);

bool standby_is_wanted(void);
bool standby_is_interim(void);

/* Start a standby that keeps duplicates of these descriptors. It replaces the previous standby. Returns
 * 0 or -errno. */
int standby_start(const struct standby_owner *owner, const int *fds, size_t n);
void standby_stop(void);
/* Take up to `n` descriptors that the standby has kept from an earlier raftfs, in the order in which they were stored.
 * The rest of `fds` stays as it is. If the earlier raftfs still runs, this makes it end, and blocks until it has. */
void standby_take(const char *mountpoint, int *fds, size_t n);

/* From now on, this process is killed if its event loop stops for longer than the service's
 * watchdog allows. `on_lost` is called when the standby has died. */
void standby_watch(uv_loop_t *loop, void (*on_lost)(void));

/* Get and set the timeout of the service's watchdog. systemd does not pass it to a raftfs that
 * ExecReload= starts, so the old raftfs sends it in the handover. */
uint64_t standby_watchdog_ms(void);
/* `ms` is 0 if the old process is of a release that does not send the timeout. */
void standby_inherit_watchdog(uint64_t ms);

#endif
