/* Reads the files of an import from a directory. The process changes into each directory that it reads, so
 * paths may be longer than PATH_MAX. */
#include "archive.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "../cluster/dirs.h"
#include "../cluster/tree_walk.h"

struct dir_source {
	struct copying *x;
	const struct archive_importer *im;
	struct buf path; /* the path of the current file within the imported directory */
	struct tree_walk walk;
	bool is_preview;
};

static int cannot_read(const struct dir_source *d)
{
	const char *why = rfs_strerror(-errno);

	return failure_set(&d->x->failure, -EIO, "cannot read %s/%s: %s", d->x->path,
	                   (const char *)d->path.data, why);
}

/* Add the extended attributes of the file `name` to `e`. Returns false, and sets errno, if one cannot be read. */
static bool read_xattrs(const char *name, struct archive_entry *e)
{
	static char list[XATTR_LIST_MAX + 1], value[XATTR_SIZE_MAX];
	ssize_t end = llistxattr(name, list, XATTR_LIST_MAX);

	if (end < 0)
		return errno == EOPNOTSUPP;
	list[end] = '\0';
	for (const char *at = list; at < list + end; at += strlen(at) + 1) {
		ssize_t len = lgetxattr(name, at, value, sizeof(value));

		if (len >= 0)
			archive_entry_xattr_add_entry(e, at, value, (size_t)len);
		else if (errno != ENODATA)
			return false;
	}
	return true;
}

static bool read_target(const char *name, struct archive_entry *e)
{
	char target[PATH_MAX + 1];
	ssize_t len = readlink(name, target, PATH_MAX);

	if (len < 0)
		return false;
	target[len] = '\0';
	archive_entry_set_symlink(e, target);
	return true;
}

static int enter_directory(struct dir_source *d, const char *name, const struct stat *st)
{
	int fd = open(name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC), status;
	struct dir_list *dir = &tree_walk_enter(&d->walk, st->st_ino, NULL)->dir;
	DIR *list = fd >= 0 && fchdir(fd) == 0 ? fdopendir(fd) : NULL;
	const struct dirent *found;

	if (list == NULL) {
		status = cannot_read(d);
		if (fd >= 0)
			(void)close(fd);
		return status;
	}
	for (errno = 0; (found = readdir(list)) != NULL; errno = 0)
		if (strcmp(found->d_name, ".") != 0 && strcmp(found->d_name, "..") != 0)
			dir_list_add(dir, fs_str_of(found->d_name), &(struct fs_attr){0});
	status = errno == 0 ? 0 : cannot_read(d);
	(void)closedir(list);
	return status;
}

/* Change to the parent directory, and check that it is the expected one. If another program has moved the current
 * directory, ".." leads out of the imported tree. */
static int return_to_parent(struct dir_source *d)
{
	struct stat st;

	if (chdir("..") != 0 || stat(".", &st) != 0)
		return cannot_read(d);
	if (st.st_ino != tree_walk_parent(&d->walk))
		return failure_set(&d->x->failure, -EIO, "%s/%s was moved while it was being read",
		                   d->x->path, (const char *)d->path.data);
	return 0;
}

static int import_described(struct dir_source *d, const char *name, struct archive_entry *e)
{
	int fd = -1, status;

	if (d->is_preview)
		return d->im->preview(d->im->ctx, e);
	archive_link(d->x, e);
	if (archive_entry_filetype(e) == AE_IFREG && archive_entry_hardlink(e) == NULL) {
		fd = open(name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
		if (fd < 0)
			return cannot_read(d);
	}
	status = d->im->add(d->im->ctx, e, fd);
	if (fd >= 0)
		(void)close(fd);
	return status;
}

/* Import the file `name` in the working directory. If it is a directory, also change into it, so that its files are
 * imported next. */
static int import_file(struct dir_source *d, const char *name)
{
	struct archive_entry *e;
	struct stat st;
	int status;

	if (lstat(name, &st) != 0)
		return cannot_read(d);
	e = archive_entry_new();
	archive_entry_copy_stat(e, &st);
	archive_entry_set_pathname(e, d->path.len > 0 ? (const char *)d->path.data : ".");
	if (d->im->skips != NULL && d->im->skips(d->im->ctx, e)) {
		archive_entry_free(e);
		return 0;
	}
	if ((S_ISLNK(st.st_mode) && !read_target(name, e)) || !read_xattrs(name, e))
		status = cannot_read(d);
	else
		status = import_described(d, name, e);
	archive_entry_free(e);
	return status == 0 && S_ISDIR(st.st_mode) ? enter_directory(d, name, &st) : status;
}

static int walk_tree(struct copying *x, const struct archive_importer *im, int fd, bool is_preview)
{
	struct dir_source d = {.x = x, .im = im, .walk.path = &d.path, .is_preview = is_preview};
	int status;

	if (fchdir(fd) != 0)
		return failure_set(&x->failure, -EIO, "%s: %s: %s", x->plan.user.command, x->path,
		                   errno == ENOTDIR
		                           ? "not a directory, and its name does not end in "
		                             ".tar, .tar.gz, .tar.xz or .tar.zst"
		                           : rfs_strerror(-errno));
	*buf_reserve(&d.path, 1) = '\0';
	status = import_file(&d, ".");
	while (d.walk.depth > 0) {
		const struct dir_entry *next = status == 0 ? tree_walk_next(&d.walk) : NULL;

		if (next != NULL) {
			status = import_file(&d, next->name);
			continue;
		}
		(void)tree_walk_leave(&d.walk);
		if (status == 0 && d.walk.depth > 0)
			status = return_to_parent(&d);
	}
	buf_free(&d.path);
	return status;
}

int archive_from_dir(struct copying *x, const struct archive_importer *im, int fd)
{
	int status = im->preview != NULL ? walk_tree(x, im, fd, true) : 0;

	if (status == 0 && im->preview != NULL)
		status = im->confirm(im->ctx);
	return status == 0 ? walk_tree(x, im, fd, false) : status;
}
