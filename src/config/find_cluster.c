/* Finds the cluster file, and the data directory of the node that runs inside raftfs. */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/mountinfo.h"
#include "path_expand.h"

#define CLUSTER_FILE              "cluster.toml"
#define CLUSTER_FILE_OF_HOST      "/etc/raftfs/cluster.toml"
#define CLUSTER_FILE_OF_CONTAINER "/var/lib/raftfs/cluster.toml" /* from raftctl --foreground */

static int report_long_path(const char *what, struct rfs_err *err)
{
	return rfs_err_set(err, -ENAMETOOLONG, "%s: the path is too long", what);
}

int config_absolute(const char *file, char path[CONFIG_PATH_MAX], struct rfs_err *err)
{
	char cwd[PATH_MAX];
	int n;

	while (strncmp(file, "./", 2) == 0)
		file += 2 + strspn(file + 2, "/");
	if (file[0] == '/') {
		n = snprintf(path, CONFIG_PATH_MAX, "%s", file);
	} else {
		if (getcwd(cwd, sizeof(cwd)) == NULL)
			return rfs_err_set(err, -errno, "current directory: %s",
			                   rfs_strerror(-errno));
		n = snprintf(path, CONFIG_PATH_MAX, "%s/%s", strcmp(cwd, "/") == 0 ? "" : cwd,
		             file);
	}
	return n < 0 || n >= CONFIG_PATH_MAX ? report_long_path(file, err) : 0;
}

/* Use the cluster file that the option or environment variable `by` names. It must exist.
 * `file` may also be the directory that contains cluster.toml. */
static int use_named_file(const char *file, const char *by, char path[CONFIG_PATH_MAX],
                          struct rfs_err *err)
{
	char inside[CONFIG_PATH_MAX];

	if (file[0] == '\0')
		return rfs_err_set(err, RFS_ECONFIG, "%s is empty, but must name a file", by);
	if (access(file, F_OK) != 0)
		return rfs_err_set(err, RFS_ECONFIG, "%s: %s (named by %s)", file,
		                   rfs_strerror(-errno), by);
	if (snprintf(inside, sizeof(inside), "%s/" CLUSTER_FILE, file) < CONFIG_PATH_MAX &&
	    access(inside, F_OK) == 0)
		return config_absolute(inside, path, err);
	return config_absolute(file, path, err);
}

/* No shell expands the ~ in --cluster=~/FILE, or in a unit of systemd. */
static int use_typed_file(const char *file, const char *by, char path[CONFIG_PATH_MAX],
                          struct rfs_err *err)
{
	char *expanded = path_expand_unless_exists(".", file);
	const int rc = use_named_file(expanded, by, path, err);

	free(expanded);
	return rc;
}

static bool is_own_file(const char *path)
{
	struct stat st;

	return lstat(path, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == geteuid();
}

/* Whether the current directory is in a raftfs mount. This sends no request to the mount, so it
 * also works while the mount does not answer. */
static bool is_in_mount(void)
{
	struct mountinfo table;
	struct statx here;
	bool found = false;
	char device[32];

	if (statx(AT_FDCWD, ".", AT_STATX_DONT_SYNC, STATX_INO, &here) != 0)
		return false;
	(void)snprintf(device, sizeof(device), "%u:%u", here.stx_dev_major, here.stx_dev_minor);
	table = mountinfo_read_own();
	for (size_t i = 0; i < table.n && !found; i++)
		found = strcmp(table.rows[i].device, device) == 0 &&
		        strcmp(table.rows[i].type, "fuse.raftfs") == 0;
	mountinfo_free(&table);
	return found;
}

int config_find(const char *given, char path[CONFIG_PATH_MAX], struct rfs_err *err)
{
	const char *variable = getenv("RAFTFS_CLUSTER");

	if (given != NULL)
		return use_typed_file(given, "--cluster", path, err);
	if (variable != NULL && variable[0] != '\0')
		return use_typed_file(variable, "$RAFTFS_CLUSTER", path, err);
	if (!is_in_mount() && access(CLUSTER_FILE, F_OK) == 0)
		return config_absolute(CLUSTER_FILE, path, err);
	if (access(CLUSTER_FILE_OF_HOST, F_OK) == 0)
		return config_absolute(CLUSTER_FILE_OF_HOST, path, err);
	if (is_own_file(CLUSTER_FILE_OF_CONTAINER)) /* the user raftfs can write there */
		return config_absolute(CLUSTER_FILE_OF_CONTAINER, path, err);
	return rfs_err_set(
	        err, -ENOENT,
	        "there is no cluster file: looked for --cluster FILE, $RAFTFS_CLUSTER, ./%s and %s",
	        CLUSTER_FILE, CLUSTER_FILE_OF_HOST);
}

static const char *get_home_dir(void)
{
	const char *dir = getenv("HOME");
	const struct passwd *user;

	if (dir != NULL && dir[0] == '/')
		return dir;
	user = getpwuid(geteuid()); // NOLINT(concurrency-mt-unsafe): before any thread is started
	return user != NULL && user->pw_dir != NULL && user->pw_dir[0] == '/' ? user->pw_dir : NULL;
}

int config_embedded_dir(char path[CONFIG_PATH_MAX], struct rfs_err *err)
{
	const char *data = getenv("XDG_DATA_HOME"), *dir;
	int n;

	/* The XDG Base Directory Specification requires that a relative path is ignored. */
	if (data != NULL && data[0] == '/') {
		n = snprintf(path, CONFIG_PATH_MAX, "%s/raftfs", data);
	} else if (geteuid() == 0) {
		n = snprintf(path, CONFIG_PATH_MAX, "/var/lib/raftfs");
	} else {
		dir = get_home_dir();
		if (dir == NULL)
			return rfs_err_set(
			        err, -ENOENT,
			        "cannot find the home directory: set $HOME or $XDG_DATA_HOME");
		n = snprintf(path, CONFIG_PATH_MAX, "%s/.local/share/raftfs", dir);
	}
	return n < 0 || n >= CONFIG_PATH_MAX ? report_long_path("data directory", err) : 0;
}
