/* Creates a directory and private files for another user, and removes them after a failure. */
#include "service_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/check.h"
#include "../base/files.h"
#include "../base/mem.h"

/* A directory on the path, or a new file. They are recorded so that service_dir_close() can remove the new ones. */
struct entry {
	const char *name; /* the entry's name in the open directory `parent` */
	int parent, fd;
	bool is_new, is_dir;
};

struct service_dir {
	const char *path;
	char *names; /* a copy of `path`, split into its components */
	struct entry *entries;
	size_t n_entries;
	int fd; /* the descriptor of the last directory in `entries` */
	struct service_owner owner, old_owner;
	bool is_given_away;
};

static struct entry *add_entry(struct service_dir *d, struct entry e)
{
	d->entries = mem_realloc(d->entries, (d->n_entries + 1) * sizeof(e));
	d->entries[d->n_entries] = e;
	return &d->entries[d->n_entries++];
}

static int report_errno(const struct service_dir *d, const char *file, struct rfs_err *err)
{
	return rfs_err_set(err, -errno, "%s%s%s: %s", d->path, file[0] != '\0' ? "/" : "", file,
	                   errno == EEXIST ? "the file exists and was not changed"
	                                   : rfs_strerror(-errno));
}

/* Sync the directory `fd`, which was opened with O_PATH. Returns -1 and sets errno on an error. */
static int sync_dir(int fd)
{
	SCOPED(files_close) int readable = openat(fd, ".", O_RDONLY | O_CLOEXEC);

	return readable >= 0 ? fsync(readable) : errno == EACCES ? 0 : -1;
}

/* ---- the directory ---- */

/* Open the directory `name` in d->fd as the new d->fd. If it is missing, create it with `mode`. */
static int enter_dir(struct service_dir *d, const char *name, mode_t mode, struct rfs_err *err)
{
	struct entry *e = add_entry(d, (struct entry){name, d->fd, -1, .is_dir = true});
	int flags = O_PATH | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW;
	struct stat st, parent;

	if (fstatat(d->fd, name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
		mode_t mask = umask(0);

		e->is_new = errno == ENOENT && mkdirat(d->fd, name, mode) == 0;
		(void)umask(mask);
		if (!e->is_new || sync_dir(d->fd) != 0)
			return report_errno(d, "", err);
	} else if (S_ISLNK(st.st_mode)) {
		/* Follow a symbolic link only if both it and its directory belong to root or to the caller. Another
		 * owner of the directory could replace the link at any moment. */
		if (fstat(d->fd, &parent) != 0 || (st.st_uid != 0 && st.st_uid != geteuid()) ||
		    (parent.st_uid != 0 && parent.st_uid != geteuid()))
			return rfs_err_set(err, -ELOOP,
			                   "%s: %s is a symbolic link that another user controls. "
			                   "Give the real path",
			                   d->path, name);
		flags &= ~O_NOFOLLOW;
	}
	d->fd = e->fd = openat(e->parent, name, flags);
	return d->fd >= 0 ? 0 : report_errno(d, "", err);
}

static int enter_path(struct service_dir *d, struct rfs_err *err)
{
	char *rest, *name = strtok_r(d->names, "/", &rest);
	int rc = enter_dir(d, d->path[0] == '/' ? "/" : ".", 0700, err);

	while (rc == 0 && name != NULL) {
		char *next = strtok_r(NULL, "/", &rest);

		rc = enter_dir(d, name, next != NULL ? 0755 : 0700, err);
		name = next;
	}
	return rc;
}

static bool is_empty(int fd)
{
	struct dirent **names;
	int n = scandirat(fd, ".", &names, NULL, NULL);

	for (int i = 0; i < n; i++)
		free(names[i]);
	if (n >= 0)
		free(names);
	return n == 2; /* an empty directory has only "." and ".." */
}

static int choose_owner(struct service_dir *d, const struct service_owner *owner,
                        struct rfs_err *err)
{
	struct stat st;

	if (fstat(d->fd, &st) != 0)
		return report_errno(d, "", err);
	d->old_owner = (struct service_owner){st.st_uid, st.st_gid};
	d->owner = owner != NULL ? *owner : d->old_owner;
	if (geteuid() != 0 && d->owner.uid != geteuid())
		return rfs_err_set(err, -EPERM,
		                   "%s: only root can create files for another user (uid %u)",
		                   d->path, d->owner.uid);
	if (owner == NULL && geteuid() != 0)
		/* Do not change the group of new files: the caller may not be a member of the directory's group. */
		d->owner.gid = (gid_t)-1;
	if (owner == NULL || (owner->uid == st.st_uid && !is_empty(d->fd)))
		return 0;
	if (!is_empty(d->fd))
		return rfs_err_set(
		        err, -EEXIST,
		        "%s is not empty and belongs to another user (uid %u), so the certificate "
		        "could not be renewed there. Specify a new directory",
		        d->path, st.st_uid);
	d->is_given_away = fchownat(d->fd, "", owner->uid, owner->gid, AT_EMPTY_PATH) == 0;
	return d->is_given_away ? 0 : report_errno(d, "", err);
}

struct service_dir *service_dir_open(const char *path, const struct service_owner *owner,
                                     struct rfs_err *err)
{
	struct service_dir *d = mem_zalloc(sizeof(*d));

	d->path = path;
	d->names = mem_dup(path, strlen(path) + 1);
	d->fd = AT_FDCWD;
	if (enter_path(d, err) == 0 && choose_owner(d, owner, err) == 0)
		return d;
	service_dir_close(d, false);
	return NULL;
}

void service_dir_close(struct service_dir *d, bool keep)
{
	if (!keep && d->is_given_away)
		(void)!fchownat(d->fd, "", d->old_owner.uid, d->old_owner.gid, AT_EMPTY_PATH);
	for (size_t i = d->n_entries; i-- > 0;) {
		const struct entry *e = &d->entries[i];

		if (!keep && e->is_new)
			(void)unlinkat(e->parent, e->name, e->is_dir ? AT_REMOVEDIR : 0);
		if (e->fd >= 0)
			(void)close(e->fd);
	}
	free(d->entries);
	free(d->names);
	free(d);
}

/* ---- files ---- */

int service_dir_create(struct service_dir *d, const char *name, struct rfs_err *err)
{
	int fd = openat(d->fd, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd < 0)
		return report_errno(d, name, err);
	(void)add_entry(d, (struct entry){name, d->fd, fd, .is_new = true});
	if (fchown(fd, d->owner.uid, d->owner.gid) != 0 || sync_dir(d->fd) != 0)
		return report_errno(d, name, err);
	return 0;
}

int service_dir_write(struct service_dir *d, const char *name, const void *p, size_t n,
                      struct rfs_err *err)
{
	const struct entry *e = &d->entries[d->n_entries - 1];

	while (!e->is_dir && strcmp(e->name, name) != 0)
		e--;
	rfs_check(!e->is_dir);
	for (size_t done = 0; done < n;) {
		ssize_t put = write(e->fd, (const char *)p + done, n - done);

		if (put < 0 && errno != EINTR)
			return report_errno(d, name, err);
		done += put > 0 ? (size_t)put : 0;
	}
	return fsync(e->fd) == 0 ? 0 : report_errno(d, name, err);
}
