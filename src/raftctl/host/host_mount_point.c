/* The local directory under the mount. While nothing is mounted, a program could write into that
 * directory, and would take the write for replicated. So the directory is made immutable. */
#include "host_mount_point.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>
#include <linux/fs.h>

int host_probe_mount(const struct host *h)
{
	char path[PATH_MAX];
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s/.raft", h->mount);
	if (stat(path, &st) == 0)
		return 0;
	return errno == ECONNABORTED ? -ENOTCONN : -errno;
}

bool host_detach_dead_mount(const struct host *h)
{
	return host_probe_mount(h) == -ENOTCONN &&
	       umount2(h->mount, MNT_DETACH | UMOUNT_NOFOLLOW) == 0;
}

int host_check_mount_point(const struct host *h, struct rfs_err *err)
{
	int fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC);

	if (fuse < 0)
		return rfs_err_set(err, -errno,
		                   "cannot open /dev/fuse: %s. Type 'modprobe fuse', or start the "
		                   "container with --device /dev/fuse --cap-add SYS_ADMIN",
		                   rfs_strerror(-errno));
	(void)close(fuse);
	(void)host_detach_dead_mount(h);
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

int host_set_immutable(int dir_fd, bool immutable)
{
	int flags = 0;

	if (ioctl(dir_fd, FS_IOC_GETFLAGS, &flags) != 0)
		return -errno;
	flags = immutable ? flags | FS_IMMUTABLE_FL : flags & ~FS_IMMUTABLE_FL;
	return ioctl(dir_fd, FS_IOC_SETFLAGS, &flags) == 0 ? 0 : -errno;
}

static int set_mount_point_immutable(const struct host *h, bool immutable)
{
	int fd, rc;

	(void)host_detach_dead_mount(h);
	if (host_probe_mount(h) == 0)
		return 0; /* the mount hides the local directory */
	fd = open(h->mount, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	rc = host_set_immutable(fd, immutable);
	(void)close(fd);
	return rc;
}

int host_create_mount_point(const struct host *h, struct rfs_err *err)
{
	int rc = host_make_dir(h->mount, err);

	if (rc != 0 || h->foreground)
		return rc;
	rc = set_mount_point_immutable(h, true);
	if (rc != 0)
		host_print_step("warning: cannot make %s immutable (%s), so programs can write "
		                "local files there while nothing is mounted",
		                h->mount, rfs_strerror(rc));
	return 0;
}

void host_remove_mount_point(const struct host *h)
{
	(void)set_mount_point_immutable(h, false);
	if (h->created_mount)
		(void)rmdir(h->mount);
}
