/* Names and deletes the saved copies of a host's mounts. */
#include "host_saved_copies.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>
#include "../../base/fsdir.h"

#define COPIES_DIR "mounts" /* in HOST_SAVED_DIR */

/* The names are those of fuse/available/copy_disk.h. */
static const char *const old_files[] = {"copy", "copy.new"};

/* The user raftfs may own the data directory, so root must not follow a link in it. */
static int open_subdir(int dir, const char *name)
{
	return openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static int open_saved_dir(const struct host *h)
{
	char path[PATH_MAX];

	return open_subdir(AT_FDCWD, host_data_path(h, HOST_SAVED_DIR, path));
}

static void remove_saved_dir_if_empty(const struct host *h)
{
	char path[PATH_MAX];

	(void)rmdir(host_data_path(h, HOST_SAVED_DIR, path));
}

/* ---- the copies of further mounts ---- */

char *host_saved_copy_path(const struct host *h, const char *mount, char dir[PATH_MAX])
{
	(void)snprintf(dir, PATH_MAX, "%s/" HOST_SAVED_DIR "/" COPIES_DIR "%s", h->data_dir, mount);
	return dir;
}

/* Delete the tree at the relative `path` in `dir`, and its parents if they become empty. Closes `dir`. */
// NOLINTNEXTLINE(misc-no-recursion): once for each name of a mount point
static int delete_tree(int dir, char *path)
{
	const char *name = strsep(&path, "/");
	int rc;

	if (dir < 0)
		return errno == ENOENT ? 0 : -errno;
	if (path == NULL) {
		rc = fsdir_remove_tree_at(dir, name, NULL);
	} else {
		rc = delete_tree(open_subdir(dir, name), path);
		(void)unlinkat(dir, name, AT_REMOVEDIR);
	}
	(void)close(dir);
	return rc;
}

int host_delete_saved_copy(const struct host *h, const char *mount, struct rfs_err *err)
{
	char path[PATH_MAX];
	int rc;

	(void)snprintf(path, sizeof(path), COPIES_DIR "%s", mount);
	rc = delete_tree(open_saved_dir(h), path);
	if (rc != 0)
		return rfs_err_set(err, rc, "cannot delete the saved copy in %s: %s",
		                   host_saved_copy_path(h, mount, path), rfs_strerror(rc));
	remove_saved_dir_if_empty(h);
	return 0;
}

/* ---- the old copy ---- */

/* Returns the locked directory of the old copy, or -1 if there is no such copy. A mount that uses the copy holds the
 * same lock, so the result is then -1 too. */
static int lock_old_copy(const struct host *h)
{
	const int dir = open_saved_dir(h);
	bool exists = false;

	if (dir < 0)
		return -1;
	for (size_t i = 0; i < sizeof(old_files) / sizeof(old_files[0]); i++)
		exists |= faccessat(dir, old_files[i], F_OK, 0) == 0;
	if (exists && flock(dir, LOCK_EX | LOCK_NB) == 0)
		return dir;
	(void)close(dir);
	return -1;
}

bool host_has_unused_old_copy(const struct host *h)
{
	const int dir = lock_old_copy(h);

	if (dir >= 0)
		(void)close(dir);
	return dir >= 0;
}

void host_delete_old_copy(const struct host *h)
{
	const int dir = lock_old_copy(h);
	int rc = 0;

	if (dir < 0)
		return;
	for (size_t i = 0; i < sizeof(old_files) / sizeof(old_files[0]); i++)
		if (unlinkat(dir, old_files[i], 0) != 0 && errno != ENOENT)
			rc = -errno;
	(void)close(dir);
	if (rc != 0) {
		dialog_report(h->dialog,
		              "warning: cannot delete the unused saved copy in %s/" HOST_SAVED_DIR
		              ": %s",
		              h->data_dir, rfs_strerror(rc));
		return;
	}
	remove_saved_dir_if_empty(h);
	dialog_report(h->dialog,
	              "deleted the saved copy in %s/" HOST_SAVED_DIR ", which %s no longer uses",
	              h->data_dir, h->mount);
}
