#include "mount_path.h"

#include <errno.h>
#include <inttypes.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>
#include <jansson.h>
#include "../../base/process/probe.h"
#include "../../model/key_table.h"
#include "../../model/mount_xattr.h"
#include "../../model/shown.h"
#include "../dirs.h"

#define LINKS_MAX 40 /* the most symbolic links in a path, as in Linux */

/* Whether an operation has failed because of the cluster, and not because of its path. */
static bool is_about_cluster(int rc)
{
	return cluster_is_unanswered(rc) || (cluster_is_refused(rc) && rc != -EACCES);
}

/* Whether `path` is `dir` or is below it. Both are absolute, or both are keys. */
static bool is_within(const char *path, const char *dir)
{
	const size_t n = strlen(dir);

	return strcmp(dir, "/") == 0 ||
	       (strncmp(path, dir, n) == 0 && (path[n] == '\0' || path[n] == '/'));
}

/* Join two parts of a key. Each may be empty, and may have leading slashes. Returns false if the result is too long. */
static bool join_key(char key[FS_PATH_BYTES_MAX + 1], const char *dir, const char *below)
{
	dir += strspn(dir, "/");
	below += strspn(below, "/");
	return snprintf(key, FS_PATH_BYTES_MAX + 1, "%s%s%s", dir,
	                dir[0] != '\0' && below[0] != '\0' ? "/" : "",
	                below) <= (int)FS_PATH_BYTES_MAX;
}

/* ---- finding out which cluster and directory a mount shows ---- */

static void find_mount(struct mount_path *p)
{
	const struct mountinfo_row *best = NULL;

	for (const struct mountinfo_row *r = p->mounts.rows; r < p->mounts.rows + p->mounts.n; r++)
		if (is_within(p->path, r->path) &&
		    (best == NULL || strlen(r->path) >= strlen(best->path)))
			best = r;
	p->mount = best != NULL && strcmp(best->type, "fuse.raftfs") == 0 ? best : NULL;
}

static int read_xattr(const void *path, void *text)
{
	return getxattr(path, MOUNT_XATTR_NAME, text, MOUNT_XATTR_BYTES - 1) >= 0 ? 0 : -errno;
}

/* Find out which cluster and directory the mount p->mount shows. Normally an extended attribute of the mount says so.
 *
 * Reading the attribute fails if the raftfs process has died or hangs. The fallback is the
 * source field of the mount table. That field has the same information, except for mounts from fstab. */
static bool ask_mount(const struct mount_path *p, struct mount_xattr *x,
                      char text[MOUNT_XATTR_BYTES])
{
	memset(text, 0, MOUNT_XATTR_BYTES);
	if (probe_run(p->mount->path, text, MOUNT_XATTR_BYTES, p->cluster->timeout_ms,
	              read_xattr) != 0 &&
	    strncmp(p->mount->source, "raftfs:", 7) == 0)
		(void)snprintf(text, MOUNT_XATTR_BYTES, "0 0 %s", p->mount->source + 7);
	return mount_xattr_parse(x, text);
}

static bool is_hidden(const char *key)
{
	return is_within(key, ".raft") && !is_within(key, KEY_TABLE_NAME);
}

static int refuse_hidden(struct rfs_err *err)
{
	return rfs_err_set(err, -EINVAL,
	                   "the files in .raft are not keys. To read an old version, use the "
	                   "file's key with --at");
}

/* Set p->top to the directory that p->mount shows, and check that the mount belongs to this cluster. The check is
 * skipped if the command reads a backup instead of a cluster (cluster.answer). */
