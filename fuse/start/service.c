/* Implements service.h. */
#include "service.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include "../memory_file.h"
#include "../mountpoint.h"
#include "../../src/base/log.h"
#include "../../src/base/service_manager.h"

/* The names of the stored descriptors. Later releases must find them; raftfs@.service names one. */
#define DEVICE_NAME "device"
#define STATE_NAME  "state"

#define INVOCATION "INVOCATION_ID" /* the same in all processes of one start of a service */

static int covered_id = -1; /* of the dead mount below this one; -1: none */

/* ---- storing ---- */

/* Returns another device for the connection of `device`, or -errno. */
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

/* The state goes first. If this process dies in between, the whole state with a clone is harmless. But
 * the device itself without the whole state would leave the unanswered requests waiting for ever. */
int service_store(const struct buf *state, int device)
{
	int fd = memory_file_write(state);
	bool ok;

	if (fd < 0)
		return fd;
	ok = service_manager_store(STATE_NAME, fd) && service_manager_store(DEVICE_NAME, device);
	(void)close(fd);
	return ok ? 0 : -EIO;
}

static void store_for_crash(const struct mount *m, const char *mountpoint)
{
	int clone = clone_device(mount_device(m)), rc = clone;
	struct buf state = {0};

	if (clone >= 0) {
		rc = mount_save_connection(m, &state) ? service_store(&state, clone) : -EAGAIN;
		(void)close(clone);
	}
	buf_free(&state);
	if (rc != 0)
		log_warn(
		        "after a crash, %s would be mounted again, because raftfs cannot store its "
		        "connection: %s",
		        mountpoint, rfs_strerror(rc));
}

void service_discard(void)
{
	if (!service_manager_can_store())
		return;
	service_manager_discard(DEVICE_NAME);
	service_manager_discard(STATE_NAME);
}

bool service_take_stored(int *state, int *device)
{
	*state = service_manager_inherit(STATE_NAME);
	*device = service_manager_inherit(DEVICE_NAME);
	if (*state < 0 && *device < 0)
		return false;
	service_discard();
	if (*state >= 0 && *device >= 0)
		return true;
	(void)close(*state >= 0 ? *state : *device);
	return false;
}

/* ---- serving ---- */

void service_become_ready(uv_loop_t *loop, const struct mount *m, const char *mountpoint)
{
	covered_id = mountpoint_covered_id(mountpoint);
	if (service_manager_can_store())
		store_for_crash(m, mountpoint);
	service_manager_notify("READY=1");
	service_manager_start_watchdog(loop);
}

bool service_includes(pid_t pid)
{
	const char *own = getenv(INVOCATION);
	char path[64], *variable = NULL;
	bool found = false;
	size_t size = 0;
	FILE *f;

	if (own == NULL || !service_manager_can_store())
		return true;
	(void)snprintf(path, sizeof(path), "/proc/%d/environ", (int)pid);
	f = fopen(path, "re");
	while (!found && f != NULL && getdelim(&variable, &size, '\0', f) > 0)
		found = strncmp(variable, INVOCATION "=", sizeof(INVOCATION)) == 0 &&
		        strcmp(variable + sizeof(INVOCATION), own) == 0;
	free(variable);
	if (f != NULL)
		(void)fclose(f);
	return found;
}

void service_end(const char *mountpoint)
{
	struct rfs_err err = {0};

	if (covered_id >= 0 && mountpoint_id(mountpoint) == covered_id &&
	    mountpoint_unmount_dead(mountpoint, false, &err) < 0)
		log_warn("%s", err.msg);
}
