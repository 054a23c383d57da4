/* The local directory under the mount. While nothing is mounted, a program could write into that
 * directory, and would take the write for replicated. So the directory is made immutable. */
#include "host_mount_point.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>
#include <linux/fs.h>
#include "../../base/mountinfo.h"
#include "../../base/process/probe.h"
#include "host_permanent.h"

#define PROBE_MS 5000u

/* ---- probes ---- */

/* The probes run in a child process. After a crash of raftfs, calls wait for the next raftfs, and
 * with --foreground this very process has to start it. */

static int stat_virtual_dir(const void *mount, void *unused)
{
	char path[PATH_MAX];
	struct stat st;

	(void)unused;
	(void)snprintf(path, sizeof(path), "%s/.raft", (const char *)mount);
	if (stat(path, &st) == 0)
		return 0;
	return errno == ECONNABORTED ? -ENOTCONN : -errno;
}

static int check_freshness(const void *mount, void *unused)
{
	int rc = stat_virtual_dir(mount, unused);

	if (rc != 0)
		return rc;
	return getxattr(mount, "user.raft.stale", NULL, 0) < 0 && errno == ENODATA ? 0 : -ESTALE;
}

int host_probe_mount(const struct host *h)
{
	return probe_run(h->mount, &(char){0}, 1, PROBE_MS, stat_virtual_dir);
}

bool host_mount_is_fresh(const struct host *h)
{
	return probe_run(h->mount, &(char){0}, 1, PROBE_MS, check_freshness) == 0;
}

/* ---- mounts ---- */

void host_detach_dead_mount(const struct host *h)
{
	while (host_probe_mount(h) == -ENOTCONN &&
	       umount2(h->mount, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
		continue;
}

/* ---- the local directory ---- */

int host_check_mount_point(const struct host *h, struct rfs_err *err)
{
	int fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC);

	if (fuse < 0)
		return rfs_err_set(err, -errno,
		                   "cannot open /dev/fuse: %s. Run 'modprobe fuse', or start the "
		                   "container with --device /dev/fuse --cap-add SYS_ADMIN",
		                   rfs_strerror(-errno));
	(void)close(fuse);
	host_detach_dead_mount(h);
	if (host_probe_mount(h) == 0)
		return rfs_err_set(err, -EBUSY,
		                   "another raftfs is mounted at %s. Choose another directory with "
		                   "--mount DIR",
		                   h->mount);
	if (!host_dir_is_empty(h->mount))
		return rfs_err_set(
		        err, -ENOTEMPTY,
		        "%s is not an empty directory. Choose another one with --mount DIR",
		        h->mount);
	return 0;
}

/* Not even root can create files in an immutable directory. Returns 0 or -errno. */
static int set_mount_point_immutable(const struct host *h, bool immutable)
{
	int fd, flags = 0, rc = 0;

	if (host_probe_mount(h) != -ENOENT)
		return 0; /* a mount hides the local directory */
	fd = open(h->mount, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	if (ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0)
		rc = -errno;
	flags = immutable ? flags | FS_IMMUTABLE_FL : flags & ~FS_IMMUTABLE_FL;
	if (rc == 0 && ioctl(fd, FS_IOC_SETFLAGS, &flags) != 0)
		rc = -errno;
	(void)close(fd);
	return rc;
}

void host_guard_mount_point(const struct host *h)
{
	int rc = set_mount_point_immutable(h, true);

	if (rc != 0)
		dialog_report(h->dialog,
		              "warning: cannot make %s immutable (%s), so programs can write "
		              "local files there while nothing is mounted",
		              h->mount, rfs_strerror(rc));
}

void host_unguard_mount_point(const struct host *h)
{
	(void)set_mount_point_immutable(h, false);
}

/* Whether the mount point is in the root file system of a container that ends with this process. Nothing can write there
 * after a stop, and an immutable directory could prevent the container's removal. */
static bool is_private_to_container(const struct host *h)
{
	struct mountinfo table = mountinfo_read_own();
	const struct mountinfo_row *root = mountinfo_find_path(&table, "/");
	const bool is_private = getpid() == 1 && root != NULL &&
	                        mountinfo_find_path(&table, h->mount) == root;

	mountinfo_free(&table);
	return is_private;
}

bool host_keeps_mount_point_guarded(const struct host *h)
{
	return !h->is_witness &&
	       (!h->foreground || (host_is_permanent(h) && !is_private_to_container(h)));
}

int host_create_mount_point(const struct host *h, struct rfs_err *err)
{
	int rc = h->is_witness ? 0 : host_make_dir(h->mount, err);

	if (rc == 0 && host_keeps_mount_point_guarded(h))
		host_guard_mount_point(h);
	return rc;
}

void host_remove_mount_point(const struct host *h)
{
	host_detach_dead_mount(h);
	host_unguard_mount_point(h);
	if (h->created_mount)
		(void)rmdir(h->mount);
}