static int check_mount(struct mount_path *p, struct rfs_err *err)
{
	const char *at = p->mount->path;
	char text[MOUNT_XATTR_BYTES];
	struct client_info info = {0};
	struct mount_xattr x;
	struct fs_attr attr;
	int rc;

	if (is_within(p->mount->root, "/.raft"))
		return refuse_hidden(err);
	if (!ask_mount(p, &x, text) || !join_key(p->top, x.subdir, p->mount->root))
		return rfs_err_set(err, -EINVAL,
		                   "the mount at %s does not report which directory it shows. Use "
		                   "the key instead of the path",
		                   at);
	if (x.at != 0)
		return rfs_err_set(err, -EINVAL,
		                   "the mount at %s shows a point in the history. Use the key "
		                   "instead of the path, and add --at %" PRIu64 " to read it",
		                   at, x.at);
	if (p->cluster->answer != NULL)
		return 0;
	rc = cluster_resolve(p->cluster, p->top, strlen(p->top), &attr);
	if (is_about_cluster(rc))
		return rc;
	client_get_info(p->cluster->client, &info);
	if (strcmp(x.cluster, info.cluster) != 0)
		return rfs_err_set(err, -EINVAL,
		                   "%s is a mount of the cluster %s, but this command uses the "
		                   "cluster %s. Choose the cluster with --cluster",
		                   at, x.cluster, info.cluster);
	if (x.ino != 0 && rc != -EACCES && (rc != 0 || attr.ino != x.ino))
		return rfs_err_set(err, -EINVAL,
		                   "%s shows %s, which was renamed or removed after it was "
		                   "mounted. Use the key instead of the path",
		                   at, p->top);
	return 0;
}

/* Set p->key from p->path, which is in a mount. */
static int make_key(struct mount_path *p, struct rfs_err *err)
{
	const char *below = p->path + (p->mount->path[1] != '\0' ? strlen(p->mount->path) : 0);
	const int rc = p->checked == p->mount ? 0 : check_mount(p, err);
	/* The virtual directory .raft is at the top of every mount, even one with subdir=. So the subdirectory is not
	 * prepended to its keys. */
	const bool is_virtual = strcmp(p->mount->root, "/") == 0 && is_within(below, "/.raft");

	if (rc != 0)
		return rc;
	p->checked = p->mount;
	if (!join_key(p->key, is_virtual ? "" : p->top, below))
		return rfs_err_set(err, -EINVAL, "the key is longer than %u bytes",
		                   FS_PATH_BYTES_MAX);
	return 0;
}

/* ---- following the path ---- */

static void remove_last_name(struct mount_path *p)
{
	char *slash = strrchr(p->path, '/');

	if (slash != NULL)
		*slash = '\0';
}

/* Move the next component from p->rest to the end of p->path. Returns false if the path gets too long. */
static bool take_name(struct mount_path *p)
{
	const char *name = p->rest + strspn(p->rest, "/");
	const size_t n = strcspn(name, "/"), len = strlen(p->path);

	if (len + 1 + n >= sizeof(p->path))
		return false;
	if (n == 2 && strncmp(name, "..", 2) == 0)
		remove_last_name(p);
	else if (n > 1 || (n == 1 && name[0] != '.'))
		(void)snprintf(p->path + len, sizeof(p->path) - len, "/%.*s", (int)n, name);
	p->rest = name + n;
	find_mount(p);
	return true;
}

/* Replace the symbolic link at the end of p->path by its target. Returns false if too many links were followed. */
static bool follow_link(struct mount_path *p, const void *target, size_t n)
{
	struct buf text = {0};

	buf_put(&text, target, n);
	buf_put(&text, p->rest, strlen(p->rest) + 1);
	free(p->text);
	p->rest = p->text = (char *)text.data;
	remove_last_name(p);
	if (p->text[0] == '/')
		p->path[0] = '\0';
	find_mount(p);
	return ++p->n_links <= LINKS_MAX;
}

/* Follow the path through the local file systems, until it ends or enters a raftfs mount. Returns false if the path is
 * too long or has too many links. */
static bool walk_outside(struct mount_path *p)
{
	char target[PATH_MAX];
	ssize_t n;

	while (p->mount == NULL && p->rest[0] != '\0') {
		if (!take_name(p))
			return false;
		n = p->mount == NULL ? readlink(p->path, target, sizeof(target)) : 0;
		if (n > 0 && !follow_link(p, target, (size_t)n))
			return false;
	}
	return true;
}

static int refuse_endless(struct rfs_err *err)
{
	return rfs_err_set(err, -EINVAL, "the path is too long, or has too many symbolic links");
}

static int follow_key(struct mount_path *p, uint64_t ino, struct rfs_err *err)
{
	char target[FS_PATH_BYTES_MAX + 1];
	const int rc = cluster_read_link(p->cluster, ino, target);

	return rc != 0 || follow_link(p, target, strlen(target)) ? rc : refuse_endless(err);
}

