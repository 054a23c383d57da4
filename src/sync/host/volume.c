#include "volume.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/clock.h"
#include "../../base/minmax.h"
#include "../../base/mountinfo.h"
#include "../../base/process/service_manager.h"
#include "boot.h"
#include "mount_plan.h"
#include "path_walk.h"
#include "systemctl.h"

#define POLL_MS 200
#define PLAN_MS 5000u /* how often fstab and the mount units are read again while waiting */

static bool is_blocking_mount(struct connection *c, const char *path)
{
	char *unit = systemctl_mount_unit(path);
	const bool is_blocking = boot_is_blocking(c, unit);

	free(unit);
	return is_blocking;
}

/* Whether a volume is mounted at `path`. Returns true if /proc is not available.
 *
 * An automount point normally counts as mounted, because the kernel delays each access until the volume is mounted. The
 * exception is an automount point whose mount unit can start only after this process exits: accessing it would
 * deadlock. */
static bool is_mounted(struct connection *c, const char *path)
{
	struct mountinfo mounts = mountinfo_read_own();
	const struct mountinfo_row *row = mountinfo_find_path(&mounts, path);
	bool is_there = mounts.n == 0;

	if (row != NULL && strcmp(row->path, path) == 0)
		is_there = strcmp(row->type, "autofs") != 0 || !is_blocking_mount(c, path);
	mountinfo_free(&mounts);
	return is_there;
}

static bool has_files(const char *path)
{
	DIR *dir = opendir(path);
	unsigned n = 0;

	if (dir == NULL)
		return false;
	while (n <= 2 && readdir(dir) != NULL) // NOLINT(concurrency-mt-unsafe)
		n++;
	(void)closedir(dir);
	return n > 2; /* "." and ".." are always listed */
}

/* Whether sync must wait for a volume at `mount_point` before it writes to the local directory `dir`. Sync always waits
 * for a volume that is mounted automatically. For a volume that is mounted by hand (noauto), sync waits only if `dir`
 * has no files. Files in `dir` show that the host uses `dir` without that volume. */
static bool is_needed(struct connection *c, const char *mount_point, const char *dir)
{
	const enum mount_plan plan = mount_plan_find(c, mount_point);

	return plan == MOUNT_PLAN_AUTOMATIC || (plan == MOUNT_PLAN_MANUAL && !has_files(dir));
}

/* Walk the components of `dir`, and look for the first volume that is not mounted and that sync must wait for. If there
 * is one, return true, with its mount point in walk->path. Otherwise store the deepest mount point on the path in `v`,
 * and return false. */
static bool find_missing(struct volume *v, struct connection *c, const char *dir,
                         struct path_walk *walk)
{
	struct volume found = {""};

	for (path_walk_begin(walk, dir); path_walk_next(walk);) {
		if (is_mounted(c, walk->path))
			memcpy(found.mount_point, walk->path, sizeof(found.mount_point));
		else if (strcmp(walk->path, v->mount_point) == 0 || is_needed(c, walk->path, dir))
			return true;
	}
	*v = found;
	return false;
}

static void announce_wait(const struct sync_caller *caller, const struct sync_request *r,
                          const char *mount_point)
{
	dialog_warn(
	        caller->dialog,
	        "%s: waiting until %s is mounted. If %s is no longer meant to be on that volume, "
	        "remove the volume from /etc/fstab or delete its mount unit, and restart sync",
	        r->key, mount_point, r->dir);
	connection_close(caller->connection);
	/* Notify systemd that sync is ready, so that waiting for the volume does not block the boot. */
	if (r->mode == SYNC_FOREVER) {
		service_manager_notify("READY=1");
		service_manager_flush();
	}
}

static void wait_for_mount(struct connection *c, const char *path, uint64_t end_ms)
{
	const uint64_t plan_ms = clock_mono_ms() + PLAN_MS;
	char *unit = systemctl_mount_unit(path);

	boot_wait_for_unit(c, unit, end_ms);
	free(unit);
	while (!is_mounted(c, path) &&
	       cluster_await_event(&c->cluster, POLL_MS, min_u64(plan_ms, end_ms)))
		continue;
}

int volume_wait(struct volume *v, const struct sync_caller *caller, const struct sync_request *r,
                struct rfs_err *err)
{
	struct connection *c = caller->connection;
	const uint64_t end_ms =
	        r->mode == SYNC_FOREVER ? UINT64_MAX : clock_mono_ms() + c->cluster.timeout_ms;
	char awaited[PATH_MAX] = "";
	struct path_walk walk;

	while (find_missing(v, c, r->dir, &walk)) {
		const bool is_new = strcmp(walk.path, awaited) != 0;

		if (is_new && is_blocking_mount(c, walk.path))
			return rfs_err_set(err, -ENODEV,
			                   "cannot prepare %s for the service that reads it: "
			                   "systemd is set up so that "
			                   "the service starts before %s is mounted",
			                   r->dir, walk.path);
		if (interrupts_pending() || (!is_new && clock_mono_ms() >= end_ms))
			return rfs_err_set(err, -ENODEV, "cannot use %s: %s is not mounted", r->dir,
			                   walk.path);
		if (is_new)
			announce_wait(caller, r, walk.path);
		memcpy(awaited, walk.path, sizeof(awaited));
		wait_for_mount(c, awaited, end_ms);
	}
	return 0;
}
