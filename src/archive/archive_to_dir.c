/* Writes the files of an export to a directory.
 *
 * The process changes into each directory that it writes, so paths may be longer than PATH_MAX. Until a file or
 * directory is complete, only the user who runs raftctl has access to it. */
#include "archive.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "../base/mem.h"
#include "../cluster/local/value.h"
#include "../model/acl.h"

static const char *name_of(struct archive_entry *e)
{
	return basename(archive_entry_pathname(e));
}

static int cannot_write(struct copying *x, struct archive_entry *e)
{
	const char *why = rfs_strerror(-errno);

	return failure_set(&x->failure, -EIO, "cannot write %s/%s: %s", x->path,
	                   archive_entry_pathname(e), why);
}

/* ---- attributes ---- */

/* Report that the attribute `what` could not be set on the copy. errno has the reason. */
static void note_refusal(struct copying *x, const char *what)
{
	const char *why = rfs_strerror(-errno);

	archive_missing(x, archive_key(x), what, why);
}

static void set_plain_xattrs(struct copying *x, struct archive_entry *e)
{
	const bool is_loose = archive_has_loose_spelling(e);
	const char *name;
	const void *value;
	size_t len;

	(void)archive_entry_xattr_reset(e);
	while (archive_entry_xattr_next(e, &name, &value, &len) == ARCHIVE_OK)
		if (acl_kind_of(fs_str_of(name)) == ACL_NONE &&
		    lsetxattr(name_of(e), name, value, len, 0) != 0 &&
		    !(is_loose && archive_is_key_xattr(name)))
			note_refusal(x, name);
}

/* Set an access control list, or remove the one that the file has inherited. */
static bool set_acl(struct copying *x, struct archive_entry *e, const char *name)
{
	size_t len;
	const void *value = archive_find_xattr(e, name, &len);

	if (value != NULL ? lsetxattr(name_of(e), name, value, len, 0) == 0
	                  : lremovexattr(name_of(e), name) == 0 || errno == ENODATA ||
	                            errno == EOPNOTSUPP)
		return true;
	note_refusal(x, name);
	return false;
}

/* Read the attributes back, and report those that differ from `wanted`. Some file systems silently ignore or round what
 * they cannot store. */
static void compare_attributes(struct copying *x, const char *name, const struct stat *wanted)
{
	static const char why[] = "the file system stored a different value";
	struct stat st;

	if (lstat(name, &st) != 0) {
		note_refusal(x, "the attributes");
		return;
	}
	if (!S_ISLNK(st.st_mode) && st.st_mode != wanted->st_mode)
		archive_missing(x, archive_key(x), "the mode", why);
	if (st.st_mtim.tv_sec != wanted->st_mtim.tv_sec ||
	    st.st_mtim.tv_nsec != wanted->st_mtim.tv_nsec)
		archive_missing(x, archive_key(x), "the modification time", why);
	x->other_owners += st.st_uid != wanted->st_uid || st.st_gid != wanted->st_gid;
}

/* The owner is set first, because chown(2) removes a file's capabilities. */
static void set_attributes(struct copying *x, struct archive_entry *e)
{
	struct stat st = *archive_entry_stat(e);
	const struct timespec times[2] = {st.st_atim, st.st_mtim};
	const char *name = name_of(e);
	bool has_rights = geteuid() != 0 || lchown(name, st.st_uid, st.st_gid) == 0;

	if (!has_rights)
		note_refusal(x, "the owner");
	set_plain_xattrs(x, e);
	if (S_ISDIR(st.st_mode))
		(void)set_acl(x, e, ACL_XATTR_DEFAULT);
	if (!S_ISLNK(st.st_mode)) {
		/* If the owner or the ACL could not be set, the original mode would give access to the wrong users. So
		 * keep only the owner's permission bits. */
		if (!has_rights || !set_acl(x, e, ACL_XATTR_ACCESS))
			st.st_mode &= S_IFMT | S_IRWXU;
		if (chmod(name, st.st_mode & 07777) != 0) {
			note_refusal(x, "the mode");
			return;
		}
	}
	if (utimensat(AT_FDCWD, name, times, AT_SYMLINK_NOFOLLOW) != 0)
		note_refusal(x, "the timestamps");
	else
		compare_attributes(x, name, &st);
}

/* ---- files ---- */

/* Create `name` as a hard link to `first`, a path relative to the top directory of the export. Returns 0, or -1 with
 * errno set. */
