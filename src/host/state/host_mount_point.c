/* The local directory under the mount. While nothing is mounted, a program could write into that
 * directory, and would take the write for replicated. So the directory is made immutable. */
#include "host_mount_point.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>
#include <linux/fs.h>
#include "../../base/files.h"
#include "../../base/mountinfo.h"
#include "../../base/process/probe.h"
#include "host_permanent.h"

#define PROBE_MS     5000u
#define STATUS_BYTES 16384

/* ---- probes ---- */

/* The probes run in a child process. After a crash of raftfs, calls wait for the next raftfs, and
 * with --foreground this very process has to start it. */

static int stat_virtual_dir(const void *mount, void *)
{
	char path[PATH_MAX];
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s/.raft", (const char *)mount);
	if (stat(path, &st) == 0)
		return 0;
	if (errno == ENOTDIR) /* the mount point is a file */
		return -ENOENT;
	return errno == ECONNABORTED ? -ENOTCONN : -errno;
}

/* `text` begins with a newline, so that every line follows one. */
static int read_status(const void *mount, void *text)
{
	char path[PATH_MAX], *lines = text;
	ssize_t n;

	(void)snprintf(path, sizeof(path), "%s/.raft/status", (const char *)mount);
	lines[0] = '\n';
	n = files_read_start(path, lines + 1, STATUS_BYTES - 1);
	return n < 0 ? (int)n : 0;
}

int host_probe_mount(const char *path)
{
	return probe_run(path, &(char){0}, 1, PROBE_MS, stat_virtual_dir);
}

int host_read_mount_status(const char *path, const char *key, char value[HOST_STATUS_VALUE_BYTES])
{
	char text[STATUS_BYTES] = "", start[64];
	const int rc = probe_run(path, text, sizeof(text), PROBE_MS, read_status);
	const char *line;

	value[0] = '\0';
	if (rc != 0)
		return rc;
	(void)snprintf(start, sizeof(start), "\n%s: ", key);
	line = strstr(text, start);
	if (line == NULL)
		return -ENODATA;
	line += strlen(start);
	(void)snprintf(value, HOST_STATUS_VALUE_BYTES, "%.*s", (int)strcspn(line, "\n"), line);
	return 0;
}

/* A mount with read=local always calls itself stale. */
bool host_mount_is_fresh(const char *path)
{
	char text[STATUS_BYTES] = "";

	return probe_run(path, text, sizeof(text), PROBE_MS, read_status) == 0 &&
	       strstr(text, "\nconnected: yes\n") != NULL &&
	       strstr(text, "\nleader: none\n") == NULL &&
	       (strstr(text, "\nstale: ") == NULL || strstr(text, "\nreads: local\n") != NULL);
}

static int begin_listing(const void *mount, void *)
{
	DIR *dir = opendir(mount);
	int rc;

	if (dir == NULL)
		return -errno;
	errno = 0;
	rc = readdir(dir) != NULL ? 0 : -errno;
	(void)closedir(dir);
	return rc;
}

int host_try_listing(const char *path, uint64_t timeout_ms)
{
	return probe_run(path, &(char){0}, 1, timeout_ms, begin_listing);
}

/* ---- mounts ---- */

void host_detach_dead_mount(const char *path)
{
	while (host_probe_mount(path) == -ENOTCONN &&
	       umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
		continue;
}

/* ---- the local directory ---- */

int host_check_mount_point(const char *path, const char *advice, struct rfs_err *err)
{
	int fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC), rc;

	if (fuse < 0)
		return rfs_err_set(err, -errno,
		                   "cannot open /dev/fuse: %s. Run 'modprobe fuse', or start the "
		                   "container with --device /dev/fuse --cap-add SYS_ADMIN",
		                   rfs_strerror(-errno));
	(void)close(fuse);
	host_detach_dead_mount(path);
	rc = host_probe_mount(path);
	if (rc == 0 || rc == -ETIMEDOUT)
		return rfs_err_set(err, -EBUSY, "another raftfs is mounted at %s. %s", path, advice);
	if (!host_dir_is_empty(path))
		return rfs_err_set(err, -ENOTEMPTY, "%s is not an empty directory. %s", path, advice);
	return 0;
}

/* Not even root can create files in an immutable directory. Returns 0 or -errno. */
static int set_mount_point_immutable(const char *path, bool immutable)
{
	int fd, flags = 0, rc = 0;

	if (host_probe_mount(path) != -ENOENT)
		return 0; /* a mount hides the local directory */
	fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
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

void host_guard_mount_point(const struct host *h, const char *path)
{
	int rc = set_mount_point_immutable(path, true);

	if (rc != 0)
		dialog_report(h->dialog,
		              "warning: cannot make %s immutable (%s), so programs can write "
		              "local files there while nothing is mounted",
		              path, rfs_strerror(rc));
}

void host_unguard_mount_point(const char *path)
{
	(void)set_mount_point_immutable(path, false);
}

/* Whether the mount point is in the root file system of a container that ends with this process. Nothing can write there
 * after a stop, and an immutable directory could prevent the container's removal. */
static bool is_private_to_container(const char *path)
{
	struct mountinfo table = mountinfo_read_own();
	const struct mountinfo_row *root = mountinfo_find_path(&table, "/");
	const bool is_private = getpid() == 1 && root != NULL &&
	                        mountinfo_find_path(&table, path) == root;

	mountinfo_free(&table);
	return is_private;
}

bool host_keeps_mount_point_guarded(const struct host *h, const char *path)
{
	return !h->foreground || (host_is_permanent(h) && !is_private_to_container(path));
}

int host_create_mount_point(const struct host *h, const char *path, struct rfs_err *err)
{
	int rc = host_make_dir(path, err);

	if (rc == 0 && host_keeps_mount_point_guarded(h, path))
		host_guard_mount_point(h, path);
	return rc;
}

int host_create_mount_points(const struct host *h, struct rfs_err *err)
{
	struct rfs_err why = {0};

	for (size_t i = 0; i < h->n_further; i++)
		if (host_create_mount_point(h, h->further[i].path, &why) != 0)
			dialog_report(h->dialog, "warning: %s", why.msg);
	return h->is_witness ? 0 : host_create_mount_point(h, h->mount, err);
}

void host_remove_mount_point(const struct host *h, const char *path)
{
	const struct further_mount *m = host_find_further(h, path);
	unsigned created = m != NULL ? m->created_dirs : h->created_mount;
	char dir[HOST_DIR_BYTES], *slash;

	host_detach_dead_mount(path);
	host_unguard_mount_point(path);
	(void)snprintf(dir, sizeof(dir), "%s", path);
	for (; created > 0 && (slash = strrchr(dir, '/')) != NULL; created--) {
		(void)rmdir(dir);
		*slash = '\0';
	}
}
