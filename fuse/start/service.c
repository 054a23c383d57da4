/* Stores the mount's descriptors in the guardian process or in systemd, and retrieves them after a restart. */
#include "service.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include "../crash_journal.h"
#include "../memory_file.h"
#include "../mountpoint.h"
#include "../proc/processes.h"
#include "../../src/base/log.h"
#include "../../src/base/process/service_manager.h"

/* The names of the descriptors in systemd's descriptor store. They must not change, because later releases look for
 * them. */
static const char *const names[SERVICE_FDS] = {[SERVICE_STATE] = "state",
                                               [SERVICE_DEVICE] = "device",
                                               [SERVICE_JOURNAL] = "journal",
                                               [SERVICE_OLD_DEVICE] = "old-device"};

/* systemd gives this variable the same value in all processes of one run of a service. */
#define INVOCATION "INVOCATION_ID"

/* If this mount is on top of one whose raftfs has died, the id of that lower mount. Otherwise -1. */
static int covered_id = -1;
static struct guardian_owner self;
static const struct mount *served;

/* ---- storing the mount's descriptors ---- */

/* Returns a new descriptor of /dev/fuse for the same FUSE connection as `device` (a clone), or -errno. */
static int clone_device(int device)
{
	uint32_t original = (uint32_t)device;
	int fd = open("/dev/fuse", O_RDWR | O_CLOEXEC), rc;

	if (fd >= 0 && ioctl(fd, FUSE_DEV_IOC_CLONE, &original) == 0)
		return fd;
	rc = -errno;
	if (fd >= 0)
		(void)close(fd);
	return rc;
}

bool service_runs_this_process(void)
{
	return guardian_is_wanted() || getenv("NOTIFY_SOCKET") != NULL;
}

bool service_can_store(void)
{
	return guardian_is_wanted() || service_manager_can_store();
}

/* Store the descriptors in the service manager. The order matters, because this process may die halfway. The saved
 * state is stored first, and the descriptor of /dev/fuse second:
 *   - If only the state is replaced, the manager still has the earlier clone of /dev/fuse (service.h). That is
 *     harmless.
 *   - If only /dev/fuse were replaced, the requests that were read from it would never be answered. */
static int store_in_manager(const int *fds, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (!service_manager_store(names[i], fds[i]))
			return -EIO;
	for (size_t i = n; i < SERVICE_FDS; i++)
		service_manager_discard(names[i]);
	return 0;
}

static void discard_in_manager(void)
{
	for (size_t i = SERVICE_FDS; i-- > 0 && service_manager_can_store();)
		service_manager_discard(names[i]);
}

/* Store the state and `device` for the next process. `journal` is the descriptor of the crash journal, or negative if
 * there is none. */
static int store(const struct buf *state, int device, int journal)
{
	const int fds[SERVICE_FDS] = {[SERVICE_STATE] = memory_file_write(state),
	                              [SERVICE_DEVICE] = device,
	                              [SERVICE_JOURNAL] = journal,
	                              [SERVICE_OLD_DEVICE] = mount_device(served)};
	const size_t n = journal >= 0 ? SERVICE_FDS : SERVICE_JOURNAL;
	int rc;

	if (fds[SERVICE_STATE] < 0)
		return fds[SERVICE_STATE];
	rc = guardian_is_wanted() ? guardian_start(&self, fds, n) : store_in_manager(fds, n);
	(void)close(fds[SERVICE_STATE]);
	return rc;
}

int service_store(const struct buf *state, int device)
{
	return store(state, device, -1);
}

static bool keeper_has_room_for_all(void)
{
	const char *room = getenv("FDSTORE");

	return guardian_is_wanted() || (room != NULL && strtol(room, NULL, 10) >= SERVICE_FDS);
}

void service_store_for_crash(void)
{
	int clone = clone_device(mount_device(served)), rc = clone;
	const int journal = keeper_has_room_for_all() ? crash_journal_start(served) : -1;
	SCOPED(buf_free) struct buf state = {0};

	if (clone >= 0) {
		rc = mount_save_connection(served, &state) ? store(&state, clone, journal)
		                                           : -EAGAIN;
		(void)close(clone);
	}
	if (rc != 0)
		log_warn("%s would have to be mounted again after a crash, because raftfs cannot "
		         "store its FUSE connection: %s",
		         self.mountpoint, rfs_strerror(rc));
}

void service_discard(void)
{
	if (guardian_is_wanted())
		guardian_stop();
	else
		discard_in_manager();
}

void service_close_taken(const int fds[SERVICE_FDS])
{
	for (size_t i = 0; i < SERVICE_FDS; i++)
		if (fds[i] >= 0)
			(void)close(fds[i]);
}

static void take_from_manager(int fds[SERVICE_FDS])
{
	for (size_t i = 0; i < SERVICE_FDS; i++)
		fds[i] = service_manager_inherit(names[i]);
	if (fds[SERVICE_STATE] >= 0 || fds[SERVICE_DEVICE] >= 0)
		discard_in_manager();
}

bool service_take_stored(const char *mountpoint, int fds[SERVICE_FDS])
{
	memset(fds, -1, SERVICE_FDS * sizeof(*fds));
	if (guardian_is_wanted())
		guardian_take(mountpoint, fds, SERVICE_FDS);
	else
		take_from_manager(fds);
	if (fds[SERVICE_STATE] >= 0 && fds[SERVICE_DEVICE] >= 0)
		return true;
	service_close_taken(fds);
	return false;
}

/* ---- serving ---- */

void service_begin_serving(const struct guardian_owner *owner, const struct mount *m)
{
	self = *owner;
	served = m;
	covered_id = mountpoint_covered_id(self.mountpoint);
	if (service_can_store())
		service_store_for_crash();
}

void service_announce(bool is_continued)
{
	/* The unit raftfs@.service reads this status text. */
	if (guardian_is_wanted())
		service_manager_notify(is_continued ? "STATUS=continued mount"
		                                    : "STATUS=new mount");
	service_manager_notify("READY=1");
	service_manager_start_watchdog(self.loop);
}

bool service_includes(pid_t pid)
{
	const char *own = getenv(INVOCATION);

	return own == NULL || !service_manager_can_store() ||
	       process_has_variable(pid, INVOCATION, own);
}

void service_end(const char *mountpoint)
{
	struct rfs_err err = {0};

	if (covered_id >= 0 && mountpoint_id(mountpoint) == covered_id &&
	    mountpoint_unmount_dead(mountpoint, false, &err) < 0)
		log_warn("%s", err.msg);
}