static int create_hard_link(const struct copying *x, const char *first, const char *name)
{
	char *copy = mem_strdup(first), *rest = copy, *part = strsep(&rest, "/");
	int dir = dup(x->top_fd), rc;

	while (dir >= 0 && rest != NULL) {
		int below = openat(dir, part, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

		(void)close(dir);
		dir = below;
		part = strsep(&rest, "/");
	}
	rc = dir >= 0 ? linkat(dir, part, AT_FDCWD, name, 0) : -1;
	if (dir >= 0)
		(void)close(dir);
	free(copy);
	return rc;
}

/* Blocks of zeros are not written, so that they become holes. */
static int write_to_file(struct copying *x, void *fd, const void *p, size_t n, off_t at)
{
	static const char zeros[4096];

	for (size_t done = 0; done < n;) {
		const char *block = (const char *)p + done;
		size_t len = n - done < sizeof(zeros) ? n - done : sizeof(zeros);
		ssize_t written = memcmp(block, zeros, len) == 0
		                          ? (ssize_t)len
		                          : pwrite(*(int *)fd, block, len, at + (off_t)done);

		if (written < 0)
			return failure_set(&x->failure, -EIO, "%s: cannot write the copy of %s: %s",
			                   x->path, archive_key(x), rfs_strerror(-errno));
		done += (size_t)written;
	}
	return 0;
}

/* ---- the callbacks of struct archive_sink ---- */

/* Create a regular file. If the file system supports O_TMPFILE, the file is linked into the directory only after all
 * its contents are written. */
static int create_regular(struct copying *x, struct archive_entry *e, const struct cluster_value *v)
{
	int fd = access("/proc/self/fd", X_OK) == 0
	                 ? open(".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600)
	                 : -1;
	bool has_name = fd < 0;
	char self[32];
	int status;

	if (has_name)
		fd = open(name_of(e), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return cannot_write(x, e);
	status = archive_each_piece(x, v, true, write_to_file, &fd);
	if (status == 0 && ftruncate(fd, (off_t)v->attr.size) != 0)
		status = cannot_write(x, e);
	if (status == 0 && !has_name) {
		(void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
		has_name = linkat(AT_FDCWD, self, AT_FDCWD, name_of(e), AT_SYMLINK_FOLLOW) == 0;
		status = has_name ? 0 : cannot_write(x, e);
	}
	if (close(fd) != 0 && status == 0)
		status = cannot_write(x, e);
	if (status != 0 && has_name)
		(void)unlink(name_of(e));
	return status;
}

static int add_to_dir(struct copying *x, struct archive_entry *e, const struct cluster_value *v)
{
	const char *name = name_of(e), *first = archive_entry_hardlink(e);
	mode_t type = archive_entry_filetype(e);
	int status = 0;

	if (first != NULL)
		return create_hard_link(x, first, name) == 0 ? 0 : cannot_write(x, e);
	if (type == AE_IFDIR)
		return mkdir(name, 0700) == 0 && chdir(name) == 0 ? 0 : cannot_write(x, e);
	if (type == AE_IFREG)
		status = create_regular(x, e, v);
	else if ((type == AE_IFLNK ? symlink(archive_entry_symlink(e), name)
	                           : mknod(name, type | 0600, archive_entry_rdev(e))) != 0)
		status = cannot_write(x, e);
	if (status == 0)
		set_attributes(x, e);
	return status;
}

static int leave_dir(struct copying *x, struct archive_entry *dir)
{
	if (chdir("..") != 0)
		return cannot_write(x, dir);
	set_attributes(x, dir);
	return 0;
}

/* The files rely on their directory to keep users out, so narrow an existing one if the original is closed. */
static int close_existing_top(const struct copying *x)
{
	const uint32_t wanted = fs_attr_plain_mode(&x->top);
	uint32_t kept = ~(uint32_t)S_IRWXO;
	struct stat st;

	if (x->made_top || x->only != NULL || (wanted & S_IXOTH) != 0)
		return 0;
	if (fstat(x->top_fd, &st) != 0)
		return -errno;
	kept &= st.st_gid == x->top.gid ? wanted | ~(uint32_t)S_IRWXG : ~(uint32_t)S_IRWXG;
	return (st.st_mode & ~kept) == 0 || fchmod(x->top_fd, st.st_mode & kept & ALLPERMS) == 0
	               ? 0
	               : -errno;
}

static int open_dir(struct copying *x, struct archive_entry *)
{
	uv_fs_t list;
	int n = uv_fs_scandir(NULL, &list, x->path, 0, NULL);

	uv_fs_req_cleanup(&list);
	if (n > 0 && x->only == NULL)
		return failure_set(&x->failure, -EIO,
		                   "%s is not an empty directory. Choose another directory",
		                   x->path);
	x->made_top = n == UV_ENOENT;
	if (x->made_top)
		n = mkdir(x->path, 0700) == 0 ? 0 : -errno;
	if (n >= 0) {
		x->top_fd = open(x->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		n = x->top_fd >= 0 && fchdir(x->top_fd) == 0 ? close_existing_top(x) : -errno;
	}
	return n == 0 ? 0
	              : failure_set(&x->failure, -EIO, "%s: %s: %s", x->plan.user.command, x->path,
	                            rfs_strerror(n));
}

/* Set the attributes of the top directory, but only if the export created it. An existing directory keeps its
 * attributes, apart from close_existing_top(). */
static int close_dir(struct copying *x, struct archive_entry *top)
{
	if (x->made_top)
		set_attributes(x, top);
	return 0;
}

const struct archive_sink archive_to_dir = {open_dir, add_to_dir, leave_dir, close_dir};