/* Find the key of p->path, which is in a raftfs mount, and advance by one component. Sets *is_done at the end of the
 * path. */
static int step_inside(struct mount_path *p, bool *is_done, struct rfs_err *err)
{
	struct fs_attr attr = {0};
	int rc = make_key(p, err);

	if (rc != 0)
		return rc;
	rc = cluster_resolve(p->cluster, p->key, strlen(p->key), &attr);
	if (is_about_cluster(rc))
		return rc;
	p->is_dir = rc == 0 && S_ISDIR(attr.mode);
	*is_done = p->rest[0] == '\0';
	if (*is_done)
		return is_hidden(p->key) ? refuse_hidden(err) : 0;
	if (rc == 0 && S_ISLNK(attr.mode))
		return follow_key(p, attr.ino, err);
	return take_name(p) ? 0 : refuse_endless(err);
}

/* Get the current directory. If it has been removed, getcwd(3) fails, so use $PWD, which still has its name. */
static bool find_current_dir(char path[PATH_MAX])
{
	const char *variable = getenv("PWD"); // NOLINT(concurrency-mt-unsafe): nothing sets it

	if (getcwd(path, PATH_MAX) != NULL)
		return true;
	return errno == ENOENT && variable != NULL && variable[0] == '/' &&
	       snprintf(path, PATH_MAX, "%s", variable) < PATH_MAX;
}

bool mount_path_begin(struct mount_path *p, struct cluster *c, const char *text)
{
	struct buf whole = {0};

	*p = (struct mount_path){.cluster = c, .mounts = mountinfo_read_own()};
	if (text[0] != '/' && !find_current_dir(p->current_dir))
		return false;
	buf_printf(&whole, "%s/%s", p->current_dir, text);
	p->rest = p->text = (char *)whole.data;
	return walk_outside(p) && p->mount != NULL;
}

/* Whether the current directory is no longer at the path `current_dir`. After another host has renamed it, getcwd(3)
 * still returns the old path. */
static bool has_moved(const char *current_dir)
{
	struct stat here, named;

	return current_dir[0] != '\0' && stat(".", &here) == 0 && here.st_nlink > 0 &&
	       (stat(current_dir, &named) == 0 ? named.st_ino != here.st_ino : errno == ENOENT);
}

int mount_path_finish(struct mount_path *p, struct rfs_err *err)
{
	bool is_done = false;
	int rc = 0;

	while (rc == 0 && !is_done) {
		if (!walk_outside(p))
			return refuse_endless(err);
		if (p->mount == NULL)
			return rfs_err_set(err, -EINVAL,
			                   "the path leads to %s, which is not in a raftfs mount",
			                   shown_key(p->path));
		rc = step_inside(p, &is_done, err);
	}
	if (rc == 0 && has_moved(p->current_dir))
		return rfs_err_set(err, -EINVAL,
		                   "the current directory is no longer %s, because it was renamed. "
		                   "Use the key instead of the path",
		                   p->current_dir);
	return rc;
}

void mount_path_end(struct mount_path *p)
{
	mountinfo_free(&p->mounts);
	free(p->text);
}

/* ---- mount points where raftfs is not mounted now ---- */

static size_t find_in_fstab(const char *path)
{
	FILE *f = setmntent("/etc/fstab", "re");
	char line[2 * PATH_MAX];
	struct mntent e;
	size_t n = 0;

	while (f != NULL && n == 0 && getmntent_r(f, &e, line, sizeof(line)) != NULL) {
		size_t len = strlen(e.mnt_dir);

		while (len > 1 && e.mnt_dir[len - 1] == '/')
			e.mnt_dir[--len] = '\0';
		if (strstr(e.mnt_type, "raftfs") != NULL && is_within(path, e.mnt_dir))
			n = len;
	}
	if (f != NULL)
		(void)endmntent(f);
	return n;
}

size_t mount_path_find_unmounted(const struct mount_path *p)
{
	json_t *record = json_load_file(connection_of(p->cluster)->host_record, 0, NULL);
	const char *mount = json_string_value(json_object_get(record, "mount"));
	const size_t n = mount != NULL && mount[0] == '/' && is_within(p->path, mount)
	                         ? strlen(mount)
	                         : find_in_fstab(p->path);

	json_decref(record);
	return n;
}
